//! The writes, reads and answers that are newer than [`Command`], [`Query`] and [`Reply`].
//!
//! A new command is a new variant at the end of one of these types. `compat/envelope.rs` encodes
//! them for the log and for other servers.

use crate::resp::{self, Protocol};
use crate::{Bytes, Command, Query, Reply};
use postcard::ser_flavors::Size;
use serde::{Deserialize, Serialize};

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

impl Question {
    /// Replaces the clock by which its steps count the time to live. Returns whether any does.
    pub(crate) fn set_clock(&mut self, time: u64) -> bool {
        let Question::Transaction(transaction) = self else { return false };
        let mut has_clock = false;
        for step in &mut transaction.steps {
            if let Step::Read(Query::TimeToLive { now, .. }) = step {
                (*now, has_clock) = (time, true);
            }
        }
        has_clock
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
