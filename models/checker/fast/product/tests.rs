//! Tests of the engine. The mutations of the core test that it evaluates each property.

use super::groups::Sets;
use super::key::{Change, Key};
use super::{Halt, Product, Tally};
use crate::fast::ids::RenamingId;
use crate::fast::summary::place_of;
use crate::fast::{FastModel, FastState, Reductions};
use crate::{Bounds, SearchStatus, StopReason, Stopper, find};
use quorate_cluster::Permute;
use rustc_hash::FxHashSet;
use stateright::Model;

fn bounds_of(name: &str) -> Bounds {
    find(name).expect("a named model").bounds
}

/// One election of the small cluster, with crashes.
fn one_term() -> Bounds {
    Bounds {
        max_term: 1,
        max_log: 1,
        elections: 1,
        commands: 0,
        crashes: 1,
        ..bounds_of("pending-write")
    }
}

fn model_with(bounds: Bounds, property: Option<&str>, stopper: Stopper) -> FastModel {
    let reductions = Reductions { drop_dead_messages: false, drop_dead_fields: true };
    let model = FastModel::new(bounds, reductions, property, SearchStatus::new(stopper));
    model.forgetting_old_votes().recording_durable_votes()
}

fn model(bounds: Bounds) -> FastModel {
    model_with(bounds, None, Stopper::default())
}

/// Returns the numbers of groups, members and visits of a search that passes.
fn counts(bounds: Bounds, is_ranked: bool) -> [u64; 3] {
    let model = model(bounds.lifted());
    let tally = Tally::default();
    let mut product = Product::new(&model, &tally);
    product.groups.is_ranked = is_ranked;
    assert_eq!(product.run(), Ok(()));

    // The tally has followed each addition, so count again.
    let sets = (0..product.groups.len()).flat_map(|id| &product.groups.get(id).sets.members);
    assert_eq!(sets.map(|members| members.count_ones(..) as u64).sum::<u64>(), tally.members());
    assert_eq!(tally.retested(), tally.groups());
    [tally.groups(), tally.members(), tally.visits()]
}

/// A fault that loses states can keep the number of groups, so the members are recorded too.
#[test]
fn groups_and_members_are_as_recorded() {
    for (bounds, recorded) in [(bounds_of("small"), [302, 2_440]), (one_term(), [52, 1_031])] {
        assert_eq!(counts(bounds, true)[..2], recorded, "{bounds:?}");
    }
}

/// In the usual order, nearly every group has one visit, so a fault of later visits would not show.
#[test]
fn second_visits_reach_the_same_groups() {
    let [groups, members, visits] = counts(bounds_of("elections"), false);
    assert!(visits > groups, "{visits} visits of {groups} groups");
    assert_eq!(counts(bounds_of("elections"), true)[..2], [groups, members]);
}

/// Renames a state part by part. The test of closure shares its renaming with the search, and this
/// function does not.
fn rename(model: &FastModel, state: &FastState, renaming: RenamingId) -> FastState {
    let parts = &model.steps.parts;
    let names = &|server| parts.symmetry.names(renaming)[place_of(server)];

    let mut servers =
        Vec::from_iter(state.servers().iter().map(|id| parts.server(*id).server.permute(names)));
    servers.sort_by_key(|server| server.state.id);
    let servers = Vec::from_iter(servers.into_iter().map(|server| parts.add_server(server)));
    let ghost = parts.add_ghost(parts.ghost(state.ghost).permute(names));

    let mut renamed = FastState { budget_use: state.budget_use, ..parts.assemble(&servers, ghost) };
    for message in &state.messages {
        parts.send(
            &mut renamed,
            parts.add_message(&parts.message(*message).envelope.permute(names)),
        );
    }
    renamed
}

