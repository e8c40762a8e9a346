//! The covering search stores exactly the greatest states, and retraces its violations.

mod referee;

use super::cores::{Core, Listed};
use super::index::SupplyIndex;
use super::supplies::covers;
use super::{Covering, Outcome};
use crate::fast::ids::{MessageId, RenamingId, StateId};
use crate::fast::symmetry::Symmetry;
use crate::fast::tests::{ignores_crashes, status};
use crate::fast::{FastModel, Reductions};
use crate::model::protocol_model::ViolatingPath;
use crate::{ANY, Bounds, PlainModel};
use quorate_cluster::{ActionKind, Changes, Cluster, NetworkKind, Snapshots, SyncGranularity};
use quorate_core::CommitNotice;
use quorate_specification::reachability;
use stateright::Model;
use std::collections::BTreeSet;
use std::time::Duration;

const TWO: Bounds = Bounds { servers: 2, ..Bounds::LEAST };
const TWO_TERMS: Bounds = Bounds { max_term: 2, max_log: 2, elections: 2, crashes: 1, ..TWO };
const FACTS: Bounds = Bounds { network: NetworkKind::Facts, ..Bounds::LEAST };
const SYNCHRONOUS: Bounds = Bounds { sync: SyncGranularity::Immediate, ..Bounds::LEAST };

/// Bounds with every kind of action, in both networks.
const COMPARED: &[Bounds] = &[
    Bounds { servers: 1, commands: 1, reads: 2, max_log: 3, leader_timeouts: true, ..TWO_TERMS },
    Bounds { commands: 1, duplicates: 1, refinement: true, ..TWO_TERMS },
    Bounds { network: NetworkKind::Facts, elections: ANY, crashes: ANY, ..TWO_TERMS },
    Bounds { max_log: 2, commands: 1, crashes: 1, snapshots: Snapshots::AnyTime, ..TWO },
    Bounds { max_term: 2, elections: 2, ..FACTS },
    Bounds { heartbeats: 2, reads: 1, leader_timeouts: true, ..TWO },
    Bounds { heartbeats: ANY, crashes: 1, duplicates: 1, ..TWO },
    Bounds { heartbeats: ANY, ..FACTS },
    Bounds { pre_vote: true, ..TWO_TERMS },
    Bounds { pre_vote: true, duplicates: 1, ..SYNCHRONOUS },
    Bounds { transfers: 1, heartbeats: 1, crashes: 0, ..TWO_TERMS },
    Bounds { voters: 2, max_log: 3, changes: 1, requested_changes: Changes::Joint, ..SYNCHRONOUS },
    Bounds { servers: 4, voters: 3, max_log: 2, changes: 1, ..SYNCHRONOUS },
    Bounds { network: NetworkKind::Facts, pre_vote: true, ..SYNCHRONOUS },
    Bounds { servers: 4, network: NetworkKind::Facts, heartbeats: 1, ..SYNCHRONOUS },
    Bounds { servers: 5, duplicates: 1, ..SYNCHRONOUS },
    // The budgets fill the first word of a supply, or leave room for two messages.
    Bounds { elections: 63, ..TWO_TERMS },
    Bounds { elections: 61, crashes: 1, ..FACTS },
    // The parameters of real servers.
    Bounds {
        servers: 2,
        voters: 1,
        network: NetworkKind::Facts,
        max_term: 2,
        max_log: 3,
        reads: 1,
        changes: 1,
        transfers: 1,
        window: 2,
        pre_vote: true,
        commit_notice: CommitNotice::Immediate,
        snapshots: Snapshots::Immediate,
        ..SYNCHRONOUS
    },
];

fn model(bounds: Bounds) -> FastModel {
    FastModel::new(bounds, Reductions::ALL, None, status())
}

pub(in crate::fast) fn run(search: &Covering<'_>) -> Outcome {
    search.run(Duration::from_secs(1), &mut || (), &|| false)
}

/// Runs a search, and compares it with the referee.
fn compare(search: &Covering<'_>) -> Result<usize, String> {
    match run(search) {
        Outcome::Exhausted => {
            referee::compare(search, model(search.model.steps.bounds).with_recovery(true))
        }
        outcome => Err(format!("{outcome:?}")),
    }
}

