//! Gives other servers a chance on a hot key.
//!
//! The groups of different servers can abort each other. The winner learns of its success first, and
//! the leader needs no network, so the same server would win again and again. But each server sees
//! the aborted transactions in the log. So after a commit, it pauses the keys for which others
//! compete. The pause doubles with each win in a row, up to a limit. A distant server can need
//! longer than that for a group, and then still starves.

use crate::conflicts::{BUCKETS, Conflicts, bucket_of};
use quorate_kv::Bytes;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The longest pause. Calls spend it out of their own request timeout.
const MAX_PAUSE: Duration = Duration::from_millis(200);

/// The pauses of one server.
pub(super) struct KeyPauses {
    conflicts: Arc<Conflicts>,
    buckets: Vec<Bucket>,
}

#[derive(Clone, Copy, Default)]
struct Bucket {
    /// The number of aborted transactions at the last commit.
    seen: u64,
    /// The length and the end of the last pause.
    pause: Duration,
    until: Option<Instant>,
}

impl KeyPauses {
    pub(super) fn new(conflicts: Arc<Conflicts>) -> KeyPauses {
        KeyPauses { conflicts, buckets: vec![Bucket::default(); BUCKETS] }
    }

    /// Returns the time before which no new call should use these keys.
    pub(super) fn pause_of(&self, keys: &[Bytes]) -> Option<Instant> {
        keys.iter().filter_map(|key| self.buckets[bucket_of(key)].until).max()
    }

    /// Notes that a group has committed, and how long it has taken.
    pub(super) fn on_commit(&mut self, keys: &BTreeSet<Bytes>, time: Duration, now: Instant) {
        for number in BTreeSet::from_iter(keys.iter().map(bucket_of)) {
            let bucket = &mut self.buckets[number];
            let aborts = self.conflicts.count(number);
            if aborts > bucket.seen {
                bucket.seen = aborts;
                bucket.pause = (2 * bucket.pause).max(time).min(MAX_PAUSE);
                bucket.until = Some(now + bucket.pause);
            } else if bucket.until.is_some_and(|until| until + MAX_PAUSE < now) {
                bucket.pause = Duration::ZERO;
            }
        }
    }

    /// Notes that a group has aborted, so others get through.
    pub(super) fn on_abort(&mut self, keys: &BTreeSet<Bytes>) {
        for key in keys {
            self.buckets[bucket_of(key)].pause = Duration::ZERO;
        }
    }
}
