//! Tests that a command gets one request timeout, however many attempts its batch takes.

use crate::plan::{FaultKind, Plan};
use crate::run::Simulation;
use crate::testing::{ask, begin, calm_plan, exchange, pass, started, submit};
use crate::time::{MILLISECOND, SECOND, Span, Time};
use crate::workload::caller::Caller;
use quorate_kv::Command;
use quorate_kv::resp::Value;

const TIMEOUT: Time = 5 * SECOND;
const MAX_UNCOMMITTED: u64 = 10;

/// Returns a cluster in which each server has a session, and its leader.
fn cluster(servers: usize) -> (Simulation, usize) {
    let plan = Plan { servers, clients: 0, request_timeout: TIMEOUT, ..calm_plan() };
    let mut simulation = Simulation::new(plan);
    simulation.world.thresholds.parameters.max_uncommitted = MAX_UNCOMMITTED;
    simulation.world.start_all().expect("all servers start");
    pass(&mut simulation, 3 * SECOND);

    for machine in 0..servers {
        ask(&mut simulation, machine, &["INCR n"]);
    }
    let leader = simulation.world.leader().expect("a leader");
    (simulation, leader)
}

/// Lets all disks hang, with this many uncommitted entries.
fn hang_disks(simulation: &mut Simulation, entries: u64) {
    for machine in 0..simulation.world.plan.servers {
        begin(simulation, FaultKind::HungDisk, machine, 30);
    }
    submit(simulation, (0..entries).map(|_| Command::Add { key: "n".into(), amount: 1 }));
    pass(simulation, SECOND / 10);
}

/// Leaves the leader without room for this time. The commit after that never ends.
fn fill_log_for(simulation: &mut Simulation, time: Time) {
    for machine in &mut simulation.world.machines {
        machine.around.sync = Span::exactly(SECOND + time);
    }
    let increment = Command::Add { key: "n".into(), amount: 1 };
    submit(simulation, (0..MAX_UNCOMMITTED).map(|_| increment.clone()));
    pass(simulation, SECOND);
    hang_disks(simulation, 0);
}

/// Requires that the first command of a pipeline fails within one timeout. Returns its error.
fn fails_in_time(simulation: &mut Simulation, machine: usize, lines: &[&str]) -> String {
    let sent_at = simulation.world.now;
    let replies = ask(simulation, machine, lines);
    let waited = simulation.world.now - sent_at;
    assert!(waited < TIMEOUT + TIMEOUT / 10, "{waited} ns");

    let Value::Error(error) = &replies[0] else { panic!("it has succeeded") };
    error.to_string()
}

#[test]
fn a_mixed_batch_that_is_refused_late_has_one_timeout() {
    for servers in [1, 3] {
        let (mut simulation, leader) = cluster(servers);
        // The leader refuses the batch after half the timeout, and would accept it soon after.
        fill_log_for(&mut simulation, TIMEOUT / 2 + SECOND);
        fails_in_time(&mut simulation, leader, &["INCR n", "GET n", "INCR n"]);
    }
}

#[test]
fn a_mixed_batch_that_waits_for_room_is_refused_within_one_timeout() {
    for distance in [0, 1] {
        let (mut simulation, leader) = cluster(3);
        hang_disks(&mut simulation, MAX_UNCOMMITTED);

        let home = (leader + distance) % 3;
        let error = fails_in_time(&mut simulation, home, &["INCR n", "GET n", "INCR n"]);
        // A follower has sent a copy meanwhile, and so cannot rule out an effect.
        assert!(error.starts_with(["TRYAGAIN", "INDOUBT"][distance]), "{error}");
    }
}

#[test]
fn a_batch_that_pauses_before_its_first_reply_has_one_timeout() {
    for distance in [0, 1] {
        let (mut simulation, leader) = cluster(3);
        ask(&mut simulation, leader, &[&format!("SET large {}", "v".repeat(300_000))]);

        // The leader cuts the batch as soon as it has room for it.
        fill_log_for(&mut simulation, 2 * SECOND);

        let home = (leader + distance) % 3;
        fails_in_time(&mut simulation, home, &["GETSET large 1", "GET n", "INCR n"]);
    }
}

