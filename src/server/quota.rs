//! Decides on the leader whether the store has room for a write.
//!
//! The quota bounds the [footprint](Store::footprint) of the store. Only the leader's quota counts,
//! and its decision is in the log, so servers with different quotas cannot diverge.
//!
//! The store lacks the entries that are not applied yet. So each admitted write reserves the most
//! that it can add. A write that fits only without the reservations waits until they are applied.

use crate::state_machine::SharedStore;
use quorate_core::Index;
use quorate_kv::{Command, Store};
use quorate_runtime::Leadership;
use std::collections::VecDeque;
use std::mem;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// The quota of a server in bytes, which other threads set and report. 0 means none.
#[derive(Default)]
pub(crate) struct MemoryLimit {
    max: AtomicU64,
    /// The quota that follows from the limits of the system. It applies without `max`.
    automatic: AtomicU64,
    refused: AtomicU64,
}

impl MemoryLimit {
    pub(crate) fn set_max(&self, bytes: u64) {
        self.max.store(bytes, Ordering::Relaxed);
    }

    pub(crate) fn set_automatic(&self, bytes: u64) {
        self.automatic.store(bytes, Ordering::Relaxed);
    }

    /// Returns the quota that the operator has set.
    pub(crate) fn configured(&self) -> u64 {
        self.max.load(Ordering::Relaxed)
    }

    /// Returns the quota in effect.
    pub(crate) fn effective(&self) -> u64 {
        match self.configured() {
            0 => self.automatic.load(Ordering::Relaxed),
            bytes => bytes,
        }
    }

    /// Returns the number of refused writes.
    pub(crate) fn refused(&self) -> u64 {
        self.refused.load(Ordering::Relaxed)
    }
}

/// The decision about a write.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Verdict {
    Admit,
    /// The decision depends on entries that are not applied yet.
    Wait,
    Refuse,
}

/// The room in the store, as the proposer knows it. All sizes are in bytes.
pub(crate) struct Quota {
    store: SharedStore,
    limit: Arc<MemoryLimit>,
    /// The footprint during this batch, once it is needed.
    footprint: Option<u64>,
    /// The footprint before the first write that this process has checked.
    inherited: Option<u64>,
    /// Whether the entries of earlier leaders are applied.
    is_current: bool,
    reserved: Reservations,
}

/// The room for the admitted writes that are not applied yet.
#[derive(Default)]
struct Reservations {
    total: u64,
    this_batch: u64,
    /// The last index and the bytes of each earlier batch.
    batches: VecDeque<(Index, u64)>,
    /// Whether a write waits for them. It is not examined again meanwhile, because it may be large.
    are_awaited: bool,
}

impl Reservations {
    /// Ends a batch, and releases the room of the applied ones.
    fn update(&mut self, last_applied: Index, last_index: Index) {
        if self.this_batch > 0 {
            self.batches.push_back((last_index, mem::take(&mut self.this_batch)));
        }
        // Another leader may have truncated the log.
        while let Some(&(index, bytes)) = self.batches.front()
            && index.min(last_index) <= last_applied
        {
            self.batches.pop_front();
            self.total -= bytes;
        }
        self.are_awaited &= self.total > 0;
    }
}

impl Quota {
    pub(crate) fn new(store: SharedStore, limit: Arc<MemoryLimit>) -> Quota {
        let reserved = Reservations::default();
        Quota { store, limit, footprint: None, inherited: None, is_current: false, reserved }
    }

    /// Begins a batch.
    pub(crate) fn begin(&mut self, leadership: &Leadership) {
        self.footprint = None;
        self.is_current = leadership.first_index <= leadership.last_applied;
        self.reserved.update(leadership.last_applied, leadership.last_index);
    }

    /// Decides about a write. Only near the quota does it look up keys.
    pub(crate) fn check(&mut self, command: &Command) -> Verdict {
        let mut limit = self.limit.effective();
        if limit == 0 {
            return Verdict::Admit;
        }
        if !self.is_current || self.reserved.are_awaited {
            return Verdict::Wait;
        }
        let footprint = *self.footprint.get_or_insert_with(|| self.store.lock().footprint());
        let inherited = *self.inherited.get_or_insert(footprint);
        if inherited > limit && self.limit.configured() == 0 {
            // The deployment has worked with this size, and its locks need room to come and go.
            limit = inherited + inherited / 100;
        }
        let room = limit.saturating_sub(footprint);
        let unreserved = room.saturating_sub(self.reserved.total);
        let mut growth = Store::max_growth(command);
        if growth > unreserved {
            growth = self.store.lock().growth(command);
        }
        if growth > room {
            self.limit.refused.fetch_add(1, Ordering::Relaxed);
            Verdict::Refuse
        } else if growth > unreserved {
            self.reserved.are_awaited = true;
            Verdict::Wait
        } else {
            self.reserved.this_batch += growth;
            self.reserved.total += growth;
            Verdict::Admit
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_runtime::StateMachine;

    fn set(key: &str, length: usize) -> Command {
        Command::SetMany(vec![(key.into(), vec![0_u8; length].into())])
    }

    #[test]
    fn a_write_waits_for_the_entries_that_decide_about_it() {
        let mut quota = Quota::new(SharedStore::default(), Arc::default());
        let write = set("a", 6000);
        quota.limit.set_max(10_000);
        assert_eq!(quota.check(&write), Verdict::Wait);
        quota.is_current = true;
        assert_eq!([quota.check(&write), quota.check(&write)], [Verdict::Admit, Verdict::Wait]);
        quota.reserved.update(Index(1), Index(9));
        assert_eq!(quota.check(&write), Verdict::Wait);
        // The first write was truncated.
        quota.reserved.update(Index(3), Index(3));
        assert_eq!(quota.check(&write), Verdict::Admit);
    }

    #[test]
    fn a_store_above_the_automatic_quota_has_room_for_locks() {
        let mut quota = Quota::new(SharedStore::default(), Arc::default());
        quota.store.apply(Index(1), &set("data", 100_000));
        quota.is_current = true;
        quota.limit.set_automatic(50_000);
        assert_eq!(quota.check(&set("lock", 10)), Verdict::Admit);
        assert_eq!(quota.check(&set("more", 2000)), Verdict::Refuse);
        quota.limit.set_max(50_000);
        assert_eq!(quota.check(&set("lock", 10)), Verdict::Refuse);
    }
}
