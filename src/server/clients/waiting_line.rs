//! The order in which batches start if their kinds [exclude each other](super::mixed_batches).
//!
//! **The promise: the batch with the oldest ticket starts before any batch of another kind.**
//! Batches that may run together share a ticket, and a kind gets no second one. So their wait does
//! not grow with the number of connections. That of batches which run alone does.
//!
//! A batch leaves the line at the end of each part, because its client may read slowly. The next
//! part shows the same ticket.

use std::collections::BTreeMap;

/// Batches of different kinds are never in flight together.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Kind {
    Mixed,
    Heavy,
    /// It also excludes other batches of this kind.
    MixedAndHeavy,
}

/// A position in the line. The least one is the oldest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Ticket {
    number: u64,
    kind: Kind,
}

impl Ticket {
    pub(super) fn kind(self) -> Kind {
        self.kind
    }
}

#[derive(Default)]
pub(super) struct WaitingLine {
    /// The number of batches that stand in the line with each ticket.
    waiting: BTreeMap<Ticket, usize>,
    last_number: u64,
}

impl WaitingLine {
    /// Returns the ticket for a batch whose last part has held this one. Returns `None` if the
    /// ticket of its kind belongs to another batch, and cannot be shared.
    pub(super) fn ticket(&mut self, kind: Kind, held: Option<Ticket>) -> Option<Ticket> {
        let own = held.filter(|ticket| ticket.kind == kind);
        let of_others = self.waiting.keys().copied().find(|ticket| ticket.kind == kind);
        if kind == Kind::MixedAndHeavy && of_others.is_some() {
            return None;
        }

        let oldest = own.into_iter().chain(of_others).min();
        oldest.or_else(|| {
            self.last_number += 1;
            Some(Ticket { number: self.last_number, kind })
        })
    }

    /// Returns whether nobody waits with an older ticket.
    pub(super) fn is_first(&self, ticket: Ticket) -> bool {
        self.waiting.range(..ticket).next().is_none()
    }

    pub(super) fn enter(&mut self, ticket: Ticket) {
        *self.waiting.entry(ticket).or_default() += 1;
    }

    pub(super) fn leave(&mut self, ticket: Ticket) {
        if let Some(count @ 2..) = self.waiting.remove(&ticket) {
            self.waiting.insert(ticket, count - 1);
        }
    }
}
