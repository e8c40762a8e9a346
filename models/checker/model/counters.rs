//! Counters that several threads increment during a search, and that are read after it.
//!
//! If two cores increment the same counter, its cache line moves between them, which costs as much
//! as a remembered step. So each thread has its own counters on its own cache line, and a total is
//! the sum over all threads.

use std::array;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};

/// The number of shards. More threads than that share them.
pub(crate) const SHARDS: usize = 16;

/// A set of sharded counters.
#[derive(Debug)]
pub(crate) struct Counters<const COUNT: usize>([Shard<COUNT>; SHARDS]);

/// The counters of one thread. They take two cache lines, because CPUs fetch lines in pairs.
#[derive(Debug)]
#[repr(align(128))]
struct Shard<const COUNT: usize>([AtomicU64; COUNT]);

/// Returns the shard of the calling thread.
pub(crate) fn own_shard() -> usize {
    static NEXT: AtomicUsize = AtomicUsize::new(0);
    thread_local! {
        static OWN: usize = NEXT.fetch_add(1, Ordering::Relaxed) % SHARDS;
    }
    OWN.with(|own| *own)
}

impl<const COUNT: usize> Default for Counters<COUNT> {
    fn default() -> Counters<COUNT> {
        Counters::new()
    }
}

impl<const COUNT: usize> Counters<COUNT> {
    pub(crate) fn new() -> Counters<COUNT> {
        Counters(array::from_fn(|_| Shard(array::from_fn(|_| AtomicU64::new(0)))))
    }

    /// Adds to the counter with this index.
    pub(crate) fn add(&self, index: usize, count: u64) {
        self.0[own_shard()].0[index].fetch_add(count, Ordering::Relaxed);
    }

    /// Returns the total of each counter.
    pub(crate) fn totals(&self) -> [u64; COUNT] {
        array::from_fn(|index| {
            self.0.iter().map(|shard| shard.0[index].load(Ordering::Relaxed)).sum()
        })
    }
}

#[cfg(test)]
mod tests {
    use super::{Counters, SHARDS};
    use std::thread;

    #[test]
    fn total_includes_all_threads() {
        let counters = Counters::<3>::new();
        thread::scope(|scope| {
            for _ in 0..2 * SHARDS {
                scope.spawn(|| (0..100).for_each(|number| counters.add(number % 2, 1)));
            }
        });
        let each = 50 * 2 * SHARDS as u64;
        assert_eq!(counters.totals(), [each, each, 0]);
    }
}
