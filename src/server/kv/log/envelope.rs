//! Encodes extensions, questions and answers as values of [`Command`], [`Query`] and [`Reply`].
//!
//! Each travels in `postcard` inside an *envelope*: a value of the plain type that no client can
//! cause. This is the format of stored logs and of kept replies. It also lets a server handle a
//! transaction without decoding it.
//!
//! | kind | envelope |
//! |---|---|
//! | [`Extension`] | an APPEND that exceeds its own limit of 0 bytes |
//! | `Question` | a SCAN of 0 keys from the last cursor |
//! | `Answer` | a page of SCAN with the last cursor |
//!
//! The key of that APPEND is the *stamp*: the leader's clock in 8 bytes, or the earliest and the
//! latest time in 16 bytes. **An envelope without a stamp must fail.** Logs of cluster versions 1
//! and 2 hold such envelopes for the commands that their leaders have refused.
//!
//! A leader *prepares* each command for the log, and a server *finishes* each reply. Neither
//! operation decodes a transaction.

use super::command::{MAX_LISTED, MAX_SCANNED};
use super::encoded::{ListReader, ListWriter};
use super::extension::{Answer, Marked, Question, Step, StepReply, Transaction};
use super::versions;
use crate::resp::{self, Protocol, Value};
use crate::{Bytes, Command, Expiry, Extension, Failure, Query, Reply, Stamp};
use serde::Serialize;
use serde::de::DeserializeOwned;

/// The cursor of an envelope. Real ones have 48 bits.
const ENVELOPE: u64 = u64::MAX;

/// The first byte of `Question::Watch`. `postcard` begins with the position of the variant.
const WATCH: u8 = 1;
/// The only byte of `Question::LastIndex`.
const LAST_INDEX: u8 = 3;
/// The first byte of the first [`Extension`] of version 3.
const TRACK_KEYS: u8 = 4;
/// The first bytes of the two kinds of EXEC, and of `Answer::Executed`.
const TRANSACTION: u8 = 0;
const GUARDED: u8 = 5;
const EXECUTED: u8 = 2;

/// Encodes the content of an envelope, which cannot fail.
fn encode(value: &impl Serialize) -> Bytes {
    postcard::to_allocvec(value).unwrap_or_default().into()
}

fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Option<T> {
    postcard::from_bytes(bytes).ok()
}

impl Extension {
    /// Returns the envelope, stamped with a time in milliseconds since 1970.
    pub fn at(&self, now: u64) -> Command {
        Command::Append { key: now.to_le_bytes()[..].into(), value: encode(self), max_length: 0 }
    }

    /// Does the same for an EXEC without steps, and puts these steps into it.
    pub(crate) fn with_steps_at(&self, steps: ListWriter<Step>, now: u64) -> Command {
        let (key, value) = (now.to_le_bytes()[..].into(), steps.into_end_of(self));
        Command::Append { key, value, max_length: 0 }
    }
}

impl Command {
    /// Returns the first cluster version whose logs can hold the command.
    pub fn version(&self) -> u16 {
        let Command::Append { key, value, max_length: 0 } = self else { return versions::PLAIN };
        match (key.len(), value.first()) {
            (0 | 8, Some(0..TRACK_KEYS)) => versions::EXTENSIONS,
            (0 | 8 | 16, Some(_)) => versions::TIME_BOUNDS,
            _ => versions::PLAIN,
        }
    }

    /// Prepares the command for the log, at the leader's time.
    pub fn prepare(&mut self, stamp: Stamp) {
        let Stamp { earliest, latest } = stamp;
        if latest <= earliest {
            self.set_clock(earliest);
        } else if let Command::SetExpiring { deadline: Some(deadline), .. }
        | Command::SetDeadline { deadline: Some(deadline), .. } = self
        {
            // A longer lifetime stands for the second time. An envelope would copy the value.
            deadline.now = earliest;
            if let Expiry::After(lifetime @ 1..) = deadline.expiry {
                deadline.expiry = Expiry::After(lifetime.saturating_add(latest - earliest));
            }
        } else {
            self.replace_stamp([earliest, latest].map(u64::to_le_bytes).as_flattened());
        }
    }

