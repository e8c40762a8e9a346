//! Tests that a command gets one request timeout, however many attempts its batch takes.

use crate::plan::{FaultKind, Plan};
use crate::run::Simulation;
use crate::testing::{ask, begin, calm_plan, pass, submit};
use crate::time::{SECOND, Span, Time};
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
fn a_mixed_batch_that_waits_for_the_quota_has_one_timeout() {
    let (mut simulation, leader) = cluster(1);
    let server = simulation.world.machines[leader].server();
    server.expect("it runs").set_max_memory(100_000);
    hang_disks(&mut simulation, 1);

    // This write does not fit, so it and all behind it wait for the uncommitted one.
    let large = Command::SetMany(vec![("large".into(), vec![0_u8; 200_000].into())]);
    submit(&mut simulation, [large].into_iter());
    fails_in_time(&mut simulation, leader, &["INCR n", "GET n", "INCR n"]);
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

        // The leader looks at the batch only after one slow commit, and the next one takes longer
        // than the rest of the timeout.
        for machine in &mut simulation.world.machines {
            machine.around.sync = Span::exactly(3 * SECOND);
        }
        let increment = Command::Add { key: "n".into(), amount: 1 };
        submit(&mut simulation, (0..MAX_UNCOMMITTED).map(|_| increment.clone()));
        pass(&mut simulation, SECOND);
        hang_disks(&mut simulation, 0);

        let home = (leader + distance) % 3;
        fails_in_time(&mut simulation, home, &["GETSET large 1", "GET n", "INCR n"]);
    }
}
