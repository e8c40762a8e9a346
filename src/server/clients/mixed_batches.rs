//! Keeps mixed batches from filling the queues of the leader.
//!
//! A batch is *mixed* if it carries reads, or local replies between its writes. It sends requests at
//! once that would otherwise follow each other. **The mixed batches of a server have at most
//! [`MAX_REQUESTS`] in flight, unless there is only one.** A batch without room runs unmixed.

use quorate_runtime::sync::Mutex;
use std::sync::Arc;

/// An eighth of the default limits of a leader's mailbox, and of its unapplied entries.
const MAX_REQUESTS: usize = 2048;

/// The number of requests in the mixed batches of a server.
#[derive(Default)]
pub(super) struct MixedBatches(Arc<Mutex<usize>>);

/// The room of one batch, until this is dropped.
pub(super) struct MixedRoom {
    total: Arc<Mutex<usize>>,
    requests: usize,
}

impl MixedBatches {
    /// Reserves room for a batch with this number of requests.
    pub(super) fn admit(&self, requests: usize) -> Option<MixedRoom> {
        let mut total = self.0.lock();
        if *total > 0 && *total + requests > MAX_REQUESTS {
            return None;
        }
        *total += requests;
        Some(MixedRoom { total: Arc::clone(&self.0), requests })
    }
}

impl Drop for MixedRoom {
    fn drop(&mut self) {
        *self.total.lock() -= self.requests;
    }
}

#[test]
fn only_a_single_batch_exceeds_the_limit() {
    let batches = MixedBatches::default();
    let rooms = [MAX_REQUESTS - 1, 2, 1, 1].map(|requests| batches.admit(requests));
    assert_eq!(rooms.map(|room| room.is_some()), [true, false, true, false]);

    let rooms = [MAX_REQUESTS + 1, 1].map(|requests| batches.admit(requests));
    assert_eq!(rooms.map(|room| room.is_some()), [true, false]);
}
