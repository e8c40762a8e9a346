//! Tests the promise about disks: a server whose disk is really full stops, loses nothing, and
//! continues when it is restarted with room. While only snapshots fail, nothing but writes ends.

use crate::plan::changes::{Change, ChangeKind};
use crate::plan::{FaultKind, Plan};
use crate::run::Simulation;
use crate::testing::{ask, begin, calm_plan, pass, started};
use crate::time::{MILLISECOND, SECOND, Span};
use crate::workload::caller::Caller;
use crate::world::Event;
use fastrand::Rng;
use quorate_kv::resp::Value;

/// The limit of each log, in bytes.
const LIMIT: u64 = 200_000;

/// The length of a fault that outlasts a test, in seconds.
const LASTING: u64 = 1_000;

/// The length of a value that keeps each snapshot from fitting on a full disk.
const LARGE: usize = 30_000;

/// Returns a cluster with that value, and its leader. The logs always have room, because their first
/// segment is allocated already, and holds all entries of a test.
fn cluster() -> (Simulation, usize) {
    let (mut simulation, leader) = started(Plan {
        clients: 0,
        segment_bytes: 4 << 20,
        max_log_bytes: LIMIT,
        request_timeout: 2 * SECOND,
        ..calm_plan()
    });
    simulation.world.snapshots.end_interruptions();
    let write = format!("SET large {}", "v".repeat(LARGE));
    assert_eq!(ask(&mut simulation, leader, &[&write]), [Value::OK]);
    (simulation, leader)
}

/// Sends small writes, one in each millisecond on one of several connections. Returns the first error.
fn write_until_error(simulation: &mut Simulation, server: usize, count: usize) -> Option<String> {
    const CONNECTIONS: usize = 8;

    let connect = |_| Caller::connect(&mut simulation.world, server).expect("the server runs");
    let mut callers = Vec::from_iter((0..CONNECTIONS).map(connect));
    for number in 0..count {
        let caller = &mut callers[number % CONNECTIONS];
        if number >= CONNECTIONS
            && let Value::Error(why) = await_reply(simulation, caller)
        {
            return Some(why.into_owned());
        }

        // The checks identify a write by its value.
        caller.queue(&["SET", "small", &simulation.world.now.to_string()]);
        caller.transfer(usize::MAX);
        pass(simulation, MILLISECOND);
    }
    None
}

fn await_reply(simulation: &mut Simulation, caller: &mut Caller) -> Value {
    let deadline = simulation.world.now + 10 * SECOND;
    loop {
        caller.transfer(usize::MAX);
        if let Some(reply) = caller.take_reply() {
            return reply;
        }
        assert!(simulation.world.now < deadline, "a write gets no reply");
        pass(simulation, MILLISECOND);
    }
}

#[track_caller]
fn assert_writes_end_with_oom(simulation: &mut Simulation, server: usize) {
    let error = write_until_error(simulation, server, 5_000);
    assert!(error.as_ref().is_some_and(|why| why.starts_with("OOM")), "{error:?}");
}

fn serves_reads(simulation: &mut Simulation, server: usize) -> bool {
    ask(simulation, server, &["STRLEN large"]) == [Value::Integer(LARGE as i64)]
}

fn log_bytes(simulation: &Simulation, server: usize) -> u64 {
    simulation.world.machines[server].status().expect("it runs").log_bytes
}

/// Lets the operator begin to replace a lost server, and gives that ten seconds.
fn replace(simulation: &mut Simulation, place: usize) {
    let at = simulation.world.now;
    let kind = ChangeKind::ReplaceDead;
    simulation.world.plan.changes.push(Change { number: 0, at, kind, place, newcomer_lasts: None });
    simulation.world.add(at, Event::Operate);
    pass(simulation, 10 * SECOND);
}

/// Lets all snapshots fail, and then demands `OOM`, reads and a replacement, also after an election.
fn assert_only_writes_end(mut simulation: Simulation, first: usize) {
    for server in 0..3 {
        begin(&mut simulation, FaultKind::FullDisk, server, LASTING);
    }
    assert_writes_end_with_oom(&mut simulation, first);
    let mut sizes = [0, 1, 2].map(|server| log_bytes(&simulation, server));
    sizes.sort_unstable();
    assert!(sizes[2] - sizes[0] > LIMIT / 4, "the logs must differ: {sizes:?}");

    // A successor with a shorter log takes writes again, until it is full too.
    for _ in 0..3 {
        pass(&mut simulation, 5 * SECOND);
        assert_writes_end_with_oom(&mut simulation, first);
    }

    pass(&mut simulation, 15 * SECOND);
    let lost = simulation.world.leader().expect("a leader");
    assert!(simulation.workload.lose(&mut simulation.world, lost));
    pass(&mut simulation, 5 * SECOND);
    assert!(serves_reads(&mut simulation, (lost + 1) % 3));
    assert!(serves_reads(&mut simulation, (lost + 2) % 3));
    replace(&mut simulation, lost);
    assert_eq!(simulation.workload.operator.replacements, (1, 1));
}

