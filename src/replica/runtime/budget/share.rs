//! A share of the memory for requests: a fair semaphore of bytes, for all threads.
//!
//! **The promise: a request is refused only if its own smallest reservation does not fit, and slow
//! or large requests never use the reserve for small ones.**
//!
//! - A quarter of the share is the *reserve*, so that locks keep working. A small request that fits
//!   passes the queue.
//! - Other requests wait in one queue, and are served in the order of their age.
//! - The oldest request that does not fit gets the *turn*, which one holder at a time may have. Its
//!   memory then lies outside the share, so it never queues. Thus the largest request can run, and
//!   half-read ones cannot wait for each other forever.
//! - Memory that only saves time, such as room for a longer batch, is [spare](Charge::try_spare).
//!   Nobody waits for it, and it never fills the share.
//!
//! No function here blocks. Whoever frees bytes or the turn hands them on, and wakes their new owner.
//!
//! Loom test: `share::each_release_during_an_attempt_wakes_the_waiter`.

use super::ledger::{Holding, Ledger, Ticket, Waiter};
use crate::sync::{Flag, Gauge, Mutex};
use std::fmt;
use std::mem;
use std::sync::Arc;

/// A number of bytes that threads share. The default has no limit, and counts nothing.
pub struct Share {
    ledger: Mutex<Ledger>,
    // Copies of the ledger, for readers that take no lock.
    limit: Gauge,
    used: Gauge,
    has_waiters: Flag,
    is_crowded: Flag,
}

impl Default for Share {
    fn default() -> Share {
        let mut ledger = Ledger::default();
        ledger.set_limit(u64::MAX);
        Share {
            ledger: Mutex::new(ledger),
            limit: Gauge::new(u64::MAX),
            used: Gauge::default(),
            has_waiters: Flag::default(),
            is_crowded: Flag::default(),
        }
    }
}

impl Share {
    /// Returns the size of the share in bytes.
    pub fn limit(&self) -> u64 {
        self.limit.get()
    }

    /// Changes that size, and wakes the waiters that now fit. `u64::MAX` is no limit.
    pub fn set_limit(&self, bytes: u64) {
        self.update(|ledger| {
            ledger.set_limit(bytes);
            self.limit.set(bytes);
        });
    }

    /// Returns whether there is a limit.
    pub fn is_limited(&self) -> bool {
        self.limit() < u64::MAX
    }

    /// Returns the bytes of all holders but the one with the turn.
    pub fn used(&self) -> u64 {
        self.used.get()
    }

    /// Returns the bytes by which they exceed the limit, which another share must leave unused.
    pub fn overdraft(&self) -> u64 {
        self.used().saturating_sub(self.limit())
    }

    /// Returns whether a holder has the turn.
    pub fn is_turn_taken(&self) -> bool {
        self.ledger.lock().totals.is_turn_taken
    }

    /// Returns whether a request waits.
    pub fn has_waiters(&self) -> bool {
        self.has_waiters.get()
    }

    /// Returns whether holders should keep only what they need.
    pub fn is_crowded(&self) -> bool {
        self.is_crowded.get()
    }

    /// Changes the ledger, and serves the queue under the same lock. So no waiter misses a release.
    fn update<T>(&self, change: impl FnOnce(&mut Ledger) -> T) -> T {
        let mut ledger = self.ledger.lock();
        let result = change(&mut ledger);
        let woken = ledger.serve();

        self.used.set(ledger.totals.small + ledger.totals.large);
        self.has_waiters.set(ledger.has_waiters());
        self.is_crowded.set(ledger.is_crowded());
        drop(ledger);

        for wake in woken {
            wake();
        }
        result
    }
}

impl fmt::Debug for Share {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Share({} of {} bytes)", self.used(), self.limit())
    }
}

/// What one holder has of a [`Share`]. Dropping it returns all, and leaves the queue.
#[derive(Debug)]
pub struct Charge {
    share: Arc<Share>,
    account: Account,
}

#[derive(Debug)]
struct Account {
    holding: Holding,
    /// The age of the current request, from its first large step on. It keeps that for later steps.
    ticket: Option<Ticket>,
    /// Whether the ledger has the ticket, in its queue or with a grant.
    is_waiting: bool,
}

impl Account {
    /// Leaves the queue, and collects what was handed over meanwhile. Returns whether anything was.
    fn end_wait(&mut self, ledger: &mut Ledger) -> bool {
        if !mem::take(&mut self.is_waiting) {
            return false;
        }
        let grant = self.ticket.and_then(|ticket| ledger.leave(ticket));
        self.holding = grant.unwrap_or(self.holding);
        grant.is_some()
    }

    fn covers(&self, wanted: u64) -> bool {
        match self.holding {
            Holding::Small(bytes) | Holding::Large(bytes) => wanted <= bytes,
            Holding::Turn => true,
        }
    }
}

impl Charge {
    /// Creates a holder of nothing.
    pub fn new(share: &Arc<Share>) -> Charge {
        let account = Account { holding: Holding::NOTHING, ticket: None, is_waiting: false };
        Charge { share: Arc::clone(share), account }
    }

