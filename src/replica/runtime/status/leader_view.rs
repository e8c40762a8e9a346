//! What the AppendEntries of a leader reveal about its log.
//!
//! A message caps the commit index at its last entry, so a follower's own commit index does not say
//! how far behind it is. Two kinds of messages say more. A message may be seconds old, so each is
//! kept with its read round, by which another thread can date it.

use quorate_core::{Envelope, Index, Message, Round, State, Term};

/// The latest evidence of a follower about the log of its leader.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct LeaderView {
    /// The number of batches that the driver has finished, in any role.
    pub batches: u64,
    /// The term of the other fields.
    pub term: Term,
    /// The newest read round, which may have overtaken entries.
    pub round: Round,
    /// The newest read round that has overtaken nothing.
    pub ordered_round: Round,
    /// The last commit index that was not capped.
    pub commit: Option<Evidence>,
    /// The end of the durable log, if the last message was a heartbeat that named it.
    pub quiet: Option<Evidence>,
}

/// An index that a message has named.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Evidence {
    /// The index.
    pub index: Index,
    /// The read round of the message.
    pub round: Round,
    /// The number of batches that the driver had finished before the message.
    pub batches: u64,
}

impl LeaderView {
    /// Observes a message before the core gets it. Returns whether it repeats a known read round.
    pub(crate) fn note<C>(&mut self, state: &State<C>, envelope: &Envelope<C>) -> bool {
        let Message::AppendEntries { previous, ref entries, commit_index, round } =
            envelope.message
        else {
            return false;
        };

        let term = envelope.term;
        let batches = self.batches;
        if term < state.current_term {
            return false;
        }
        if term != self.term {
            *self = LeaderView { batches, term, ..LeaderView::default() };
        }

        let last = Index(previous.index.0.saturating_add(entries.len() as u64));
        if commit_index < last {
            self.commit = Some(Evidence { index: commit_index, round, batches });
        }

        // A repeated or overtaking heartbeat names index 0, and says nothing about the log.
        if last > Index::ZERO {
            self.ordered_round = self.ordered_round.max(round);
            let is_quiet = entries.is_empty()
                && state.durable.index == last
                && state.log.last_position() == previous;
            self.quiet = is_quiet.then_some(Evidence { index: last, round, batches });
        }

        let is_repeated = Round::ZERO < round && round <= self.round;
        self.round = self.round.max(round);
        is_repeated
    }
}
