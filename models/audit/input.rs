//! The inputs of the core, with the contents of commands stripped.
//!
//! The protocol never reads a command, so this is enough to replay each step. The audit numbers the
//! commands itself.

use quorate_cluster::{Command, map_entries};
use quorate_core::{
    Entry, Envelope, Index, Input, Membership, Payload, Proposal, RequestId, Successor,
};

/// An input of the core without the content of commands.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum RecordedInput {
    /// The election timer has expired.
    ElectionTimeout,
    /// The heartbeat timer has expired.
    HeartbeatTimeout,
    /// A message has arrived.
    Receive(Envelope<()>),
    /// Clients have sent this many commands.
    Propose(usize),
    /// A client has requested a read.
    Read,
    /// This many of the oldest pending writes are durable.
    Persisted(usize),
    /// An operator has requested a membership change.
    Change(Membership),
    /// An operator has requested a leadership transfer.
    Transfer(Successor),
    /// A snapshot up to this index is durable.
    Compact(Index),
}

impl<C> From<&Input<C>> for RecordedInput {
    fn from(input: &Input<C>) -> RecordedInput {
        match input {
            Input::ElectionTimeout => RecordedInput::ElectionTimeout,
            Input::HeartbeatTimeout => RecordedInput::HeartbeatTimeout,
            Input::Receive(envelope) => RecordedInput::Receive(without_commands(envelope)),
            Input::Propose(proposals) => RecordedInput::Propose(proposals.len()),
            Input::Read(_) => RecordedInput::Read,
            Input::Persisted(count) => RecordedInput::Persisted(*count),
            Input::Change(membership) => RecordedInput::Change(membership.clone()),
            Input::Transfer(successor) => RecordedInput::Transfer(*successor),
            Input::Compact(index) => RecordedInput::Compact(*index),
        }
    }
}

impl RecordedInput {
    /// Returns an input in which all commands and requests have the number zero.
    pub(crate) fn without_content(&self) -> Input<Command> {
        let proposal = || Proposal { request: RequestId(0), command: Command(0) };
        match self {
            RecordedInput::ElectionTimeout => Input::ElectionTimeout,
            RecordedInput::HeartbeatTimeout => Input::HeartbeatTimeout,
            RecordedInput::Receive(envelope) => {
                Input::Receive(with_commands(envelope, |()| Command(0)))
            }
            RecordedInput::Propose(count) => {
                Input::Propose((0..*count).map(|_| proposal()).collect())
            }
            RecordedInput::Read => Input::Read(RequestId(0)),
            RecordedInput::Persisted(count) => Input::Persisted(*count),
            RecordedInput::Change(membership) => Input::Change(membership.clone()),
            RecordedInput::Transfer(successor) => Input::Transfer(*successor),
            RecordedInput::Compact(index) => Input::Compact(*index),
        }
    }
}

/// Returns a message without the content of its commands.
///
/// Two messages that differ only there have different senders: a leader creates one entry for each
/// index of its term.
pub(crate) fn without_commands<C>(envelope: &Envelope<C>) -> Envelope<()> {
    with_commands(envelope, |_| ())
}

/// Returns a message with other commands.
pub(crate) fn with_commands<C, D>(
    envelope: &Envelope<C>,
    command: impl Fn(&C) -> D,
) -> Envelope<D> {
    let payload = |payload: &Payload<C>| match payload {
        Payload::NoOp => Payload::NoOp,
        Payload::Command(old) => Payload::Command(command(old)),
        Payload::Membership(membership) => Payload::Membership(membership.clone()),
    };
    let entry = |entry: &Entry<C>| Entry { term: entry.term, payload: payload(&entry.payload) };
    let message = map_entries(&envelope.message, entry);
    let Envelope { from, to, term, .. } = *envelope;
    Envelope { from, to, term, message }
}
