//! Asks for an early snapshot when the log takes too much memory.
//!
//! The entries since the last snapshot stay in memory, where a small one takes ten times its size.
//! Without early snapshots, even the refusals of a full store could exhaust the memory.

use quorate_kv::Command;
use std::sync::atomic::{AtomicU64, Ordering};

/// The memory of an entry besides its keys and values, in bytes.
const ENTRY: usize = 200;
/// The memory of each key or value in a list besides its content, in bytes.
const ITEM: usize = 48;

/// The estimated memory of the entries since the last snapshot, in bytes.
#[derive(Debug, Default)]
pub(crate) struct LogMemory {
    /// 0 means none.
    limit: AtomicU64,
    /// Only the driver changes it.
    used: AtomicU64,
}

impl LogMemory {
    pub(crate) fn set_limit(&self, bytes: u64) {
        self.limit.store(bytes, Ordering::Relaxed);
    }

    /// Counts an applied command.
    pub(crate) fn record(&self, command: &Command) {
        let items = match command {
            Command::SetMany(pairs) => 2 * pairs.len(),
            Command::Delete(keys) => keys.len(),
            _ => 0,
        };
        let bytes = (ENTRY + ITEM * items + command.size()) as u64;
        self.used.store(self.used.load(Ordering::Relaxed) + bytes, Ordering::Relaxed);
    }

    pub(crate) fn is_full(&self) -> bool {
        (1..=self.used.load(Ordering::Relaxed)).contains(&self.limit.load(Ordering::Relaxed))
    }

    /// Records that a snapshot begins.
    pub(crate) fn reset(&self) {
        self.used.store(0, Ordering::Relaxed);
    }
}
