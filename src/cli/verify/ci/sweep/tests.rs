use super::features::{Evidence, FEATURES};
use super::models::{self, Model, Origin};
use super::report::coverage;
use super::search::{Checked, search};
use super::{End, FIRST_SIZE, Sweep, Task};
use crate::cli::verify::check::resolved::Resolved;
use crate::cli::verify::ci::context::{Budget, Context, Request};
use crate::cli::verify::ci::outcome::{Kind, NotRun, Outcome, VACUOUS};
use quorate_models::{StopReason, Stopper};
use quorate_specification::reachability;
use std::collections::BTreeSet;
use std::sync::Mutex;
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
    search(model, None, &context).outcome
}

/// Runs a round that searches each model, and simulates nothing.
fn search_all(sweep: &mut Sweep, state_limit: u64, budget: &Budget) -> Option<End> {
    search_with(sweep, Some(state_limit), &request(), budget).0
}

/// Does the same, and also returns the name, the verdict and the states of each row.
fn search_with(
    sweep: &mut Sweep,
    state_limit: Option<u64>,
    request: &Request,
    budget: &Budget,
) -> (Option<End>, Vec<String>) {
    let indices = 0..sweep.searches.len();
    let tasks = Vec::from_iter(indices.map(|index| sweep.task(index, state_limit)));
    let rows = Mutex::new(Vec::new());
    let show = |Outcome { name, verdict, states, .. }: &Outcome| {
        rows.lock().unwrap().push(format!("{name} {verdict} {states}"));
        Ok(())
    };
    let end = sweep.run_round(&tasks, request, budget, &show).expect("no output");
    (end, rows.into_inner().unwrap())
}

/// Runs one search even if the budget has ended, and records its outcome.
fn perform(sweep: &mut Sweep, index: usize, state_limit: Option<u64>, budget: &Budget) {
    let task = sweep.task(index, state_limit);
    let context = Context::new(&task.name(), budget.left(), &request(), &budget.stopper);
    sweep.record(&task, task.run(&context));
}

/// Returns a sweep without any round, which promises these models.
fn promising(mut models: Vec<Model>) -> Sweep {
    models.iter_mut().for_each(|model| model.is_promised = true);
    Sweep { rounds: Some(0), exhausts: true, ..Sweep::of(models) }
}

fn run(sweep: &mut Sweep, budget: &Budget) -> End {
    sweep.run(&request(), budget, &|_| Ok(()), &mut || Ok(())).expect("no output")
}

/// Does the same without the first simulation, which takes most of the time.
fn search_promised(sweep: &mut Sweep) -> End {
    let end = sweep.run_round(&sweep.promised_tasks(), &request(), &budget(), &|_| Ok(()));
    end.expect("no output").unwrap_or_else(|| sweep.end_without_violation())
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

    perform(&mut sweep, 1, None, &no_time);
    assert_eq!(search_all(&mut sweep, 100, &budget()), None);
    assert!(!sweep.is_whole);
}

#[test]
fn a_fixed_round_has_the_same_rows_and_first_violation_with_any_number_of_threads() {
    let rows = |threads| {
        // With several threads, the first search ends last, and the last one finds a violation first.
        let models = vec![
            model("3of3/read+crash", ""),
            model("2of2/read", ""),
            model("3of3/split-vote", "--wipes 1"),
            model("2of2/split-vote", "--wipes 1"),
        ];
        let mut sweep = Sweep { rounds: Some(1), ..Sweep::of(models) };
        let request = Request { threads, ..request() };
        let budget = budget();
        let (end, rows) = search_with(&mut sweep, Some(5_000), &request, &budget);

        assert_eq!(end, Some(End::Violated));
        assert!(sweep.searches[0].is_open, "only its limit of states has stopped the first search");
        assert!(sweep.searches[3].outcome.is_none());
        assert_eq!(budget.why_ended(), None, "a violation is no interrupt");
        rows
    };
    let expected = rows(1);
    assert!(expected[2].starts_with("3of3/split-vote VIOLATED "), "{expected:?}");
    assert_eq!(rows(4), expected);
}

#[test]
fn a_violation_or_an_interrupt_ends_the_searches_beside_it() {
    let endless = || model("4of4/joint+crash", "--commands 2 --max-log 6");
    let request = Request { threads: 2, ..request() };

    let mut sweep = promising(vec![model("2of2/split-vote", "--wipes 1"), endless()]);
    assert_eq!(search_with(&mut sweep, None, &request, &budget()).0, Some(End::Violated));

    let mut sweep = promising(vec![model("2of2/read", ""), endless(), endless(), endless()]);
    let budget = budget();
    let interrupt = |_: &Outcome| {
        budget.stopper.interrupt();
        Ok(())
    };
    let end = sweep.run_round(&sweep.promised_tasks(), &request, &budget, &interrupt);
    assert_eq!(end.expect("no output"), Some(End::Stopped));
}

