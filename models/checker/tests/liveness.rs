//! The second phase of a check: its starts, its counterexamples and its stops.

use quorate_cluster::SyncGranularity;
use quorate_models::{
    Bounds, Calm, Convergence, Cuts, Engine, Limits, Mode, ModelCheck, StopReason, Stopper, Verdict,
};
use quorate_specification::custom::{EVALUATION, Properties};
use quorate_specification::{Scenario, replay};

const ONE: Bounds = Bounds { servers: 1, ..Bounds::LEAST };

fn searches(bounds: Bounds) -> [ModelCheck; 3] {
    let check = || ModelCheck::new(bounds).threads(1);
    [check(), check().mode(Mode::Plain), check().engine(Engine::Covering).recovery(false)]
}

/// Returns the verdict of each search on a formula. A counterexample must replay.
fn verdicts(bounds: Bounds, formula: &str) -> [&'static str; 3] {
    let is = r"Is(role, term) == \E i \in Server : state[i] = role /\ currentTerm[i] = term";
    let custom = Properties::parse(&format!("LOCAL {is}\nMine == {formula}")).expect("a formula");
    searches(bounds).map(|check| {
        match check.properties(&custom).run(&mut |_| {}).expect("a verdict").report.verdict {
            Verdict::Exhausted => "holds",
            Verdict::Violated(found) => {
                let run = replay(&Scenario::parse(&found.script).expect("a scenario"));
                let violation = run.expect("a run").violation.expect("the same violation");
                assert!(violation.property == found.property && !found.steps.is_empty());
                found.property
            }
            other => panic!("{other:?}"),
        }
    })
}

/// Returns the result of Convergence with some faults, which must not depend on the threads.
fn convergence(bounds: Bounds, choose: fn(&mut Calm)) -> (u32, u64, u64) {
    let mut calm = Calm::default();
    choose(&mut calm);
    let [one, two] = [1, 2].map(|threads| {
        let check = ModelCheck::new(bounds).threads(threads).convergence(calm);
        check.run(&mut |_| {}).expect("a verdict").liveness[0].1
    });
    assert_eq!(one, two);
    let Convergence { heartbeats, networks, states, .. } = one;
    (heartbeats, networks, states)
}

#[test]
fn heartbeats_networks_and_states_are_as_recorded() {
    let elected = Bounds { sync: SyncGranularity::Immediate, ..Bounds::LEAST };
    assert_eq!(convergence(elected, |calm| calm.down = true), (5, 4, 702));
    assert_eq!(convergence(elected, |calm| calm.hung = true), (10, 4, 1_542));
    let fresh = Bounds { elections: 0, ..Bounds::LEAST };
    assert_eq!(convergence(fresh, |_| {}), (3, 1, 21));
    assert_eq!(convergence(fresh, |calm| calm.any_order = true), (3, 1, 57));
    // One of the three pairs must keep both of its links.
    assert_eq!(convergence(fresh, |calm| calm.cuts = Cuts::TwoWay).1, 8 - 1);
    assert_eq!(convergence(fresh, |calm| calm.cuts = Cuts::OneWay).1, 64 - 27);
}

#[test]
fn an_error_of_evaluation_at_the_start_of_the_calm_replays() {
    let formula = "<>[](Is(Candidate, 1) => Max({}) = 0)";
    assert_eq!(verdicts(ONE, formula), [EVALUATION; 3]);
}

#[test]
fn all_searches_have_the_same_starts() {
    let bounds = Bounds { sync: SyncGranularity::Immediate, ..Bounds::LEAST };
    let [fast, plain, covering] = searches(bounds).map(|check| {
        let outcome = check.convergence(Calm::default()).run(&mut |_| {}).expect("a verdict");
        let [("Convergence", result)] = outcome.liveness[..] else { panic!("{outcome:?}") };
        (result.heartbeats, result.networks)
    });
    assert!(fast.0 > 0 && [plain, covering] == [fast; 2], "{fast:?} {plain:?} {covering:?}");
}

#[test]
fn a_crash_before_the_calm_is_part_of_the_counterexample() {
    // A calm network elects the candidate, so the last formula fails only through an earlier one.
    for formula in ["<>[]Is(Leader, 1)", "[]<>Is(Leader, 1)", "Is(Candidate, 1) ~> Is(Leader, 1)"] {
        assert_eq!(verdicts(ONE, formula), ["holds"; 3], "{formula}");
        assert_eq!(verdicts(Bounds { crashes: 1, ..ONE }, formula), ["Mine"; 3], "{formula}");
    }
}

#[test]
fn leads_to_sees_the_states_inside_an_atomic_step() {
    let bounds = Bounds { sync: SyncGranularity::Immediate, ..ONE };
    assert_eq!(verdicts(bounds, "Is(Follower, 0) ~> Is(Candidate, 1)"), ["holds"; 3]);
}

#[test]
fn a_stopped_second_phase_is_incomplete() {
    let stopper = Stopper::default();
    let check = ModelCheck::new(ONE).property(Some("Convergence")).stopper(stopper.clone());
    let outcome = check.run(&mut |now| now.calm_states.iter().for_each(|_| stopper.interrupt()));
    let verdict = outcome.expect("a verdict").report.verdict;
    assert!(matches!(verdict, Verdict::Incomplete(StopReason::Interrupted)), "{verdict:?}");
}

#[test]
fn the_state_limit_counts_many_small_networks() {
    // A million networks, each with too few states for a report of progress.
    let bounds = Bounds { servers: 5, voters: 1, elections: 0, ..Bounds::LEAST };
    let mut calm = Calm::default();
    calm.cuts = Cuts::OneWay;
    let limits = Limits { states: Some(500), ..Limits::default() };
    let check = ModelCheck::new(bounds).threads(1).convergence(calm).limits(limits);
    let verdict = check.run(&mut |_| {}).expect("a verdict").report.verdict;
    assert!(matches!(verdict, Verdict::Incomplete(StopReason::States(500))), "{verdict:?}");
}
