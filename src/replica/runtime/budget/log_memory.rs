//! Counts the memory of every entry, from its append until it is freed.

use crate::interface::machine::StateMachine;
use crate::sync::Gauge;
use quorate_core::{Entry, Index, Log, Payload, Write};
use std::collections::VecDeque;
use std::sync::Arc;

/// The memory of the entries of a log, in bytes.
pub(crate) struct LogMemory {
    /// The index before the first entry.
    first: Index,
    /// A running sum, for that index and each later one.
    sums: VecDeque<u64>,
    /// The memory that another thread has yet to free.
    garbage: Arc<Gauge>,
}

/// Counts memory that has left the log or the state machine, until it is dropped.
pub(crate) struct Garbage {
    total: Arc<Gauge>,
    bytes: u64,
}

impl Drop for Garbage {
    fn drop(&mut self) {
        self.total.subtract(self.bytes);
    }
}

/// Returns the memory of an entry.
pub(crate) fn weigh<M: StateMachine>(entry: &Entry<M::Command>) -> u64 {
    let own = (size_of_val(entry) + size_of::<u64>()) as u64;
    if let Payload::Command(command) = &entry.payload {
        own + M::weigh_command(command)
    } else {
        own
    }
}

impl LogMemory {
    pub(crate) fn of<M: StateMachine>(log: &Log<M::Command>) -> LogMemory {
        let first = log.snapshot().last.index;
        let sums = VecDeque::from([0]);
        let mut memory = LogMemory { first, sums, garbage: Arc::default() };
        memory.follow::<M>(log, None);
        memory
    }

    /// Follows the log after a step with this write. Returns the memory of the entries that a
    /// snapshot has replaced.
    pub(crate) fn follow<M: StateMachine>(
        &mut self,
        log: &Log<M::Command>,
        write: Option<&Write<M::Command>>,
    ) -> u64 {
        let first = log.snapshot().last.index;
        let mut replaced = self.between(self.first, first);
        match write {
            // The leader's snapshot replaces the whole log, even entries after its end.
            Some(Write { snapshot: Some(_), .. }) => {
                replaced = self.after(self.first);
                self.sums = VecDeque::from([0]);
            }
            Some(write) => self.sums.truncate(self.place(write.truncate_to) + 1),
            None => {}
        }

        // Only differences of sums are used, so the remaining ones stay valid.
        self.sums.drain(..self.place(first));
        self.first = first;

        let mut sum = self.sums.back().copied().unwrap_or(0);
        for entry in log.after(first.plus(self.sums.len() as u64 - 1), usize::MAX) {
            sum += weigh::<M>(entry);
            self.sums.push_back(sum);
        }
        replaced
    }

    /// Counts bytes as used until the result is dropped.
    pub(crate) fn garbage(&self, bytes: u64) -> Garbage {
        self.garbage.add(bytes);
        Garbage { total: Arc::clone(&self.garbage), bytes }
    }

    pub(crate) fn has_garbage(&self) -> bool {
        self.garbage.get() > 0
    }

    /// Returns the memory of the entries after one index, up to another.
    pub(crate) fn between(&self, after: Index, last: Index) -> u64 {
        self.sums[self.place(last)].saturating_sub(self.sums[self.place(after)])
    }

    /// Returns the memory of all entries after an index.
    pub(crate) fn after(&self, index: Index) -> u64 {
        self.between(index, Index(u64::MAX))
    }

    /// Returns the first index at which the entries after another one take this much memory.
    pub(crate) fn reaching(&self, after: Index, bytes: u64) -> Option<Index> {
        let goal = self.sums[self.place(after)].checked_add(bytes.max(1))?;
        let place = || self.sums.partition_point(|sum| *sum < goal) as u64;
        (*self.sums.back()? >= goal).then(|| self.first.plus(place()))
    }

    /// Returns the memory of all entries, and of the garbage.
    pub(crate) fn used(&self) -> u64 {
        self.after(self.first) + self.garbage.get()
    }

    /// Returns the position of an index in `sums`, or the nearest one if it is outside the log.
    fn place(&self, index: Index) -> usize {
        index.beyond(self.first).min(self.sums.len() as u64 - 1) as usize
    }
}
