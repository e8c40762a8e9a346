//! The core skips no terms, so these tests assume the term step 0, which each election contradicts.
//! The patch `owned_by_rank` in `models/edits` edits the core instead.

use super::TermBound;
use crate::model::atomic_step::AtomicStep;
use crate::model::protocol_model::{ProtocolModel, notes, restore_notes};
use crate::{
    Assumption, Bounds, CheckError, CheckOutcome, Engine, Mode, ModelCheck, PlainModel,
    SearchStatus, Stopper, Verdict,
};
use quorate_cluster::{Action, Cluster, SyncGranularity};
use quorate_core::Term;
use quorate_search::on_disk::{Storage, Workers};
use std::time::Duration;

const TWO_TERMS: Bounds =
    Bounds { servers: 2, max_term: 2, max_log: 2, elections: 2, ..Bounds::LEAST };

/// Returns a check of these bounds for each engine in memory, in each mode that it supports.
fn in_memory(bounds: Bounds) -> Vec<ModelCheck> {
    let check = |engine, mode| ModelCheck::new(bounds).engine(engine).mode(mode).threads(1);
    let mut checks = vec![check(Engine::Covering, Mode::Fast)];
    for engine in [Engine::DepthFirst, Engine::BreadthFirst, Engine::Stateright] {
        checks.extend([check(engine, Mode::Fast), check(engine, Mode::Plain)]);
    }
    checks
}

fn exhausted(check: ModelCheck) -> CheckOutcome {
    let outcome = check.run_despite_unchecked(&mut |_| {}).expect("a verdict");
    assert!(matches!(outcome.report.verdict, Verdict::Exhausted), "{outcome:?}");
    outcome
}

#[test]
fn every_engine_searches_again_with_a_larger_term_step() {
    for (usual, too_small) in in_memory(TWO_TERMS).into_iter().zip(in_memory(TWO_TERMS)) {
        let usual = exhausted(usual);
        assert_eq!(usual.contradictions, []);

        let again = exhausted(too_small.term_step(0));
        let [found] = &again.contradictions[..] else { panic!("{again:?}") };
        assert_eq!((found.assumption, found.term_step()), (Assumption::TermStep, Some(1)));
        assert!(found.why.ends_with("must be 2"), "{found}");
        assert_eq!(again.report.counts.distinct, usual.report.counts.distinct);
    }
}

#[test]
fn learning_of_a_much_newer_term_skips_none() {
    // A server in term 1 can hear of term 3 in a request, or in a reply that names that term.
    for pre_vote in [false, true] {
        let bounds = Bounds { max_term: 3, max_log: 1, elections: 4, pre_vote, ..TWO_TERMS };
        let bounds = Bounds { sync: SyncGranularity::Immediate, ..bounds };
        let outcome = exhausted(ModelCheck::new(bounds).engine(Engine::Covering).threads(1));
        assert_eq!(outcome.contradictions, []);
        assert_eq!(outcome.terms.expect("an exact search").greatest, 3);
    }
}

#[test]
fn a_search_on_disk_names_the_term_step_that_it_needs() {
    for mode in [Mode::Fast, Mode::Plain] {
        let name = format!("quorate-term-step-{}-{mode:?}", std::process::id());
        let folder = std::env::temp_dir().join(name);
        let run = |term_step| {
            let storage = Storage {
                folder: folder.clone(),
                subject: String::new(),
                memory: 1 << 24,
                checkpoint_interval: Duration::from_secs(600),
            };
            let check = ModelCheck::new(TWO_TERMS).mode(mode).term_step(term_step);
            let result = check.on_disk(storage, Workers::threads(1)).run(&mut |_| {});
            let _ = std::fs::remove_dir_all(&folder);
            result
        };

        let Err(CheckError::Contradicted(found)) = run(0) else { panic!("a verdict: {mode:?}") };
        let again = run(found.term_step().expect("a term step")).expect("a verdict");
        assert!(matches!(again.report.verdict, Verdict::Exhausted), "{again:?}");
    }
}

#[test]
fn the_seen_terms_are_those_within_all_bounds() {
    for servers in [1, 2] {
        // The bound on elections ends these runs. One server leads each term that it enters.
        let bounds = Bounds { servers, max_term: 5, crashes: 1, ..TWO_TERMS };
        for check in in_memory(bounds) {
            let seen = exhausted(check).terms.expect("an exact search");
            assert_eq!((seen.greatest, seen.until_leader), (2, 2), "{servers}");
        }
    }
}

#[test]
fn a_term_step_multiplies_the_bound_and_divides_the_count() {
    for check in in_memory(Bounds { max_term: 1, elections: 3, ..TWO_TERMS }) {
        let seen = exhausted(check.term_step(2)).terms.expect("an exact search");
        assert_eq!((seen.greatest, seen.until_leader), (2, 1));
    }
}

#[test]
fn a_skipped_term_contradicts_a_smaller_term_step() {
    let setup = TWO_TERMS.setup();
    let timeout = Action::ElectionTimeout(setup.ids().next().expect("a server"));
    let step = AtomicStep::perform(Cluster::new(&setup), &setup.parameters, &TWO_TERMS, timeout);
    let mut step = step.expect("an enabled action");
    step.performed[0].after.servers[0].state.current_term = Term(3);

    let needed = |assumed| Some(TermBound::new(2, assumed).skip_in(&step)?.term_step);
    assert_eq!([1, 2, 3].map(needed), [Some(3), Some(3), None]);
}

#[test]
fn a_checkpoint_or_another_process_passes_on_the_seen_terms() {
    let model = || PlainModel::new(TWO_TERMS, None, SearchStatus::new(Stopper::default()));
    let first = model();
    let mut server = Cluster::new(&TWO_TERMS.setup()).servers.remove(0);
    server.state.current_term = Term(2);
    first.terms().note(&server.state);

    let resumed = model();
    assert!(restore_notes(&resumed, &notes(&first)));
    assert_eq!(resumed.terms().seen().greatest, 2);
}
