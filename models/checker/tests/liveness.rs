//! The second phase of a check: its starts, its counterexamples and its stops.

use quorate_cluster::SyncGranularity;
use quorate_models::{Bounds, Calm, Engine, Mode, ModelCheck, StopReason, Stopper, Verdict};
use quorate_specification::custom::Properties;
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
