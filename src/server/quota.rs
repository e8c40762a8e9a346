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

/// The number of keys of transactions that one batch looks up. Heartbeats wait meanwhile.
const LOOKUPS: usize = 2000;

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
    /// The decision depends on entries that are not applied yet, or a snapshot must end first.
    Wait,
    /// The examination of a long transaction continues in the next batch.
    Yield,
    Refuse,
}

/// The room in the store, as the proposer knows it. All sizes are in bytes.
#[derive(Default)]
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
    /// The number of keys of transactions that this batch has looked up.
    lookups: usize,
    unfinished: Option<Estimate>,
}

/// An upper bound on the growth of a transaction, which each lookup can lower.
struct Estimate {
    transaction: Command,
    /// The writes whose keys still count as new.
    unexamined: Vec<Command>,
    growth: u64,
}

impl Estimate {
    fn new(transaction: &Command) -> Estimate {
        let unexamined = transaction.inner_writes();
        let growth = unexamined.iter().map(Store::max_growth).sum();
        Estimate { transaction: transaction.clone(), unexamined, growth }
    }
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
        Quota { store, limit, ..Quota::default() }
    }

    /// Begins a batch.
    pub(crate) fn begin(&mut self, leadership: &Leadership) {
        (self.footprint, self.lookups) = (None, 0);
        self.is_current = leadership.first_index <= leadership.last_applied;
        self.reserved.update(leadership.last_applied, leadership.last_index);
    }

    /// Decides about a write.
    pub(crate) fn check(&mut self, command: &Command) -> Verdict {
        let mut limit = self.limit.effective();
        if limit == 0 {
            return Verdict::Admit;
        }
        if !self.is_current || self.reserved.are_awaited || self.store.log_memory.delays_writes() {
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
        let Some(growth) = self.growth(command, unreserved) else { return Verdict::Yield };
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

    /// Returns an upper bound on the growth, and looks up keys only while that exceeds the room.
    /// Returns `None` if the lookups must continue in the next batch.
    fn growth(&mut self, command: &Command, room: u64) -> Option<u64> {
        if command.version() == 1 {
            let most = Store::max_growth(command);
            return Some(if most > room { self.store.lock().growth(command) } else { most });
        }
        if self.lookups >= LOOKUPS {
            return None;
        }
        let resumed = self.unfinished.take().filter(|estimate| estimate.transaction == *command);
        let mut estimate = resumed.unwrap_or_else(|| Estimate::new(command));
        while estimate.growth > room
            && let Some(write) = estimate.unexamined.pop()
        {
            estimate.growth -= Store::max_growth(&write) - self.store.lock().growth(&write);
            self.lookups += if let Command::SetMany(pairs) = &write { pairs.len() } else { 1 };
            if self.lookups >= LOOKUPS {
                self.unfinished = Some(estimate);
                return None;
            }
        }
        Some(estimate.growth)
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
    fn a_transaction_is_examined_in_slices() {
        // The encoding of an EXEC with three times `MSET a ""`.
        let value = [&[0_u8, 0, 3][..], &[0_u8, 2, 1, 1, b'a', 0].repeat(3)[..]].concat().into();
        let exec = Command::Append { key: "".into(), value, max_length: 0 };
        assert_eq!(exec.inner_writes(), vec![set("a", 0); 3]);
        for (existing, verdict) in [("a", Verdict::Admit), ("b", Verdict::Refuse)] {
            let mut quota = Quota { is_current: true, ..Quota::default() };
            quota.store.apply(Index(1), &set(existing, 0));
            quota.limit.set_max(1);
            for expected in [Verdict::Yield, verdict] {
                quota.lookups = LOOKUPS - 2;
                assert_eq!(quota.check(&exec), expected);
            }
        }
    }

    #[test]
    fn writes_wait_for_a_slow_snapshot_only_if_memory_is_short() {
        let (mut quota, write) = (Quota { is_current: true, ..Quota::default() }, set("a", 100));
        quota.limit.set_automatic(10_000);
        quota.store.log_memory.set_limit(100);
        let snapshot = quota.store.freeze();
        quota.store.apply(Index(1), &write);
        assert_eq!(quota.check(&write), Verdict::Admit);
        quota.store.log_memory.set_short(true);
        assert_eq!((quota.check(&write), quota.store.wants_snapshot()), (Verdict::Wait, false));
        drop(snapshot);
        assert_eq!((quota.check(&write), quota.store.wants_snapshot()), (Verdict::Admit, true));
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
