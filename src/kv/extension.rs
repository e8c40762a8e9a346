//! The commands, queries and replies of cluster version 2, and their envelopes.
//!
//! [`Command`], [`Query`] and [`Reply`] get no new variants, because programs and old servers match
//! them exhaustively. A newer kind travels in `postcard` inside an *envelope*: a value of the old
//! type that no client can cause, and that an old server executes without an effect.
//!
//! | kind | envelope | an old server |
//! |---|---|---|
//! | [`Extension`] | an APPEND that exceeds its own limit of 0 bytes | fails it |
//! | `Question` | a SCAN of 0 keys from the last cursor | finds no keys |
//! | `Answer` | a page of SCAN with the last cursor | never gets one |
//!
//! The key of that APPEND is the *stamp*: the leader's clock in 8 bytes. Without a stamp the
//! command fails on new servers too. Only a leader at version 2 stamps it, so all replicas decide
//! alike.

use crate::resp::{self, Protocol};
use crate::{Bytes, Command, Failure, Query, Reply};
use postcard::ser_flavors::Size;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

/// The cursor of an envelope. Real ones have 48 bits.
const ENVELOPE: u64 = u64::MAX;

/// The maximum size of the reply to a transaction, in bytes.
const MAX_REPLY: usize = 4 * 1024 * 1024;

/// The maximum sum of the lengths that the APPENDs of a transaction return. Each copies its value,
/// so this bounds the time to apply one entry. It is part of the meaning of the log.
pub(crate) const MAX_COPIED: i64 = 256 * 1024 * 1024;

const OLD_VERSION: &str = "ERR this command needs cluster version 2, and had no effect; upgrade \
                           and start all servers, and run them without --hold-version";

/// A command that needs cluster version 2. Its encoding is part of the log format.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Extension {
    /// Executes several commands and queries at one time: EXEC.
    Transaction(Transaction),
    /// Removes all keys: FLUSHDB.
    Flush,
    /// Sets the time of the store back to the stamp: RESETTIME.
    ResetTime,
    /// Starts to record the changes of keys, before the first WATCH.
    TrackChanges,
}

/// The commands between MULTI and EXEC, and the condition of WATCH.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Transaction {
    /// The buckets of the watched keys, each with the store's number of changes at its WATCH.
    pub(crate) watched: Vec<(u16, u64)>,
    pub(crate) steps: Vec<Step>,
}

/// One command of a transaction.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) enum Step {
    Write(Command),
    Read(Query),
    Type(Bytes),
    Flush,
    /// A command that does not need the store, with its reply in RESP.
    Answered(Bytes),
}

/// A query that old servers do not know.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) enum Question {
    Type(Bytes),
    Watch(Vec<Bytes>),
    /// A transaction without writes.
    Transaction(Transaction),
    /// See [`Query::last_index`].
    LastIndex,
}

/// A reply that old servers do not know. Sessions keep it, so it is part of the snapshot format.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) enum Answer {
    Single(StepReply),
    /// The buckets of the keys, and the number of changes so far.
    Watched(Vec<u16>, u64),
    Executed(Vec<StepReply>),
    /// A watched key has changed.
    Aborted,
    /// The transaction had no effect, because its reply exceeds [`MAX_REPLY`].
    TooLarge,
    /// The request had no effect, because the cluster has version 1.
    OldVersion,
    /// The transaction had no effect, because it exceeds [`MAX_COPIED`].
    TooCostly,
}

/// The reply to a [`Step`].
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) enum StepReply {
    Plain(Reply),
    /// A reply in RESP.
    Encoded(Bytes),
}

/// Encodes a value. No type of this module can fail to be encoded.
pub(crate) fn encode(value: &impl Serialize) -> Bytes {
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
}

impl Transaction {
    /// Returns its commands that write, in order, except FLUSHDB.
    pub fn commands(&self) -> impl Iterator<Item = &Command> {
        self.steps.iter().filter_map(|step| match step {
            Step::Write(command) => Some(command),
            _ => None,
        })
    }

    /// Returns whether it contains FLUSHDB.
    pub fn flushes(&self) -> bool {
        self.steps.contains(&Step::Flush)
    }
}

impl Command {
    /// Returns whether this is the envelope of an [`Extension`], with or without a stamp.
    pub fn is_envelope(&self) -> bool {
        matches!(self, Command::Append { key, value, max_length: 0 }
            if matches!(key.len(), 0 | 8) && !value.is_empty())
    }

    /// Returns the content of a stamped envelope.
    pub fn extension(&self) -> Option<Extension> {
        self.open().map(|(extension, _)| extension)
    }

    /// Returns the content of an envelope, and its stamp.
    pub(crate) fn open(&self) -> Option<(Extension, u64)> {
        let Command::Append { key, value, max_length: 0 } = self else { return None };
        let now = u64::from_le_bytes(key[..].try_into().ok()?);
        Some((decode(value)?, now))
    }

