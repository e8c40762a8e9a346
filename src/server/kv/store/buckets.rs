//! Records when keys have last changed, as logs and snapshots of cluster version 2 do.
//!
//! Their transactions must replay with the same outcome. The first WATCH replaces this table.
//!
//! The store numbers its changes, and keeps the last number for each of 65,536 hash buckets. That
//! also covers missing keys. A change of another key in the same bucket aborts the transaction too.

use std::fmt;
use std::sync::Arc;

/// The number of buckets in a chunk, and the number of chunks.
const CHUNK: usize = 256;

/// The number of keys above which FLUSHDB changes every bucket instead of looking at every key.
const MAX_VISITED: usize = 100_000;

/// The last change in each bucket. Clones share the chunks.
#[derive(Clone, PartialEq, Eq)]
pub(super) struct Changes {
    /// The number of the last change. It starts at 1, so that 0 can stand for a failed WATCH.
    pub(super) count: u64,
    chunks: Vec<Arc<[u64; CHUNK]>>,
}

/// Returns the bucket of a key with this hash.
pub(super) fn bucket(hash: u64) -> u16 {
    hash as u16
}

impl Changes {
    pub(super) fn new() -> Changes {
        let unchanged = Arc::new([0; CHUNK]);
        Changes { count: 1, chunks: (0..CHUNK).map(|_| Arc::clone(&unchanged)).collect() }
    }

    /// Records a change in a bucket.
    pub(super) fn record(&mut self, bucket: u16) {
        self.count += 1;
        self.set(bucket, self.count);
    }

    /// Records the removal of all keys. `living` has the hashes of those that have not expired.
    pub(super) fn record_flush(&mut self, keys: usize, living: impl Iterator<Item = u64>) {
        if keys > MAX_VISITED {
            (0..=u16::MAX).for_each(|bucket| self.record(bucket));
        } else {
            living.for_each(|hash| self.record(bucket(hash)));
        }
    }

    pub(super) fn set(&mut self, bucket: u16, change: u64) {
        let bucket = usize::from(bucket);
        Arc::make_mut(&mut self.chunks[bucket / CHUNK])[bucket % CHUNK] = change;
    }

    /// Returns whether a bucket is as it was after this number of changes.
    pub(super) fn is_unchanged(&self, bucket: u16, since: u64) -> bool {
        let bucket = usize::from(bucket);
        since > 0 && self.chunks[bucket / CHUNK][bucket % CHUNK] <= since
    }

    /// Returns the buckets that have changed, each with its last change.
    pub(super) fn iter(&self) -> impl Iterator<Item = (u16, u64)> {
        let all = self.chunks.iter().flat_map(|chunk| chunk.iter().copied());
        (0..=u16::MAX).zip(all).filter(|(_, change)| *change > 0)
    }
}

impl fmt::Debug for Changes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self.iter()).finish()
    }
}
