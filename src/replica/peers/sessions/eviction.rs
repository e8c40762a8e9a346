//! Finds the least recently used session without a search through all of them.
//!
//! Each write uses a session, and must not pay for the order. So a session keeps its place in the
//! queue when it is used, and moves only when it reaches the front. Each move is paid for by a use.

use imbl::OrdMap;
use std::hash::{Hash, Hasher};

/// The ids of sessions, each by one of its uses.
#[derive(Clone, Debug, Default)]
pub(super) struct EvictionQueue(OrdMap<u64, u64>);

impl EvictionQueue {
    pub(super) fn push(&mut self, id: u64, last_use: u64) {
        self.0.insert(last_use, id);
    }

    /// Removes the least recently used session, and returns its id.
    pub(super) fn pop(&mut self, mut last_use_of: impl FnMut(u64) -> Option<u64>) -> Option<u64> {
        loop {
            let (queued, id) = *self.0.get_min()?;
            self.0.remove(&queued);
            match last_use_of(id) {
                Some(last_use) if last_use > queued => self.push(id, last_use),
                _ => return Some(id),
            }
        }
    }

    /// Removes the first session that was not used since it was pushed, and returns its id. Those
    /// before it leave the queue.
    pub(super) fn pop_unused(&mut self, last_use_of: impl Fn(u64) -> Option<u64>) -> Option<u64> {
        loop {
            let (queued, id) = *self.0.get_min()?;
            self.0.remove(&queued);
            if last_use_of(id) == Some(queued) {
                return Some(id);
            }
        }
    }
}

/// The queues of equal sessions may differ, but evict in the same order.
impl PartialEq for EvictionQueue {
    fn eq(&self, _: &EvictionQueue) -> bool {
        true
    }
}

impl Eq for EvictionQueue {}

impl Hash for EvictionQueue {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

#[test]
fn an_eviction_looks_at_one_session_and_those_that_were_used() {
    let mut queue = EvictionQueue::default();
    (1..=10_000).for_each(|id| queue.push(id, id));
    let mut looked_at = 0;
    let evicted = queue.pop(|id| {
        looked_at += 1;
        Some(if id <= 2 { id + 10_000 } else { id })
    });
    assert_eq!((evicted, looked_at), (Some(3), 3));
}
