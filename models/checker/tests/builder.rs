//! `ModelCheck` chooses the engine, and holds a named model to its records.

use quorate_models::Engine::{BreadthFirst, Covering, DepthFirst, Fastest, OnDisk, Product};
use quorate_models::{Bounds, CheckError, Engine, Mode, ModelCheck, Named, Verdict, find};
use quorate_specification::custom::Properties;
use quorate_specification::{Check as Rule, Property};

/// One server, with four states.
const TINY: Bounds = Bounds { servers: 1, ..Bounds::LEAST };

fn named(name: &str) -> ModelCheck {
    ModelCheck::named(find(name).expect("a model"))
}

#[test]
fn engine_follows_the_model_and_what_the_covering_search_can_do() {
    let small = find("small").expect("a model").bounds;
    let cluster = find("small-cluster").expect("a model").bounds;
    for (check, expected) in [
        (named("small"), [DepthFirst, DepthFirst]),
        (named("small").bounds(Bounds { crashes: 2, ..small }), [Covering, Covering]),
        (named("single"), [DepthFirst, DepthFirst]),
        (named("refinement"), [Covering, Covering]),
        (named("standard"), [Covering, Covering]),
        (named("shipped"), [Covering, Covering]),
        (named("shipped").mode(Mode::Plain), [DepthFirst, DepthFirst]),
        (ModelCheck::new(TINY), [Covering, Covering]),
        (ModelCheck::new(Bounds { duplicates: 100, ..TINY }), [DepthFirst, DepthFirst]),
        (named("pending-write"), [Covering, Covering]),
        (named("small-cluster"), [Product, Covering]),
        (named("small-cluster").bounds(Bounds { commands: 0, ..cluster }), [Product, Covering]),
        // The product search would exceed these bounds, and would leave out the tests of recovery.
        (named("small-cluster").bounds(Bounds { crashes: 1, ..cluster }), [Covering, Covering]),
        (named("small-cluster").recovery(true), [Covering, Covering]),
    ] {
        assert_eq!([check.chosen_engine(), check.engine(Fastest).chosen_engine()], expected);
    }
}

#[test]
fn outcome_has_only_the_counts_of_its_engine() {
    let run = |engine| ModelCheck::new(TINY).engine(engine).run(&mut |_| {});
    let [all, kept] = [DepthFirst, Engine::Default].map(|engine| run(engine).expect("a verdict"));
    assert_eq!((all.engine, all.depth, all.covering), (DepthFirst, Some(3), None));
    assert_eq!((kept.engine, kept.depth, kept.server_sets), (Covering, None, Some(4)));
    assert_eq!(run(OnDisk).err(), Some(CheckError::NoStorage));
}

#[test]
fn wrong_recorded_sets_of_servers_fail_the_library() {
    // This name has recorded sets of servers, but no recorded number of all states.
    let model = Named { name: "shipped-small", purpose: "", bounds: TINY, required: &[] };
    let run = |check: ModelCheck| check.engine(BreadthFirst).run(&mut |_| {}).expect("a verdict");
    let check = || ModelCheck::named(&model);
    let outcome = run(check());
    let Verdict::CountChanged(recorded) = outcome.report.verdict else { panic!("{outcome:?}") };
    assert_eq!(Some(recorded), model.recorded_sets());
    assert_eq!(outcome.changed_sets, Some(4));
    for exempt in [
        check().compare_counts(false),
        check().mode(Mode::Plain),
        check().recovery(false),
        check().bounds(Bounds { crashes: 1, ..TINY }),
    ] {
        assert!(matches!(run(exempt).report.verdict, Verdict::Exhausted));
    }
}

struct ReadsVotes;

impl Property for ReadsVotes {
    const NAME: &'static str = "ReadsVotes";
    const CITATION: &'static str = "";
    const READING: &'static str = "Always true.";
    const CHECKS: &'static [Rule] = &[Rule::Votes(|_, _| Ok(()))];
}

#[test]
fn records_do_not_apply_to_a_check_with_other_states() {
    let votes = Properties::default().with_symmetric::<ReadsVotes>().expect("a new name");
    for check in [named("shipped").properties(&votes), named("pair").property(Some("VoteOnce"))] {
        assert_eq!((check.recorded_states(), check.recorded_sets()), (None, None));
    }
}