#[test]
fn the_promise_is_small_cluster_and_each_feature_and_pair_on_three_servers() {
    let mut expected = BTreeSet::from(["small-cluster".to_owned()]);
    let rows = [
        &["change", "two-changes", "joint", "learner"][..],
        &["command"],
        &["read", "waiting-reads"],
        &["crash"],
        &["split-vote", "third-election", "restarts"],
        &["third-term"],
        &["pre-vote"],
        &["transfer"],
        &["snapshot", "any-snapshot"],
        &["pipelining"],
        &["heartbeat"],
    ];
    for (index, row) in rows.iter().enumerate() {
        for first in *row {
            let cluster = if *first == "learner" { "2of3" } else { "3of3" };
            expected.insert(format!("{cluster}/{first}"));
            let later = rows[index + 1..].concat();
            expected.extend(later.iter().map(|second| format!("{cluster}/{first}+{second}")));
        }
    }

    let tasks = Sweep::exhausting(7).promised_tasks();
    assert_eq!(BTreeSet::from_iter(tasks.iter().map(Task::name)), expected);
    assert!(tasks.iter().all(|task| matches!(task, Task::Search { state_limit: None, .. })));
    assert!(Sweep::new(Some(7)).promised_tasks().is_empty());
}

#[test]
fn a_leader_refuses_a_read_within_seven_rounds() {
    let requires_it = |task: &Task| match task {
        Task::Search { model, .. } => model.required.iter().any(|(name, _)| *name == "read_busy"),
        Task::Simulate(_) => false,
    };
    assert!(Sweep::new(Some(7)).tasks_of(6).iter().any(requires_it));
}

#[test]
fn the_promise_changes_no_round() {
    let names = |sweep: &Sweep, round| Vec::from_iter(sweep.tasks_of(round).iter().map(Task::name));
    for round in [0, 6, 39] {
        assert_eq!(names(&Sweep::exhausting(7), round), names(&Sweep::new(Some(7)), round));
    }
}

#[test]
fn a_promised_search_that_is_stopped_never_passes() {
    let models = || vec![model("2of2/read", ""), model("2of2/command", "")];

    // A limit of states leaves a search open, so it is repeated.
    let mut sweep = promising(models());
    perform(&mut sweep, 0, None, &budget());
    perform(&mut sweep, 1, Some(5), &budget());
    assert!(sweep.searches[1].is_open);
    assert_ne!(sweep.end_without_violation(), End::Finished);
    assert_eq!(run(&mut sweep, &budget()), End::Finished);
    assert!(coverage(&sweep, "PASSED").contains("promised   2 of 2 are exhausted"));

    for reason in [StopReason::Time(Duration::ZERO), StopReason::Memory(1), StopReason::Interrupted]
    {
        let mut sweep = promising(models());
        sweep.record(&sweep.task(1, None), Outcome::stopped(100, reason).into());
        assert_eq!(search_promised(&mut sweep), End::Stopped, "{reason}");
        assert!(coverage(&sweep, "INCOMPLETE").contains("promised   1 of 2 are exhausted"));
    }
}

#[test]
fn a_vacuous_model_is_named_and_is_no_pass_if_it_is_promised() {
    let models = || vec![model("2of2/read", ""), model("2of2/transfer", "--transfers 0")];
    let mut sweep = promising(models());
    assert_eq!(run(&mut sweep, &budget()), End::Vacuous);
    let report = coverage(&sweep, "INCOMPLETE");
    assert!(report.contains("\n  not tested 2of2/transfer; "), "{report}");

    let mut sweep = Sweep { rounds: Some(1), ..Sweep::of(models()) };
    search_all(&mut sweep, u64::MAX, &budget());
    assert_eq!(sweep.end_without_violation(), End::Finished);
}

#[test]
fn an_outdated_story_is_no_pass_and_the_report_says_how_to_update_it() {
    let mut sweep = promising(vec![models::small_cluster()]);
    let outcome = Outcome::new(Kind::Incomplete, VACUOUS, 0, String::new());
    let checked = Checked { outdated_story: Some("Edit it.".into()), ..outcome.into() };
    sweep.record(&sweep.task(0, None), checked);

    assert_eq!(sweep.end_without_violation(), End::Vacuous);
    let report = coverage(&sweep, "INCOMPLETE");
    assert!(report.contains("not tested small-cluster; "), "{report}");
    assert!(report.contains("\n  story      Edit it.\n"), "{report}");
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
            Task::Search { index, .. } => Some(index),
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
    for index in 0..3 {
        perform(&mut sweep, index, Some(200), &budget());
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
