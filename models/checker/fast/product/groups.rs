//! The table of all groups, and the queue of those that have grown since their last visit.

use super::key::{Key, Rank};
use fixedbitset::FixedBitSet;
use rustc_hash::{FxHashMap, FxHashSet};
use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::sync::atomic::{AtomicU64, Ordering};

/// The number of a group, in the order of their discovery.
pub(super) type GroupId = usize;

/// The members of each server, by their numbers within its view, and the messages, by their ids.
#[derive(Clone, Debug)]
pub(super) struct Sets {
    pub(super) members: Vec<FixedBitSet>,
    pub(super) messages: FixedBitSet,
}

impl Sets {
    pub(super) fn empty(servers: usize) -> Sets {
        Sets { members: vec![FixedBitSet::new(); servers], messages: FixedBitSet::new() }
    }

    /// Returns whether each of these sets includes its counterpart.
    pub(super) fn include(&self, other: &Sets) -> bool {
        let mut members = self.members.iter().zip(&other.members);
        other.messages.is_subset(&self.messages) && members.all(|(own, its)| its.is_subset(own))
    }

    fn add(&mut self, other: &Sets) {
        self.messages.union_with(&other.messages);
        for (own, its) in self.members.iter_mut().zip(&other.members) {
            own.union_with(its);
        }
    }

    fn member_count(&self) -> u64 {
        self.members.iter().map(|members| members.count_ones(..) as u64).sum()
    }
}

/// A key with its sets.
pub(super) struct Group {
    pub(super) key: Key,
    pub(super) sets: Sets,
    /// The groups from which a step leads here.
    predecessors: Vec<GroupId>,
    is_queued: bool,
}

/// The work of a search so far, which another thread can watch.
#[derive(Debug, Default)]
pub(crate) struct Tally {
    groups: AtomicU64,
    members: AtomicU64,
    visits: AtomicU64,
    retested: AtomicU64,
}

impl Tally {
    pub(crate) fn groups(&self) -> u64 {
        self.groups.load(Ordering::Relaxed)
    }

    /// Returns the sum of the members of all servers in all groups.
    pub(crate) fn members(&self) -> u64 {
        self.members.load(Ordering::Relaxed)
    }

    #[cfg(test)]
    pub(super) fn visits(&self) -> u64 {
        self.visits.load(Ordering::Relaxed)
    }

    /// Returns the number of groups that have passed the test of closure.
    pub(crate) fn retested(&self) -> u64 {
        self.retested.load(Ordering::Relaxed)
    }

    pub(super) fn add_members(&self, count: u64) {
        self.members.fetch_add(count, Ordering::Relaxed);
    }

    pub(super) fn add_retested(&self) {
        self.retested.fetch_add(1, Ordering::Relaxed);
    }
}

/// All groups of a search.
pub(super) struct Groups<'a> {
    pub(super) tally: &'a Tally,
    /// Whether the queue follows the ranks. Otherwise it follows the numbers of the groups, so that
    /// many of them are visited again. Only tests want that.
    pub(super) is_ranked: bool,
    groups: Vec<Group>,
    ids: FxHashMap<Key, GroupId>,
    queue: BinaryHeap<Reverse<(Option<Rank>, GroupId)>>,
}

impl<'a> Groups<'a> {
    pub(super) fn new(tally: &'a Tally) -> Groups<'a> {
        Groups {
            tally,
            is_ranked: true,
            groups: Vec::new(),
            ids: FxHashMap::default(),
            queue: BinaryHeap::new(),
        }
    }

    pub(super) fn len(&self) -> usize {
        self.groups.len()
    }

    pub(super) fn get(&self, id: GroupId) -> &Group {
        &self.groups[id]
    }

    pub(super) fn find(&self, key: &Key) -> Option<&Group> {
        self.ids.get(key).map(|id| &self.groups[*id])
    }

    /// Adds sets to the group of a key, and queues that group if it grows. `from` is the group whose
    /// step has led to them.
    pub(super) fn add(
        &mut self,
        key: Key,
        sets: &Sets,
        from: Option<GroupId>,
        rank: impl FnOnce() -> Rank,
    ) {
        let id = *self.ids.entry(key).or_insert_with(|| {
            let sets = Sets::empty(sets.members.len());
            self.groups.push(Group { key, sets, predecessors: Vec::new(), is_queued: false });
            self.tally.groups.fetch_add(1, Ordering::Relaxed);
            self.groups.len() - 1
        });

        let group = &mut self.groups[id];
        if let Some(from) = from
            && !group.predecessors.contains(&from)
        {
            group.predecessors.push(from);
        }
        if group.sets.include(sets) {
            return;
        }

        let before = group.sets.member_count();
        group.sets.add(sets);
        self.tally.add_members(group.sets.member_count() - before);
        if !group.is_queued {
            group.is_queued = true;
            self.queue.push(Reverse((self.is_ranked.then(rank), id)));
        }
    }

    /// Takes the next group that needs a visit.
    pub(super) fn take_queued(&mut self) -> Option<GroupId> {
        let Reverse((_, id)) = self.queue.pop()?;
        self.groups[id].is_queued = false;
        self.tally.visits.fetch_add(1, Ordering::Relaxed);
        Some(id)
    }

    /// Stores the sets with which the visit of a group has ended. The visit has counted their members.
    pub(super) fn finish_visit(&mut self, id: GroupId, sets: Sets) {
        self.groups[id].sets = sets;
    }

    /// Returns a group, and all from which some steps lead to it.
    pub(super) fn leading_to(&self, last: GroupId) -> FxHashSet<GroupId> {
        let mut found = FxHashSet::from_iter([last]);
        let mut open = vec![last];
        while let Some(id) = open.pop() {
            for &predecessor in &self.groups[id].predecessors {
                if found.insert(predecessor) {
                    open.push(predecessor);
                }
            }
        }
        found
    }
}
