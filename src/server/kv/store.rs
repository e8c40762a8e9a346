//! The key-value store, and the effect of each command.
//!
//! Keys are ordered by their SipHash, which is the same on all servers. So the position of a key is
//! a number, from which SCAN takes its cursor. An iteration survives a leader change, and returns
//! each key that exists throughout exactly once.
//!
//! An expired key becomes invisible immediately. Its memory is freed later, incrementally.
//!
//! | subject | parts |
//! |---|---|
//! | data structures | `tree`, `deadlines` |
//! | reads | `queries`, with the glob patterns in `pattern` |
//! | transactions | `extensions`, with `parts` for long steps and `step_replies` for their replies |
//! | WATCH | `watches`, `watched`, `removals`, and `buckets` for cluster version 2 |
//! | bounds | `footprint` for memory, `reply_sizes` for replies, `thresholds` for the settings |
//! | snapshots | `snapshot` |

use crate::resp::parse_integer;
use crate::{Bytes, Command, Condition, Deadline, DeadlineCondition, Expiry, Failure, Reply};
use buckets::bucket;
use deadlines::Deadlines;
use queries::View;
use siphasher::sip::SipHasher13;
use std::num::NonZeroU64;
use tree::Tree;
use watches::Tracking;

pub use extensions::Execution;
pub use thresholds::Thresholds;

/// The maximum number of expired keys that a command other than [`Command::Expire`] frees. Each
/// adds at most one key with a deadline, so expired keys cannot accumulate.
const FREED_BY_OTHERS: usize = 2;

/// Keys with their values. Clones share structure, so cloning is cheap.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Store {
    values: Tree<Place, Stored>,
    deadlines: Deadlines,
    tracking: Tracking,
    /// The number of the last change. Only [`Tracking::Keys`] counts changes.
    last_change: u64,
    /// The size of all keys and values in bytes.
    size: u64,
    /// The total size of the commands since a snapshot was last due, in bytes.
    changed: u64,
    /// The size of all keys and values at that point.
    last_size: u64,
    thresholds: Thresholds,
}

/// The value of a key, the number of its last change, and its deadline.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
struct Stored {
    value: Bytes,
    change: u64,
    /// Only [`Deadlines`] changes it.
    deadline: Option<NonZeroU64>,
}

impl Stored {
    /// Returns the deadline, even if it has passed.
    fn deadline(&self) -> Option<u64> {
        self.deadline.map(u64::from)
    }

    fn has_expired(&self, now: u64) -> bool {
        self.deadline().is_some_and(|deadline| deadline <= now)
    }
}

/// The position of a key.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
struct Place {
    hash: u64,
    key: Bytes,
}

/// Returns the hash by which a key is ordered.
pub(crate) fn hash_of(key: &[u8]) -> u64 {
    SipHasher13::new().hash(key)
}

impl Place {
    fn of(key: &Bytes) -> Place {
        Place { hash: hash_of(key), key: key.clone() }
    }
}

impl Store {
    /// Creates an empty store.
    pub fn new() -> Store {
        Store::default()
    }

    /// Returns the thresholds of this store.
    pub fn thresholds(&self) -> Thresholds {
        self.thresholds
    }

    /// Returns this store with other thresholds. Snapshots do not contain them.
    #[must_use]
    pub fn with_thresholds(self, thresholds: Thresholds) -> Store {
        Store { thresholds, ..self }
    }

    /// Returns the number of keys, including expired keys that have not been freed yet.
    pub fn len(&self) -> usize {
        self.values.len()
    }

    /// Returns whether there are no keys.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns the number of keys with a deadline.
    pub fn expiring(&self) -> usize {
        self.deadlines.len()
    }

    /// Returns the time with which deadlines are compared: the latest timestamp that any command
    /// has carried, in milliseconds since 1970.
    pub fn time(&self) -> u64 {
        self.deadlines.now()
    }

    /// Returns whether [`Command::Expire`] would free memory at this time, in milliseconds since
    /// 1970.
    pub fn has_expired_keys(&self, now: u64) -> bool {
        let now = now.max(self.time());
        self.deadlines.first().is_some_and(|(deadline, _)| *deadline <= now)
    }

