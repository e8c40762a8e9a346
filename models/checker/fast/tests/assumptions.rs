//! A search notices a false assumption, and its verdict does not rest on one.
//!
//! The core meets all assumptions, so these tests make a reduction assume too much. Mutations edit
//! the core instead.

use super::{bounds, for_each_state, ignores_crashes, model, status};
use crate::fast::dead_messages::{DeadRule, is_dead};
use crate::fast::parts::server_at;
use crate::fast::{FastModel, Reductions};
use crate::hashing::fingerprint;
use crate::model::assumptions::{CONTRADICTED, Scope};
use crate::model::protocol_model::ProtocolModel;
use crate::model::timed::TimedModel;
use crate::{
    Assumption, Bounds, CheckError, CheckOutcome, Contradiction, Engine, ModelCheck, PlainModel,
    Verdict,
};
use quorate_cluster::{Action, ActionKind};
use quorate_search::on_disk::{Storage, Workers};
use stateright::{Checker, Model};
use std::collections::BTreeSet;
use std::time::Duration;

#[test]
fn step_that_reads_an_erased_field_ends_the_search() {
    // CheckQuorum reads the field.
    let mut wrong = model(Bounds { leader_timeouts: true, ..Bounds::LEAST }, Reductions::ALL);
    wrong.steps.parts.forgets_recently_heard = true;
    let checker = wrong.checker().spawn_bfs().join();
    let (name, path) = checker.discoveries().into_iter().next().expect("a discovery");
    assert_eq!(checker.model().explain(name, path).0.property, CONTRADICTED);
    let found = checker.model().steps.scope.contradiction().expect("a contradiction");
    assert_eq!(found.assumption, Assumption::DeadFields);
    assert!(found.why.contains("election_timeout"), "{}", found.why);
}

/// Searches a model with a rule for dead messages, and returns the result of its test.
fn dropping(scope: &Scope, rule: DeadRule) -> Option<Contradiction> {
    let mut model = model(scope.bounds, Reductions::ALL).within(scope);
    model.messages.rule = Some(rule);
    for_each_state(&model, |_| ());
    model.test_after_search(2, &mut || true);
    scope.contradiction()
}

#[test]
fn message_that_comes_back_to_life_is_noticed_and_then_kept() {
    let scope = || Scope::new(bounds("pair"));
    assert_eq!(dropping(&scope(), is_dead), None);
    let found = dropping(&scope(), ignores_crashes).expect("a crash revives a message");
    assert_eq!(found.assumption, Assumption::DeadMessages);

    let mut scope = scope();
    while let Some(found) = dropping(&scope, ignores_crashes) {
        assert_eq!(scope.kept_messages & found.messages, 0, "{found}");
        scope = scope.without(&found);
    }
    assert!(![0, u8::MAX].contains(&scope.kept_messages));
}

/// Runs a check in which the core contradicts symmetry.
fn contradicted(mut check: ModelCheck) -> Result<CheckOutcome, CheckError> {
    check.until_consistent(&mut |check, scope| {
        if scope.symmetry.is_some() {
            scope.contradict(Contradiction::new(Assumption::Symmetry, "n1 is special"));
        }
        check.run_in(scope, &mut |_| {})
    })
}

#[test]
fn search_begins_again_without_a_contradicted_assumption() {
    let least = || ModelCheck::new(Bounds { servers: 2, ..Bounds::LEAST }).threads(1);
    for engine in [Engine::DepthFirst, Engine::BreadthFirst, Engine::Covering, Engine::Stateright] {
        let states = |check: ModelCheck| {
            let outcome = check.engine(engine).run(&mut |_| {}).expect("a verdict");
            assert!(outcome.contradictions.is_empty());
            outcome.report.counts.distinct
        };
        let again = contradicted(least().engine(engine)).expect("a verdict");
        assert!(matches!(again.report.verdict, Verdict::Exhausted), "{again:?}");
        assert_eq!(
            Vec::from_iter(again.contradictions.iter().map(|one| &one.why)),
            ["n1 is special"]
        );
        assert_eq!(again.report.counts.distinct, states(least().without(Assumption::Symmetry)));
        assert!(again.report.counts.distinct > states(least()));
    }
}

#[test]
fn search_on_disk_has_no_verdict_after_a_contradiction() {
    let folder = std::env::temp_dir().join(format!("quorate-contradicted-{}", std::process::id()));
    let subject = String::new();
    let checkpoint_interval = Duration::from_secs(600);
    let storage = Storage { folder: folder.clone(), subject, memory: 1 << 24, checkpoint_interval };
    let result = contradicted(ModelCheck::new(Bounds::LEAST).on_disk(storage, Workers::threads(1)));
    let _ = std::fs::remove_dir_all(folder);
    assert!(matches!(result, Err(CheckError::Contradicted(_))), "{result:?}");
}

#[test]
fn ordered_timers_lead_to_the_same_states_in_both_modes() {
    let reading = Bounds { reads: 1, leader_timeouts: true, ..Bounds::LEAST };
    let sync = quorate_cluster::SyncGranularity::Immediate;
    let bounds = Bounds { servers: 2, max_term: 2, elections: 2, sync, ..reading };
    let mut scope = Scope::new(bounds).without(&Contradiction::new(Assumption::Symmetry, ""));
    scope.has_ordered_timers = true;
    let fast = FastModel::new(bounds, Reductions::NONE, None, status()).within(&scope);
    let mut held_back = 0;
    let states = for_each_state(&fast, |state| {
        let periods = &fast.steps.parts.ghost(state.ghost).periods;
        let mut actions = Vec::new();
        fast.actions(state, &mut actions);
        let mut reads = actions.iter().filter(|action| action.kind == ActionKind::Read);
        assert!(reads.all(|read| periods.admit_read(server_at(read.place.into()))));
        held_back += bounds.setup().ids().filter(|id| !periods.admit_read(*id)).count();
    });
    let plain = TimedModel { plain: PlainModel::new(bounds, None, status()), is_ordered: true };
    // An earlier read reaches the same states, so their number does not show a missing guard.
    let mut pending = plain.init_states();
    let mut seen = BTreeSet::new();
    while let Some(state) = pending.pop() {
        if seen.insert(fingerprint(&state)) {
            for (action, next) in plain.next_steps(&state) {
                let is_late =
                    matches!(action, Action::Read { server, .. } if !state.1.admit_read(server));
                assert!(!is_late, "{action} is not held back");
                pending.push(next);
            }
        }
    }
    assert_eq!(seen.len(), states);
    assert!(held_back > 0);
}