#[test]
fn a_burst_beyond_the_output_buffer_of_a_follower_leaves_no_write_in_doubt() {
    const WRITES: usize = 12;
    const VALUE: usize = 1_000_000;
    let plan = Plan { clients: 0, request_timeout: 2 * SECOND, buffer: 1 << 20, ..calm_plan() };
    let mut simulation = Simulation::new(plan);
    simulation.world.thresholds.max_unsent = Some(4 * VALUE);
    simulation.world.start_all().expect("all servers start");
    pass(&mut simulation, 3 * SECOND);
    let leader = simulation.world.leader().expect("a leader");
    let home = (leader + 1) % 3;
    ask(&mut simulation, home, &["INCR n"]);

    // The writes gather while the follower is cut off, and then leave together.
    let connect = |_| Caller::connect(&mut simulation.world, home).expect("it runs");
    let mut callers = Vec::from_iter((0..WRITES).map(connect));
    begin(&mut simulation, FaultKind::CutOff, home, 1);
    pass(&mut simulation, SECOND * 6 / 10);
    let write = vec![format!("SET large {}", "v".repeat(VALUE))];
    let replies = exchange(&mut simulation, &mut callers, &vec![write; WRITES]);

    let links = simulation.world.machines[home].server().expect("it runs").watcher().report().peers;
    assert!(links.iter().any(|peer| peer.dropped > 0), "the burst has fitted");
    assert_eq!(replies, vec![[Value::OK]; WRITES]);
}

#[test]
fn resent_heavy_batches_get_a_reply_in_each_timeout() {
    let plan = Plan { clients: 0, request_timeout: TIMEOUT, buffer: 1 << 20, ..calm_plan() };
    let (mut simulation, leader) = started(plan);
    ask(&mut simulation, leader, &[&format!("MSET n 0 large {}", "v".repeat(5_000))]);
    let connect = |_| Caller::connect(&mut simulation.world, (leader + 1) % 3).expect("it runs");
    let mut callers = Vec::from_iter((0..4).map(connect));
    // These values make the first allowances too small.
    let short_values = vec![vec!["GETEX n PERSIST".to_owned()]; callers.len()];
    exchange(&mut simulation, &mut callers, &short_values);

    // The stall leaves all batches in doubt.
    simulation.world.plan.sync = Span::exactly(SECOND / 4);
    for machine in 0..3 {
        simulation.world.machines[machine].around.sync = simulation.world.plan.sync;
        begin(&mut simulation, FaultKind::HungDisk, machine, 2);
    }
    for caller in &mut callers {
        caller.queue(&["INCR", "n"]);
        for _ in 0..100 {
            caller.queue(&["GETEX", "large", "PERSIST"]);
        }
    }

    let mut replied_at = vec![simulation.world.now; callers.len()];
    let mut missing = vec![101; callers.len()];
    while missing.iter().any(|count| *count > 0) {
        for (connection, caller) in callers.iter_mut().enumerate() {
            caller.transfer(usize::MAX);
            while let Some(reply) = caller.take_reply() {
                assert!(!matches!(reply, Value::Error(_)), "{reply:?}");
                replied_at[connection] = simulation.world.now;
                missing[connection] -= 1;
            }
            let is_late = replied_at[connection] + TIMEOUT <= simulation.world.now;
            assert!(missing[connection] == 0 || !is_late, "a command gets no reply");
        }
        pass(&mut simulation, MILLISECOND);
    }
}

/// A request and its reply can both be lost, which together takes longer than a reply may be late.
#[test]
fn lost_packets_of_a_client_do_not_count_against_its_server() {
    let request_timeout = 200 * MILLISECOND;
    let (mut simulation, _) = started(Plan { servers: 1, request_timeout, ..calm_plan() });
    simulation.world.plan.loss = 300_000;
    assert_eq!(simulation.run_for(60 * SECOND), Ok(()));
}
