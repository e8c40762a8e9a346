//! Only a finished product search passes, and only a run of the exact model fails.

use quorate_models::{
    Bounds, Calm, CheckError, CheckOutcome, Engine, Limits, Mode, ModelCheck, Named, ProductError,
    ProductPhase, StopReason, Stopper, Verdict, find,
};
use quorate_specification::custom::Properties;
use quorate_specification::{Scenario, reachability, replay};
use std::time::Duration;

/// Two servers with a crash.
const PAIR: Bounds = Bounds { servers: 2, crashes: 1, ..Bounds::LEAST };

/// A lost disk lets two servers lead one term. That takes two elections, so only the lifted bounds
/// have the run.
const UNSAFE: Bounds = Bounds { wipes: 1, ..Bounds::LEAST };

fn product(bounds: Bounds) -> ModelCheck {
    ModelCheck::new(bounds).engine(Engine::Product).threads(1)
}

fn run(check: ModelCheck) -> CheckOutcome {
    check.run(&mut |_| {}).expect("a verdict")
}

#[test]
fn a_pass_names_its_engine_and_has_no_goals() {
    let outcome = run(product(PAIR));
    assert!(matches!(outcome.report.verdict, Verdict::Exhausted), "{outcome:?}");
    assert_eq!((outcome.engine, outcome.depth, outcome.server_sets), (Engine::Product, None, None));
    assert_eq!((outcome.report.reached, outcome.report.recoveries), (Vec::new(), None));

    let found = outcome.product.expect("its counts");
    assert!(found.suspicion.is_none() && found.counts.members > found.counts.groups, "{found:?}");
}

#[test]
fn an_exact_search_within_the_lifted_bounds_decides_a_suspicion() {
    let property = Some("ElectionSafety");
    let within_budgets =
        ModelCheck::new(UNSAFE).property(property).run_despite_unchecked(&mut |_| {});
    let within_budgets = within_budgets.expect("a verdict");
    assert!(matches!(within_budgets.report.verdict, Verdict::Exhausted), "{within_budgets:?}");

    let outcome = run(product(UNSAFE).property(property));
    assert_eq!(
        (outcome.engine, outcome.product.expect("it ran").suspicion),
        (Engine::Covering, property)
    );
    let Verdict::Violated(found) = outcome.report.verdict else { panic!("{:?}", outcome.report) };
    assert!(!found.is_shortest, "a guided search cannot know that");

    let replayed = replay(&Scenario::parse(&found.script).expect("a scenario")).expect("a run");
    assert_eq!(replayed.violation.map(|violation| violation.property), property);
}

/// A key records the votes of four terms. In the fifth, two votes of one server meet in a group.
#[test]
fn a_false_suspicion_ends_with_the_verdict_of_the_exact_search() {
    let sync = quorate_cluster::SyncGranularity::Immediate;
    let bounds = Bounds { max_term: 6, sync, ..Bounds::LEAST };
    let outcome = run(product(bounds));
    assert!(outcome.product.as_ref().is_some_and(|found| found.suspicion.is_some()), "{outcome:?}");
    assert!(matches!(outcome.report.verdict, Verdict::Exhausted), "{outcome:?}");
    assert_eq!(outcome.engine, Engine::Covering);
}

#[test]
fn no_limit_and_no_interrupt_leads_to_a_pass() {
    let limits = [
        (
            Limits { time: Some(Duration::ZERO), ..Limits::default() },
            StopReason::Time(Duration::ZERO),
        ),
        (Limits { states: Some(2), ..Limits::default() }, StopReason::States(2)),
        (Limits { memory: Some(1), ..Limits::default() }, StopReason::Memory(1)),
    ];
    let interrupted = Stopper::default();
    interrupted.interrupt();

    let checks = limits.map(|(limits, reason)| (product(UNSAFE).limits(limits), reason));
    let by_user = (product(UNSAFE).stopper(interrupted), StopReason::Interrupted);
    for (check, expected) in checks.into_iter().chain([by_user]) {
        let verdict = run(check).report.verdict;
        assert!(
            matches!(verdict, Verdict::Incomplete(reason) if reason == expected),
            "{verdict:?}"
        );
    }
}

