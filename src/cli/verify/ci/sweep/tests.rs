use super::features::{Evidence, FEATURES};
use super::models::{self, Model, Origin};
use super::report::coverage;
use super::search::search;
use super::{End, FIRST_SIZE, Sweep, Task};
use crate::cli::verify::check::resolved::Resolved;
use crate::cli::verify::ci::context::{Budget, Context, Request};
use crate::cli::verify::ci::outcome::{Kind, NotRun, Outcome};
use quorate_models::Stopper;
use quorate_specification::reachability;
use std::collections::BTreeSet;
use std::time::Duration;

const NO_TIME_LIMIT: Duration = Duration::from_secs(3_600);

fn request() -> Request {
    Request { threads: 1, custom: Default::default(), option: String::new() }
}

fn budget() -> Budget {
    Budget::begin(NO_TIME_LIMIT, Stopper::default())
}

/// Returns a generated model, with further options of `quorate check`.
fn model(name: &str, options: &str) -> Model {
    let model = models::generated().into_iter().find(|model| model.name == name).expect(name);
    Model { arguments: format!("{} {options}", model.arguments), ..model }
}

fn outcome_of(model: &Model) -> Outcome {
    let context = Context::new("", NO_TIME_LIMIT, &request(), &Stopper::default());
    search(model, u64::MAX, &context).outcome
}

/// Runs a round that searches each model, and simulates nothing.
fn search_all(sweep: &mut Sweep, state_limit: u64, budget: &Budget) -> Option<End> {
    let tasks = (0..sweep.searches.len()).map(|place| Task::Search { place, state_limit });
    sweep.run_round(tasks.collect(), &request(), budget, &|_| Ok(())).expect("no output")
}

#[test]
fn a_service_is_missing_only_if_an_ended_search_required_it_and_none_has_shown_it() {
    let end = |models| search_all(&mut Sweep::of(models), 100, &budget());
    let missing = |service| Some(End::Unserved(vec![service]));
    let without_reads = || model("2of2/read", "--reads 0");

    assert_eq!(end(vec![model("2of2/snapshot", "--elections 0")]), missing("committed an entry"));
    assert_eq!(end(vec![model("2of2/command", "--commands 0")]), missing("answered a write"));
    assert_eq!(end(vec![without_reads()]), missing("answered a read"));

    assert_eq!(end(vec![without_reads(), model("2of2/read", "--elections 1")]), None);
    assert_eq!(end(vec![model("3of3/read+crash", "--reads 0")]), None, "the search has not ended");
}

#[test]
fn a_round_that_time_cuts_short_neither_passes_nor_fails() {
    let no_time = Budget::begin(Duration::ZERO, Stopper::default());
    let mut sweep = Sweep::of(vec![model("2of2/read", "--reads 0"), model("4of4/joint+crash", "")]);
    assert_eq!(search_all(&mut sweep, 100, &no_time), Some(End::Stopped));

    sweep.perform(&Task::Search { place: 1, state_limit: u64::MAX }, &request(), &no_time);
    assert_eq!(search_all(&mut sweep, 100, &budget()), None);
    assert!(!sweep.is_whole);
}

#[test]
fn a_fixed_round_covers_the_same_with_any_number_of_threads() {
    let states = |threads| {
        let mut sweep = Sweep { rounds: Some(1), ..Sweep::of(vec![model("3of3/read+crash", "")]) };
        let task = Task::Search { place: 0, state_limit: 1_000 };
        let states = sweep.perform(&task, &Request { threads, ..request() }, &budget()).states;
        assert!(sweep.is_whole && sweep.searches[0].is_open);
        states
    };
    assert_eq!(states(1), states(4));
}