    /// Replaces the clock in a command that sets a deadline, or the stamp of an envelope.
    pub fn set_clock(&mut self, now: u64) {
        let is_envelope = self.is_envelope();
        match self {
            Command::SetExpiring { deadline: Some(deadline), .. }
            | Command::SetDeadline { deadline: Some(deadline), .. } => deadline.now = now,
            Command::Append { key, .. } if is_envelope => *key = now.to_le_bytes()[..].into(),
            _ => {}
        }
    }

    /// Removes the stamp of an envelope, which an old server may then append to its log.
    pub fn remove_stamp(&mut self) {
        if self.is_envelope()
            && let Command::Append { key, .. } = self
        {
            *key = "".into();
        }
    }

    /// Returns the reply for the client. An envelope without a stamp gets an error with the remedy.
    pub fn explain(&self, reply: Reply) -> Reply {
        match reply {
            Reply::Failed(Failure::TooLong(0)) if self.is_envelope() => Answer::OldVersion.into(),
            reply => reply,
        }
    }
}

impl From<Question> for Query {
    fn from(question: Question) -> Query {
        Query::Scan { cursor: ENVELOPE, pattern: Some(encode(&question)), count: 0 }
    }
}

impl Query {
    /// Returns the query for the log index of the last applied command. Only a server knows that:
    /// a bare store, or an earlier release, answers with something other than an integer.
    #[doc(hidden)]
    pub fn last_index() -> Query {
        Question::LastIndex.into()
    }

    /// Returns whether this is the envelope of TYPE, WATCH or a transaction without writes.
    pub fn is_envelope(&self) -> bool {
        matches!(self, Query::Scan { cursor: ENVELOPE, pattern: Some(_), count: 0 })
    }

    pub(crate) fn open(&self) -> Option<Question> {
        match self {
            Query::Scan { pattern: Some(content), .. } if self.is_envelope() => decode(content),
            _ => None,
        }
    }

    /// Replaces the clock by which the query counts the time to live.
    pub fn set_clock(&mut self, time: u64) {
        if let Query::TimeToLive { now, .. } = self {
            *now = time;
        } else if let Some(Question::Transaction(mut transaction)) = self.open() {
            for step in &mut transaction.steps {
                if let Step::Read(Query::TimeToLive { now, .. }) = step {
                    *now = time;
                }
            }
            *self = Question::Transaction(transaction).into();
        }
    }
}

impl From<Answer> for Reply {
    fn from(answer: Answer) -> Reply {
        Reply::Scanned { cursor: ENVELOPE, keys: vec![encode(&answer)] }
    }
}

impl Reply {
    pub(crate) fn open(&self) -> Option<Answer> {
        let Reply::Scanned { cursor: ENVELOPE, keys } = self else { return None };
        decode(keys.first()?)
    }
}

impl Answer {
    /// Collects the replies to the steps of a transaction, until they are too large.
    pub(crate) fn of_steps(replies: impl Iterator<Item = StepReply>) -> Answer {
        // The kind of the answer and the number of its replies need a few bytes.
        let mut room = MAX_REPLY - 8;
        let fits = |reply: StepReply| {
            let size = postcard::serialize_with_flavor(&reply, Size::default()).ok()?;
            room = room.checked_sub(size)?;
            Some(reply)
        };
        replies.map(fits).collect::<Option<_>>().map_or(Answer::TooLarge, Answer::Executed)
    }

    pub(crate) fn write(&self, protocol: Protocol, out: &mut Vec<u8>) {
        match self {
            Answer::Single(reply) => reply.write(protocol, out),
            Answer::Watched(..) => resp::write_simple(out, "OK"),
            Answer::Executed(replies) => {
                resp::write_array(out, replies.len());
                replies.iter().for_each(|reply| reply.write(protocol, out));
            }
            Answer::Aborted if protocol == Protocol::Resp2 => out.extend_from_slice(b"*-1\r\n"),
            Answer::Aborted => resp::write_null(out, protocol),
            Answer::TooLarge => {
                let why = format!("its reply is over the limit of {MAX_REPLY} bytes; read less");
                resp::write_error(out, &format!("EXECABORT Transaction discarded because {why}"));
            }
            Answer::TooCostly => {
                let why = format!("its APPENDs copy over {MAX_COPIED} bytes; send fewer");
                resp::write_error(out, &format!("EXECABORT Transaction discarded because {why}"));
            }
            Answer::OldVersion => resp::write_error(out, OLD_VERSION),
        }
    }
}

impl StepReply {
    fn write(&self, protocol: Protocol, out: &mut Vec<u8>) {
        match self {
            StepReply::Plain(reply) => reply.write_plain(protocol, out),
            StepReply::Encoded(bytes) => out.extend_from_slice(bytes),
        }
    }
}
