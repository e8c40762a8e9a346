//! A bounded record of removed keys, for the WATCH of a key that is missing.
//!
//! Such a key has changed if it was created and removed meanwhile. So the record keeps the hash of
//! each recently removed key, with the number of its last change before the removal. A lock that is
//! set and deleted all the time takes one row in each generation. Of the rows that it drops, the
//! record keeps only the greatest number.
//!
//! A WATCH that is older than this number must abort, and so would every retry of a slow client.
//! The aborted transaction therefore [pins](super::watches) its missing keys, which makes the
//! retry exact.

use imbl::OrdMap;
use std::mem;

/// Numbers of changes, by the hashes of their keys.
pub(super) type Rows = OrdMap<u64, u64>;

/// For every key, an upper bound of its last change before a removal.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct Removals {
    /// The greatest change that `recent` may lack.
    pub(super) forgotten: u64,
    pub(super) recent: Generations,
    pub(super) pinned: Generations,
}

/// A table that drops its older half when the younger one is full.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct Generations {
    pub(super) young: Rows,
    pub(super) old: Rows,
}

impl Generations {
    fn get(&self, hash: u64) -> Option<u64> {
        self.young.get(&hash).max(self.old.get(&hash)).copied()
    }

    fn raise(&mut self, hash: u64, change: u64) {
        // Only another key with the same hash can have a later change.
        if let Some(later) = self.young.insert(hash, change).filter(|before| *before > change) {
            self.young.insert(hash, later);
        }
    }

    /// Begins a new generation if the young one is full. Returns the dropped rows.
    fn make_room(&mut self, capacity: usize) -> Option<Rows> {
        let is_full = self.young.len() >= capacity;
        is_full.then(|| mem::replace(&mut self.old, mem::take(&mut self.young)))
    }
}

impl Removals {
    /// Records the removal of a key with this last change.
    pub(super) fn record(&mut self, hash: u64, change: u64, capacity: usize) {
        for rows in [&mut self.pinned.young, &mut self.pinned.old] {
            if rows.get(&hash).is_some_and(|before| *before < change) {
                rows.insert(hash, change);
            }
        }
        if change > self.forgotten {
            if let Some(dropped) = self.recent.make_room(capacity) {
                self.forgotten = dropped.values().copied().fold(self.forgotten, u64::max);
            }
            self.recent.raise(hash, change);
        }
    }

    /// Returns the upper bound for a key.
    pub(super) fn last_change(&self, hash: u64) -> u64 {
        let unpinned = || self.recent.get(hash).unwrap_or(0).max(self.forgotten);
        self.pinned.get(hash).unwrap_or_else(unpinned)
    }

    /// Returns whether a key is not pinned, and may have had a change after this one that the
    /// record has dropped.
    pub(super) fn is_in_doubt(&self, hash: u64, since: u64) -> bool {
        since < self.forgotten && self.pinned.get(hash).is_none()
    }

    /// Pins the keys of one transaction. They share a generation, so none displaces another.
    pub(super) fn pin(&mut self, hashes: impl Iterator<Item = u64>, capacity: usize) {
        self.pinned.make_room(capacity);
        for hash in hashes {
            let change = self.last_change(hash);
            self.pinned.raise(hash, change);
        }
    }
}
