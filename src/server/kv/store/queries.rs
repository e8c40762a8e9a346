//! Answers queries, and tells when an answer depends on the time.

use super::pattern::matches_in;
use super::step_replies::StepReplies;
use super::watches::Tracking;
use super::{Place, Store, count, value};
use crate::log::command::{MAX_LISTED, MAX_SCANNED};
use crate::log::extension::{Answer, Guard, Question, Step, StepReply};
use crate::{Bytes, Command, Extension, Failure, Query, Reply, Transaction};

/// The size of keys at which a SCAN ends early, in bytes.
pub(super) const MAX_RETURNED: usize = 1024 * 1024;
/// The number of compared bytes at which a SCAN ends early and KEYS fails: about 20 ms of work.
const MAX_COMPARED: usize = 10_000_000;
/// The number of low bits of a hash that a cursor lacks, so that it fits into a double.
const DROPPED_BITS: u32 = 16;

impl Store {
    /// Executes a query at the time of the store.
    pub fn query(&self, query: &Query) -> Reply {
        self.query_at(query, 0)
    }

    /// Executes a query without the keys that have expired at this time, in milliseconds since
    /// 1970. A later query with an earlier time finds them again, so this is not linearizable.
    pub fn query_at(&self, query: &Query, now: u64) -> Reply {
        let view = View::of(self, now);
        query.open().map_or_else(|| view.query(query), |question| view.answer(&question))
    }

    /// Returns the command that must be applied before a linearizable query at this time, in
    /// milliseconds since 1970. It expires the keys that the query would still find, or prepares
    /// the store for its first WATCH.
    pub fn prerequisite(&self, query: &Query, now: u64) -> Option<Command> {
        // Usually no key is due, which saves a lookup.
        let may_be_due = self.has_expired_keys(now);
        let is_due =
            |key: &Bytes| may_be_due && self.deadline(key).is_some_and(|deadline| deadline <= now);
        // Looking up a long list would take as long as answering it.
        let any_is_due = |keys: &[Bytes]| match keys.len() > self.slice_keys() {
            true => self.has_due_keys(now),
            false => keys.iter().any(is_due),
        };
        let meets_due_key = match query {
            Query::Get(key)
            | Query::Length(key)
            | Query::TimeToLive { key, .. }
            | Query::ExpiryTime { key, .. } => is_due(key),
            Query::GetMany(keys) | Query::Exists(keys) => any_is_due(keys),
            Query::Size | Query::Keys(_) | Query::Scan { .. } => match query.open() {
                Some(Question::Watch(keys)) => match &self.tracking {
                    Tracking::Keys(_) => any_is_due(&keys),
                    _ => return Some(Extension::TrackKeys.at(now)),
                },
                Some(Question::Type(key)) => is_due(&key),
                Some(Question::LastIndex) => false,
                Some(Question::Guarded(watched, _)) if self.needs_pins(&watched) => {
                    // A query cannot pin its keys, so an empty transaction does.
                    let empty = Transaction { watched: Vec::new(), steps: Vec::new() };
                    return Some(Extension::Guarded(watched, empty).at(now));
                }
                Some(Question::Transaction(_) | Question::Guarded(..)) | None => {
                    self.has_due_keys(now)
                }
            },
        };
        meets_due_key.then_some(Command::Expire { now })
    }
}

/// A store at a time that is not before its own.
pub(super) struct View<'a> {
    store: &'a Store,
    now: u64,
}