    /// Returns whether a key that has not expired at the time of the store has expired at this
    /// time, in milliseconds since 1970.
    pub fn has_due_keys(&self, now: u64) -> bool {
        self.deadlines.due(now).next().is_some()
    }

    /// Returns this store for a new cluster, in which no client watches a key.
    #[must_use]
    pub fn for_new_cluster(self) -> Store {
        Store { tracking: Tracking::Off, ..self }
    }

    /// Executes a command. A command that fails changes no key.
    pub fn apply(&mut self, command: &Command) -> Reply {
        if let Some(mut execution) = self.begin(command) {
            return execution.finish(self);
        }
        let reply = self.execute(command);
        self.count_command(command.size());
        reply
    }

    fn execute(&mut self, command: &Command) -> Reply {
        match command {
            Command::Set { key, value, condition, get } => {
                self.set(key, value, condition, *get, None)
            }
            Command::SetIfAbsent { key, value } => {
                let is_absent = self.get(key).is_none();
                if is_absent {
                    self.put(key, value.clone(), None);
                }
                Reply::Integer(i64::from(is_absent))
            }
            Command::SetMany(pairs) => {
                for (key, value) in pairs {
                    self.put(key, value.clone(), None);
                }
                Reply::Done
            }
            Command::Delete(keys) => {
                count(keys.iter().filter(|key| self.remove(&Place::of(key))).count())
            }
            Command::Add { key, amount } => self.add(key, *amount),
            Command::Append { key, value, max_length } => self.append(key, value, *max_length),
            Command::SetExpiring { key, value, condition, get, deadline } => {
                let deadline = match deadline {
                    Some(deadline) => Some(self.resolve(*deadline)),
                    None => self.deadline(key),
                };
                self.set(key, value, condition, *get, deadline)
            }
            Command::SetDeadline { key, deadline, get, condition } => {
                self.change_deadline(key, *deadline, *get, *condition)
            }
            Command::Expire { now } => {
                self.advance(*now, self.thresholds.freed_keys);
                Reply::Done
            }
            Command::DeleteIfEqual { key, value } => {
                let is_equal = self.get(key) == Some(value);
                Reply::Integer(i64::from(is_equal && self.remove(&Place::of(key))))
            }
        }
    }

    /// Returns the value of a key that has not expired.
    fn get(&self, key: &Bytes) -> Option<&Bytes> {
        View::of(self, 0).get(key)
    }

    /// Returns the deadline of a key that has not expired.
    fn deadline(&self, key: &Bytes) -> Option<u64> {
        self.values.get(&Place::of(key))?.deadline().filter(|deadline| *deadline > self.time())
    }

    fn set(
        &mut self,
        key: &Bytes,
        new: &Bytes,
        condition: &Condition,
        get: bool,
        deadline: Option<u64>,
    ) -> Reply {
        let is_blind = matches!(condition, Condition::Always) && !get;
        let before = if is_blind { None } else { self.get(key).cloned() };
        let holds = match condition {
            Condition::Always => true,
            Condition::IfAbsent => before.is_none(),
            Condition::IfPresent => before.is_some(),
            Condition::IfEqual(expected) => before.as_ref() == Some(expected),
        };
        if holds {
            self.put(key, new.clone(), deadline);
        }
        match (get, holds) {
            (true, _) => value(before.as_ref()),
            (false, true) => Reply::Done,
            (false, false) => Reply::Nothing,
        }
    }

    fn add(&mut self, key: &Bytes, amount: i64) -> Reply {
        let before = self.get(key).map_or(Some(0), |value| parse_integer(value));
        let Some(before) = before else { return Reply::Failed(Failure::NotAnInteger) };
        let Some(sum) = before.checked_add(amount) else {
            return Reply::Failed(Failure::Overflow);
        };
        self.put(key, sum.to_string().into_bytes().into(), self.deadline(key));
        Reply::Integer(sum)
    }

