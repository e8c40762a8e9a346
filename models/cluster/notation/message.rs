//! The notation of messages.

use super::reader::write_field;
use super::{Notation, NotationError, Reader};
use crate::{Command, Envelope};
use core::fmt;
use quorate_core::Message;

/// The names of messages, in the order of their declaration.
const NAMES: [&str; 10] = [
    "RequestVote",
    "VoteGranted",
    "AppendEntries",
    "AppendAccepted",
    "AppendRejected",
    "StaleTerm",
    "RequestPreVote",
    "PreVoteGranted",
    "TimeoutNow",
    "InstallSnapshot",
];

impl Notation for Envelope {
    fn write(&self, out: &mut dyn fmt::Write) -> fmt::Result {
        write!(out, "{}>{}@{} ", self.from, self.to, self.term)?;
        self.message.write(out)
    }

    fn read(reader: &mut Reader<'_>) -> Result<Envelope, NotationError> {
        let from = Notation::read(reader)?;
        let to = reader.after(">")?;
        let term = reader.after("@")?;
        Ok(Envelope { from, to, term, message: reader.after(" ")? })
    }
}

impl Notation for Message<Command> {
    fn write(&self, out: &mut dyn fmt::Write) -> fmt::Result {
        match self {
            Message::RequestVote { last } => {
                out.write_str(NAMES[0])?;
                write_field(out, "last", last)
            }
            Message::VoteGranted => out.write_str(NAMES[1]),
            Message::AppendEntries { previous, entries, commit_index, round } => {
                out.write_str(NAMES[2])?;
                write_field(out, "previous", previous)?;
                write_field(out, "entries", entries)?;
                write_field(out, "commit", commit_index)?;
                write_field(out, "round", round)
            }
            Message::AppendAccepted { match_index, round } => {
                out.write_str(NAMES[3])?;
                write_field(out, "match", match_index)?;
                write_field(out, "round", round)
            }
            Message::AppendRejected { previous, hint, round } => {
                out.write_str(NAMES[4])?;
                write_field(out, "previous", previous)?;
                write_field(out, "hint", hint)?;
                write_field(out, "round", round)
            }
            Message::StaleTerm { current } => {
                out.write_str(NAMES[5])?;
                write_field(out, "current", current)
            }
            Message::RequestPreVote { last } => {
                out.write_str(NAMES[6])?;
                write_field(out, "last", last)
            }
            Message::PreVoteGranted { current } => {
                out.write_str(NAMES[7])?;
                write_field(out, "current", current)
            }
            Message::TimeoutNow => out.write_str(NAMES[8]),
            Message::InstallSnapshot(snapshot) => {
                out.write_str(NAMES[9])?;
                write_field(out, "last", snapshot)
            }
        }
    }

    fn read(reader: &mut Reader<'_>) -> Result<Message<Command>, NotationError> {
        Ok(match reader.one_of(&NAMES)? {
            0 => Message::RequestVote { last: reader.field("last")? },
            1 => Message::VoteGranted,
            2 => Message::AppendEntries {
                previous: reader.field("previous")?,
                entries: reader.field("entries")?,
                commit_index: reader.field("commit")?,
                round: reader.field("round")?,
            },
            3 => Message::AppendAccepted {
                match_index: reader.field("match")?,
                round: reader.field("round")?,
            },
            4 => Message::AppendRejected {
                previous: reader.field("previous")?,
                hint: reader.field("hint")?,
                round: reader.field("round")?,
            },
            5 => Message::StaleTerm { current: reader.field("current")? },
            6 => Message::RequestPreVote { last: reader.field("last")? },
            7 => Message::PreVoteGranted { current: reader.field("current")? },
            8 => Message::TimeoutNow,
            _ => Message::InstallSnapshot(reader.field("last")?),
        })
    }
}