    /// Returns whether the effect depends on [`Stamp::latest`]. This decodes a transaction.
    pub fn needs_latest_time(&self) -> bool {
        match self.open_head() {
            None => self.sets_lifetime(),
            Some((Extension::ResetTime, _)) => true,
            Some((_, mut steps)) => {
                steps.any(|step| matches!(step, Step::Write(write) if write.sets_lifetime()))
            }
        }
    }

    /// Replaces the clock in a command that sets a deadline, or the stamp of an envelope.
    pub fn set_clock(&mut self, now: u64) {
        match self {
            Command::SetExpiring { deadline: Some(deadline), .. }
            | Command::SetDeadline { deadline: Some(deadline), .. } => deadline.now = now,
            _ => self.replace_stamp(&now.to_le_bytes()),
        }
    }

    fn replace_stamp(&mut self, stamp: &[u8]) {
        if self.version() > versions::PLAIN
            && let Command::Append { key, .. } = self
        {
            *key = stamp.into();
        }
    }

    /// Turns the store's reply into the client's. An envelope without a stamp gets an error with
    /// the remedy.
    pub fn finish(&self, reply: &mut Reply) {
        if matches!(reply, Reply::Failed(Failure::TooLong(0))) && self.version() > versions::PLAIN {
            *reply = Answer::OldVersion.into();
        }
    }

    /// Returns the content of a stamped envelope.
    pub fn extension(&self) -> Option<Extension> {
        let Command::Append { value, .. } = self else { return None };
        self.stamp().and_then(|_| decode(value))
    }

    /// Returns the content of an envelope, even if the leader has not stamped it yet. The steps of
    /// a transaction come separately, and are not decoded.
    pub(crate) fn open_head(&self) -> Option<(Extension, ListReader<Step>)> {
        let Command::Append { value, .. } = self else { return None };
        let empty = |watched| Transaction { watched, steps: Vec::new() };
        match *value.first().filter(|_| self.version() > versions::PLAIN)? {
            TRANSACTION => {
                let ((_, watched), steps) = ListReader::after::<(u8, _)>(value)?;
                Some((Extension::Transaction(empty(watched)), steps))
            }
            GUARDED => {
                let ((_, keys, watched), steps) = ListReader::after::<(u8, Marked, _)>(value)?;
                Some((Extension::Guarded(keys, empty(watched)), steps))
            }
            _ => Some((decode(value)?, ListReader::default())),
        }
    }

    /// Returns the stamp of an envelope.
    pub(crate) fn stamp(&self) -> Option<Stamp> {
        let Command::Append { key, .. } = self else { return None };
        let earliest =
            u64::from_le_bytes(*key.first_chunk().filter(|_| self.version() > versions::PLAIN)?);
        Some(Stamp { earliest, latest: u64::from_le_bytes(*key.last_chunk()?) })
    }
}

impl From<Question> for Query {
    fn from(question: Question) -> Query {
        Query::Scan { cursor: ENVELOPE, pattern: Some(encode(&question)), count: 0 }
    }
}

impl Query {
    /// Returns the query for the log index of the last applied command. Only a server knows that:
    /// a bare store answers with something other than an integer.
    pub fn last_index() -> Query {
        Question::LastIndex.into()
    }

    /// Returns whether this is [`Query::last_index`].
    pub fn is_last_index(&self) -> bool {
        matches!(self.content(), Some([LAST_INDEX]))
    }

    /// Returns whether the query may need the time, or a prerequisite, even if no key is due.
    pub fn needs_clock(&self) -> bool {
        matches!(self, Query::TimeToLive { .. }) || self.is_envelope()
    }