    fn append(&mut self, key: &Bytes, more: &Bytes, max_length: u64) -> Reply {
        let before = self.get(key).map_or(&[][..], |value| value);
        let length = before.len() + more.len();
        if u64::try_from(length).unwrap_or(u64::MAX) > max_length {
            return Reply::Failed(Failure::TooLong(max_length));
        }
        let whole = if before.is_empty() { more.clone() } else { [before, more].concat().into() };
        self.put(key, whole, self.deadline(key));
        count(length)
    }

    /// Changes or removes the deadline of a key.
    fn change_deadline(
        &mut self,
        key: &Bytes,
        deadline: Option<Deadline>,
        get: bool,
        condition: DeadlineCondition,
    ) -> Reply {
        let deadline = deadline.map(|deadline| self.resolve(deadline));
        let (place, before) = (Place::of(key), self.get(key).cloned());
        let is_changed = match deadline {
            _ if before.is_none() => false,
            Some(deadline) => condition.holds(self.deadline(key), deadline),
            None => self.deadline(key).is_some(),
        };
        if is_changed {
            if self.deadlines.has_passed(deadline) {
                self.remove(&place);
            }
            let change = self.record_change(&place);
            if let Some((place, stored)) = self.values.get_mut(&place) {
                stored.change = change;
                self.deadlines.set(place, stored, deadline);
            }
        }
        if get { value(before.as_ref()) } else { Reply::Integer(i64::from(is_changed)) }
    }

    /// Advances the time to the timestamp of a new deadline, and returns when the key expires.
    fn resolve(&mut self, deadline: Deadline) -> u64 {
        self.advance(deadline.now, FREED_BY_OTHERS);
        match deadline.expiry {
            // A server with a slow clock must not create keys that have expired already.
            Expiry::After(time) => self.deadlines.now().saturating_add(time),
            Expiry::At(time) => time,
        }
    }

    /// Advances the time, and frees some of the expired keys in the order of their deadlines.
    fn advance(&mut self, now: u64, most: usize) {
        if let Tracking::Buckets(changes) = &mut self.tracking {
            self.deadlines.due(now).for_each(|place| changes.record(bucket(place.hash)));
        }
        self.deadlines.advance(now);
        for _ in 0..most {
            let first = self.deadlines.first().filter(|(at, _)| *at <= self.deadlines.now());
            let Some((_, place)) = first.cloned() else { return };
            self.remove(&place);
        }
    }

    /// Sets a value. Keeps an existing key, so that the memory of the new one is released with its
    /// log entry. If the deadline has passed, removes the key.
    fn put(&mut self, key: &Bytes, value: Bytes, deadline: Option<u64>) {
        let place = Place::of(key);
        let change = self.record_change(&place);
        self.size += value.len() as u64;
        match self.values.get_mut(&place) {
            Some((place, stored)) => {
                self.size -= stored.value.len() as u64;
                (stored.value, stored.change) = (value, change);
                self.deadlines.set(place, stored, deadline);
            }
            None => {
                self.size += key.len() as u64;
                let mut stored = Stored { value, change, deadline: None };
                self.deadlines.set(&place, &mut stored, deadline);
                self.values.insert(place.clone(), stored);
            }
        }
        if self.deadlines.has_passed(deadline) {
            self.remove(&place);
        }
    }

    /// Removes a key. Returns whether it existed and had not expired.
    fn remove(&mut self, place: &Place) -> bool {
        let Some(mut stored) = self.values.remove(place) else { return false };
        self.size -= (place.key.len() + stored.value.len()) as u64;
        let has_expired = stored.has_expired(self.time());
        self.deadlines.set(place, &mut stored, None);
        self.record_removal(place, stored.change, has_expired);
        !has_expired
    }
}

fn value(value: Option<&Bytes>) -> Reply {
    value.map_or(Reply::Nothing, |value| Reply::Value(value.clone()))
}

fn count(count: usize) -> Reply {
    Reply::Integer(i64::try_from(count).unwrap_or(i64::MAX))
}

mod buckets;
mod deadlines;
mod extensions;
mod footprint;
mod parts;
pub(crate) mod pattern;
mod queries;
mod removals;
mod reply_sizes;
mod snapshot;
mod step_replies;
#[cfg(test)]
mod tests;
mod thresholds;
mod tree;
pub(crate) mod watched;
mod watches;