#[test]
fn an_undecided_suspicion_is_incomplete() {
    let stopper = Stopper::default();
    let check = product(UNSAFE).property(Some("ElectionSafety")).stopper(stopper.clone());
    let outcome = check.run(&mut |progress| {
        if let Some(ProductPhase::Deciding(_)) = progress.product {
            stopper.interrupt();
        }
    });

    let outcome = outcome.expect("a verdict");
    assert!(matches!(outcome.report.verdict, Verdict::Incomplete(StopReason::Interrupted)));
    assert_eq!(outcome.product.expect("it ran").suspicion, Some("ElectionSafety"));
}

#[test]
fn what_the_search_does_not_check_is_refused() {
    let formula = Properties::parse("Mine == TRUE").expect("a formula");
    for (check, what) in [
        (product(PAIR).recovery(true), "recovery"),
        (product(PAIR).property(Some("Recoverability")), "recovery"),
        (product(PAIR).property(Some("TransferCompletes")), "recovery"),
        (product(PAIR).property(Some("Convergence")), "liveness"),
        (product(PAIR).convergence(Calm::usual(2)), "liveness"),
        (product(PAIR).properties(&formula), "formulas"),
        (product(PAIR).ordered_timers(true), "timers"),
        (product(PAIR).mode(Mode::Plain), "plain"),
        (product(PAIR).validate(true), "symmetry"),
        (product(PAIR).goal(reachability::find("leader_elected")), "goals"),
        (product(Bounds { refinement: true, ..PAIR }), "refinement"),
    ] {
        let error = check.run(&mut |_| {}).expect_err(what);
        let is_named = |text: &str| text.contains(what);
        assert!(
            matches!(error, CheckError::Product(ProductError::Unsupported(text)) if is_named(text)),
            "{what}: {error}"
        );
    }

    for unknown in ["NoSuchProperty", "Refinement"] {
        let report = run(product(PAIR).property(Some(unknown))).report;
        assert!(matches!(report.verdict, Verdict::Vacuous) && report.missing == [unknown]);
    }
}

#[test]
fn a_property_passes_only_if_a_real_run_tests_it() {
    let check = |bounds| product(bounds).property(Some("ReadNeverStale")).run(&mut |_| {});
    assert!(matches!(check(PAIR), Err(CheckError::Unchecked(_))));
    assert!(check(Bounds { reads: 1, ..PAIR }).is_ok());

    let without_leader = product(Bounds { elections: 0, ..PAIR }).run(&mut |_| {});
    assert!(matches!(without_leader, Err(CheckError::Unchecked(_))));
}

#[test]
fn a_model_whose_story_leaves_its_bounds_is_vacuous() {
    let model = Named { bounds: PAIR.lifted(), ..*find("small-cluster-read").expect("a model") };
    let report = run(ModelCheck::named(&model)).report;
    assert!(matches!(report.verdict, Verdict::Vacuous), "{report:?}");
    assert_eq!(report.missing, ["read_after_a_crash"]);
}

#[test]
fn small_cluster_is_vacuous_unless_a_write_and_a_failover_fit_into_its_bounds() {
    let model = *find("small-cluster").expect("a model");
    let missing = |max_log| {
        let bounds = Bounds { servers: 2, max_log, ..model.bounds };
        let check = ModelCheck::named(&Named { bounds, ..model }).compare_counts(false);
        let report = run(check).report;
        assert_eq!(matches!(report.verdict, Verdict::Vacuous), !report.missing.is_empty());
        report.missing
    };
    assert_eq!(missing(3), [""; 0]);
    assert_eq!(missing(2), ["a new leader with the write"]);
    assert!(missing(1).contains(&"command_committed"));
}