    /// Returns the number of keys that the query names or may visit.
    pub fn key_count(&self) -> usize {
        match (self, self.content()) {
            // A key in an envelope usually takes more bytes than this.
            (_, Some(content)) => content.len().div_ceil(4),
            (Query::GetMany(keys) | Query::Exists(keys), _) => keys.len(),
            (Query::Keys(_), _) => MAX_LISTED,
            (Query::Scan { count, .. }, _) => (*count).min(MAX_SCANNED as u64) as usize,
            _ => 1,
        }
    }

    /// Replaces the clock by which the query counts the time to live.
    pub fn set_clock(&mut self, time: u64) {
        if let Query::TimeToLive { now, .. } = self {
            *now = time;
        } else if let Some(mut question) = self.open()
            && question.set_clock(time)
        {
            *self = question.into();
        }
    }

    /// Returns whether the query holds a `Question`.
    pub(crate) fn is_envelope(&self) -> bool {
        self.content().is_some()
    }

    /// Returns the keys of a WATCH. Any other question is not decoded.
    pub(crate) fn keys_to_watch(&self) -> Option<Vec<Bytes>> {
        let content @ [WATCH, ..] = self.content()? else { return None };
        let Question::Watch(keys) = decode(content)? else { return None };
        Some(keys)
    }

    pub(super) fn content(&self) -> Option<&[u8]> {
        let Query::Scan { cursor: ENVELOPE, pattern, count: 0 } = self else { return None };
        pattern.as_deref()
    }

    pub(crate) fn open(&self) -> Option<Question> {
        decode(self.content()?)
    }
}

impl From<Answer> for Reply {
    fn from(answer: Answer) -> Reply {
        Reply::Scanned { cursor: ENVELOPE, keys: vec![encode(&answer)] }
    }
}

impl Reply {
    /// Returns the reply to a transaction whose steps have these replies.
    pub(crate) fn executed(replies: ListWriter<StepReply>) -> Reply {
        let content = replies.into_end_of(&Answer::Executed(Vec::new()));
        Reply::Scanned { cursor: ENVELOPE, keys: vec![content] }
    }

    /// Appends the reply in the client's protocol version.
    pub fn write(&self, protocol: Protocol, out: &mut Vec<u8>) {
        let executed = self.content().filter(|content| content.first() == Some(&EXECUTED));
        if let Some((_, replies)) = executed.and_then(ListReader::<StepReply>::after::<u8>) {
            resp::write_array(out, replies.len());
            return replies.for_each(|reply| reply.write(protocol, out));
        }
        match self.open() {
            Some(answer) => answer.write(protocol, out),
            None => self.write_plain(protocol, out),
        }
    }

    /// Returns whether a transaction with this reply has committed, or has found a watched key changed.
    ///
    /// # Errors
    /// The error for the client, if it has done neither.
    pub fn has_committed(&self) -> Result<bool, Value> {
        match self.open() {
            Some(Answer::Executed(_)) => Ok(true),
            Some(Answer::Aborted) => Ok(false),
            other => Err(Reply::from(other.unwrap_or(Answer::OldVersion)).to_value()),
        }
    }

    /// Returns the reply as a client of RESP2 gets it.
    pub(crate) fn to_value(&self) -> Value {
        let mut encoded = Vec::new();
        self.write(Protocol::Resp2, &mut encoded);
        resp::decode(&encoded).ok().flatten().map_or(Value::Null, |(value, _)| value)
    }

    /// Returns whether the reply holds an `Answer`.
    pub(crate) fn is_envelope(&self) -> bool {
        self.content().is_some()
    }

    fn content(&self) -> Option<&Bytes> {
        let Reply::Scanned { cursor: ENVELOPE, keys } = self else { return None };
        keys.first()
    }

    pub(crate) fn open(&self) -> Option<Answer> {
        decode(self.content()?)
    }
}

#[cfg(test)]
mod tests;
