//! Tests that the last membership change may take long only while its learner gains on the leader.

use crate::checks::last_change::LastChange;
use crate::plan::Plan;
use crate::plan::changes::{Change, ChangeKind};
use crate::run::Simulation;
use crate::testing::{ask, calm_plan, pass};
use crate::time::{MILLISECOND, SECOND, Span, Time};
use crate::violation::CHANGES_COMPLETE;

/// The machine of the new server.
const LEARNER: usize = 3;

/// The number of writes before the change.
const WRITES: usize = 400;

/// Returns a cluster with this many requests per second, and a learner that has begun to catch up.
/// The learner gets one entry for each sync, which is ten per second.
fn with_slow_learner(rate: u32) -> Simulation {
    let at = 5 * SECOND;
    let add = Change { number: 0, at, kind: ChangeKind::Add, place: 0, newcomer_lasts: None };
    let mut simulation = Simulation::new(Plan { changes: vec![add], rate, ..calm_plan() });
    simulation.world.thresholds.parameters.batch = 1;
    simulation.world.thresholds.parameters.window = 1;
    simulation.world.start_all().expect("all servers start");
    simulation.run_until(3 * SECOND).expect("no violation");
    ask(&mut simulation, 0, &["INCR n"; WRITES]);

    let has_learner = |simulation: &Simulation| simulation.world.machines.len() > LEARNER;
    simulation.run(at, has_learner).expect("no violation");
    simulation.world.machines[LEARNER].around.sync = Span::exactly(100 * MILLISECOND);
    pass(&mut simulation, 3 * SECOND);
    assert!(entries_of_learner(&simulation) > 0);
    simulation
}

fn entries_of_learner(simulation: &Simulation) -> u64 {
    simulation.world.machines[LEARNER].status().expect("it runs").durable_index.0
}

/// Returns the deadline of a change that makes no further progress.
fn first_deadline(simulation: &Simulation) -> Time {
    LastChange::new(&simulation.world).deadline()
}

#[test]
fn a_slow_learner_that_gains_on_the_leader_completes_its_change() {
    let mut simulation = with_slow_learner(3);
    let deadline = first_deadline(&simulation);

    simulation.complete_change().expect("no violation");
    assert!(simulation.world.places.contains(&LEARNER));
    assert!(simulation.world.now > deadline + 10 * SECOND, "the learner is too fast for this test");
}

#[test]
fn a_learner_that_stops_catching_up_is_a_violation() {
    let mut simulation = with_slow_learner(3);
    let deadline = first_deadline(&simulation);
    simulation.world.machines[LEARNER].around.sync = Span::exactly(1_000 * SECOND);

    let violation = simulation.complete_change().expect_err("the change is stuck");
    assert_eq!(violation.check, CHANGES_COMPLETE, "{violation}");
    assert!(simulation.world.now < deadline + SECOND, "the verdict is late");
}

#[test]
fn a_learner_that_is_slower_than_the_clients_is_a_violation() {
    let mut simulation = with_slow_learner(40);
    let deadline = first_deadline(&simulation);
    let entries_before = entries_of_learner(&simulation);

    let violation = simulation.complete_change().expect_err("the learner never catches up");
    assert_eq!(violation.check, CHANGES_COMPLETE, "{violation}");
    assert!(simulation.world.now < deadline + SECOND, "the verdict is late");
    assert!(entries_of_learner(&simulation) > entries_before + 100, "the learner has stopped");
}
