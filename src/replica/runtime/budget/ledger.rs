//! The rules of a [`Share`](super::Share), as plain data: who holds what, and who is next.

use std::collections::{BTreeMap, BTreeSet};

/// The memory up to which a request is small, in bytes.
pub const SMALL_REQUEST: u64 = 8 * 1024;

/// Wakes the owner of a request that has waited.
pub(super) type Wake = Box<dyn FnOnce() + Send>;

/// The age of a request. Older ones have smaller tickets.
pub(super) type Ticket = u64;

/// What one holder has of the share.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Holding {
    /// Bytes that may lie in the reserve.
    Small(u64),
    /// Bytes of a large or slow request, which never do.
    Large(u64),
    /// Any number of bytes outside the share.
    Turn,
}

impl Holding {
    pub(super) const NOTHING: Holding = Holding::Small(0);

    pub(super) fn of(bytes: u64) -> Holding {
        if bytes <= SMALL_REQUEST { Holding::Small(bytes) } else { Holding::Large(bytes) }
    }
}

/// The sum of all holdings.
#[derive(Clone, Copy, Default)]
pub(super) struct Totals {
    pub(super) small: u64,
    pub(super) large: u64,
    pub(super) is_turn_taken: bool,
}

impl Totals {
    /// Returns the totals after one holder has changed.
    fn with(mut self, old: Holding, new: Holding) -> Totals {
        match old {
            Holding::Small(bytes) => self.small -= bytes,
            Holding::Large(bytes) => self.large -= bytes,
            Holding::Turn => self.is_turn_taken = false,
        }
        match new {
            Holding::Small(bytes) => self.small += bytes,
            Holding::Large(bytes) => self.large += bytes,
            Holding::Turn => self.is_turn_taken = true,
        }
        self
    }
}

/// A request in the queue.
pub(super) struct Waiter {
    pub(super) held: Holding,
    pub(super) wanted: Holding,
    pub(super) wake: Wake,
}

/// The state of a share.
#[derive(Default)]
pub(super) struct Ledger {
    limit: u64,
    pub(super) totals: Totals,
    last_ticket: Ticket,
    queue: BTreeMap<Ticket, Waiter>,
    /// The waiters for which the share can have room. The others wait only for the turn, so it
    /// would be of no use to keep bytes free for them.
    waiting_for_bytes: BTreeSet<Ticket>,
    /// What was handed to waiters that have not collected it yet. The totals include it.
    grants: BTreeMap<Ticket, Holding>,
}

impl Ledger {
    pub(super) fn set_limit(&mut self, limit: u64) {
        self.limit = limit;
        let can_fit = self.queue.iter().filter(|(_, waiter)| self.can_ever_fit(waiter.wanted));
        self.waiting_for_bytes = can_fit.map(|(ticket, _)| *ticket).collect();
    }

    pub(super) fn new_ticket(&mut self) -> Ticket {
        self.last_ticket += 1;
        self.last_ticket
    }

    pub(super) fn has_waiters(&self) -> bool {
        !self.queue.is_empty()
    }

    /// Returns whether an older request waits for bytes.
    pub(super) fn has_waiter_before(&self, ticket: Ticket) -> bool {
        self.waiting_for_bytes.first().is_some_and(|first| *first < ticket)
    }

    /// Returns the size of the reserve for small requests.
    fn reserve(&self) -> u64 {
        self.limit / 4
    }

    /// Returns the part of the share in which holders may take more than they need.
    fn spare(&self) -> u64 {
        (self.limit - self.reserve()) / 2
    }

    /// Returns whether holders should keep only what they need.
    pub(super) fn is_crowded(&self) -> bool {
        self.has_waiters() || self.totals.large > self.spare()
    }

    /// Returns whether the share has room for a holder to change.
    pub(super) fn fits(&self, old: Holding, new: Holding) -> bool {
        let Totals { small, large, .. } = self.totals.with(old, new);
        match new {
            // Large requests can overdraw the share with what they held before they had to wait.
            // That does not shrink the reserve, unless they overdraw it by its whole size.
            Holding::Small(_) if small <= self.reserve() => {
                small + large <= self.limit.saturating_mul(2)
            }
            Holding::Small(_) => small + large <= self.limit,
            Holding::Large(_) => large + small.max(self.reserve()) <= self.limit,
            Holding::Turn => !self.totals.is_turn_taken,
        }
    }

    /// Returns whether a holder may have more than it needs: at most half of what is spare.
    pub(super) fn can_spare(&self, old: Holding, new: Holding) -> bool {
        let Holding::Large(bytes) = new else { return self.fits(old, new) };
        let others = self.totals.with(old, Holding::NOTHING).large;
        let is_modest = bytes <= self.spare().saturating_sub(others) / 2;
        is_modest && self.waiting_for_bytes.is_empty() && self.fits(old, new)
    }

    fn can_ever_fit(&self, wanted: Holding) -> bool {
        Ledger { limit: self.limit, ..Ledger::default() }.fits(Holding::NOTHING, wanted)
    }

    /// Changes what a holder has, whether or not it fits.
    pub(super) fn replace(&mut self, holding: &mut Holding, new: Holding) {
        self.totals = self.totals.with(*holding, new);
        *holding = new;
    }

    pub(super) fn enqueue(&mut self, ticket: Ticket, waiter: Waiter) {
        if self.can_ever_fit(waiter.wanted) {
            self.waiting_for_bytes.insert(ticket);
        }
        self.queue.insert(ticket, waiter);
    }

    /// Ends a wait. Returns what the request was handed meanwhile.
    pub(super) fn leave(&mut self, ticket: Ticket) -> Option<Holding> {
        self.dequeue(ticket);
        self.grants.remove(&ticket)
    }

    /// Hands free bytes and a free turn to the oldest waiters. Returns their wakers.
    ///
    /// They own these from now on, so the thread that has freed them cannot take them back.
    pub(super) fn serve(&mut self) -> Vec<Wake> {
        let mut woken = Vec::new();
        while let Some((ticket, grant)) = self.next_grant()
            && let Some(mut waiter) = self.dequeue(ticket)
        {
            self.replace(&mut waiter.held, grant);
            self.grants.insert(ticket, grant);
            woken.push(waiter.wake);
        }
        woken
    }

    fn next_grant(&self) -> Option<(Ticket, Holding)> {
        if let Some(ticket) = self.waiting_for_bytes.first() {
            let Waiter { held, wanted, .. } = self.queue[ticket];
            if self.fits(held, wanted) {
                return Some((*ticket, wanted));
            }
        }
        let (oldest, waiter) = self.queue.first_key_value()?;
        self.fits(waiter.held, Holding::Turn).then_some((*oldest, Holding::Turn))
    }

    fn dequeue(&mut self, ticket: Ticket) -> Option<Waiter> {
        self.waiting_for_bytes.remove(&ticket);
        self.queue.remove(&ticket)
    }
}
