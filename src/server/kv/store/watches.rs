//! Decides whether a watched key has changed.
//!
//! Comparing values would miss a key that changes and changes back, and watches in the replicated
//! state would outlive their connections. So the store numbers its changes, and each key carries
//! the number of its last one. A *mark* is what WATCH has seen of a key: the number of the store's
//! last change, and whether the key exists. The connection keeps the marks, and EXEC carries them
//! back to the store.
//!
//! That is exact for an existing key. A missing key may have been created and removed meanwhile, so
//! it needs the bounded record of [`Removals`]. A transaction aborts if that record no longer
//! reaches back to its WATCH. It then *pins* its missing keys: they get rows in the record that
//! removals of other keys do not displace, so that the retry does not abort for the same reason.
//!
//! If the keys are too large for EXEC, a [`Guard`] stands for a set of keys. Without a numbered
//! change such a set can only shrink, so its size reveals each deletion and expiry.

use super::buckets::{Changes, bucket};
use super::removals::{Generations, Removals};
use super::{Place, Store, Stored, hash_of};
use crate::log::extension::{Answer, Guard, Marks};
use crate::{Bytes, Transaction, Watched};

/// The number of keys up to which FLUSHDB records each removal. It is part of the meaning of the
/// log.
const MAX_RECORDED: usize = 1000;

/// The way in which a store tracks changes. It never returns to an earlier one.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) enum Tracking {
    /// Before the first WATCH.
    #[default]
    Off,
    /// From the first WATCH at cluster version 2 on.
    Buckets(Changes),
    /// From the first WATCH at cluster version 3 on.
    Keys(Removals),
}

/// Returns the hashes of the keys that were missing at their WATCH, each with the number of the
/// store's last change at that time.
fn missing(watched: &[(Guard, u64)]) -> impl Iterator<Item = (u64, u64)> {
    watched.iter().filter_map(|(guard, since)| match guard {
        Guard::Key { key, existed: false } => Some((hash_of(key), *since)),
        Guard::Hash { hash, existed: false, .. } => Some((u64::from_le_bytes(*hash), *since)),
        _ => None,
    })
}

impl Store {
    /// Answers WATCH.
    pub(super) fn watch(&self, keys: &[Bytes]) -> Answer {
        match &self.tracking {
            Tracking::Off => Answer::OldVersion,
            Tracking::Buckets(changes) => {
                let buckets = keys.iter().map(|key| bucket(Place::of(key).hash));
                Answer::Watched(buckets.collect(), changes.count)
            }
            Tracking::Keys(_) => {
                let mark = |key: &Bytes| (self.get(key).is_some(), self.living_with(hash_of(key)));
                let keys = keys.iter().map(mark).collect();
                Answer::Marks(Marks { since: self.last_change, living: self.living(), keys })
            }
        }
    }

    /// Returns whether this store shows that a watched key has changed. One that is older than the
    /// watch shows nothing.
    pub fn has_changed_since(&self, Watched { keys }: &Watched) -> bool {
        keys.iter().all(|(_, since)| *since <= self.last_change) && !self.are_keys_unchanged(keys)
    }

    /// Returns the number of the last change.
    pub(crate) fn last_change(&self) -> u64 {
        self.last_change
    }

    /// Returns the number of keys that have not expired.
    fn living(&self) -> usize {
        self.len() - self.deadlines.passed_at(self.time())
    }

    /// Returns the number of keys with this hash that have not expired.
    fn living_with(&self, hash: u64) -> usize {
        self.with_hash(hash).filter(|(_, stored)| !stored.has_expired(self.time())).count()
    }

    fn with_hash(&self, hash: u64) -> impl Iterator<Item = &(Place, Stored)> {
        let from_hash = self.values.iter_from(Place { hash, key: "".into() });
        from_hash.take_while(move |(place, _)| place.hash == hash)
    }

