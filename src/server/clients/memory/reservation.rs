//! One connection's part of the [share](quorate_runtime::Share) for requests.
//!
//! **The promise: a step is granted, queued or refused. It is refused only if it does not fit after
//! half of the request timeout, or while the server stops.**
//!
//! One connection at a time is *exempt* from the limit, so that a full share cannot deadlock
//! ([`Charge::has_turn`]). It keeps the exemption for one batch.

use super::Buffered;
use super::request_time::RequestTime;
use crate::clients::context::LoopContext;
use quorate_runtime::{Charge, SMALL_REQUEST};
use std::mem;
use std::time::Instant;

/// The answer to a step that needs memory.
#[must_use]
pub(crate) enum Grant<T = ()> {
    Granted(T),
    /// The connection gets a visit when it should ask again.
    Queued,
    /// The step has waited too long, and the connection has left the queue.
    Refused,
}

impl Grant {
    /// Completes a step if it is granted.
    pub(crate) fn then<T>(self, complete: impl FnOnce() -> T) -> Grant<T> {
        match self {
            Grant::Granted(()) => Grant::Granted(complete()),
            Grant::Queued => Grant::Queued,
            Grant::Refused => Grant::Refused,
        }
    }
}

/// The reserved bytes of a connection, and its entry in the queue for more.
pub(super) struct Reservation {
    charge: Charge,
    /// The slot of the connection, which the queue wakes.
    slot: usize,
    /// Whether a step was queued in the latest visit.
    is_queued: bool,
    /// The time up to which its wait is counted.
    waited_until: Option<Instant>,
    has_used_exemption: bool,
}

impl Reservation {
    pub(super) fn new(slot: usize, context: &LoopContext) -> Reservation {
        Reservation {
            charge: Charge::new(&context.registry.budget.requests),
            slot,
            is_queued: false,
            waited_until: None,
            has_used_exemption: false,
        }
    }

    /// Grows to this size if memory is plentiful. Returns whether it has.
    pub(super) fn try_spare(&mut self, total: u64) -> bool {
        self.charge.try_spare(total)
    }

    /// Grows to this size if it fits now, whoever waits. Returns whether it has.
    pub(super) fn try_fit(&mut self, total: u64) -> bool {
        self.charge.try_set(total)
    }

    /// Asks for `more` bytes beyond the `held` ones. Only here does a wait for memory time out.
    pub(super) fn request(
        &mut self,
        held: u64,
        more: u64,
        time: &mut RequestTime,
        buffered: &impl Buffered,
        context: &LoopContext,
    ) -> Grant {
        if self.grow_or_queue(held, more, time, context) {
            return Grant::Granted(());
        }
        if !time.patience(context).is_zero() {
            return Grant::Queued;
        }
        self.settle(held, buffered);
        Grant::Refused
    }

    /// Does the same without a time limit. Returns `false` if the step is queued.
    pub(super) fn grow_or_queue(
        &mut self,
        held: u64,
        more: u64,
        time: &mut RequestTime,
        context: &LoopContext,
    ) -> bool {
        if let Some(until) = self.waited_until {
            time.add_wait(context.now - until);
        }

        // A request that fits is never refused, so in the end it may pass older ones.
        let mut has_grown = false;
        if time.patience(context).is_zero() {
            has_grown = self.charge.try_set(held + more);
        }
        if !has_grown {
            let slot = self.slot;
            has_grown = self.charge.acquire(held, held + more, || context.waker(slot));
        }

        self.is_queued = !has_grown;
        self.waited_until = self.is_queued.then_some(context.now);
        has_grown
    }

    /// Leaves the queue, and keeps only the `held` bytes.
    pub(super) fn settle(&mut self, held: u64, buffered: &impl Buffered) {
        self.is_queued = false;
        self.waited_until = None;

        let will_be_large = held + 2 * buffered.missing_bytes() as u64 > SMALL_REQUEST;
        if will_be_large || buffered.is_stalled() {
            self.charge.set_large(held);
        } else {
            self.charge.set(held);
        }
    }

    /// Begins a visit. A step stays queued only if it asks again.
    pub(super) fn begin_visit(&mut self) {
        self.is_queued = false;
    }

    /// Notes that a request proceeds. That uses up the exemption, if the connection has it.
    pub(super) fn on_progress(&mut self) {
        self.has_used_exemption = self.is_exempt();
    }

    /// Ends a request, so that the next one queues behind all that wait now.
    pub(super) fn end_request(&mut self) {
        self.charge.end_request();
    }

    /// Returns whether an exempt connection has not proceeded yet, and holds too much to queue.
    pub(super) fn needs_exemption(&self, held: u64) -> bool {
        !self.has_used_exemption && held > SMALL_REQUEST / 2
    }

    /// Passes the exemption on, and keeps the `held` bytes.
    pub(super) fn end_exemption(&mut self, held: u64) {
        self.charge.end_turn(held);
        self.has_used_exemption = false;
    }

    /// Gives away the charge for the `held` bytes, and continues with an empty one.
    pub(super) fn lend(&mut self, held: u64, context: &LoopContext) -> Charge {
        let empty = Charge::new(&context.registry.budget.requests);
        let mut charge = mem::replace(&mut self.charge, empty);
        charge.set(held);
        charge
    }

    /// Takes back a charge that has served a request elsewhere.
    pub(super) fn take_back(&mut self, charge: Charge, held: u64, buffered: &impl Buffered) {
        self.charge = charge;
        self.settle(held, buffered);
        self.end_request();
        self.on_progress();
    }

    /// Returns the bytes that count in the share.
    pub(super) fn bytes(&self) -> u64 {
        self.charge.bytes()
    }

    pub(super) fn is_queued(&self) -> bool {
        self.is_queued
    }

    pub(super) fn is_exempt(&self) -> bool {
        self.charge.has_turn()
    }
}
