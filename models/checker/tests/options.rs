//! A search checks what its options request, in every mode, or says that it has not.

use quorate_models::fast::{FastModel, Reductions};
use quorate_models::on_disk::{Storage, Workers};
use quorate_models::{
    ASSERTIONS, Bounds, Mode, Options, PlainModel, Report, SELECTION_IS_CHECKED, SYMMETRY, Search,
    SearchStatus, Stopper, Verdict, check, check_on_disk,
};
use quorate_specification::properties::END_TO_END;
use quorate_specification::recovery::{RECOVERABILITY, TRANSFER_COMPLETES};
use quorate_specification::{COUPLED, FORMULAS, LINEARIZABILITY, REFINEMENT, reachability};
use stateright::{Checker, Model};
use std::hash::Hash;
use std::path::Path;
use std::time::Duration;

const MODES: [Mode; 2] = [Mode::Plain, Mode::Fast];

/// One election of two servers.
const PAIR: Bounds = Bounds { servers: 2, refinement: false, ..Bounds::LEAST };

fn in_memory(bounds: &Bounds, options: &Options) -> Report {
    check(bounds, options, &mut |_| {})
}

fn on_disk(name: &str, bounds: &Bounds, options: &Options) -> Report {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("search options").join(name);
    let _ = std::fs::remove_dir_all(&folder);
    let checkpoint_interval = Duration::from_secs(600);
    let storage = Storage { folder, subject: name.into(), memory: 1 << 20, checkpoint_interval };
    check_on_disk(bounds, options, &storage, Workers::threads(1), &mut |_| {}).expect("a folder")
}

fn only(property: &'static str) -> Options {
    Options { property: Some(property), threads: 1, ..Options::default() }
}

#[test]
fn property_that_is_not_checked_is_vacuous() {
    let refined = Bounds { refinement: true, ..PAIR };
    let cases = [
        (PAIR, only("ElectionSafty")),
        (refined, only("")),
        (PAIR, only(LINEARIZABILITY)),
        (PAIR, only(REFINEMENT)),
        (PAIR, only(COUPLED)),
        (refined, only(FORMULAS)),
        (PAIR, only(SYMMETRY)),
        (PAIR, Options { recovery: false, ..only(RECOVERABILITY) }),
        (PAIR, Options { goal: reachability::find("read_served"), ..only("VoteOnce") }),
    ];
    for (bounds, options) in cases {
        let reports = MODES.map(|mode| in_memory(&bounds, &Options { mode, ..options.clone() }));
        for report in reports.into_iter().chain([on_disk("vacuous", &bounds, &options)]) {
            assert!(matches!(report.verdict, Verdict::Vacuous), "{options:?}: {report:?}");
            assert_eq!(report.missing, options.property.as_slice());
        }
    }
}

#[test]
fn every_other_property_is_searched() {
    let bounds = Bounds { servers: 1, refinement: true, ..PAIR };
    let names = ["VoteOnce", END_TO_END, ASSERTIONS, RECOVERABILITY, REFINEMENT, COUPLED, SYMMETRY];
    for property in names.into_iter().chain([TRANSFER_COMPLETES]) {
        let report = in_memory(&bounds, &Options { validate: true, ..only(property) });
        assert!(matches!(report.verdict, Verdict::Exhausted), "{property}: {report:?}");
    }
}

/// Returns the properties that stateright's checker finds violated.
fn discoveries<M>(model: M) -> Vec<&'static str>
where
    M: Model<State: Hash + Send + Sync + Clone + PartialEq, Action: Clone + PartialEq>,
    M: Send + Sync + 'static,
{
    model.checker().spawn_dfs().join().discoveries().into_keys().collect()
}

#[test]
fn model_that_does_not_check_its_property_passes_no_search() {
    let status = || SearchStatus::new(Stopper::default());
    let unchecked = ["ElectionSafty", "", LINEARIZABILITY, REFINEMENT, FORMULAS, SYMMETRY];
    let unchecked = unchecked.map(|name| (name, true)).into_iter().chain([(RECOVERABILITY, false)]);
    let checked = ["VoteOnce", END_TO_END, ASSERTIONS, RECOVERABILITY].map(|name| (name, true));
    let cases = unchecked.map(|case| (case, &[SELECTION_IS_CHECKED][..]));
    for ((name, recovery), expected) in cases.chain(checked.map(|case| (case, &[][..]))) {
        let plain = PlainModel::new(PAIR, Some(name), status());
        let fast = FastModel::new(PAIR, Reductions::ALL, Some(name), status());
        assert_eq!(discoveries(plain.with_recovery(recovery)), expected, "{name}");
        assert_eq!(discoveries(fast.with_recovery(recovery)), expected, "{name}");
    }
}

#[test]
fn every_search_finds_a_goal_that_is_reachable() {
    let bounds = Bounds { elections: 2, ..PAIR };
    // The reductions drop the message of the second goal.
    for name in ["leader_elected", "vote_refused_for_vote", "read_served"] {
        let goal = reachability::find(name).expect("the goal exists");
        let options = Options { goal: Some(goal), search: Search::Bfs, ..only(ASSERTIONS) };
        let [plain, fast] =
            MODES.map(|mode| in_memory(&bounds, &Options { mode, ..options.clone() }));
        for report in [plain, fast, on_disk("goal", &bounds, &options)] {
            match report.verdict {
                Verdict::Violated(run) => {
                    assert_eq!((run.property, &*run.why), (name, goal.reading))
                }
                Verdict::Exhausted => assert_eq!(name, "read_served", "the goal is reachable"),
                other => panic!("{name}: {other:?}"),
            }
        }
    }
}
