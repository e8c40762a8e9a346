//! Tests how long the end of a run waits for keys to expire, and for kept values to go.

use crate::checks::{final_expiry, stores};
use crate::plan::Plan;
use crate::testing::{ask, calm_plan, started};
use crate::time::{SECOND, Span};

/// Sends commands during a doubt of 3 s, and returns whether their keys expire in time.
fn expire_in_time(commands: &[&str]) -> bool {
    let (mut simulation, leader) = started(Plan { clients: 0, ..calm_plan() });
    let now = simulation.world.now;
    simulation.world.clocks.note_delay(now..now, 3 * SECOND);
    ask(&mut simulation, leader, commands);

    simulation.await_idle_cluster().expect("no violation");
    final_expiry::check(&simulation.world, &mut simulation.coverage).is_ok()
}

#[test]
fn a_doubt_counts_twice_for_a_lock_and_once_for_any_other_key() {
    assert!(expire_in_time(&["SET other a EX 7"]));
    assert!(!expire_in_time(&["SET other a EX 10"]));

    assert!(expire_in_time(&["SET lock1 a EX 10"]));
    assert!(!expire_in_time(&["SET lock1 a EX 13"]));
    assert!(!expire_in_time(&["SET lock1 a EX 10", "SET other a EX 10"]));
}

/// With slow disks, the leader repeats a confirmation before the first one has taken effect.
#[test]
fn the_wait_for_an_idle_cluster_includes_repeated_confirmations() {
    for tenths in 0..10 {
        let sync = Span { least: SECOND / 10, most: SECOND / 3 };
        let request_timeout = 6 * SECOND + tenths * SECOND / 40;
        let plan = Plan { clients: 0, sync, request_timeout, ..calm_plan() };
        let (mut simulation, leader) = started(plan);
        ask(&mut simulation, (leader + 1) % 3, &["SET key a", "GETDEL key"]);

        simulation.await_idle_cluster().expect("no violation");
        assert_eq!(stores::check_caught_up(&simulation.world), Ok(()), "{request_timeout}");
    }
}