    /// Returns whether no watched bucket of a transaction has changed. Once the store tracks single
    /// keys, all buckets count as changed.
    pub(super) fn are_buckets_unchanged(&self, transaction: &Transaction) -> bool {
        transaction.watched.iter().all(|&(bucket, since)| match &self.tracking {
            Tracking::Buckets(changes) => changes.is_unchanged(bucket, since),
            Tracking::Off | Tracking::Keys(_) => false,
        })
    }

    /// Returns whether none of these keys has changed since its WATCH.
    pub(super) fn are_keys_unchanged(&self, watched: &[(Guard, u64)]) -> bool {
        let Tracking::Keys(removals) = &self.tracking else { return watched.is_empty() };
        !watched.iter().any(|(guard, since)| match guard {
            Guard::Key { key, existed } => self.has_changed(key, *existed, *since, removals),
            Guard::Hash { hash, existed, living } => {
                let hash = u64::from_le_bytes(*hash);
                self.with_hash(hash).any(|(_, stored)| stored.change > *since)
                    || self.living_with(hash) != *living
                    || (!existed && removals.last_change(hash) > *since)
            }
            Guard::Store { living } => self.last_change != *since || self.living() != *living,
        })
    }

    fn has_changed(&self, key: &Bytes, existed: bool, since: u64, removals: &Removals) -> bool {
        let place = Place::of(key);
        match self.values.get(&place) {
            Some(stored) => stored.change > since || (existed && stored.has_expired(self.time())),
            None => existed || removals.last_change(place.hash) > since,
        }
    }

    /// Returns whether a transaction aborts because its WATCH is older than the record of removals.
    pub(super) fn needs_pins(&self, watched: &[(Guard, u64)]) -> bool {
        let Tracking::Keys(removals) = &self.tracking else { return false };
        missing(watched).any(|(hash, since)| removals.is_in_doubt(hash, since))
    }

    /// Pins the missing keys of an aborted transaction, if its retry needs that.
    pub(super) fn pin(&mut self, watched: &[(Guard, u64)]) {
        if self.needs_pins(watched)
            && let Tracking::Keys(removals) = &mut self.tracking
        {
            removals.pin(missing(watched).map(|(hash, _)| hash), self.thresholds.removed_keys);
        }
    }

    /// Records that a key gets a new value or deadline. Returns the number that it then carries.
    pub(super) fn record_change(&mut self, place: &Place) -> u64 {
        match &mut self.tracking {
            Tracking::Off => {}
            Tracking::Buckets(changes) => changes.record(bucket(place.hash)),
            Tracking::Keys(_) => self.last_change += 1,
        }
        self.last_change
    }

    /// Records the removal of a key with this last change.
    pub(super) fn record_removal(&mut self, place: &Place, change: u64, has_expired: bool) {
        match &mut self.tracking {
            Tracking::Buckets(changes) if !has_expired => changes.record(bucket(place.hash)),
            Tracking::Off | Tracking::Buckets(_) => {}
            Tracking::Keys(removals) => {
                removals.record(place.hash, change, self.thresholds.removed_keys);
            }
        }
    }

    /// Records the removal of all keys, without visiting all keys of a large store.
    pub(super) fn record_flush(&mut self) {
        let (values, capacity) = (&self.values, self.thresholds.removed_keys);
        let removals = match &mut self.tracking {
            Tracking::Off => return,
            Tracking::Buckets(changes) => {
                let now = self.deadlines.now();
                let living = values.iter().filter(|(_, stored)| !stored.has_expired(now));
                changes.record_flush(values.len(), living.map(|(place, _)| place.hash));
                return;
            }
            Tracking::Keys(removals) => removals,
        };
        let Generations { young, old } = removals.pinned.clone();
        if values.len() <= MAX_RECORDED.max(young.len() + old.len()) {
            for (place, stored) in values.iter() {
                removals.record(place.hash, stored.change, capacity);
            }
            return;
        }
        removals.forgotten = self.last_change;
        for &hash in young.keys().chain(old.keys()) {
            let from_hash = values.iter_from(Place { hash, key: "".into() });
            for (_, stored) in from_hash.take_while(|(place, _)| place.hash == hash) {
                removals.record(hash, stored.change, capacity);
            }
        }
    }
}

#[cfg(test)]
mod tests;
