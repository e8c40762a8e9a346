//! The key-value store, and the effect of each command.
//!
//! Keys are ordered by their SipHash, which is the same on all servers. So the position of a key is
//! a number, and SCAN can use it as its cursor. An iteration survives a leader change, and returns
//! each key that exists throughout exactly once.
//!
//! An expired key becomes invisible immediately. Its memory is freed later, incrementally.

use crate::command::{MAX_LISTED, MAX_SCANNED};
use crate::pattern::matches_in;
use crate::resp::parse_integer;
use crate::{
    Bytes, Command, Condition, Deadline, DeadlineCondition, Expiry, Failure, Query, Reply,
    Thresholds,
};
use deadlines::Deadlines;
use imbl::OrdMap;
use siphasher::sip::SipHasher13;

/// The size of keys at which a SCAN ends early, in bytes.
const MAX_RETURNED: usize = 1024 * 1024;
/// The number of compared bytes at which a SCAN ends early and KEYS fails: about 20 ms of work.
const MAX_COMPARED: usize = 10_000_000;
/// The maximum number of expired keys that a command other than [`Command::Expire`] frees. Each
/// adds at most one key with a deadline, so expired keys cannot accumulate.
const FREED_BY_OTHERS: usize = 2;

/// Keys with their values. Clones share structure, so cloning is cheap.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Store {
    values: OrdMap<Place, Bytes>,
    deadlines: Deadlines,
    /// The size of all keys and values in bytes.
    size: u64,
    /// The total size of the commands since a snapshot was last due, in bytes.
    changed: u64,
    /// The size of all keys and values at that point.
    last_size: u64,
    thresholds: Thresholds,
}

/// The position of a key.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
struct Place {
    hash: u64,
    key: Bytes,
}