    /// Returns the bytes that count in the share.
    pub fn bytes(&self) -> u64 {
        match self.account.holding {
            Holding::Small(bytes) | Holding::Large(bytes) => bytes,
            Holding::Turn => 0,
        }
    }

    /// Returns whether this holder has the turn.
    pub fn has_turn(&self) -> bool {
        self.account.holding == Holding::Turn
    }

    /// Grows from `held` to at least `wanted` bytes, or takes the turn. Returns whether it has.
    ///
    /// Otherwise, the holder waits in the queue. It calls this again after the function from
    /// `waker` was called, which can happen on any thread. [`Charge::set`] ends the wait.
    pub fn acquire<W>(&mut self, held: u64, wanted: u64, waker: impl FnOnce() -> W) -> bool
    where
        W: FnOnce() + Send + 'static,
    {
        if self.has_turn() || self.has_plenty(wanted) {
            return true;
        }
        let Charge { share, account } = self;
        share.update(|ledger| {
            let was_served = account.end_wait(ledger);
            if was_served && account.covers(wanted) {
                return true;
            }

            let wanted = Holding::of(wanted);
            let fits = ledger.fits(account.holding, wanted);
            if fits && matches!(wanted, Holding::Small(_)) {
                ledger.replace(&mut account.holding, wanted);
                return true;
            }

            let ticket = *account.ticket.get_or_insert_with(|| ledger.new_ticket());
            if fits && !ledger.has_waiter_before(ticket) {
                ledger.replace(&mut account.holding, wanted);
                return true;
            }
            // The turn is free only while nobody waits.
            if ledger.fits(account.holding, Holding::Turn) {
                ledger.replace(&mut account.holding, Holding::Turn);
                return true;
            }

            ledger.replace(&mut account.holding, Holding::Large(held));
            ledger
                .enqueue(ticket, Waiter { held: account.holding, wanted, wake: Box::new(waker()) });
            account.is_waiting = true;
            false
        })
    }

    /// Grows to at least this size if it fits now, whoever waits. Returns whether it has.
    pub fn try_set(&mut self, bytes: u64) -> bool {
        if self.has_turn() || self.has_plenty(bytes) {
            return true;
        }
        self.try_replace(Holding::of(bytes), Ledger::fits)
    }

    /// Grows to a size that the holder could do without, if memory is plentiful. Returns whether it
    /// has. A holder that waits or has the turn gets only what it needs.
    pub fn try_spare(&mut self, bytes: u64) -> bool {
        if self.has_turn() || self.account.is_waiting {
            return false;
        }
        if self.has_plenty(bytes) {
            return true;
        }
        self.try_replace(Holding::of(bytes), Ledger::can_spare)
    }

    /// Takes the turn if it is free. Returns whether this holder has it.
    pub fn take_turn(&mut self) -> bool {
        self.try_replace(Holding::Turn, Ledger::fits)
    }

    /// Counts the size that the holder has after a step, even if the share has no room for it.
    pub fn set(&mut self, bytes: u64) {
        if !self.has_turn() {
            self.replace(Holding::of(bytes));
        }
    }

    /// Does the same for a request that is slow or will be large, and so must leave the reserve.
    pub fn set_large(&mut self, bytes: u64) {
        if !self.has_turn() {
            self.replace(Holding::Large(bytes));
        }
    }

    /// Gives the turn back. The holder keeps this many bytes.
    pub fn end_turn(&mut self, bytes: u64) {
        self.replace(Holding::of(bytes));
    }

    /// Ends a request, so that the next one queues behind all that wait now.
    pub fn end_request(&mut self) {
        if !self.account.is_waiting {
            self.account.ticket = None;
        }
    }

    /// Returns whether the holder may have this size without asking the ledger.
    fn has_plenty(&self, bytes: u64) -> bool {
        let is_reserved = self.account.covers(bytes) && !self.share.is_crowded();
        !self.account.is_waiting && (is_reserved || !self.share.is_limited())
    }

    fn try_replace(&mut self, new: Holding, may: fn(&Ledger, Holding, Holding) -> bool) -> bool {
        let Charge { share, account } = self;
        share.update(|ledger| {
            account.end_wait(ledger);
            if account.holding == Holding::Turn {
                return true;
            }
            let is_allowed = may(ledger, account.holding, new);
            if is_allowed {
                ledger.replace(&mut account.holding, new);
            }
            is_allowed
        })
    }

    /// Leaves the queue, and passes on whatever exceeds the new holding.
    fn replace(&mut self, new: Holding) {
        let Charge { share, account } = self;
        let new = if share.is_limited() { new } else { Holding::NOTHING };
        if account.holding != new || account.is_waiting {
            share.update(|ledger| {
                account.end_wait(ledger);
                ledger.replace(&mut account.holding, new);
            });
        }
    }
}

impl Drop for Charge {
    fn drop(&mut self) {
        self.replace(Holding::NOTHING);
    }
}
