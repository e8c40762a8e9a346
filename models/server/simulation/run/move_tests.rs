//! Tests how soon a server takes part again after it has moved to a new address.

use crate::plan::{FaultKind, Plan};
use crate::testing::{ask, begin, calm_plan, pass, started};
use crate::time::{MILLISECOND, SECOND};
use quorate_kv::resp::Value;

#[test]
fn a_server_that_has_moved_serves_a_write_within_half_the_connect_timeout() {
    // The old host is gone with an odd seed, and refuses connections with an even one.
    for seed in [1, 2] {
        let (mut simulation, leader) = started(Plan { seed, ..calm_plan() });
        let follower = (leader + 1) % 3;
        let returns_at = simulation.world.now + SECOND;
        begin(&mut simulation, FaultKind::NewAddress, follower, 1);
        pass(&mut simulation, SECOND + MILLISECOND);
        assert_eq!(simulation.world.machines[follower].moves, 1);

        let replies = ask(&mut simulation, follower, &["SET moved yes"]);
        assert_eq!(replies, [Value::Simple("OK".into())]);
        let waited = (simulation.world.now - returns_at) / MILLISECOND;
        assert!(waited < 500, "the write took {waited} ms with seed {seed}");
    }
}

#[test]
fn peers_do_not_return_to_the_old_address_when_a_connection_breaks() {
    // By a slow clock, an attempt that times out takes less than its timeout.
    let (mut simulation, leader) = started(Plan { drifts: vec![-100; 3], ..calm_plan() });
    let follower = (leader + 1) % 3;
    begin(&mut simulation, FaultKind::NewAddress, follower, 1);
    pass(&mut simulation, 5 * SECOND);

    let broken_at = simulation.world.now;
    begin(&mut simulation, FaultKind::BrokenConnections, follower, 1);
    pass(&mut simulation, MILLISECOND);
    let replies = ask(&mut simulation, follower, &["SET moved yes"]);
    assert_eq!(replies, [Value::Simple("OK".into())]);
    let waited = (simulation.world.now - broken_at) / MILLISECOND;
    assert!(waited < 500, "the write took {waited} ms");
}
