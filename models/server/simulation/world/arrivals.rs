//! Describes the messages of replication as they reach a core, relative to its state.

use quorate_core::{Entry, Envelope, Flow, Index, Message, Payload, ServerId, State, Term};
use quorate_runtime::StateMachine;
use quorate_server::{LogCommand, Machine as Store};

/// A message between a leader and one of its followers.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Arrival {
    pub(crate) leader: ServerId,
    pub(crate) follower: ServerId,
    pub(crate) term: Term,
    pub(crate) content: Content,
}

/// What has arrived.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Content {
    /// AppendEntries, at the follower.
    Batch(Batch),
    /// A rejection of unacknowledged entries, at a leader that streams.
    Rejection,
}

/// An AppendEntries. Sizes are the weights of its commands, which slightly exceed their encoding.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Batch {
    pub(crate) previous: Index,
    pub(crate) entries: usize,
    pub(crate) is_rejected: bool,
    pub(crate) bytes: u64,
    /// The bytes that the follower adds to its log.
    pub(crate) new_bytes: u64,
}

impl Arrival {
    /// Describes a message that a core in this state is about to get.
    pub(crate) fn of(
        state: &State<LogCommand>,
        envelope: &Envelope<LogCommand>,
    ) -> Option<Arrival> {
        let Envelope { from, to, term, .. } = *envelope;
        if term < state.current_term {
            return None;
        }

        if let Message::AppendRejected { previous, .. } = envelope.message {
            let progress = state.role.leader()?.progress_of(from)?;
            if matches!(progress.flow, Flow::Probing { .. }) || previous <= progress.match_index {
                return None;
            }
            return Some(Arrival { leader: to, follower: from, term, content: Content::Rejection });
        }

        let batch = Batch::of(state, &envelope.message)?;
        Some(Arrival { leader: from, follower: to, term, content: Content::Batch(batch) })
    }
}

impl Batch {
    fn of(state: &State<LogCommand>, message: &Message<LogCommand>) -> Option<Batch> {
        let Message::AppendEntries { previous, entries, .. } = message else { return None };
        let mut batch = Batch {
            previous: previous.index,
            entries: entries.len(),
            is_rejected: !state.log.matches(previous.index, previous.term),
            bytes: 0,
            new_bytes: 0,
        };

        for (distance, entry) in (1..).zip(entries) {
            let bytes = weigh(entry);
            batch.bytes += bytes;
            if !batch.is_rejected && !state.log.matches(previous.index.plus(distance), entry.term) {
                batch.new_bytes += bytes;
            }
        }
        Some(batch)
    }
}

fn weigh(entry: &Entry<LogCommand>) -> u64 {
    match &entry.payload {
        Payload::Command(command) => <Store as StateMachine>::weigh_command(command),
        Payload::NoOp | Payload::Membership(_) => 0,
    }
}
