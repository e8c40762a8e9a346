//! Asks for an early snapshot when the log takes too much memory.
//!
//! The entries since the last snapshot stay in memory, where a small one takes ten times its size.
//! Without early snapshots, even the refusals of a full store could exhaust the memory. Clients
//! can also write faster than snapshots are saved, so a leader that is short of memory delays them.
//!
//! The count restarts at each snapshot, so servers with the same one agree on the next, and a new
//! leader can resume a transfer. But a server that is still saving postpones the next snapshot
//! instead of skipping it, to bound its memory. It agrees again when the store itself wants one.

use quorate_kv::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

/// The memory of an entry besides its keys and values, in bytes.
const ENTRY: usize = 216;
/// The memory of each key or value in a list besides its content, in bytes.
const ITEM: usize = 56;
/// The memory that the entries may always take besides their keys and values, in bytes.
const MIN_OVERHEAD: u64 = 64 << 20;

/// The estimated memory of the entries since the last snapshot, in bytes.
#[derive(Debug, Default)]
pub(crate) struct LogMemory {
    /// 0 means none.
    limit: AtomicU64,
    /// Only the driver changes it.
    used: AtomicU64,
    /// The part of `used` that is neither key nor value.
    overhead: AtomicU64,
    /// Each snapshot in progress holds a clone.
    snapshots: Arc<()>,
    /// Whether the process is near a limit of the system.
    is_short: AtomicBool,
}

impl LogMemory {
    pub(crate) fn set_limit(&self, bytes: u64) {
        self.limit.store(bytes, Ordering::Relaxed);
    }

    pub(crate) fn set_short(&self, is_short: bool) {
        self.is_short.store(is_short, Ordering::Relaxed);
    }

    /// Counts an applied command.
    pub(crate) fn record(&self, command: &Command) {
        let items = match command {
            Command::SetMany(pairs) => 2 * pairs.len(),
            Command::Delete(keys) => keys.len(),
            _ => 0,
        };
        let overhead = (ENTRY + ITEM * items) as u64;
        let bytes = overhead + command.size() as u64;
        self.used.store(self.used.load(Ordering::Relaxed) + bytes, Ordering::Relaxed);
        self.overhead.store(self.overhead.load(Ordering::Relaxed) + overhead, Ordering::Relaxed);
    }

    /// Returns whether a snapshot of this size is due. Even without a limit, one is due when it
    /// frees more overhead than it writes bytes. The store counts only the data of commands, so
    /// small ones would otherwise take several times its memory.
    pub(crate) fn wants_snapshot(&self, size: u64) -> bool {
        let overhead = self.overhead.load(Ordering::Relaxed);
        (self.is_full() || overhead >= size.max(MIN_OVERHEAD)) && !self.is_saving()
    }

    /// Returns whether writes must wait for the end of a snapshot, because the next one is due.
    pub(crate) fn delays_writes(&self) -> bool {
        self.is_short.load(Ordering::Relaxed) && self.is_full() && self.is_saving()
    }

    /// Records that a snapshot begins. It ends when the result is dropped.
    pub(crate) fn begin_snapshot(&self) -> Arc<()> {
        // The driver discards a second snapshot at the same time.
        if !self.is_saving() {
            self.clear();
        }
        Arc::clone(&self.snapshots)
    }

    /// Forgets all entries, because a snapshot covers them.
    pub(crate) fn clear(&self) {
        self.used.store(0, Ordering::Relaxed);
        self.overhead.store(0, Ordering::Relaxed);
    }

    fn is_full(&self) -> bool {
        (1..=self.used.load(Ordering::Relaxed)).contains(&self.limit.load(Ordering::Relaxed))
    }

    fn is_saving(&self) -> bool {
        Arc::strong_count(&self.snapshots) > 1
    }
}

#[test]
fn many_small_entries_make_a_snapshot_due_unless_it_is_larger() {
    let memory = LogMemory::default();
    for _ in 0..MIN_OVERHEAD.div_ceil(ENTRY as u64) {
        assert!(!memory.wants_snapshot(0));
        memory.record(&Command::Expire { now: 1 });
    }
    assert!(memory.wants_snapshot(MIN_OVERHEAD) && !memory.wants_snapshot(2 * MIN_OVERHEAD));
    drop(memory.begin_snapshot());
    assert!(!memory.wants_snapshot(0));
}

#[test]
fn the_items_of_a_long_list_make_a_snapshot_due() {
    let item = quorate_kv::Bytes::from("x");
    let pairs = Command::SetMany(vec![(item.clone(), item.clone()); 500]);
    for command in [pairs, Command::Delete(vec![item; 1_000])] {
        let memory = LogMemory::default();
        for _ in 0..MIN_OVERHEAD.div_ceil((ENTRY + 1_000 * ITEM) as u64) {
            assert!(!memory.wants_snapshot(0));
            memory.record(&command);
        }
        assert!(memory.wants_snapshot(0));
    }
}