impl Place {
    fn of(key: &Bytes) -> Place {
        Place { hash: SipHasher13::new().hash(key), key: key.clone() }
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
        self.values.is_empty()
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

    /// Executes a command. A command that fails changes no key.
    pub fn apply(&mut self, command: &Command) -> Reply {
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

    /// Executes a query.
    pub fn query(&self, query: &Query) -> Reply {
        match query {
            Query::Get(key) => value(self.get(key)),
            Query::GetMany(keys) => {
                Reply::Values(keys.iter().map(|key| self.get(key).cloned()).collect())
            }
            Query::Exists(keys) => count(keys.iter().filter(|key| self.get(key).is_some()).count()),
            Query::Length(key) => count(self.get(key).map_or(0, |value| value.len())),
            Query::Size => count(self.values.len()),
            Query::Keys(pattern) => self.keys(pattern),
            Query::Scan { cursor, pattern, count } => self.scan(*cursor, pattern.as_ref(), *count),
            Query::TimeToLive { key, now, in_seconds } => {
                let now = self.time().max(*now);
                // 0 means that the leader has not removed the key yet.
                self.expiry(key, *in_seconds, |deadline| deadline.saturating_sub(now))
            }
            Query::ExpiryTime { key, in_seconds } => self.expiry(key, *in_seconds, |time| time),
        }
    }

    /// Returns the value of a key that has not expired.
    fn get(&self, key: &Bytes) -> Option<&Bytes> {
        let place = Place::of(key);
        self.values.get(&place).filter(|_| !self.deadlines.has_passed(&place))
    }

    /// Returns the deadline of a key that has not expired.
    fn deadline(&self, key: &Bytes) -> Option<u64> {
        self.deadlines.get(&Place::of(key)).filter(|deadline| *deadline > self.deadlines.now())
    }

    /// Returns the time that follows from the deadline of a key, -1 if the key never expires, or -2
    /// if there is no such key.
    fn expiry(&self, key: &Bytes, in_seconds: bool, time: impl FnOnce(u64) -> u64) -> Reply {
        if self.get(key).is_none() {
            return Reply::Integer(-2);
        }
        let Some(time) = self.deadline(key).map(time) else { return Reply::Integer(-1) };
        let time = if in_seconds { time.saturating_add(500) / 1000 } else { time };
        Reply::Integer(i64::try_from(time).unwrap_or(i64::MAX))
    }

    fn keys(&self, pattern: &Bytes) -> Reply {
        if self.len() > MAX_LISTED {
            return Reply::Failed(Failure::TooManyKeys(MAX_LISTED as u64));
        }
        let (mut keys, mut work) = (Vec::new(), 0);
        for place in self.values.keys() {
            let key = &place.key;
            if matches_in(pattern, key, &mut work) && !self.deadlines.has_passed(place) {
                keys.push(Some(key.clone()));
            }
            if work >= MAX_COMPARED {
                return Reply::Failed(Failure::TooMuchToCompare);
            }
        }
        Reply::Values(keys)
    }

    /// Visits keys from the cursor on. The returned cursor is the hash of the next key.
    fn scan(&self, cursor: u64, pattern: Option<&Bytes>, count: u64) -> Reply {
        let count = usize::try_from(count).unwrap_or(usize::MAX).clamp(1, MAX_SCANNED);
        let first = Place { hash: cursor, key: Bytes::from("") };
        let (mut keys, mut size, mut work, mut last) = (Vec::new(), 0, 0, None);
        for (seen, (place, _)) in self.values.range(first..).enumerate() {
            let Place { hash, key } = place;
            // Keys with the same hash have the same cursor, so they are returned together.
            let is_enough = seen >= count || size >= MAX_RETURNED || work >= MAX_COMPARED;
            if is_enough && last != Some(hash) {
                return Reply::Scanned { cursor: *hash, keys };
            }
            last = Some(hash);
            let is_match = pattern.is_some_and(|pattern| matches_in(pattern, key, &mut work));
            if is_match && !self.deadlines.has_passed(place) {
                size += key.len();
                keys.push(key.clone());
            }
        }
        Reply::Scanned { cursor: 0, keys }
    }

    fn set(
        &mut self,
        key: &Bytes,
        new: &Bytes,
        condition: &Condition,
        get: bool,
        deadline: Option<u64>,
    ) -> Reply {
        let before = self.get(key).cloned();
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
            Some(deadline) => {
                let holds = condition.holds(self.deadlines.get(&place), deadline);
                if holds {
                    self.set_deadline(&place, deadline);
                }
                holds
            }
            None => self.deadlines.remove(&place),
        };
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
        self.deadlines.advance(now);
        for _ in 0..most {
            let first = self.deadlines.first().filter(|(at, _)| *at <= self.deadlines.now());
            let Some((_, place)) = first.cloned() else { return };
            self.remove(&place);
        }
    }

    /// Sets a value. Keeps an existing key, so that the memory of the new one is released with its
    /// log entry.
    fn put(&mut self, key: &Bytes, value: Bytes, deadline: Option<u64>) {
        let place = Place::of(key);
        self.size += value.len() as u64;
        match self.values.get_mut(&place) {
            Some(before) => {
                self.size -= before.len() as u64;
                *before = value;
            }
            None => {
                self.size += key.len() as u64;
                self.values.insert(place.clone(), value);
            }
        }
        match deadline {
            Some(deadline) => self.set_deadline(&place, deadline),
            None => _ = self.deadlines.remove(&place),
        }
    }

    /// Sets the deadline of an existing key. If it has passed, removes the key.
    fn set_deadline(&mut self, place: &Place, deadline: u64) {
        if deadline <= self.deadlines.now() {
            self.remove(place);
        } else if let Some((place, _)) = self.values.get_key_value(place) {
            // Both share the memory of the existing key.
            self.deadlines.set(place, deadline);
        }
    }

    /// Removes a key. Returns whether it existed and had not expired.
    fn remove(&mut self, place: &Place) -> bool {
        let Some(value) = self.values.remove(place) else { return false };
        self.size -= (place.key.len() + value.len()) as u64;
        let has_expired = self.deadlines.has_passed(place);
        self.deadlines.remove(place);
        !has_expired
    }
}

fn value(value: Option<&Bytes>) -> Reply {
    value.map_or(Reply::Nothing, |value| Reply::Value(value.clone()))
}

fn count(count: usize) -> Reply {
    Reply::Integer(i64::try_from(count).unwrap_or(i64::MAX))
}

mod deadlines;
mod snapshot;
#[cfg(test)]
mod tests;
