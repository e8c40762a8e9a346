//! Every search of a model finds the same states, and the verdict claims only what the search
//! proved.

use quorate_cluster::Action;
use quorate_models::fast::{FastModel, Reductions};
use quorate_models::{
    Bounds, Counterexample, Counts, Limits, Mode, Named, Options, PlainModel, Report, Search,
    SearchStatus, StopReason, Stopper, Verdict, check, find,
};
use quorate_specification::{Scenario, replay};
use stateright::{Checker, HasDiscoveries, Model};
use std::hash::Hash;
use std::thread::sleep;
use std::time::Duration;

/// The orders and thread numbers that are compared.
const SEARCHES: [(Search, usize); 4] =
    [(Search::Bfs, 1), (Search::Bfs, 2), (Search::Dfs, 1), (Search::Dfs, 2)];

fn quiet(bounds: &Bounds, options: &Options) -> Report {
    check(bounds, options, &mut |_| {})
}

fn named(name: &str) -> &'static Named {
    find(name).expect("the model exists")
}

/// Returns whether a search skips steps.
fn skips_steps(mode: Mode, search: Search, threads: usize) -> bool {
    mode == Mode::Fast && search == Search::Bfs && threads > 1
}

/// The result of a search by stateright's own engine.
struct Referee {
    counts: Counts,
    /// The distance of the farthest state from the initial state.
    depth: u64,
    /// The number of steps to the first violation.
    violation: Option<usize>,
}

impl Referee {
    fn search<M>(model: M) -> Referee
    where
        M: Model<State: Clone + Hash + PartialEq + Send + Sync, Action: Clone + PartialEq>,
        M: Send + Sync + 'static,
    {
        let builder = model.checker().finish_when(HasDiscoveries::AnyFailures);
        let checker = builder.spawn_bfs().join();
        let paths = checker.discoveries().into_values().map(|path| path.into_actions().len());
        Referee {
            counts: Counts {
                distinct: checker.unique_state_count() as u64,
                generated: checker.state_count() as u64,
            },
            depth: checker.max_depth() as u64 - 1,
            violation: paths.min(),
        }
    }

    /// Searches the model that a check of these bounds searches.
    fn check(bounds: &Bounds, mode: Mode) -> Referee {
        let status = SearchStatus::new(Stopper::default());
        match mode {
            Mode::Plain => Referee::search(PlainModel::new(*bounds, None, status)),
            Mode::Fast => {
                let model = FastModel::new(*bounds, Reductions::ALL, None, status);
                Referee::search(model.with_recovery(true))
            }
        }
    }
}

/// Returns bounds within which a lost disk leads to a violation.
fn with_wipe() -> Bounds {
    Bounds { max_log: 2, elections: 2, wipes: 1, ..Bounds::LEAST }
}

fn violation(report: Report) -> Counterexample {
    match report.verdict {
        Verdict::Violated(counterexample) => *counterexample,
        other => panic!("expected a violation: {other:?}"),
    }
}

/// Checks that the script of a counterexample replays the same steps and violation.
fn must_replay(found: &Counterexample) {
    let scenario = Scenario::parse(&found.script).expect("the script is a scenario");
    let run = replay(&scenario).expect("its actions are valid");
    assert_eq!(run.expected.as_deref(), Some(found.property));
    let violation = run.violation.expect("the violation happens again");
    assert_eq!((violation.property, &violation.why), (found.property, &found.why));
    let steps = found.steps.iter().map(|step| step.action.clone());
    assert!(steps.eq(run.performed.iter().map(|performed| performed.action.to_string())));
}

#[test]
fn every_search_finds_the_recorded_number_of_states() {
    for (name, mode) in [
        ("small", Mode::Fast),
        ("elections", Mode::Fast),
        ("single", Mode::Plain),
        ("pair", Mode::Plain),
        ("pair", Mode::Fast),
    ] {
        let Named { bounds, required, .. } = named(name);
        let recorded = named(name).recorded(mode).expect("its count is recorded");
        let mut first: Option<Report> = None;
        for (search, threads) in SEARCHES.into_iter().chain([SEARCHES[0]]) {
            let options = Options {
                mode,
                search,
                threads,
                required,
                recorded: Some(recorded),
                ..Options::default()
            };
            let report = quiet(bounds, &options);
            let how = format!("{name}, {search:?}, {threads} threads: {:?}", report.verdict);
            assert!(matches!(report.verdict, Verdict::Exhausted), "{how}");
            assert_eq!(report.counts.distinct, recorded, "{how}");
            let first = first.get_or_insert_with(|| report.clone());
            assert_eq!(report.reached, first.reached, "{how}");
            assert_eq!(report.recoveries, first.recoveries, "{how}");
            if skips_steps(mode, search, threads) {
                assert!(report.counts.generated < first.counts.generated, "{how}");
            } else {
                assert_eq!(report.counts, first.counts, "{how}");
                assert_eq!(report.fired, first.fired, "{how}");
            }
            // An action generated each state except the first. In fast mode, actions that change
            // nothing count as actions but generate no state.
            let fired = report.fired.iter().sum::<u64>();
            assert!(fired >= report.counts.generated - 1, "{how}");
            assert!(mode == Mode::Fast || fired == report.counts.generated - 1, "{how}");
        }
    }
}

