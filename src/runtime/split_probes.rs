//! Decides when the first part of a split probe is sent again.
//!
//! The core repeats a probe with each heartbeat. If the probe is split, its rest follows only after
//! the first part is acknowledged, and would wait behind all copies that a slow link has buffered.
//!
//! So the first part is repeated only after the follower has said that it lacks it. Meanwhile each
//! heartbeat begins at the end of that part. The follower either accepts it, which ends the probing
//! once the entries are durable, or rejects it, which releases the next copy. No timer is involved,
//! so the speed of the link does not matter.

use quorate_core::{Envelope, Index, Message, ServerId, Term};
use std::collections::BTreeMap;

/// The part that each follower was last sent, unless it has reported that part missing.
#[derive(Default)]
pub(crate) struct SplitProbes(BTreeMap<ServerId, Part>);

/// The entries after `previous` up to `last`, from the leader of `term`.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Part {
    term: Term,
    previous: Index,
    last: Index,
}

impl SplitProbes {
    /// Notes the first part of a probe. Returns whether to send it, rather than a heartbeat.
    pub(crate) fn admit<C>(&mut self, first: &Envelope<C>) -> bool {
        let Message::AppendEntries { previous, entries, .. } = &first.message else { return true };
        let last = previous.index.plus(entries.len() as u64);
        let part = Part { term: first.term, previous: previous.index, last };
        self.0.insert(first.to, part) != Some(part)
    }

    /// Observes a message before the core gets it.
    pub(crate) fn note_received<C>(&mut self, envelope: &Envelope<C>) {
        if let Message::AppendRejected { previous, .. } = envelope.message
            && self.0.get(&envelope.from).is_some_and(|part| part.last == previous)
        {
            self.0.remove(&envelope.from);
        }
    }
}
