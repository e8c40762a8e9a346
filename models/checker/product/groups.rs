//! The table of all groups, and the queue of those that have grown since their last visit.
//!
//! One group stands for all keys that differ only in the names of servers. It keeps the names under
//! which the search has first reached it, so most steps lead to it without a renaming.

use super::inputs::Inputs;
use super::key::{Key, Rank};
use super::names::{IDENTITY, Id, MAX_SERVERS, Renaming};
use super::parts::Parts;
use crate::{BudgetUse, ProductCounts};
use fixedbitset::FixedBitSet;
use rustc_hash::{FxHashMap, FxHashSet};
use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::mem;

/// The number of a group, in the order of their discovery.
pub(super) type GroupId = usize;

/// The members of each server, by their numbers within its view, and the messages, by their ids.
#[derive(Clone, Debug, Default)]
pub(super) struct Sets {
    pub(super) members: [FixedBitSet; MAX_SERVERS],
    pub(super) messages: FixedBitSet,
}

impl Sets {
    /// Returns the sets of a key after a renaming.
    pub(super) fn renamed(
        &self,
        key: &Key,
        renaming: Renaming,
        parts: &Parts,
        inputs: &Inputs,
    ) -> Sets {
        let mut renamed = Sets::default();
        for place in 0..parts.names.servers() {
            renamed.members[parts.names.place(place, renaming)] =
                renamed_members(&self.members[place], key.views[place], renaming, parts);
        }
        for message in self.messages.ones() {
            renamed.messages.grow_and_insert(inputs.rename(message as Id, renaming) as usize);
        }
        renamed
    }

    fn member_count(&self) -> u64 {
        self.members.iter().map(|members| members.count_ones(..) as u64).sum()
    }
}

/// Returns the numbers that some states with a view have after a renaming.
pub(super) fn renamed_members(
    numbers: &FixedBitSet,
    view: Id,
    renaming: Renaming,
    parts: &Parts,
) -> FixedBitSet {
    if renaming == IDENTITY {
        return numbers.clone();
    }
    let ids = parts.members.with_view(view);
    let mut renamed = FixedBitSet::new();
    for number in numbers.ones() {
        let id = parts.members.rename(ids[number], renaming);
        renamed.grow_and_insert(parts.members.get(id).number as usize);
    }
    renamed
}

/// A key with its sets.
pub(super) struct Group {
    pub(super) key: Key,
    pub(super) sets: Sets,
    /// The least use of each budget among all arrivals. It allows every step that one of them allows.
    pub(super) spent: BudgetUse,
    /// The renaming from the canonical key to its own.
    from_canonical: Renaming,
    /// The groups from which a step leads here.
    predecessors: Vec<Id>,
    is_queued: bool,
}

/// What a step brings to a group, under the names of that group.
pub(super) struct Arrival<'a> {
    pub(super) from: GroupId,
    /// The sets in which the step was taken.
    pub(super) inherited: &'a Sets,
    /// The place of the acting server, whose `members` replace the inherited ones.
    pub(super) place: usize,
    pub(super) members: &'a FixedBitSet,
    pub(super) sent: &'a [Id],
    pub(super) spent: &'a BudgetUse,
}

/// All groups of a search.
#[derive(Default)]
pub(super) struct Groups {
    /// Whether the queue follows the numbers of the groups instead of their ranks, so that many of them
    /// are visited again. Only tests want that.
    pub(super) is_unranked: bool,
    pub(super) visits: u64,
    groups: Vec<Group>,
    /// By canonical key.
    ids: FxHashMap<Key, GroupId>,
    queue: BinaryHeap<Reverse<(Rank, GroupId)>>,
    /// The sum of the members of all servers in all groups.
    members: u64,
}

impl Groups {
    pub(super) const fn len(&self) -> usize {
        self.groups.len()
    }

    pub(super) const fn counts(&self) -> ProductCounts {
        ProductCounts { groups: self.groups.len() as u64, members: self.members }
    }

    pub(super) fn get(&self, id: GroupId) -> &Group {
        &self.groups[id]
    }

