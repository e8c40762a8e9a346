//! The writes, reads and answers that travel inside a [`Command`], a [`Query`] or a [`Reply`].
//!
//! `envelope.rs` encodes them for the log and for other servers. The encoding has the position
//! of a variant, so a new command is a new variant at the end. **No variant or field may go or
//! move,** even if no server creates it any more: stored logs and kept replies still have it.

use crate::resp::{self, Protocol};
use crate::{Bytes, Command, Deadline, Expiry, Query, Reply};
use serde::{Deserialize, Serialize};

/// The maximum size of the reply to a transaction, in bytes.
pub(crate) const MAX_STORE_REPLY: usize = 4 * 1024 * 1024;

/// The maximum sum of the lengths that the APPENDs of a transaction return. Each copies its value,
/// so this bounds the time to apply one entry. It is part of the meaning of the log.
pub(crate) const MAX_COPIED: i64 = 256 * 1024 * 1024;

const OLD_VERSION: &str = "ERR this command needs cluster version 2, and had no effect; upgrade \
                           and start all servers, and run them without --hold-version";

const OUT_OF_MEMORY: &str = "OOM command not allowed when used memory > 'maxmemory'; delete keys, \
                             or give the servers more memory and raise --max-memory";

/// The leader's bounds on the time of a command, in milliseconds since 1970.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Stamp {
    /// The time by which keys expire.
    pub earliest: u64,
    /// The time from which new deadlines count.
    pub latest: u64,
}

impl Stamp {
    /// Returns the stamp of a time that is known exactly.
    pub fn at(now: u64) -> Stamp {
        Stamp { earliest: now, latest: now }
    }
}

/// What a transaction watches, and its state at the WATCH. Each variant is smaller than the one
/// before it, and sees more changes. The encoding is part of the log format.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Guard {
    /// One key.
    Key { key: Bytes, existed: bool },
    /// A key and all others with its hash, of which `living` existed.
    Hash { hash: [u8; 8], existed: bool, living: usize },
    /// All keys, of which `living` existed.
    Store { living: usize },
}

/// Guards, each with the number of the store's last change at its WATCH.
pub(crate) type Marked = Vec<(Guard, u64)>;

/// The state of the store at a WATCH, from which a connection makes any kind of [`Guard`].
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Marks {
    /// The number of the last change.
    pub(crate) since: u64,
    /// The number of keys that have not expired.
    pub(crate) living: usize,
    /// For each watched key, whether it exists, and how many keys with its hash do.
    pub(crate) keys: Vec<(bool, usize)>,
}

/// A command that needs cluster version 2 or later. Its encoding is part of the log format.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Extension {
    /// Executes several commands and queries at one time: EXEC.
    Transaction(Transaction),
    /// Removes all keys: FLUSHDB.
    Flush,
    /// Sets the time of the store back to the stamp: RESETTIME.
    ResetTime,
    /// Starts to record the changes in buckets of keys, before the first WATCH at version 2.
    TrackChanges,
    /// Starts to record the changes of single keys, before the first WATCH at version 3.
    TrackKeys,
    /// Executes a transaction unless one of these keys has changed. Version 3.
    Guarded(Marked, Transaction),
    /// Only replies with this error, in place of a write that the leader has refused. Version 3.
    Refusal(String),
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
    /// [`Extension::Guarded`] without writes.
    Guarded(Marked, Transaction),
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
    /// The transaction had no effect, because its reply exceeds [`MAX_STORE_REPLY`].
    TooLarge,
    /// The request had no effect, because the cluster has version 1.
    OldVersion,
    /// The transaction had no effect, because it exceeds [`MAX_COPIED`].
    TooCostly,
    /// The answer to a WATCH. It tells the connection that the cluster has version 3.
    Marks(Marks),
}

/// The reply to a [`Step`].
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) enum StepReply {
    Plain(Reply),
    /// A reply in RESP.
    Encoded(Bytes),
}

impl Command {
    /// Returns a command of version 3 that only replies with an error.
    pub fn refusal(error: &str) -> Command {
        Extension::Refusal(error.into()).at(0)
    }

    /// Returns the refusal of a write for which the store has no room.
    pub fn out_of_memory() -> Command {
        Command::refusal(OUT_OF_MEMORY)
    }

    /// Returns whether this plain command sets a deadline in the future, relative to its own time.
    pub(crate) fn sets_lifetime(&self) -> bool {
        matches!(self, Command::SetExpiring { deadline, .. } | Command::SetDeadline { deadline, .. }
            if matches!(deadline, Some(Deadline { expiry: Expiry::After(1..), .. })))
    }
}

impl Step {
    /// Returns the number of its keys. A step without keys counts as having one.
    pub(crate) fn key_count(&self) -> usize {
        match self {
            Step::Write(command) => command.key_count(),
            Step::Read(query) => query.key_count(),
            _ => 1,
        }
    }
}

impl Extension {
    /// Returns the transaction, if this is an EXEC.
    pub fn transaction(&self) -> Option<&Transaction> {
        match self {
            Extension::Transaction(transaction) | Extension::Guarded(_, transaction) => {
                Some(transaction)
            }
            _ => None,
        }
    }
}

impl Transaction {
    /// Returns the EXEC for the log. Without marks, it needs only version 2.
    pub(crate) fn into_write(self, keys: Marked) -> Extension {
        if keys.is_empty() { Extension::Transaction(self) } else { Extension::Guarded(keys, self) }
    }

    /// Returns the EXEC as a query.
    pub(crate) fn into_read(self, keys: Marked) -> Question {
        if keys.is_empty() { Question::Transaction(self) } else { Question::Guarded(keys, self) }
    }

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
        let (Question::Transaction(transaction) | Question::Guarded(_, transaction)) = self else {
            return false;
        };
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
    /// Returns an error with this text.
    pub(crate) fn error(text: &str) -> Answer {
        let mut reply = Vec::new();
        resp::write_error(&mut reply, text);
        Answer::Single(StepReply::Encoded(reply.into()))
    }

    pub(crate) fn write(&self, protocol: Protocol, out: &mut Vec<u8>) {
        match self {
            Answer::Single(reply) => reply.write(protocol, out),
            Answer::Watched(..) | Answer::Marks(_) => resp::write_simple(out, "OK"),
            Answer::Executed(replies) => {
                resp::write_array(out, replies.len());
                replies.iter().for_each(|reply| reply.write(protocol, out));
            }
            Answer::Aborted if protocol == Protocol::Resp2 => out.extend_from_slice(b"*-1\r\n"),
            Answer::Aborted => resp::write_null(out, protocol),
            Answer::TooLarge => {
                let why =
                    format!("its reply is over the limit of {MAX_STORE_REPLY} bytes; read less");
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
    pub(crate) fn write(&self, protocol: Protocol, out: &mut Vec<u8>) {
        match self {
            StepReply::Plain(reply) => reply.write_plain(protocol, out),
            StepReply::Encoded(bytes) => out.extend_from_slice(bytes),
        }
    }
}