#[test]
fn stateright_finds_the_same_states() {
    for (name, mode) in [("small", Mode::Fast), ("pair", Mode::Fast), ("pair", Mode::Plain)] {
        let bounds = &named(name).bounds;
        let referee = Referee::check(bounds, mode);
        assert_eq!(referee.violation, None);
        for threads in [1, 2] {
            let options = Options { mode, search: Search::Bfs, threads, ..Options::default() };
            let report = quiet(bounds, &options);
            assert_eq!(report.counts.distinct, referee.counts.distinct, "{name}, {threads}");
            assert_eq!(report.depth, referee.depth, "{name}, {threads}");
            assert!(threads > 1 || report.counts == referee.counts, "{name}");
        }
    }
}

#[test]
fn stateright_finds_the_same_violation() {
    let bounds = with_wipe();
    let referee = Referee::check(&bounds, Mode::Fast);
    let options = Options { search: Search::Bfs, threads: 1, ..Options::default() };
    let report = quiet(&bounds, &options);
    // So the recorded numbers of the mutations are those of stateright, too.
    assert_eq!(report.counts, referee.counts);
    assert_eq!(Some(violation(report).steps.len()), referee.violation);
}

#[test]
fn recovery_is_tested_once_for_each_set_of_servers() {
    // In fast mode, sets of servers that differ only in names are one.
    let expected = [("small", Mode::Fast, 1_127), ("pair", Mode::Fast, 656)];
    for (name, mode, sets) in expected {
        let report = quiet(&named(name).bounds, &Options { mode, ..Options::default() });
        assert!(matches!(report.verdict, Verdict::Exhausted), "{:?}", report.verdict);
        assert_eq!(report.recoveries, Some(sets), "{name}");
    }
    let untested = [
        Options { recovery: false, ..Options::default() },
        Options { property: Some("VoteOnce"), ..Options::default() },
    ];
    for options in untested {
        assert_eq!(quiet(&named("pair").bounds, &options).recoveries, None);
    }
}

#[test]
fn every_search_of_sorted_servers_finds_the_same_states() {
    let bounds = Bounds { servers: 5, ..Bounds::LEAST };
    let mut first: Option<(Counts, Option<u64>)> = None;
    for (search, threads) in SEARCHES.into_iter().chain([SEARCHES[0]]) {
        let report = quiet(&bounds, &Options { search, threads, ..Options::default() });
        assert!(matches!(report.verdict, Verdict::Exhausted), "{:?}", report.verdict);
        let mut found = (report.counts, report.recoveries);
        let first = *first.get_or_insert(found);
        if skips_steps(Mode::Fast, search, threads) {
            assert!(found.0.generated < first.0.generated);
            found.0.generated = first.0.generated;
        }
        assert_eq!(first, found, "{search:?}, {threads}");
    }
}

#[test]
fn validating_run_finds_the_same_states() {
    for name in ["small", "pair"] {
        let Named { bounds, required, .. } = named(name);
        let recorded = named(name).recorded(Mode::Fast);
        let options = Options { validate: true, required, recorded, ..Options::default() };
        let report = quiet(bounds, &options);
        assert!(matches!(report.verdict, Verdict::Exhausted), "{:?}", report.verdict);
        assert!(report.validated > 0);
    }
}

#[test]
fn search_without_a_required_goal_is_vacuous() {
    let bounds = &named("pair").bounds;
    let options = Options { required: &["leader_elected", "read_served"], ..Options::default() };
    let report = quiet(bounds, &options);
    assert!(matches!(report.verdict, Verdict::Vacuous));
    assert_eq!(report.missing, ["read_served"]);
    // No goal has this name.
    let options = Options { required: &["nonsense"], ..Options::default() };
    assert!(matches!(quiet(bounds, &options).verdict, Verdict::Vacuous));
}

#[test]
fn other_count_than_the_recorded_one_is_reported() {
    let pair = named("pair");
    let right = pair.recorded(Mode::Plain).expect("its count is recorded");
    for wrong in [right - 1, right + 1] {
        let options = Options { recorded: Some(wrong), ..Options::default() };
        let report = quiet(&pair.bounds, &options);
        assert!(matches!(report.verdict, Verdict::CountChanged(recorded) if recorded == wrong));
    }
}

#[test]
fn verdict_names_the_limit_that_stopped_the_search() {
    // The search must not end before a stalled thread looks at the limits.
    let standard = &named("standard").bounds;
    let millisecond = Duration::from_millis(1);
    let cases = [
        (Limits { time: Some(millisecond), ..Limits::default() }, StopReason::Time(millisecond)),
        (Limits { states: Some(10), ..Limits::default() }, StopReason::States(10)),
        (Limits { memory: Some(1), ..Limits::default() }, StopReason::Memory(1)),
    ];
    for (search, threads) in SEARCHES {
        for (limits, expected) in cases {
            // An incomplete search is not compared with the record.
            let recorded = Some(1);
            let options = Options { search, threads, limits, recorded, ..Options::default() };
            let report = quiet(standard, &options);
            assert!(matches!(report.verdict, Verdict::Incomplete(reason) if reason == expected));
            assert_ne!(Some(report.counts.distinct), named("standard").recorded(Mode::Fast));
        }
        let options = Options { search, threads, ..Options::default() };
        options.stopper.interrupt();
        let report = quiet(standard, &options);
        assert!(matches!(report.verdict, Verdict::Incomplete(StopReason::Interrupted)));
        assert_eq!(report.counts.distinct, 1);
    }
}

