//! Tests that a follower behind a slow link gets each missing entry about once.

use crate::address::server_id;
use crate::coverage::{Coverage, Rule};
use crate::plan::{FaultKind, Plan};
use crate::run::Simulation;
use crate::testing::{ask, assert_judged, begin, calm_plan, pass};
use crate::time::{MILLISECOND, SECOND};
use quorate_kv::resp::Value;
use quorate_runtime::Problem;
use std::time::Duration;

/// The length of a fault that outlasts a test, in seconds.
const LASTING: u64 = 1_000;

/// A cluster with slow links, in which one follower is down and has missed writes.
struct Lagging {
    simulation: Simulation,
    leader: usize,
    follower: usize,
}

/// Returns a plan without reads, whose rounds would replace the heartbeat that a follower repeats.
fn plan() -> Plan {
    Plan {
        clients: 0,
        duration: Duration::from_secs(1),
        buffer: 256 << 10,
        segment_bytes: 1 << 20,
        max_log_bytes: 2_000_000_000,
        request_timeout: 5 * SECOND,
        ..calm_plan()
    }
}

impl Lagging {
    /// Starts the servers, and lets the follower miss `count` values of this length.
    fn new(mut simulation: Simulation, count: usize, length: usize) -> Lagging {
        simulation.world.start_all().expect("all servers start");
        pass(&mut simulation, 3 * SECOND);
        let leader = simulation.world.leader().expect("a leader");
        let follower = (leader + 1) % 3;
        begin(&mut simulation, FaultKind::Kill, follower, LASTING);

        // The checks identify a write by its value.
        let write = |number: usize| format!("SET key {number:06}{}", "v".repeat(length - 6));
        let lines = Vec::from_iter((0..count).map(write));
        let writes = Vec::from_iter(lines.iter().map(String::as_str));
        for reply in ask(&mut simulation, leader, &writes) {
            assert_eq!(reply, Value::OK);
        }

        // The next failed attempt to connect discards the packets for the follower.
        pass(&mut simulation, 2 * SECOND);
        begin(&mut simulation, FaultKind::SlowLinks, leader, LASTING);
        Lagging { simulation, leader, follower }
    }

    fn catch_up(&mut self) -> f64 {
        self.restart_follower();
        self.await_follower()
    }

    fn restart_follower(&mut self) {
        self.simulation.coverage = Coverage::default();
        self.simulation.end_fault(self.follower).expect("the follower starts");
    }

    /// Lets the follower catch up, which must raise no alarm. Returns the bytes that its link has
    /// carried for each delivered one, including the copies behind the last entry.
    fn await_follower(&mut self) -> f64 {
        let simulation = &mut self.simulation;
        let goal = simulation.world.committed.lock().last_index();

        let end = simulation.world.now + 15 * SECOND;
        while simulation.world.now < end {
            pass(simulation, 50 * MILLISECOND);
            let Some(server) = simulation.world.machines[self.follower].server() else { continue };
            for problem in server.client().problems() {
                assert!(!matches!(problem, Problem::MissingEntries { .. }), "{problem}");
            }
        }

        let status = simulation.world.machines[self.follower].status().expect("it runs");
        assert!(status.last_index >= goal, "it has {} of {goal} entries", status.last_index);
        assert_judged(simulation, Rule::CatchUp);
        simulation.checks.catch_up.ratio(server_id(self.follower))
    }
}

#[test]
fn a_new_leader_sends_missing_entries_once() {
    let mut lagging = Lagging::new(Simulation::new(plan()), 1_000, 1_000);
    begin(&mut lagging.simulation, FaultKind::Kill, lagging.leader, LASTING);
    let ratio = lagging.catch_up();
    assert!(ratio <= 1.5, "{ratio}");
}

#[test]
fn a_probe_of_large_entries_is_short() {
    let ratio = Lagging::new(Simulation::new(plan()), 100, 100_000).catch_up();
    assert!(ratio <= 1.25, "{ratio}");
}

/// The whole probe would be far below the limit of other messages.
#[test]
fn a_probe_of_medium_entries_crosses_the_link_once() {
    for (count, length) in [(60, 12_000), (1, 900_000)] {
        let simulation = Simulation::new(Plan { buffer: 16 << 20, ..plan() });
        let mut lagging = Lagging::new(simulation, count, length);
        begin(&mut lagging.simulation, FaultKind::Kill, lagging.leader, LASTING);
        let ratio = lagging.catch_up();
        assert!(ratio <= 1.5, "{count} of {length} bytes: {ratio}");
    }
}

#[test]
fn copies_of_a_split_probe_do_not_fill_a_deep_buffer() {
    let simulation = Simulation::new(Plan { buffer: 16 << 20, ..plan() });
    let mut lagging = Lagging::new(simulation, 4, 600_000);
    begin(&mut lagging.simulation, FaultKind::Kill, lagging.leader, LASTING);
    let ratio = lagging.catch_up();
    assert!(ratio <= 1.05, "{ratio}");
}

#[test]
fn a_split_probe_is_not_repeated_when_it_grows() {
    let simulation = Simulation::new(Plan { buffer: 16 << 20, ..plan() });
    let mut lagging = Lagging::new(simulation, 30, 100_000);
    lagging.restart_follower();
    for number in 0..30 {
        let write = format!("SET other {number}");
        assert_eq!(ask(&mut lagging.simulation, lagging.leader, &[&write]), [Value::OK]);
        pass(&mut lagging.simulation, 50 * MILLISECOND);
    }
    let ratio = lagging.await_follower();
    assert!(ratio <= 1.05, "{ratio}");
}

#[test]
fn a_split_probe_is_repeated_after_it_was_lost() {
    let mut lagging = Lagging::new(Simulation::new(plan()), 4, 950_000);

    // The first part has one value, which takes 0.76 s.
    lagging.restart_follower();
    pass(&mut lagging.simulation, 600 * MILLISECOND);
    begin(&mut lagging.simulation, FaultKind::Kill, lagging.follower, LASTING);
    pass(&mut lagging.simulation, 2 * SECOND);

    let ratio = lagging.catch_up();
    assert!(ratio <= 1.05, "{ratio}");
}

#[test]
fn no_entries_follow_those_that_a_full_output_has_dropped() {
    let mut simulation = Simulation::new(Plan { buffer: 32 << 10, ..plan() });
    // The output holds half of the leader's window.
    simulation.world.thresholds.max_unsent = Some(512 << 10);
    let ratio = Lagging::new(simulation, 5_000, 1_000).catch_up();
    assert!(ratio <= 1.25, "{ratio}");
}

#[test]
fn a_slow_probe_causes_no_alarm_and_no_election() {
    // The probe takes 1.5 s, which is longer than four election timeouts.
    let mut lagging = Lagging::new(Simulation::new(plan()), 2, 950_000);
    let term = lagging.simulation.world.committed.lock().term;
    lagging.catch_up();
    assert_eq!(lagging.simulation.world.committed.lock().term, term);
}