#[test]
fn an_unchecked_property_is_no_pass_and_hides_no_violation() {
    use quorate_models::CheckError;
    use quorate_specification::custom::Properties;

    let run = |formula: &str, property, engine| {
        let mut custom = Properties::parse(formula).expect("a formula");
        custom.give_up("Quiet", "it reads messages");
        ModelCheck::new(TINY).properties(&custom).property(property).engine(engine).run(&mut |_| {})
    };
    for engine in [Engine::DepthFirst, Engine::BreadthFirst, Engine::Covering, Engine::Stateright] {
        let holds = "Mine == Len(committed) >= 0";
        let Err(CheckError::Unchecked(unchecked)) = run(holds, None, engine) else {
            panic!("{engine:?} passes")
        };
        assert_eq!(unchecked.properties, [("Quiet".into(), "it reads messages".into())]);

        let selected = run(holds, Some("Mine"), engine).expect("a verdict");
        assert!(matches!(selected.report.verdict, Verdict::Exhausted));
        let violated = run("Mine == Len(committed) = 0", None, engine).expect("a verdict");
        assert!(matches!(violated.report.verdict, Verdict::Violated(_)));
    }
}

#[test]
fn a_property_that_was_never_tested_is_no_pass() {
    let idle = r"Idle == \A i \in Server : currentTerm[i] > 5 => votedFor[i] = i";
    let idle = Properties::parse(idle).expect("a formula");
    for (check, name) in [
        (ModelCheck::new(TINY).properties(&idle), "Idle"),
        (ModelCheck::new(TINY).property(Some("ReadNeverStale")), "ReadNeverStale"),
        (ModelCheck::new(Bounds { elections: 0, ..TINY }), "built-in properties"),
    ] {
        let Err(quorate_models::CheckError::Unchecked(unchecked)) = check.run(&mut |_| {}) else {
            panic!("{name} passes")
        };
        assert_eq!(Vec::from_iter(unchecked.properties.iter().map(|(name, _)| name)), [name]);
    }
}

#[test]
fn a_check_that_does_not_know_a_message_is_no_pass() {
    use quorate_cluster::{Command, Envelope};
    use quorate_models::CheckError;
    use quorate_specification::{Abstract, AbstractStep, ExtraCheck};

    #[derive(Debug)]
    struct Ignorant;

    impl ExtraCheck for Ignorant {
        fn check_step(&self, _: &AbstractStep<'_>) -> Result<(), String> {
            Ok(())
        }

        fn check_message(&self, _: &Abstract<Command>, _: &Envelope) -> Result<(), String> {
            Ok(())
        }

        fn unknown_messages(&self) -> Option<String> {
            Some("no rule for Ping".into())
        }
    }

    let run = |property| {
        let check = ModelCheck::new(Bounds { refinement: true, ..TINY }).property(property);
        check.extra_check(Some(std::sync::Arc::new(Ignorant))).run(&mut |_| {})
    };
    let error = run(None).expect_err("no pass");
    assert!(matches!(error, CheckError::Unchecked(_)) && error.to_string().contains("Ping"));
    assert!(run(Some("LeaderAppendOnly")).is_ok());
}

#[test]
fn a_changed_bound_that_no_run_reaches_is_no_pass() {
    let unchecked = |check: ModelCheck| match check.run(&mut |_| {}) {
        Ok(_) => Vec::new(),
        Err(CheckError::Unchecked(gap)) => {
            gap.properties.into_iter().map(|(name, _)| name).collect()
        }
        Err(other) => panic!("{other}"),
    };
    assert_eq!(unchecked(ModelCheck::new(Bounds { max_term: 2, ..TINY })), ["--max-term"]);
    assert_eq!(unchecked(ModelCheck::new(Bounds { transfers: 1, ..TINY })), ["--transfers"]);
    let reached = Bounds { max_term: 2, elections: 2, crashes: 1, max_log: 9, ..TINY };
    assert_eq!(unchecked(ModelCheck::new(reached)), [""; 0]);

    // The second term of this model is not the caller's choice.
    let standard = find("standard").expect("a model").bounds;
    let single = Bounds { servers: 1, crashes: 0, ..standard };
    assert_eq!(unchecked(named("standard").bounds(single)), [""; 0]);
}
