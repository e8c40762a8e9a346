//! stateright's checker gives the results of our depth-first search, and every stop is reported.

use quorate_models::{
    Bounds, CheckError, Checkpoint, Counterexample, Engine, Limits, Mode, ModelCheck, Report,
    StopReason, Verdict, find,
};
use quorate_specification::custom::Properties;
use quorate_specification::{Check, Property, reachability};
use std::path::Path;
use std::sync::Arc;
use std::thread;
use std::time::Duration;

/// One election of two servers.
const PAIR: Bounds = Bounds { servers: 2, ..Bounds::LEAST };

const MODES: [Mode; 2] = [Mode::Fast, Mode::Plain];

fn run(check: ModelCheck, engine: Engine) -> Report {
    check.engine(engine).run(&mut |_| {}).expect("a verdict").report
}

fn violation(report: Report) -> Counterexample {
    match report.verdict {
        Verdict::Violated(found) => *found,
        other => panic!("expected a violation: {other:?}"),
    }
}

fn stop_reason(report: Report) -> StopReason {
    match report.verdict {
        Verdict::Incomplete(reason) => reason,
        other => panic!("expected an incomplete search: {other:?}"),
    }
}

#[test]
fn counts_actions_and_goals_are_the_same() {
    for mode in MODES {
        let check = || ModelCheck::new(Bounds { crashes: 1, ..PAIR }).mode(mode);
        let ours = run(check().threads(1), Engine::DepthFirst);
        let theirs = run(check().threads(2), Engine::Stateright);

        assert!(matches!(theirs.verdict, Verdict::Exhausted), "{theirs:?}");
        assert_eq!(theirs.counts, ours.counts, "{mode:?}");
        assert_eq!(theirs.fired, ours.fired, "{mode:?}");
        assert_eq!(theirs.reached, ours.reached, "{mode:?}");
        assert_eq!(theirs.recoveries, ours.recoveries, "{mode:?}");
    }
}

#[test]
fn shortest_counterexample_is_the_same() {
    for mode in MODES {
        let check = || ModelCheck::new(Bounds { wipes: 1, ..PAIR }).mode(mode).threads(2);
        let theirs = violation(run(check(), Engine::Stateright));
        assert!(theirs.is_shortest);
        assert_eq!(theirs, violation(run(check(), Engine::DepthFirst)));
    }
}

#[test]
fn run_to_a_goal_is_found() {
    let check = ModelCheck::new(PAIR).goal(reachability::find("leader_elected"));
    assert_eq!(violation(run(check, Engine::Stateright)).property, "leader_elected");
}

#[test]
fn each_limit_makes_the_search_incomplete() {
    let time = Duration::from_millis(1);
    for (limits, expected) in [
        (Limits { time: Some(time), ..Limits::default() }, StopReason::Time(time)),
        (Limits { states: Some(10), ..Limits::default() }, StopReason::States(10)),
        (Limits { memory: Some(1), ..Limits::default() }, StopReason::Memory(1)),
    ] {
        let check = ModelCheck::named(find("standard").expect("a model")).threads(2).limits(limits);
        assert_eq!(stop_reason(run(check, Engine::Stateright)), expected);
    }
}

#[test]
fn checkpoint_is_refused() {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("stateright checkpoint");
    let _ = std::fs::remove_dir_all(&folder);
    let checkpoint = Checkpoint::open(&folder, "pair").expect("no other search");

    let check = ModelCheck::new(PAIR).checkpoint(Arc::new(checkpoint)).engine(Engine::Stateright);
    assert_eq!(check.run(&mut |_| {}).err(), Some(CheckError::UnsupportedCheckpoint));
}

/// Panics only in the threads that stateright starts, and so also shows which engine runs.
struct PanicsInStateright;

impl Property for PanicsInStateright {
    const NAME: &'static str = "PanicsInStateright";
    const CITATION: &'static str = "";
    const READING: &'static str = "Always true.";
    const CHECKS: &'static [Check] = &[Check::Action(|_| {
        let is_stateright =
            thread::current().name().is_some_and(|name| name.starts_with("checker-"));
        assert!(!is_stateright, "this panic is a part of the test");
        Ok(())
    })];
}

#[test]
fn panic_of_a_worker_makes_the_search_incomplete() {
    let panics = Properties::default().with::<PanicsInStateright>().expect("a new name");
    for mode in MODES {
        // Two workers wait for work when the third one panics.
        let check = || ModelCheck::new(PAIR).properties(&panics).mode(mode).threads(3);
        assert_eq!(stop_reason(run(check(), Engine::Stateright)), StopReason::Panicked);
        assert!(matches!(run(check(), Engine::DepthFirst).verdict, Verdict::Exhausted));
    }
}
