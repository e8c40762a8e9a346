//! Tests that a leader whose log stays full hands over if a quorum can do better, and that
//! leadership then comes to rest.

use crate::coverage::Rule;
use crate::plan::{FaultKind, Plan};
use crate::run::Simulation;
use crate::testing::{ask, assert_judged, begin, calm_plan, pass};
use crate::time::SECOND;
use quorate_kv::resp::Value;
use quorate_runtime::Budget;

/// The share of the log, in bytes.
const LOG: u64 = 8_000;

/// Returns a cluster whose snapshots fit on no full disk, and its leader.
fn cluster(servers: usize) -> (Simulation, usize) {
    let plan = Plan { servers, clients: 0, segment_bytes: 1 << 20, ..calm_plan() };
    let mut simulation = Simulation::new(plan);
    let budget = Budget { store: 0, log: LOG, unapplied: 2_000, ..Budget::of(1 << 30, None) };
    simulation.world.thresholds.budget = Some(budget);
    simulation.world.thresholds.snapshot_time = Some(SECOND / 5);
    simulation.world.start_all().expect("all servers start");
    pass(&mut simulation, 3 * SECOND);

    let leader = simulation.world.leader().expect("a leader");
    ask(&mut simulation, leader, &[&format!("SET large {}", "v".repeat(30_000))]);
    pass(&mut simulation, SECOND);
    (simulation, leader)
}

/// Commits a write that fills the log of each server.
fn fill_log(simulation: &mut Simulation, leader: usize) {
    let write = format!("SET filler {}", "v".repeat(LOG as usize));
    assert_eq!(ask(simulation, leader, &[&write]), [Value::OK]);
}

fn term(simulation: &Simulation) -> u64 {
    let leader = simulation.world.leader().expect("a leader");
    simulation.world.machines[leader].status().expect("it runs").term.0
}

#[test]
fn leadership_passes_full_disks_until_it_finds_room() {
    let (mut simulation, leader) = cluster(5);
    let before = term(&simulation);
    for distance in 0..2 {
        begin(&mut simulation, FaultKind::FullDisk, (leader + distance) % 5, 100);
    }
    fill_log(&mut simulation, leader);
    pass(&mut simulation, 4 * SECOND);

    assert_eq!(simulation.world.leader(), Some((leader + 2) % 5));
    assert_eq!(term(&simulation), before + 2);
    assert_eq!(ask(&mut simulation, leader, &["INCR n"]), [Value::Integer(1)]);
}

#[test]
fn a_leader_hands_over_if_its_disk_hangs_during_the_snapshot() {
    let (mut simulation, leader) = cluster(3);
    fill_log(&mut simulation, leader);
    begin(&mut simulation, FaultKind::HungDisk, leader, 100);

    pass(&mut simulation, SECOND);
    assert_eq!(simulation.world.leader(), Some(leader), "the snapshot may only be slow");
    pass(&mut simulation, SECOND);
    assert_eq!(simulation.world.leader(), Some((leader + 1) % 3));
    assert_eq!(ask(&mut simulation, (leader + 2) % 3, &["INCR n"]), [Value::Integer(1)]);
}

#[test]
fn each_server_tries_each_successor_once_a_minute_if_all_disks_are_full() {
    let (mut simulation, leader) = cluster(3);
    let before = term(&simulation);
    (0..3).for_each(|disk| begin(&mut simulation, FaultKind::FullDisk, disk, 100));
    fill_log(&mut simulation, leader);

    pass(&mut simulation, 55 * SECOND);
    assert_eq!(term(&simulation), before + 6);
    assert_eq!(ask(&mut simulation, leader, &["STRLEN large"]), [Value::Integer(30_000)]);
    pass(&mut simulation, 25 * SECOND);
    assert_eq!(term(&simulation), before + 12);
}

/// Hangs the leader's disk during its snapshot, and gives the next servers these faults.
fn assert_leader_stays_beside(faults: &[FaultKind]) {
    let (mut simulation, leader) = cluster(3);
    let before = term(&simulation);
    fill_log(&mut simulation, leader);
    begin(&mut simulation, FaultKind::HungDisk, leader, 100);
    for (distance, kind) in (1..).zip(faults) {
        begin(&mut simulation, *kind, (leader + distance) % 3, 100);
    }

    pass(&mut simulation, 12 * SECOND);
    assert_judged(&simulation, Rule::HandOvers);
    assert_eq!(term(&simulation), before);
    for server in [leader, (leader + 2) % 3] {
        assert_eq!(ask(&mut simulation, server, &["STRLEN large"]), [Value::Integer(30_000)]);
    }

    // The followers take over as soon as they can.
    for distance in [1, 2] {
        simulation.end_fault((leader + distance) % 3).expect("no violation");
    }
    pass(&mut simulation, 5 * SECOND);
    assert_eq!(ask(&mut simulation, (leader + 2) % 3, &["INCR n"]), [Value::Integer(1)]);
}

#[test]
fn a_stuck_leader_serves_reads_while_a_follower_is_down() {
    assert_leader_stays_beside(&[FaultKind::Kill]);
}

#[test]
fn a_stuck_leader_serves_reads_while_all_disks_hang() {
    assert_leader_stays_beside(&[FaultKind::HungDisk; 2]);
}

#[test]
fn a_majority_takes_over_from_a_hung_leader_that_reaches_only_a_part_of_it() {
    let (mut simulation, leader) = cluster(3);
    fill_log(&mut simulation, leader);
    begin(&mut simulation, FaultKind::HungDisk, leader, 100);
    let peer = (leader + 2) % 3;
    begin(&mut simulation, FaultKind::CutLink { peer, is_two_way: true }, leader, 100);

    pass(&mut simulation, 8 * SECOND);
    assert_eq!(ask(&mut simulation, peer, &["INCR n"]), [Value::Integer(1)]);
}

#[test]
fn a_leader_with_a_full_disk_hands_over_beside_a_cut_link() {
    let (mut simulation, leader) = cluster(3);
    let peer = (leader + 2) % 3;
    begin(&mut simulation, FaultKind::FullDisk, leader, 100);
    begin(&mut simulation, FaultKind::CutLink { peer, is_two_way: true }, leader, 100);
    fill_log(&mut simulation, leader);

    pass(&mut simulation, 5 * SECOND);
    assert_eq!(simulation.world.leader(), Some((leader + 1) % 3));
    assert_eq!(ask(&mut simulation, peer, &["INCR n"]), [Value::Integer(1)]);
}

#[test]
fn the_leader_of_two_voters_hands_over_if_its_disk_is_full() {
    let (mut simulation, leader) = cluster(2);
    begin(&mut simulation, FaultKind::FullDisk, leader, 100);
    fill_log(&mut simulation, leader);

    pass(&mut simulation, 4 * SECOND);
    assert_eq!(simulation.world.leader(), Some((leader + 1) % 2));
}
