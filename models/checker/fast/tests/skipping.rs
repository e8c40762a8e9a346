//! A breadth-first search with partial-order reduction still reaches every state.
//!
//! It takes some of the steps of a search that skips none, so it reaches some of its states. Equal
//! numbers of states are therefore the same states.

use super::{bounds, for_each_state, model, shrunk};
use crate::Bounds;
use crate::fast::partial_order::{
    SkipRule, StepFilter, TwoSteps, can_exchange, is_unnecessary, skips_at_once,
};
use crate::fast::remembered_steps::Step;
use crate::fast::{FastModel, Reductions};
use quorate_cluster::{Changes, NetworkKind, Snapshots, SyncGranularity};
use quorate_search::Exploration;
use stateright::{Checker, Model};

/// Returns the numbers of distinct and of generated states.
fn counts(model: FastModel, threads: usize) -> (usize, usize) {
    let search = Exploration::by_levels(model, threads).join();
    assert!(search.discoveries().is_empty());
    (search.unique_state_count(), search.state_count())
}

/// Returns a model that skips steps by a rule.
fn skipping(bounds: Bounds, rule: SkipRule) -> FastModel {
    let mut model = model(bounds, Reductions::ALL);
    model.skipped = Some(StepFilter { rule, ..StepFilter::new() });
    model
}

/// Compares a search that skips steps with one that takes all.
fn must_reach_all(bounds: Bounds) {
    let (all, generated) = counts(model(bounds, Reductions::ALL), 2);
    let (reached, taken) = counts(skipping(bounds, is_unnecessary), 2);
    assert_eq!(reached, all, "{}", bounds.in_words());
    assert!(taken < generated, "no step was skipped: {}", bounds.in_words());
}

#[test]
fn shrunk_named_models_reach_all_states() {
    for named in super::models_with_all_states() {
        must_reach_all(Bounds { refinement: false, ..shrunk(named.bounds) });
    }
}

#[test]
fn three_and_more_servers_reach_all_states() {
    let small = bounds("small");
    must_reach_all(small);
    must_reach_all(bounds("elections"));
    let least = Bounds { crashes: 0, commands: 0, ..small };
    for network in [NetworkKind::InFlight, NetworkKind::Facts] {
        let reads = 1;
        must_reach_all(Bounds { network, reads, sync: SyncGranularity::Immediate, ..least });
        must_reach_all(Bounds { network, duplicates: 1, heartbeats: 1, ..least });
        must_reach_all(Bounds { network, servers: 4, max_log: 1, ..least });
    }
    must_reach_all(Bounds { refinement: true, ..least });
}

#[test]
fn duplicates_of_messages_that_die_reach_all_states() {
    must_reach_all(Bounds { duplicates: 2, ..bounds("small") });
    must_reach_all(Bounds { servers: 2, duplicates: 3, ..bounds("small") });
    must_reach_all(Bounds { duplicates: 2, refinement: false, ..bounds("pair") });
}

#[test]
fn arguments_that_name_servers_reach_all_states() {
    let three = Bounds { voters: 2, crashes: 0, commands: 0, max_log: 3, ..bounds("small") };
    must_reach_all(Bounds { changes: 1, snapshots: Snapshots::Immediate, ..three });
    must_reach_all(Bounds { changes: 1, requested_changes: Changes::Joint, ..three });
    must_reach_all(Bounds { voters: 0, transfers: 1, max_term: 2, ..three });
}

#[test]
fn answers_at_once_agree_with_the_comparison() {
    for network in [NetworkKind::InFlight, NetworkKind::Facts] {
        let model = skipping(Bounds { network, ..bounds("small") }, is_unnecessary);
        let (steps, filter) = (&model.steps, model.skipped.as_ref().expect("it skips steps"));
        let mut answers = [0, 0];
        for_each_state(&model, |state| {
            let Some(last) = &steps.last_step(state) else { return };
            let mut actions = Vec::new();
            model.actions(state, &mut actions);
            for action in actions {
                let Some((id, result)) = steps.result(state, action) else { continue };
                let next = &Step { action, id, result };
                if can_exchange(last, next)
                    && let Some(skips) = skips_at_once(steps, last, next)
                {
                    assert_eq!(filter.compare(steps, state, last, next), Some(skips));
                    answers[usize::from(skips)] += 1;
                }
            }
        });
        assert!(answers.iter().all(|count| *count > 500), "{answers:?}");
    }
}

/// Returns whether a search with a wrong rule misses states within some bounds. One thread always
/// misses the same.
fn misses_states(bounds: Bounds, rule: SkipRule) -> bool {
    counts(skipping(bounds, rule), 1).0 < counts(model(bounds, Reductions::ALL), 1).0
}

#[test]
fn counts_catch_rules_that_skip_too_much() {
    // Of two orders, none would be left.
    let ignores_ranks: SkipRule = |taken, other| {
        is_unnecessary(
            &TwoSteps { rank: 0, ..taken.clone() },
            &TwoSteps { rank: 1, ..other.clone() },
        )
    };
    let ignores_servers: SkipRule =
        |taken, other| is_unnecessary(taken, &TwoSteps { servers: taken.servers, ..other.clone() });
    let ignores_ghosts: SkipRule =
        |taken, other| is_unnecessary(taken, &TwoSteps { ghost: taken.ghost, ..other.clone() });
    let ignores_messages: SkipRule = |taken, other| {
        is_unnecessary(taken, &TwoSteps { messages: taken.messages.clone(), ..other.clone() })
    };
    let reads =
        Bounds { network: NetworkKind::InFlight, leader_timeouts: false, ..bounds("reads") };
    let reads = Bounds { snapshots: Snapshots::Never, ..reads };
    // Ranks are hashes, so a change of the core can hide a bug in one of these.
    let all = [bounds("small"), Bounds { reads: 2, ..bounds("pair") }, reads];
    for rule in [ignores_ranks, ignores_servers, ignores_ghosts, ignores_messages] {
        assert!(all.iter().any(|bounds| misses_states(*bounds, rule)));
    }
}