/// Each batch is padded on the disk, and a follower that catches up writes few of them.
#[test]
fn failing_snapshots_end_only_writes_after_a_follower_has_restarted() {
    let (mut simulation, leader) = cluster();
    let follower = (leader + 1) % 3;
    begin(&mut simulation, FaultKind::Kill, follower, LASTING);
    assert_eq!(write_until_error(&mut simulation, leader, 125), None);
    simulation.end_fault(follower).expect("the follower starts");
    pass(&mut simulation, 2 * SECOND);

    assert_only_writes_end(simulation, leader);
}

/// A slow disk writes fewer batches.
#[test]
fn failing_snapshots_end_only_writes_although_syncs_are_unequal() {
    let (mut simulation, leader) = cluster();
    simulation.world.machines[leader].around.sync = Span::exactly(4 * MILLISECOND);

    assert_only_writes_end(simulation, leader);
}

#[test]
fn a_follower_whose_snapshots_fail_takes_the_deletion_that_makes_them_fit() {
    let (mut simulation, leader) = cluster();
    let follower = (leader + 1) % 3;
    begin(&mut simulation, FaultKind::FullDisk, follower, LASTING);
    leave_room(&mut simulation, follower, 10_000);
    assert_eq!(write_until_error(&mut simulation, leader, 1_000), None);
    assert!(simulation.world.machines[follower].has_failed_snapshot());
    assert!(log_bytes(&simulation, follower) > 2 * LIMIT);

    assert_eq!(ask(&mut simulation, leader, &["DEL large"]), [Value::Integer(1)]);
    pass(&mut simulation, 5 * SECOND);
    assert!(!simulation.world.machines[follower].has_failed_snapshot());
}

/// Lets another program fill the disk of a machine, except for these bytes.
fn leave_room(simulation: &mut Simulation, machine: usize, bytes: u64) {
    let files = &simulation.world.machines[machine].around.files;
    files.set_capacity(Some(files.used() + bytes));
}

/// Fills disks under load, at random moments and to random levels. Returns how many servers stop.
fn fill_disks_at_random(seed: u64) -> usize {
    let mut random = Rng::with_seed(seed);
    let (mut simulation, _) = started(Plan {
        seed,
        rate: 40,
        segment_bytes: 512 * random.u64(8..64),
        max_log_bytes: LIMIT,
        ..calm_plan()
    });
    for machine in &mut simulation.world.machines {
        machine.around.sync = Span::exactly(random.u64(1..5) * MILLISECOND);
    }

    let mut machines = [0, 1, 2];
    random.shuffle(&mut machines);
    begin(&mut simulation, FaultKind::Kill, machines[0], 1);
    pass(&mut simulation, 3 * SECOND);
    for machine in &machines[..random.usize(1..=3)] {
        begin(&mut simulation, FaultKind::FullDisk, *machine, LASTING);
        leave_room(&mut simulation, *machine, random.u64(..LIMIT / 2));
        pass(&mut simulation, random.u64(..2 * SECOND));
    }
    pass(&mut simulation, 5 * SECOND);

    // A service manager restarts a server before anybody has made room, which may fail.
    let has_stopped = |machine: &usize| simulation.world.machines[*machine].process.is_none();
    let stopped = Vec::from_iter((0..3).filter(has_stopped));
    for machine in &stopped {
        let _ = simulation.world.start(*machine, false);
        pass(&mut simulation, SECOND);
    }

    // This makes room, restarts the servers, and demands service and every acknowledged write.
    simulation.run_to_the_end().unwrap_or_else(|violation| panic!("seed {seed}: {violation:?}"));
    stopped.len()
}

#[test]
fn restarts_with_room_bring_back_every_server_and_every_write() {
    let stopped = Vec::from_iter((0..16).map(fill_disks_at_random));
    assert!(stopped.contains(&1), "no minority stops: {stopped:?}");
    assert!(stopped.iter().any(|count| *count >= 2), "no majority stops: {stopped:?}");
}