    /// Returns the group of a key, and the renaming from that key to the key of the group.
    pub(super) fn find(&self, key: &Key, parts: &Parts) -> Option<(GroupId, Renaming)> {
        let (canonical, renaming) = key.canonical(parts);
        let id = *self.ids.get(&canonical)?;
        Some((id, parts.names.then(renaming, self.groups[id].from_canonical)))
    }

    /// Does the same, and adds an empty group with this use of the budgets if there is none.
    pub(super) fn find_or_add(
        &mut self,
        key: &Key,
        spent: &BudgetUse,
        parts: &Parts,
    ) -> (GroupId, Renaming) {
        let (canonical, renaming) = key.canonical(parts);
        let id = *self.ids.entry(canonical).or_insert_with(|| {
            self.groups.push(Group {
                key: *key,
                sets: Sets::default(),
                spent: *spent,
                from_canonical: parts.names.inverse(renaming),
                predecessors: Vec::new(),
                is_queued: false,
            });
            self.groups.len() - 1
        });
        (id, parts.names.then(renaming, self.groups[id].from_canonical))
    }

    /// Adds an arrival to a group, and queues that group if it grows.
    pub(super) fn add(&mut self, id: GroupId, arrival: &Arrival<'_>, parts: &Parts) {
        let group = &mut self.groups[id];
        if group.predecessors.last() != Some(&(arrival.from as Id)) {
            group.predecessors.push(arrival.from as Id);
        }

        let mut new_members = 0;
        for (place, own) in group.sets.members[..parts.names.servers()].iter_mut().enumerate() {
            let is_acting = place == arrival.place;
            let members =
                if is_acting { arrival.members } else { &arrival.inherited.members[place] };
            new_members += unite(own, members);
        }

        let mut new_messages = unite(&mut group.sets.messages, &arrival.inherited.messages);
        for message in arrival.sent {
            new_messages += u64::from(insert(&mut group.sets.messages, *message));
        }

        let before = group.spent;
        for (least, spent) in group.spent.0.iter_mut().zip(arrival.spent.0) {
            *least = spent.min(*least);
        }

        self.members += new_members;
        if new_members > 0 || new_messages > 0 || group.spent != before {
            self.enqueue(id, parts);
        }
    }

    pub(super) fn enqueue(&mut self, id: GroupId, parts: &Parts) {
        let group = &mut self.groups[id];
        if !mem::replace(&mut group.is_queued, true) {
            let rank = group.key.rank(&group.spent, parts);
            self.queue.push(Reverse((if self.is_unranked { Rank::default() } else { rank }, id)));
        }
    }

    /// Takes the next group that needs a visit.
    pub(super) fn take_queued(&mut self) -> Option<GroupId> {
        let Reverse((_, id)) = self.queue.pop()?;
        self.groups[id].is_queued = false;
        self.visits += 1;
        Some(id)
    }

    pub(super) fn replace_sets(&mut self, id: GroupId, sets: Sets) {
        self.members += sets.member_count();
        self.members -= mem::replace(&mut self.groups[id].sets, sets).member_count();
    }

    /// Returns a group, and all from which some steps lead to it.
    pub(super) fn leading_to(&self, last: GroupId) -> FxHashSet<GroupId> {
        let mut found = FxHashSet::from_iter([last]);
        let mut open = vec![last];
        while let Some(id) = open.pop() {
            for &predecessor in &self.groups[id].predecessors {
                if found.insert(predecessor as GroupId) {
                    open.push(predecessor as GroupId);
                }
            }
        }
        found
    }
}

/// Adds a number to a set. Returns whether it is new.
#[inline(always)]
pub(super) fn insert(set: &mut FixedBitSet, number: Id) -> bool {
    let is_new = !set.contains(number as usize);
    if is_new {
        set.grow_and_insert(number as usize);
    }
    is_new
}

/// Adds a set to another. Returns the number of new elements.
fn unite(set: &mut FixedBitSet, other: &FixedBitSet) -> u64 {
    if other.is_subset(set) {
        return 0;
    }
    let new = other.difference_count(set);
    set.union_with(other);
    new as u64
}
