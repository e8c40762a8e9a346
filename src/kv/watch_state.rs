//! The keys that a connection watches.
//!
//! Unlike in Redis, a WATCH can fail, and the server cannot tell who sends the next EXEC. A program
//! with ioredis may not have looked at the error, so its transaction must not commit. redis-py
//! returns the connection to its pool without UNWATCH, and the next user expects no nil. So that
//! EXEC gets an error. Closing the connection would be unsafe: ioredis reconnects, and sends the
//! transaction without its WATCH.

use crate::Bytes;
use crate::request::Answer;
use std::collections::{BTreeMap, VecDeque};

/// The estimated memory of a watched key without its bytes, or of a bucket.
const OVERHEAD: usize = 64;

/// The WATCH commands of a connection since its last EXEC, DISCARD or UNWATCH.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct WatchState {
    /// The keys, each with the mark of its first WATCH.
    pub(crate) marks: BTreeMap<Bytes, u64>,
    /// At version 2, the buckets of the keys, each with the number of changes at its first WATCH.
    pub(crate) buckets: BTreeMap<u16, u64>,
    /// The keys of each WATCH that is under way, or that the cluster has failed to answer.
    unanswered: VecDeque<Vec<Bytes>>,
    /// Whether the client has not used the store since the first of those. It may then repeat it.
    pub(crate) may_retry: bool,
    /// Whether this server has refused a WATCH.
    is_refused: bool,
    /// The estimated memory of all keys in bytes.
    key_memory: usize,
}

fn memory_of(key: &Bytes) -> usize {
    key.len() + OVERHEAD
}

impl WatchState {
    pub(crate) fn is_empty(&self) -> bool {
        self.is_complete() && self.marks.is_empty() && self.buckets.is_empty()
    }

    /// Returns whether every WATCH has succeeded.
    pub(crate) fn is_complete(&self) -> bool {
        !self.is_refused && self.unanswered.is_empty()
    }

    /// Returns the estimated memory in bytes.
    pub(crate) fn memory(&self) -> usize {
        self.key_memory + self.buckets.len() * OVERHEAD
    }

    /// Frees all keys, and makes the next EXEC fail.
    pub(crate) fn refuse(&mut self) {
        *self = WatchState { is_refused: true, ..WatchState::default() };
    }

    /// Takes note of a WATCH that goes to the store.
    pub(crate) fn on_request(&mut self, keys: &[Bytes]) {
        if !(self.may_retry && self.is_next(keys)) {
            self.may_retry = self.unanswered.is_empty();
            self.key_memory += keys.iter().map(memory_of).sum::<usize>();
            self.unanswered.push_back(keys.to_vec());
        }
    }

    /// Takes note of the store's answer to a WATCH.
    pub(crate) fn on_answer(&mut self, keys: Vec<Bytes>, answer: Answer) {
        // An earlier WATCH may have failed, or UNWATCH may have been parsed meanwhile.
        if !self.is_next(&keys) {
            return;
        }
        let released: usize = keys.iter().map(memory_of).sum();
        match answer {
            Answer::Marks(marks) if marks.len() == keys.len() => {
                for (key, mark) in keys.into_iter().zip(marks) {
                    self.marks.entry(key).or_insert_with_key(|key| {
                        self.key_memory += memory_of(key);
                        mark
                    });
                }
            }
            Answer::Watched(buckets, changes) => {
                for bucket in buckets {
                    self.buckets.entry(bucket).or_insert(changes);
                }
            }
            _ => return,
        }
        self.unanswered.pop_front();
        self.key_memory -= released;
    }

    fn is_next(&self, keys: &[Bytes]) -> bool {
        self.unanswered.front().is_some_and(|next| next.as_slice() == keys)
    }
}
