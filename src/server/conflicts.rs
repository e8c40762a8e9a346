//! Counts the aborted transactions in the log, by the keys that they would have written.
//!
//! This is a hint for the queue of scripts, and no part of the replicated state.

use quorate_kv::scripts::written_keys;
use quorate_kv::{Bytes, Command, Reply, versions};
use quorate_runtime::sync::Gauge;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

/// The number of counters. Keys that share one can only delay each other a little.
pub(crate) const BUCKETS: usize = 1024;

/// The number of writes of a transaction that count.
const MAX_WRITES: usize = 1000;

/// More than the size of the reply to an aborted transaction, in bytes.
const SHORT_REPLY: usize = 8;

/// Returns the number of the counter of a key.
pub(crate) fn bucket_of(key: &Bytes) -> usize {
    BuildHasherDefault::<DefaultHasher>::new().hash_one(&key[..]) as usize % BUCKETS
}

/// The counters of one server.
#[derive(Debug)]
pub(crate) struct Conflicts([Gauge; BUCKETS]);

impl Default for Conflicts {
    fn default() -> Conflicts {
        Conflicts([const { Gauge::new(0) }; BUCKETS])
    }
}

impl Conflicts {
    pub(crate) fn count(&self, bucket: usize) -> u64 {
        self.0[bucket].get()
    }

    /// Notes an applied command, with its reply.
    pub(crate) fn note(&self, command: &Command, reply: &Reply) {
        let may_have_aborted = command.version() > versions::PLAIN && reply.size() < SHORT_REPLY;
        if !may_have_aborted || reply.has_committed() != Ok(false) {
            return;
        }
        for write in command.plain_writes(MAX_WRITES).take(MAX_WRITES) {
            written_keys(&write).into_iter().for_each(|key| self.0[bucket_of(key)].add(1));
        }
    }
}
