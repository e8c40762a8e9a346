//! Decides when the first part of a split probe is sent again.
//!
//! The core repeats a probe with each heartbeat. If the probe is split, its rest follows only after
//! the first part is acknowledged, and would wait behind all copies that a slow link has buffered.
//!
//! So the first part is repeated only after the follower has said that it lacks it. Meanwhile each
//! heartbeat begins after the first entry, which every copy has, even if the probe grows. The
//! follower either accepts it, which ends the probing once the entries are durable, or rejects it,
//! which releases the next copy. No timer is involved, so the speed of the link does not matter.
//!
//! A single large entry can still cross a link many times:
//!
//! - If a follower lacks nothing but one large entry, the probe cannot be split. Its copies fill
//!   the link's buffers until the first one is acknowledged, or until the log gets a later entry.
//! - A follower whose memory is full refuses each probe. So it gets the first missing entry again
//!   with about every second heartbeat, however large that is.

use crate::interface::transport::Transport;
use quorate_core::{Envelope, Index, Message, ServerId, Term};
use std::collections::BTreeMap;

/// The probe that each follower was last sent, unless it has reported that probe missing.
#[derive(Default)]
pub(crate) struct SplitProbes(BTreeMap<ServerId, Probe>);

#[derive(Clone, Copy, PartialEq, Eq)]
struct Probe {
    term: Term,
    first_entry: Index,
}

impl SplitProbes {
    /// Notes a probe that is split. Returns the heartbeat to send instead, if it needs no copy.
    pub(crate) fn heartbeat_for<T: Transport>(
        &mut self,
        whole: &Envelope<T::Command>,
    ) -> Option<Envelope<T::Command>> {
        let Message::AppendEntries { previous, .. } = &whole.message else { return None };
        let probe = Probe { term: whole.term, first_entry: previous.index.next() };
        if self.0.insert(whole.to, probe) != Some(probe) {
            return None;
        }

        // Messages come only from proved rewrites, so halving must find the end of the first entry.
        let [mut first, mut next] = T::halves(whole)?;
        while let Some(halves) = T::halves(&first) {
            [first, next] = halves;
        }
        T::without_entries(&next)
    }

    /// Observes a message before the core gets it.
    pub(crate) fn note_received<C>(&mut self, envelope: &Envelope<C>) {
        if let Message::AppendRejected { previous, .. } = envelope.message
            && self.0.get(&envelope.from).is_some_and(|probe| probe.first_entry == previous)
        {
            self.0.remove(&envelope.from);
        }
    }
}
