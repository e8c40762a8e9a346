//! The keys that a connection watches.
//!
//! Unlike in Redis, a WATCH can fail, and the server cannot tell who sends the next EXEC. A program
//! with ioredis may not have looked at the error, so its transaction must not commit. redis-py
//! returns the connection to its pool without UNWATCH, and the next user expects no nil. So that
//! EXEC gets an error. Closing the connection would be unsafe: ioredis reconnects, and sends the
//! transaction without its WATCH.
//!
//! A connection may watch any number of keys, but EXEC must fit into a log entry. So it keeps the
//! first keys whole and the others as hashes. If even those do not fit, EXEC watches the whole store.

use crate::Bytes;
use crate::log::extension::{Answer, Guard, Marked, Marks};
use crate::store::hash_of;
use crate::store::watched::{OVERHEAD, Watched};
use postcard::ser_flavors::Size;
use std::collections::{BTreeMap, VecDeque};

/// The estimated memory of the keys that are kept whole, in bytes.
const MAX_WHOLE_BYTES: usize = 1024 * 1024;

/// The number of guards at which a connection stops collecting them, and watches the whole store.
const MAX_GUARDS: usize = 500_000;

/// The WATCH commands of a connection since its last EXEC, DISCARD or UNWATCH.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct WatchState {
    /// The guards of the keys, each with the number of changes at its first WATCH.
    guards: BTreeMap<Guard, u64>,
    /// The estimated memory of those in bytes.
    guard_memory: usize,
    /// The guard of the whole store at the first WATCH.
    fallback: Option<(Guard, u64)>,
    /// The keys of each WATCH that is under way, or that the cluster has failed to answer.
    unanswered: VecDeque<Vec<Bytes>>,
    /// Whether the client has not used the store since the first of those. It may then repeat it.
    pub(crate) may_retry: bool,
    /// Whether this server has refused a WATCH.
    is_refused: bool,
    /// The estimated memory of the unanswered keys in bytes.
    key_memory: usize,
}

fn memory_of(key: &Bytes) -> usize {
    key.len() + OVERHEAD
}

impl WatchState {
    pub(crate) fn is_empty(&self) -> bool {
        self.is_complete() && self.guards.is_empty()
    }

    /// Returns whether every WATCH has succeeded.
    pub(crate) fn is_complete(&self) -> bool {
        !self.is_refused && self.unanswered.is_empty()
    }

    /// Returns the estimated memory in bytes.
    pub(crate) fn memory(&self) -> usize {
        self.key_memory + self.guard_memory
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
            Answer::Marks(marks) if marks.keys.len() == keys.len() => self.add_guards(keys, marks),
            _ => return,
        }
        self.unanswered.pop_front();
        self.key_memory -= released;
    }

    fn add_guards(&mut self, keys: Vec<Bytes>, marks: Marks) {
        let since = marks.since;
        self.fallback.get_or_insert((Guard::Store { living: marks.living }, since));
        for (key, (existed, living)) in keys.into_iter().zip(marks.keys) {
            if self.guards.len() == MAX_GUARDS {
                return;
            }
            let (memory, guard) = if self.guard_memory + memory_of(&key) <= MAX_WHOLE_BYTES {
                (memory_of(&key), Guard::Key { key, existed })
            } else {
                (OVERHEAD, Guard::Hash { hash: hash_of(&key).to_le_bytes(), existed, living })
            };
            self.guards.entry(guard).or_insert_with(|| {
                self.guard_memory += memory;
                since
            });
        }
    }

    /// Returns the number of keys whose WATCH has succeeded.
    pub(crate) fn len(&self) -> usize {
        self.guards.len()
    }

    /// Ends the watch, for an EXEC that has room for this many bytes of guards.
    pub(crate) fn into_watched(self, room: usize) -> Watched {
        let guards: Marked = self.guards.into_iter().collect();
        let size: usize =
            postcard::serialize_with_flavor(&guards, Size::default()).unwrap_or_default();
        let keys = if guards.len() < MAX_GUARDS && size <= room {
            guards
        } else {
            self.fallback.into_iter().collect()
        };
        Watched { keys }
    }

    fn is_next(&self, keys: &[Bytes]) -> bool {
        self.unanswered.front().is_some_and(|next| next.as_slice() == keys)
    }
}