#[test]
fn each_pair_has_a_model_on_each_cluster_and_the_smallest_is_first() {
    let models = models::generated();
    let names: BTreeSet<&str> = models.iter().map(|model| model.name.as_str()).collect();
    assert_eq!(names.len(), models.len());
    for cluster in ["1of2", "2of2", "2of3", "3of3", "3of4", "4of4"] {
        assert!(names.contains(format!("{cluster}/change+read").as_str()), "{cluster}");
    }
    assert!(!names.contains("3of3/change+joint") && !names.contains("2of3/command+read"));
    assert!(names.contains("3of3/restarts+any-snapshot+command"));
    assert!(!names.contains("4of4/restarts+any-snapshot+command"));
    assert!(models.is_sorted_by_key(|model| model.size));
}

#[test]
fn a_pair_has_the_log_entries_of_both_features() {
    let bounds = Resolved::of(&model("3of4/joint+command", "").arguments).bounds;
    assert_eq!((bounds.voters, bounds.servers, bounds.changes, bounds.commands), (3, 4, 1, 1));
    assert_eq!(bounds.max_log, 5, "two no-ops, two configurations and a command");
}

#[test]
fn each_feature_happens_in_its_own_model_and_not_without_it() {
    let without_features = model("2of2/read", "--reads 0 --elections 1").arguments;
    for feature in FEATURES {
        if let Evidence::Goal(goal) = feature.evidence {
            assert!(reachability::find(goal).is_some(), "{goal}");
        }
        let voters = if feature.name == "learner" { 1 } else { 2 };
        let model = model(&format!("{voters}of2/{}", feature.name), "");
        assert_eq!(outcome_of(&model).verdict, "EXHAUSTED", "{}", feature.name);

        let outcome = outcome_of(&Model { arguments: without_features.clone(), ..model });
        assert_eq!((outcome.kind, outcome.verdict), (Kind::Incomplete, "VACUOUS"));
        assert!(outcome.details.contains(feature.name), "{}", outcome.details);
    }
}

#[test]
fn the_first_violation_ends_the_sweep() {
    let mut sweep = Sweep::of(vec![model("2of2/split-vote", "--wipes 1"), model("2of2/read", "")]);
    assert_eq!(search_all(&mut sweep, u64::MAX, &budget()), Some(End::Violated));
    let outcomes = sweep.outcomes(NotRun::LaterRound);
    let verdicts = Vec::from_iter(outcomes.iter().map(|outcome| outcome.verdict));
    assert_eq!(verdicts, ["VIOLATED", "NOT RUN"]);
}

#[test]
fn a_round_has_generated_models_then_simulations_and_then_named_models() {
    let named = Model { origin: Origin::Named, ..model("2of2/read", "") };
    let large = Model { size: FIRST_SIZE + 1, ..model("2of2/crash", "") };
    let sweep = Sweep::of(vec![named, model("2of2/command", ""), large]);
    let places = |round| {
        Vec::from_iter(sweep.tasks_of(round).into_iter().map(|task| match task {
            Task::Search { place, .. } => Some(place),
            Task::Simulate(_) => None,
        }))
    };
    assert_eq!(places(0), [Some(1), None, None, None, None, None, None, Some(0)]);
    assert_eq!(places(1), [Some(1), Some(2), None, None, None, None, None, None, Some(0)]);
}

#[test]
fn only_a_search_that_is_cut_short_stays_open_and_the_report_tells_all_apart() {
    let mut sweep = Sweep::of(vec![
        model("2of2/read", ""),
        model("2of2/third-term", "--max-term 2"),
        model("4of4/joint+crash", ""),
        model("3of3/read", ""),
    ]);
    for place in 0..3 {
        sweep.perform(&Task::Search { place, state_limit: 200 }, &request(), &budget());
    }
    let open = Vec::from_iter(sweep.searches.iter().map(|search| search.is_open));
    assert_eq!(open, [false, false, true, true]);

    let expected = "\
INCOMPLETE; larger bounds or other combinations may show one
  exhausted  1 model: 1 with 2 servers
  cut short  1 model: 1 with 4 servers (4of4/joint+crash)
  vacuous    1 model: 1 with 2 servers (2of2/third-term); in each, a feature never happened
  never ran  1 model: 1 with 3 servers (3of3/read)
  simulated  0 random actions
";
    assert_eq!(coverage(&sweep, "INCOMPLETE"), expected);
}
