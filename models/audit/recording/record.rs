//! The encoding of inputs as records within a block.
//!
//! An input takes 1 to 20 bytes. Entries are stored as the number of entries in each term.

use crate::input::RecordedInput;
use crate::recording::summary::Summary;
use crate::recording::whole_state::{WholeState, entries_of_term};
use quorate_core::{
    Entry, Envelope, Index, Input, LogPosition, Membership, Message, Parameters, Payload, Round,
    ServerId, Successor, Term,
};
use serde::{Deserialize, Serialize};

/// The content of the first block of a file.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Opening {
    /// The name of the cluster.
    pub(crate) cluster: String,
    pub(crate) reason: Reason,
    /// Identifies the boot of the machine.
    pub(crate) boot: u64,
    pub(crate) parameters: Parameters,
    pub(crate) state: WholeState,
}

/// The reason why a file was begun.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) enum Reason {
    /// The server has started.
    Start,
    /// The previous file reached its size limit. Its inputs lead to this state.
    Continued,
    /// Inputs are missing between the last file and this one.
    Gap,
}

/// An encoded input of a server.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
enum Record {
    ElectionTimeout,
    HeartbeatTimeout,
    Persisted(usize),
    Propose(usize),
    Read,
    Change(Membership),
    Transfer(Successor),
    /// AppendEntries to this server.
    Append {
        from: ServerId,
        term: Term,
        previous: LogPosition,
        /// The number of entries in each term.
        entries: Vec<(Term, u64)>,
        commit_index: Index,
        round: Round,
    },
    /// Any other message.
    Receive(Envelope<()>),
    Compact(Index),
}

impl Record {
    /// Encodes an input of the server `me`.
    fn of<C>(me: ServerId, input: &Input<C>) -> Record {
        match input {
            Input::ElectionTimeout => Record::ElectionTimeout,
            Input::HeartbeatTimeout => Record::HeartbeatTimeout,
            Input::Persisted(count) => Record::Persisted(*count),
            Input::Propose(proposals) => Record::Propose(proposals.len()),
            Input::Read(_) => Record::Read,
            Input::Change(membership) => Record::Change(membership.clone()),
            Input::Transfer(successor) => Record::Transfer(*successor),
            Input::Compact(index) => Record::Compact(*index),
            Input::Receive(envelope) => {
                let Envelope { from, to, term, ref message } = *envelope;
                if let Message::AppendEntries { previous, entries, commit_index, round } = message
                    && to == me
                    && let Some(entries) = runs(previous.term, entries)
                {
                    let (previous, commit_index, round) = (*previous, *commit_index, *round);
                    return Record::Append { from, term, previous, entries, commit_index, round };
                }
                Record::Receive(crate::input::without_commands(envelope))
            }
        }
    }

    /// Returns the number of entries and proposals that the record announces.
    fn announced(&self) -> u64 {
        match self {
            Record::Propose(count) => *count as u64,
            Record::Append { entries, .. } => {
                entries.iter().fold(0, |sum, (_, count)| sum.saturating_add(*count))
            }
            _ => 0,
        }
    }

    fn decode(self, me: ServerId) -> RecordedInput {
        match self {
            Record::ElectionTimeout => RecordedInput::ElectionTimeout,
            Record::HeartbeatTimeout => RecordedInput::HeartbeatTimeout,
            Record::Persisted(count) => RecordedInput::Persisted(count.min(MAX_COUNT)),
            Record::Propose(count) => RecordedInput::Propose(count.min(MAX_COUNT)),
            Record::Read => RecordedInput::Read,
            Record::Change(membership) => RecordedInput::Change(membership),
            Record::Transfer(successor) => RecordedInput::Transfer(successor),
            Record::Compact(index) => RecordedInput::Compact(index),
            Record::Receive(envelope) => RecordedInput::Receive(envelope),
            Record::Append { from, term, previous, entries, commit_index, round } => {
                let entries = entries.into_iter().flat_map(|(of, count)| {
                    entries_of_term(previous.term, of, count.min(MAX_COUNT as u64))
                });
                let entries = entries.collect();
                let message = Message::AppendEntries { previous, entries, commit_index, round };
                RecordedInput::Receive(Envelope { from, to: me, term, message })
            }
        }
    }
}

/// The maximum number of writes, proposals, or entries of one term in a record. The limits of a
/// server are much lower. A single forged number could otherwise exhaust the memory of the audit.
const MAX_COUNT: usize = 1 << 20;

/// The maximum number of entries and proposals in all records of a block.
const MAX_IN_BLOCK: u64 = 1 << 24;

/// Counts the entries of each term, if exactly the first entry of each new term is a no-op and all
/// others are commands.
fn runs<C>(previous: Term, entries: &[Entry<C>]) -> Option<Vec<(Term, u64)>> {
    let mut runs: Vec<(Term, u64)> = Vec::new();
    let mut term = previous;
    for entry in entries {
        let is_new = entry.term != term;
        if matches!(entry.payload, Payload::NoOp) != is_new || entry.payload.membership().is_some()
        {
            return None;
        }
        match runs.last_mut() {
            Some((last, count)) if *last == entry.term => *count += 1,
            _ => runs.push((entry.term, 1)),
        }
        term = entry.term;
    }
    Some(runs)
}

fn append<T: Serialize>(value: &T, bytes: &mut Vec<u8>) {
    let encoded = postcard::to_extend(value, std::mem::take(bytes));
    *bytes = encoded.expect("memory does not fail");
}

/// Appends the content of the first block.
pub(crate) fn append_opening(opening: &Opening, bytes: &mut Vec<u8>) {
    append(opening, bytes);
}

/// Appends the summary of the state before a batch.
pub(crate) fn append_summary(summary: &Summary, bytes: &mut Vec<u8>) {
    append(summary, bytes);
}

/// Appends an input of the server `me`.
pub(crate) fn append_input<C>(me: ServerId, input: &Input<C>, bytes: &mut Vec<u8>) {
    append(&Record::of(me, input), bytes);
}

/// Decodes the first block.
///
/// # Errors
/// If the block is malformed, for example because another version wrote it.
pub(crate) fn opening(bytes: &[u8]) -> Result<Opening, postcard::Error> {
    postcard::from_bytes(bytes)
}

/// Decodes another block: the summary of the state before the batch, and its inputs.
///
/// # Errors
/// If the block is malformed, for example because another version wrote it.
pub(crate) fn batch(
    me: ServerId,
    bytes: &[u8],
) -> Result<(Summary, Vec<RecordedInput>), postcard::Error> {
    let (summary, mut rest) = postcard::take_from_bytes(bytes)?;
    let (mut inputs, mut announced) = (Vec::new(), 0_u64);
    while !rest.is_empty() {
        let (record, after) = postcard::take_from_bytes::<Record>(rest)?;
        announced = announced.saturating_add(record.announced());
        if announced > MAX_IN_BLOCK {
            return Err(postcard::Error::DeserializeBadEncoding);
        }
        inputs.push(record.decode(me));
        rest = after;
    }
    Ok((summary, inputs))
}