#[test]
fn stored_states_are_the_greatest_ones_that_stateright_reaches() {
    let mut fired = BTreeSet::new();
    for (bounds, threads) in COMPARED.iter().zip([1, 2, 3].into_iter().cycle()) {
        let model = model(*bounds).forgetting_old_votes();
        let search = Covering::new(&model, threads);
        let all = compare(&search).unwrap_or_else(|why| panic!("{why}: {}", bounds.in_words()));
        assert!(all > 100, "{all} states: {}", bounds.in_words());
        let counts = model.steps.status.action_counts();
        fired.extend(ActionKind::all().filter(|kind| counts[*kind as usize] > 0));
    }
    let never: Vec<&str> =
        ActionKind::all().filter(|kind| !fired.contains(kind)).map(ActionKind::name).collect();
    assert_eq!(BTreeSet::from_iter(never), BTreeSet::from(["drop", "cut", "heal", "wipe"]));
}

#[test]
fn referee_catches_wrong_reductions() {
    let bounds = Bounds { duplicates: 1, ..TWO_TERMS };
    let compare_with = |break_model: fn(&mut FastModel), break_search: fn(&mut Covering<'_>)| {
        let mut model = model(bounds).forgetting_old_votes();
        break_model(&mut model);
        let mut search = Covering::new(&model, 1);
        break_search(&mut search);
        compare(&search)
    };
    assert_eq!(compare_with(|_| (), |_| ()).err(), None);
    let wrong_models: [fn(&mut FastModel); 4] = [
        |model| model.messages.rule = Some(ignores_crashes),
        |model| model.steps.parts.symmetry = Symmetry::by_renamings(2).broken(),
        |model| model.steps.old_votes = None,
        |model| {
            model.steps.old_votes.as_mut().expect("it forgets").forget = forget_votes_for_others
        },
    ];
    for (index, wrong) in wrong_models.into_iter().enumerate() {
        assert!(compare_with(wrong, |_| ()).is_err(), "model {index}");
    }
    let wrong_searches: [fn(&mut Covering<'_>); 3] = [
        // A state covers one with more budget.
        |search| search.budgets.fields[ActionKind::Duplicate as usize] = 0,
        // A delivery covers a duplicate.
        |search| search.budgets.has_duplicates = false,
        // The last crash ends no message.
        |search| search.budgets.crashes_are_unlimited = true,
    ];
    for (index, wrong) in wrong_searches.into_iter().enumerate() {
        assert!(compare_with(|_| (), wrong).is_err(), "search {index}");
    }
}

/// A wrong reduction, which also forgets votes of the current term.
fn forget_votes_for_others(cluster: &mut Cluster, place: usize) {
    crate::fast::old_votes::forget(cluster, place);
    cluster.history.votes.retain(|(_, voter), candidates| candidates.contains(*voter));
}

fn violation(model: &FastModel, threads: usize) -> ViolatingPath {
    match run(&Covering::new(model, threads)) {
        Outcome::Violated(path) => path,
        outcome => panic!("no violation: {outcome:?}"),
    }
}

#[test]
fn runs_to_goals_are_runs_of_the_plain_model_without_needless_actions() {
    let two_terms = Bounds { max_term: 2, max_log: 2, elections: 2, ..Bounds::LEAST };
    for (name, bounds) in [
        ("entries_truncated", two_terms),
        ("two_leaders_at_once", Bounds { servers: 4, ..two_terms }),
        ("follower_learned_commit", Bounds { heartbeats: ANY, ..FACTS }),
        ("append_rejected", Bounds { heartbeats: 1, ..Bounds::LEAST }),
        ("repeated_entries_ignored", Bounds { duplicates: 1, ..Bounds::LEAST }),
        ("pre_votes_won", Bounds { servers: 5, pre_vote: true, ..FACTS }),
        ("restart_with_vote", TWO_TERMS),
        ("read_served", Bounds { max_log: 2, commands: 1, reads: 1, ..FACTS }),
    ] {
        let goal = reachability::find(name).expect("a goal");
        let model = FastModel::with_goal(bounds, Reductions::ALL, goal, status());
        let (found, actions) = violation(&model, 2);
        assert_eq!(found.property, name);
        let mut plain = PlainModel::new(bounds, None, status());
        plain.checked = vec![&goal.never];
        let reaches_goal = |left_out: usize| {
            let mut taken = actions.iter().enumerate().filter(|(index, _)| *index != left_out);
            let last = taken.try_fold(plain.init_states().remove(0), |state, (_, action)| {
                let mut possible = Vec::new();
                plain.actions(&state, &mut possible);
                plain.next_state(&state, possible.into_iter().find(|one| one == action)?)
            });
            last.is_some_and(|state| state.violated == Some(name))
        };
        assert!(reaches_goal(actions.len()), "{name}: {actions:?}");
        assert!(!(0..actions.len()).any(reaches_goal), "{name}: {actions:?}");
    }
}

#[test]
fn a_violation_in_a_state_is_retraced() {
    let bounds = Bounds { elections: 2, wipes: 1, ..Bounds::LEAST };
    let model = FastModel::new(bounds, Reductions::ALL, Some("ElectionSafety"), status());
    let (found, actions) = violation(&model, 1);
    let mut cluster = Cluster::new(&bounds.setup());
    for action in &actions {
        cluster.perform(&bounds.setup().parameters, action).expect("a valid action");
    }
    assert_eq!(found.property, "ElectionSafety");
    assert!(cluster.history.leaders.values().any(|leaders| leaders.len() == 2), "{cluster}");
}

#[test]
fn a_core_keeps_the_greatest_supplies_while_it_grows() {
    let state = model(TWO).init_states().remove(0);
    let mut core = Core::new(&state, RenamingId::IDENTITY, 0, 0);
    let mut random = fastrand::Rng::with_seed(1);
    let mut expected: Vec<Vec<u64>> = Vec::new();
    for width in 1..=4 {
        core.widen(width);
        expected.iter_mut().for_each(|supply| supply.resize(width, 0));
        for _ in 0..200 {
            let message = MessageId(core.messages().len() as u16);
            core.list(&[Listed::new(message, random.bool())]);
            let supply: Vec<u64> =
                (0..width).map(|_| random.u64(..8) << random.u32(60..62)).collect();
            let is_new = !expected.iter().any(|old| covers(old, &supply));
            let before = expected.len();
            if is_new {
                expected.retain(|old| !covers(&supply, old));
                expected.push(supply.clone());
            }
            assert_eq!(core.add(&supply, StateId(0)), is_new.then(|| before + 1 - expected.len()));
            assert_eq!(core.supplies().collect::<Vec<_>>(), expected);
        }
    }
    assert!(core.messages().map(Listed::message).eq((0..800).map(MessageId)));
}

#[test]
fn an_index_keeps_the_same_supplies_as_comparisons_in_pairs() {
    let state = model(TWO).init_states().remove(0);
    let [mut core, mut expected] = [(); 2].map(|()| Core::new(&state, RenamingId::IDENTITY, 0, 0));
    let mut index = SupplyIndex::default();
    let mut random = fastrand::Rng::with_seed(1);
    for (width, renamings) in [(1, 1), (1, 2), (3, 1)] {
        core.widen(width);
        expected.widen(width);
        core.begin_indexed(&mut index);
        let mut removed = 0;
        for _ in 0..500 {
            let word = |index| random.u64(..) << if index % width == 0 { 40 } else { 63 };
            let images: Vec<u64> = (0..width * renamings).map(word).collect();
            let added = expected.add(&images, StateId(0));
            assert_eq!(core.add_indexed(&images, StateId(0), &mut index), added.is_some());
            removed += added.unwrap_or(0);
        }
        assert_eq!(core.end_indexed(&index), removed);
        assert!(core.supplies().eq(expected.supplies()));
        assert!(removed > 0 && index.len() > 256, "several blocks: {}", index.len());
    }
}
