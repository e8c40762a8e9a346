//! Tests clusters of three whose disks have room for a full log, but not for a snapshot.

use crate::coverage::Rule;
use crate::plan::changes::{Change, ChangeKind};
use crate::plan::{FaultKind, Plan};
use crate::run::Simulation;
use crate::testing::{ask, assert_judged, begin, calm_plan, pass, started};
use crate::time::SECOND;
use crate::world::Event;
use quorate_kv::resp::Value;

/// The limit of each log, in bytes.
const LIMIT: u64 = 200_000;

/// Returns a cluster and its leader. The disks at these distances from the leader are full.
fn with_full_disks(distances: &[usize]) -> (Simulation, usize) {
    // The first segment is allocated already, and holds all entries of a test.
    let (mut simulation, leader) = started(Plan {
        clients: 0,
        segment_bytes: 1 << 20,
        max_log_bytes: LIMIT,
        request_timeout: 2 * SECOND,
        ..calm_plan()
    });
    simulation.world.snapshots.end_interruptions();
    let write = format!("SET large {}", "v".repeat(30_000));
    assert_eq!(ask(&mut simulation, leader, &[&write]), [Value::OK]);

    for distance in distances {
        begin(&mut simulation, FaultKind::FullDisk, (leader + distance) % 3, 1_000);
    }
    (simulation, leader)
}

/// Writes more than a log holds, with a tick after each write. Returns the first error.
fn write_until_error(simulation: &mut Simulation, server: usize) -> Option<Value> {
    for _ in 0..30 {
        // The checks identify a write by its value.
        let write = format!("SET filler {:v<10000}", simulation.world.now);
        let reply = ask(simulation, server, &[&write]).remove(0);
        if reply != Value::OK {
            return Some(reply);
        }
        pass(simulation, SECOND / 3);
    }
    None
}

#[track_caller]
fn assert_writes_end_with(simulation: &mut Simulation, server: usize, code: &str) {
    let error = write_until_error(simulation, server);
    assert!(matches!(&error, Some(Value::Error(why)) if why.starts_with(code)), "{error:?}");
}

fn serves_reads(simulation: &mut Simulation, server: usize) -> bool {
    ask(simulation, server, &["STRLEN large"]) == [Value::Integer(30_000)]
}

/// Lets the operator begin to replace a lost server, and gives that ten seconds.
fn replace(simulation: &mut Simulation, place: usize) {
    let at = simulation.world.now;
    let kind = ChangeKind::ReplaceDead;
    simulation.world.plan.changes.push(Change { number: 0, at, kind, place, newcomer_lasts: None });
    simulation.world.add(at, Event::Operate);
    pass(simulation, 10 * SECOND);
}

/// Returns a cluster whose followers have refused a write, and its leader on the only free disk.
fn with_full_followers() -> (Simulation, usize) {
    let (mut simulation, first) = with_full_disks(&[0, 2]);
    assert_writes_end_with(&mut simulation, first, "OOM");
    pass(&mut simulation, 3 * SECOND);

    let free = (first + 1) % 3;
    assert_eq!(simulation.world.leader(), Some(free));
    assert_writes_end_with(&mut simulation, free, "INDOUBT");
    (simulation, free)
}

#[test]
fn full_followers_survive_a_leader_with_room() {
    let (mut simulation, leader) = with_full_followers();
    assert_judged(&simulation, Rule::FollowerLogs);
    for server in 0..3 {
        let status = simulation.world.machines[server].status().expect("it runs");
        assert!(status.log_bytes < LIMIT + LIMIT / 4, "{}", status.log_bytes);
        assert!(serves_reads(&mut simulation, server));
    }

    // One more free disk makes a quorum, which the full follower does not hold up.
    simulation.end_fault((leader + 1) % 3).expect("no violation");
    pass(&mut simulation, 3 * SECOND);
    assert_eq!(write_until_error(&mut simulation, leader), None);
}

#[test]
fn full_logs_allow_an_election_reads_and_a_replacement() {
    let (mut simulation, lost) = with_full_disks(&[0, 1, 2]);
    assert_writes_end_with(&mut simulation, lost, "OOM");
    assert!(simulation.workload.lose(&mut simulation.world, lost));
    pass(&mut simulation, 5 * SECOND);

    assert!(serves_reads(&mut simulation, (lost + 1) % 3));
    assert!(serves_reads(&mut simulation, (lost + 2) % 3));
    replace(&mut simulation, lost);
    assert_eq!(simulation.workload.operator.replacements, (1, 1));
}

/// The guide states this limit: the no-op of the new term waits behind the refused commands.
#[test]
fn after_refused_commands_and_an_election_a_quorum_needs_room() {
    let (mut simulation, leader) = with_full_followers();
    let lost = (leader + 1) % 3;
    assert!(simulation.workload.lose(&mut simulation.world, lost));
    begin(&mut simulation, FaultKind::Kill, leader, 1);
    pass(&mut simulation, 5 * SECOND);

    assert_eq!(simulation.world.leader(), Some(leader));
    assert!(!serves_reads(&mut simulation, leader));
    replace(&mut simulation, lost);
    assert_eq!(simulation.workload.operator.replacements, (0, 0));

    simulation.end_fault((leader + 2) % 3).expect("no violation");
    pass(&mut simulation, 10 * SECOND);
    assert!(serves_reads(&mut simulation, leader));
    assert_eq!(simulation.workload.operator.replacements, (1, 1));
}

/// The guide states this limit: a full follower uses up the one failure that three servers survive.
#[test]
fn after_the_loss_of_the_leader_writes_wait_for_the_only_full_disk() {
    let (mut simulation, leader) = with_full_disks(&[2]);
    assert_eq!(write_until_error(&mut simulation, leader), None);
    begin(&mut simulation, FaultKind::Kill, leader, 1_000);
    pass(&mut simulation, 3 * SECOND);

    let free = (leader + 1) % 3;
    let replies = ask(&mut simulation, free, &["SET key early"]);
    assert!(matches!(replies[..], [Value::Error(_)]), "{replies:?}");

    simulation.end_fault((leader + 2) % 3).expect("no violation");
    pass(&mut simulation, 10 * SECOND);
    assert_eq!(ask(&mut simulation, free, &["SET key late"]), [Value::OK]);
    assert!(serves_reads(&mut simulation, free));
}