#[test]
fn stop_after_the_last_state_changes_nothing() {
    let bounds = Bounds { servers: 1, ..Bounds::LEAST };
    let options = || Options { threads: 1, ..Options::default() };
    let all = quiet(&bounds, &options()).counts;
    let is_exhausted = |pause| {
        let options = options();
        let report = check(&bounds, &options, &mut |progress| {
            if progress.counts == all {
                sleep(pause);
                options.stopper.stop(StopReason::States(1));
            }
        });
        assert!(options.stopper.is_stopped());
        matches!(report.verdict, Verdict::Exhausted)
    };

    // The last state is counted before it is explored. A stop between the two cuts the search, so
    // the next attempt waits longer.
    assert!((0..10).map(|attempt| Duration::from_millis(50 << attempt)).any(is_exhausted));
}

#[test]
fn stopped_search_is_cut_but_can_repeat_its_paths() {
    let stopper = Stopper::default();
    let model = PlainModel::new(Bounds::LEAST, None, SearchStatus::new(stopper.clone()));
    let start = &model.init_states()[0];
    let actions = || {
        let mut actions: Vec<Action> = Vec::new();
        model.actions(start, &mut actions);
        actions.len()
    };
    assert!(actions() > 0 && !model.status().is_cut());
    stopper.stop(StopReason::States(1));
    assert!(actions() == 0 && model.status().is_cut());
    model.status().repeat_steps(true);
    assert!(actions() > 0);
}

#[test]
fn every_search_shows_the_same_shortest_violation() {
    let properties =
        ["VoteOnce", "ElectionSafety", "Refinement", "Recoverability", "TransferCompletes"];
    for property in std::iter::once(None).chain(properties.map(Some)) {
        let bounds = Bounds { refinement: property == Some("Refinement"), ..with_wipe() };
        let mut first: Option<Counterexample> = None;
        for (search, threads) in SEARCHES {
            let options = Options { search, threads, property, ..Options::default() };
            let found = violation(quiet(&bounds, &options));
            assert!(found.is_shortest);
            assert!(property.is_none_or(|property| property == found.property));
            let first = first.get_or_insert_with(|| {
                must_replay(&found);
                found.clone()
            });
            assert_eq!(*first, found);
        }
    }
}

#[test]
fn both_modes_find_the_same_violations_at_the_same_depth() {
    let wipe = with_wipe();
    let refinement = Bounds { refinement: true, ..wipe };
    let cases = [
        (wipe, None),
        (wipe, Some("ElectionSafety")),
        (wipe, Some("Recoverability")),
        (wipe, Some("TransferCompletes")),
        (refinement, Some("Refinement")),
        (refinement, Some("Coupling")),
        (refinement, None),
    ];
    for (bounds, property) in cases {
        let [plain, fast] = [Mode::Plain, Mode::Fast].map(|mode| {
            let options = Options { mode, property, threads: 1, ..Options::default() };
            let found = violation(quiet(&bounds, &options));
            must_replay(&found);
            found
        });
        assert!(fast.is_shortest && plain.is_shortest);
        assert_eq!(plain.property, fast.property, "{property:?}");
        assert_eq!(plain.steps.len(), fast.steps.len(), "{property:?}");
    }
}

#[test]
fn interrupt_also_ends_shortening() {
    let bounds = with_wipe();
    let property = Some("ElectionSafety");
    let is_cut_short = |_| {
        let options = Options { search: Search::Dfs, threads: 1, property, ..Options::default() };
        let found = violation(check(&bounds, &options, &mut |progress| {
            if progress.is_shortening {
                options.stopper.interrupt();
            }
        }));
        assert!(options.stopper.is_interrupted(), "the counterexample was not shortened");
        assert_eq!(found.property, "ElectionSafety");
        assert!(!found.steps.is_empty());
        !found.is_shortest
    };
    // Shortening takes milliseconds, so it may end before this thread can interrupt it.
    assert!((0..10).any(is_cut_short));
}

#[test]
fn stateright_confirms_a_counterexample_of_the_plain_model() {
    let pair = quorate_models::find("pair").expect("a named model").bounds;
    let bounds = Bounds { elections: 2, crashes: 0, commands: 0, wipes: 1, ..pair };
    let builder = PlainModel::within(bounds).checker().finish_when(HasDiscoveries::AnyFailures);
    let checker = builder.spawn_bfs().join();

    let (property, path) = checker.discoveries().into_iter().next().expect("a violation");
    checker.assert_discovery(property, path.into_actions());
}
