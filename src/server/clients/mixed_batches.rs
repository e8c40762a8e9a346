//! Keeps mixed batches from filling the queues of the leader, or the store.
//!
//! A batch is *mixed* if it carries reads, or local replies between its writes. It sends requests at
//! once that would otherwise follow each other. That needs room in the leader's queues. It also
//! needs room in the store, because near the quota the leader awaits a commit whenever a write that
//! fits precedes one that may not.
//!
//! **The mixed batches of a server take at most an eighth of either room.** Only a single batch may
//! take more of the queues. A batch without room runs unmixed.

use crate::clients::batch::BatchSize;
use quorate_runtime::sync::Mutex;
use std::sync::Arc;

/// The greatest number of servers in a cluster.
const SERVERS: u64 = 8;
/// An eighth of the default limits of a leader's mailbox, and of its unapplied entries.
const MAX_REQUESTS: usize = 2048;
/// The estimated growth of the store by a request besides its keys and values, in bytes.
const REQUEST_GROWTH: u64 = 128;
/// The divisor of the quota that is left for writes which this server has not applied yet.
const MARGIN: u64 = 20;

/// The total size of the mixed batches of a server.
#[derive(Default)]
pub(super) struct MixedBatches(Arc<Mutex<BatchSize>>);

/// The room of one batch, until this is dropped.
pub(super) struct MixedRoom {
    total: Arc<Mutex<BatchSize>>,
    size: BatchSize,
}

/// The size of a server's store and its quota, in bytes. A quota of 0 is none.
#[derive(Clone, Copy)]
pub(super) struct StoreUse {
    pub(super) footprint: u64,
    pub(super) quota: u64,
}

impl StoreUse {
    /// Returns whether the store has room if each server sends this much.
    fn has_room_for(self, size: BatchSize) -> bool {
        let growth = size.bytes as u64 + REQUEST_GROWTH * size.requests as u64;
        self.quota == 0 || self.footprint + SERVERS * growth <= self.quota - self.quota / MARGIN
    }
}

impl MixedBatches {
    /// Reserves room for a batch.
    pub(super) fn admit(&self, size: BatchSize, store: StoreUse) -> Option<MixedRoom> {
        let mut total = self.0.lock();
        let sum =
            BatchSize { requests: total.requests + size.requests, bytes: total.bytes + size.bytes };
        let fits_queues = total.requests == 0 || sum.requests <= MAX_REQUESTS;
        if !fits_queues || !store.has_room_for(sum) {
            return None;
        }
        *total = sum;
        Some(MixedRoom { total: Arc::clone(&self.0), size })
    }
}

impl Drop for MixedRoom {
    fn drop(&mut self) {
        let mut total = self.total.lock();
        total.requests -= self.size.requests;
        total.bytes -= self.size.bytes;
    }
}

#[test]
fn only_a_single_batch_exceeds_the_limit() {
    let batches = MixedBatches::default();
    let unlimited = StoreUse { footprint: 0, quota: 0 };
    let admit = |requests| batches.admit(BatchSize { requests, bytes: 0 }, unlimited);
    let rooms = [MAX_REQUESTS - 1, 2, 1, 1].map(admit);
    assert_eq!(rooms.map(|room| room.is_some()), [true, false, true, false]);

    let rooms = [MAX_REQUESTS + 1, 1].map(admit);
    assert_eq!(rooms.map(|room| room.is_some()), [true, false]);
}

#[test]
fn batches_share_an_eighth_of_the_room_in_the_store() {
    let batches = MixedBatches::default();
    let store = StoreUse { footprint: 150_000, quota: 1_000_000 };
    for _ in 0..2 {
        let admit = |bytes| batches.admit(BatchSize { requests: 2, bytes }, store);
        let rooms = [100_000, 60_000, 60_000, 30_000].map(admit);
        assert_eq!(rooms.map(|room| room.is_some()), [false, true, false, true]);
    }
}
