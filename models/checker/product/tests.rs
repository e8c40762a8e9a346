//! Tests of the engine. The mutations of the core test that it evaluates each property.

use super::groups::{Group, Sets};
use super::key::Key;
use super::{Brake, Halt, KeptVotes, Product};
use crate::model::assumptions::Scope;
use crate::{Bounds, PlainModel, PlainState, StopReason, find};
use quorate_cluster::{Action, Cluster, SyncGranularity};
use quorate_specification::properties::{Check, END_TO_END, PROPERTIES, PropertyInfo};
use rustc_hash::FxHashSet;
use stateright::Model;
use std::collections::BTreeSet;

fn bounds_of(name: &str) -> Bounds {
    Bounds { refinement: false, ..find(name).expect("a named model").bounds }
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

/// Two servers with a crash.
const PAIR: Bounds = Bounds { servers: 2, crashes: 1, ..Bounds::LEAST };

fn product_with(bounds: Bounds, property: Option<&str>, votes: KeptVotes, brake: Brake) -> Product {
    let selected = Vec::from_iter(PROPERTIES.iter().filter(|info| info.is_selected(property)));
    Product::new(&Scope::new(bounds), &selected, votes, brake)
}

fn product(bounds: Bounds) -> Product {
    product_with(bounds, None, KeptVotes::Recent, Brake::default())
}

/// Returns the numbers of groups, members and visits of a search that passes.
fn counts(bounds: Bounds, is_ranked: bool) -> [u64; 3] {
    let mut product = product(bounds);
    product.groups.is_unranked = !is_ranked;
    assert_eq!(product.run(), Ok(()));

    // The tally has followed each addition, so count again.
    let counts = product.brake.tally.counts();
    let sets = (0..product.groups.len()).flat_map(|id| &product.groups.get(id).sets.members);
    assert_eq!(sets.map(|members| members.count_ones(..) as u64).sum::<u64>(), counts.members);
    assert_eq!(product.brake.tally.retested(), counts.groups);
    [counts.groups, counts.members, product.groups.visits]
}

/// A fault that loses states can keep the number of groups, so the members are recorded too.
#[test]
fn groups_and_members_are_as_recorded() {
    let found = [bounds_of("small"), one_term()].map(|bounds| counts(bounds.lifted(), true));
    assert_eq!(found.map(|[groups, members, _]| [groups, members]), [[302, 2_503], [52, 1_048]]);
}

/// In the usual order, nearly every group has one visit, so a fault of later visits would not show.
#[test]
fn second_visits_reach_the_same_groups() {
    for bounds in [bounds_of("elections"), bounds_of("elections").lifted()] {
        let [groups, members, visits] = counts(bounds, false);
        assert!(visits > groups, "{visits} visits of {groups} groups");
        assert_eq!(counts(bounds, true)[..2], [groups, members]);
    }
}

#[test]
fn budgets_exclude_groups_and_never_multiply_them() {
    let bounds = Bounds { max_term: 2, sync: SyncGranularity::Immediate, ..Bounds::LEAST };
    let groups = |bounds| counts(bounds, true)[0];
    assert!(groups(bounds) < groups(bounds.lifted()));
    assert_eq!(groups(Bounds { elections: 20, ..bounds }), groups(bounds.lifted()));
}

/// Returns whether some group has a state of the plain model. It renames whole clusters, and so shares no
/// table of renamings with the search.
fn lies_in_a_group(product: &mut Product, state: &PlainState) -> bool {
    product.parts.names.all().any(|renaming| {
        let Product { parts, inputs, groups, .. } = product;
        let Cluster { servers, network, history, clients } =
            parts.names.apply(&state.cluster, renaming);
        let ghost = parts.ghosts.id(&parts.names, &(history, clients));
        let ids =
            Vec::from_iter(servers.iter().map(|server| parts.members.id(&parts.names, server)));
        let members = Vec::from_iter(ids.into_iter().map(|id| parts.members.get(id)));

        (0..groups.len()).map(|id| groups.get(id)).any(|group| {
            let mut members = members.iter().zip(group.key.views).zip(&group.sets.members);
            let has_message = |envelope: &_| {
                let mut messages = group.sets.messages.ones().map(|id| inputs.action(id as u32));
                messages.any(|action| matches!(action, Action::Deliver(own) if own == envelope))
            };
            group.key.ghost == ghost
                && members.all(|((member, view), set)| {
                    member.view == view && set.contains(member.number as usize)
                })
                && network.in_flight.keys().all(has_message)
                && group.spent.0.iter().zip(state.budget_use.0).all(|(least, used)| *least <= used)
        })
    })
}

/// Walks all states of the plain model, and finds each in a group. Returns their number.
fn confirm(bounds: Bounds) -> usize {
    let mut product = product_with(bounds, None, KeptVotes::All, Brake::default());
    assert_eq!(product.search(), Ok(()));

    let model = PlainModel::within(bounds);
    let mut open = model.init_states();
    let mut seen = FxHashSet::from_iter(open.clone());
    while let Some(state) = open.pop() {
        assert!(lies_in_a_group(&mut product, &state), "{state:?}");
        open.extend(model.next_states(&state).into_iter().filter(|next| seen.insert(next.clone())));
    }
    seen.len()
}

#[test]
fn each_exact_state_lies_in_a_group() {
    let sync = SyncGranularity::Immediate;
    let with_requests = Bounds { commands: 1, reads: 1, max_log: 2, ..PAIR };
    let with_a_change = Bounds { voters: 2, changes: 1, max_log: 2, sync, ..Bounds::LEAST };
    let with_rivals = Bounds { elections: 2, sync, ..Bounds::LEAST };
    for bounds in [with_rivals, with_requests, with_a_change] {
        let states = confirm(bounds);
        assert!(states > 50, "{states} in {bounds:?}");
    }
}

/// With Pre-Vote, servers with equal disks have many different members.
#[test]
fn each_exact_state_with_pre_votes_lies_in_a_group() {
    let states = confirm(Bounds { pre_vote: true, crashes: 1, ..Bounds::LEAST });
    assert!(states > 10_000, "{states}");
}

/// The test of closure shares this function with the search.
#[test]
fn renamed_sets_have_the_renamed_servers_and_messages() {
    let mut product = product(Bounds::LEAST);
    assert_eq!(product.search(), Ok(()));
    let Product { parts, inputs, groups, .. } = &product;

    let values = |key: &Key, sets: &Sets| {
        let mut servers = BTreeSet::new();
        for (view, numbers) in key.views.iter().zip(&sets.members) {
            let ids = numbers.ones().map(|number| parts.members.with_view(*view)[number]);
            servers.extend(ids.map(|id| parts.members.server(&parts.names, id)));
        }
        let messages = sets.messages.ones().map(|id| inputs.action(id as u32).clone());
        (servers, BTreeSet::from_iter(messages))
    };

    for Group { key, sets, .. } in (0..groups.len()).map(|id| groups.get(id)) {
        for renaming in parts.names.all() {
            let renamed = sets.renamed(key, renaming, parts, inputs);
            let expected = parts.names.apply(&values(key, sets), renaming);
            assert_eq!(values(&key.renamed(renaming, parts), &renamed), expected);
        }
    }
}

#[test]
fn closure_fails_without_any_one_member_or_message() {
    let mut product = product(PAIR.lifted());
    assert_eq!(product.run(), Ok(()));

    let mut removals = 0;
    for id in 0..product.groups.len() {
        let whole = product.groups.get(id).sets.clone();
        for smaller in without_one(&whole) {
            product.groups.replace_sets(id, smaller);
            assert_eq!(product.test_closure(), Err(Halt::NotClosed), "group {id}");
            removals += 1;
        }
        product.groups.replace_sets(id, whole);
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

#[test]
fn a_search_that_stops_at_any_member_does_not_pass() {
    let [_, members, _] = counts(PAIR.lifted(), true);
    for limit in 0..=members {
        let brake = Brake { member_limit: Some(limit), ..Brake::default() };
        let result = product_with(PAIR.lifted(), None, KeptVotes::Recent, brake.clone()).run();
        assert_eq!(result, Err(Halt::Stopped));
        assert_eq!(brake.stopper.reason(), Some(StopReason::States(limit)));
    }
}

#[test]
fn a_search_gives_up_at_its_limit_of_steps() {
    let brake = Brake { step_limit: Some(10), ..Brake::default() };
    let result = product_with(PAIR, None, KeptVotes::Recent, brake.clone()).run();
    assert_eq!((result, brake.stopper.reason()), (Err(Halt::TooLarge), None));
}

/// These properties have a check of steps, of one server, of all replicas, and of a step with the facts.
#[test]
fn a_lost_disk_is_suspected_by_each_kind_of_check() {
    let bounds = Bounds { wipes: 1, crashes: 0, commands: 0, ..bounds_of("small") }.lifted();
    let single = Bounds { servers: 1, commands: 1, reads: 1, ..bounds };
    for (bounds, property) in [
        (bounds, "TermMonotonic"),
        (bounds, "ElectionSafety"),
        (bounds, "CommittedDurable"),
        (single, "ReadNeverStale"),
    ] {
        let result = product_with(bounds, Some(property), KeptVotes::None, Brake::default()).run();
        assert_eq!(result, Err(Halt::Suspicion(property)));
    }
}

#[test]
fn votes_are_kept_only_for_a_property_that_can_read_them() {
    let kept = |selection| {
        let selected = PROPERTIES.iter().filter(|info| info.is_selected(selection));
        KeptVotes::needed(&PAIR, &Vec::from_iter(selected))
    };
    assert_eq!([kept(Some(END_TO_END)), kept(None)], [KeptVotes::None, KeptVotes::Recent]);

    let wiped = Bounds { wipes: 1, ..Bounds::LEAST };
    let result =
        product_with(wiped, Some("LeaderVotes"), KeptVotes::Recent, Brake::default()).run();
    assert_eq!(result, Err(Halt::NeedsOldVotes));
}

#[test]
fn a_property_that_reads_whole_states_is_refused() {
    let checks = &[Check::State(|_| Ok(()))];
    let property = PropertyInfo { name: "Mine", checks, ..PROPERTIES[0] };
    assert!(super::unsupported(&PAIR, &[&property]).is_some());
}