/// Walks all states of the exact model, and finds each in a group. Returns their number.
fn confirm(bounds: Bounds) -> usize {
    let model = model(bounds);
    let tally = Tally::default();
    let mut product = Product::new(&model, &tally);
    assert_eq!(product.search(), Ok(()));

    let initial = model.init_states().remove(0);
    let mut seen = FxHashSet::from_iter([initial.fingerprint]);
    let mut open = vec![(product.smallest_group(&initial).0, initial)];
    while let Some((key, state)) = open.pop() {
        let (canonical, renamings) = product.canonical(&key);
        let (renamed, sets) = product.smallest_group(&rename(&model, &state, renamings[0]));
        let shared = |key: &Key| (key.views, key.ghost, key.budget_use);
        assert_eq!(shared(&renamed), shared(&canonical));
        let group = product.groups.find(&canonical);
        assert!(group.is_some_and(|group| group.sets.include(&sets)), "{state:?}");

        for (action, next) in model.next_steps(&state) {
            let place = usize::from(action.place);
            let FastState { ghost, budget_use, .. } = next;
            let view = product.views.locate(next.servers[place]).view;
            let reigns =
                product.reigns.after(key.reigns, state.servers[place], next.servers[place]);
            if seen.insert(next.fingerprint) {
                let change = Change { place, view, ghost, budget_use, reigns };
                open.push((key.after(&change, &product.views), next));
            }
        }
    }
    seen.len()
}

#[test]
fn each_exact_state_lies_in_a_group() {
    for bounds in [bounds_of("small"), Bounds { refinement: false, ..bounds_of("pair") }] {
        assert!(confirm(bounds) > 2_000, "{bounds:?}");
    }
}

/// With Pre-Vote, servers with equal disks have many different members.
#[test]
fn each_exact_state_with_pre_votes_lies_in_a_group() {
    assert!(confirm(one_term()) > 10_000);
}

#[test]
fn closure_fails_without_any_one_member_or_message() {
    let model = model(Bounds { servers: 2, crashes: 1, ..Bounds::LEAST }.lifted());
    let tally = Tally::default();
    let mut product = Product::new(&model, &tally);
    assert_eq!(product.run(), Ok(()));

    let mut removals = 0;
    for id in 0..product.groups.len() {
        let whole = product.groups.get(id).sets.clone();
        for smaller in without_one(&whole) {
            product.groups.finish_visit(id, smaller);
            assert_eq!(product.test_closure(), Err(Halt::NotClosed), "group {id}");
            removals += 1;
        }
        product.groups.finish_visit(id, whole);
    }
    assert!(removals > 50, "{removals}");
}

/// Returns a copy of some sets for each member and each message, without that one.
fn without_one(sets: &Sets) -> Vec<Sets> {
    let mut all = Vec::new();
    for message in sets.messages.ones() {
        let mut smaller = sets.clone();
        smaller.messages.remove(message);
        all.push(smaller);
    }
    for (place, members) in sets.members.iter().enumerate() {
        for number in members.ones() {
            let mut smaller = sets.clone();
            smaller.members[place].remove(number);
            all.push(smaller);
        }
    }
    all
}

/// A stopped model has no actions, so its groups look closed.
#[test]
fn a_search_that_stops_at_any_member_does_not_pass() {
    let bounds = Bounds { servers: 2, crashes: 1, ..Bounds::LEAST };
    let [_, members, _] = counts(bounds, true);
    for limit in 0..=members {
        let stopper = Stopper::default();
        let model = model_with(bounds.lifted(), None, stopper.clone());
        let tally = Tally::default();
        let result = Product::new(&model, &tally).with_member_limit(Some(limit)).run();
        assert_eq!(
            (result, stopper.reason()),
            (Err(Halt::Stopped), Some(StopReason::States(limit)))
        );
    }
}

/// These properties have a check of steps, of one server, and of all replicas.
#[test]
fn a_lost_disk_is_suspected_by_each_kind_of_check() {
    let bounds = Bounds { wipes: 1, crashes: 0, commands: 0, ..bounds_of("small") }.lifted();
    for property in ["TermMonotonic", "ElectionSafety", "CommittedDurable"] {
        let model = model_with(bounds, Some(property), Stopper::default());
        assert_eq!(Product::new(&model, &Tally::default()).run(), Err(Halt::Suspicion(property)));
    }
}
