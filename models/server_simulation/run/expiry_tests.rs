//! Tests how long the end of a run waits for keys to expire.

use crate::checks::final_expiry;
use crate::plan::Plan;
use crate::testing::{ask, calm_plan, started};
use crate::time::SECOND;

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