impl<'a> View<'a> {
    pub(super) fn of(store: &'a Store, now: u64) -> View<'a> {
        View { store, now: now.max(store.time()) }
    }

    fn query(&self, query: &Query) -> Reply {
        match query {
            Query::Get(key) => value(self.get(key)),
            Query::GetMany(keys) => {
                Reply::Values(keys.iter().map(|key| self.get(key).cloned()).collect())
            }
            Query::Exists(keys) => count(keys.iter().filter(|key| self.get(key).is_some()).count()),
            Query::Length(key) => count(self.get(key).map_or(0, |value| value.len())),
            Query::Size => count(self.len()),
            Query::Keys(pattern) => self.keys(pattern),
            Query::Scan { cursor, pattern, count } => self.scan(*cursor, pattern.as_ref(), *count),
            Query::TimeToLive { key, now, in_seconds } => {
                let now = self.now.max(*now);
                self.expiry(key, *in_seconds, |deadline| deadline.saturating_sub(now))
            }
            Query::ExpiryTime { key, in_seconds } => self.expiry(key, *in_seconds, |time| time),
        }
    }

    fn answer(&self, question: &Question) -> Reply {
        match question {
            Question::Type(key) => Answer::Single(self.type_of(key)).into(),
            Question::Watch(keys) => self.store.watch(keys).into(),
            Question::LastIndex => Answer::OldVersion.into(),
            Question::Transaction(transaction) => self.transact(&[], transaction),
            Question::Guarded(watched, transaction) => self.transact(watched, transaction),
        }
    }

    /// Executes a transaction without writes.
    fn transact(&self, watched: &[(Guard, u64)], transaction: &Transaction) -> Reply {
        if !self.store.are_buckets_unchanged(transaction) || !self.store.are_keys_unchanged(watched)
        {
            return Answer::Aborted.into();
        }
        let mut replies = StepReplies::default();
        let fits = transaction.steps.iter().all(|step| replies.push(&self.step(step)));
        if fits { replies.into_reply() } else { Answer::TooLarge.into() }
    }

    /// Executes a step of a transaction, unless it writes.
    pub(super) fn step(&self, step: &Step) -> StepReply {
        match step {
            Step::Read(query) => StepReply::Plain(self.query(query)),
            Step::Type(key) => self.type_of(key),
            Step::Answered(reply) => StepReply::Encoded(reply.clone()),
            Step::Write(_) | Step::Flush => StepReply::Plain(Reply::Nothing),
        }
    }

    /// Returns the value of a key that has not expired.
    pub(super) fn get(&self, key: &Bytes) -> Option<&'a Bytes> {
        let stored = self.store.values.get(&Place::of(key))?;
        (!stored.has_expired(self.now)).then_some(&stored.value)
    }

    /// Returns the number of keys that have not expired.
    fn len(&self) -> usize {
        self.store.len() - self.store.deadlines.passed_at(self.now)
    }

    fn type_of(&self, key: &Bytes) -> StepReply {
        StepReply::Encoded(self.get(key).map_or("+none\r\n", |_| "+string\r\n").into())
    }

    /// Returns the time that follows from the deadline of a key, -1 if the key never expires, or -2
    /// if there is no such key.
    fn expiry(&self, key: &Bytes, in_seconds: bool, time: impl FnOnce(u64) -> u64) -> Reply {
        if self.get(key).is_none() {
            return Reply::Integer(-2);
        }
        let Some(time) = self.store.deadline(key).map(time) else { return Reply::Integer(-1) };
        let time = if in_seconds { time.saturating_add(500) / 1000 } else { time };
        Reply::Integer(i64::try_from(time).unwrap_or(i64::MAX))
    }

    fn keys(&self, pattern: &Bytes) -> Reply {
        if self.len() > MAX_LISTED {
            return Reply::Failed(Failure::TooManyKeys(MAX_LISTED as u64));
        }
        let (mut keys, mut work) = (Vec::new(), 0);
        for (Place { key, .. }, stored) in self.store.values.iter() {
            if !stored.has_expired(self.now) && matches_in(pattern, key, &mut work) {
                keys.push(Some(key.clone()));
            }
            if work >= MAX_COMPARED {
                return Reply::Failed(Failure::TooMuchToCompare);
            }
        }
        Reply::Values(keys)
    }

    /// Visits keys from the cursor on. The returned cursor is the high bits of the next key's hash.
    fn scan(&self, cursor: u64, pattern: Option<&Bytes>, count: u64) -> Reply {
        let count = usize::try_from(count).unwrap_or(usize::MAX).clamp(1, MAX_SCANNED);
        // A client may send any number as its cursor.
        let hash = cursor.checked_mul(1 << DROPPED_BITS).unwrap_or(cursor);
        let first = Place { hash, key: Bytes::from("") };
        let (mut keys, mut size, mut work, mut last) = (Vec::new(), 0, 0, None);
        for (seen, (place, stored)) in self.store.values.iter_from(first).enumerate() {
            let (cursor, key) = (place.hash >> DROPPED_BITS, &place.key);
            // Keys with the same cursor are returned together.
            let is_enough = seen >= count || size >= MAX_RETURNED || work >= MAX_COMPARED;
            if is_enough && last != Some(cursor) {
                return Reply::Scanned { cursor, keys };
            }
            last = Some(cursor);
            let is_match = pattern.is_some_and(|pattern| matches_in(pattern, key, &mut work));
            if is_match && !stored.has_expired(self.now) {
                size += key.len();
                keys.push(key.clone());
            }
        }
        Reply::Scanned { cursor: 0, keys }
    }
}
