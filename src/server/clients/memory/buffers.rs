//! One connection's part of the [budget](crate::clients::budget) for what clients keep between
//! their requests.
//!
//! **The promise: a small transaction and a small reply always fit.** A larger transaction and a
//! backlog are *loans*, which the connection repays when a snapshot needs the memory.

use super::RECHECK;
use super::backlog::Backlog;
use crate::clients::batch::Outcome;
use crate::clients::budget::ClientBudget;
use crate::clients::replies::reply_size;
use quorate_kv::ConnectionState;
use quorate_runtime::sync::Gauge;
use std::mem;
use std::sync::Arc;
use std::time::Instant;

/// The size up to which a transaction always fits, in bytes. So no client can block all locks.
const SMALL_TRANSACTION: usize = 4 * 1024;
/// The size up to which replies always fit, in bytes.
pub(crate) const SMALL_REPLY: usize = 64 * 1024;
/// The unread bytes at which a client gets no more replies while memory is short.
const CROWDED_OUTPUT: usize = 4096;

/// The bytes of one connection's transaction and replies. Dropping it returns them to the budget.
pub(crate) struct Buffers {
    budget: Arc<ClientBudget>,
    transaction: usize,
    replies: usize,
    output_limit: usize,
}

impl Buffers {
    pub(super) fn new(budget: Arc<ClientBudget>, max_output: usize) -> Buffers {
        Buffers { budget, transaction: 0, replies: 0, output_limit: max_output }
    }

    /// Returns the number of unread bytes at which the client gets no more replies.
    pub(crate) fn output_limit(&self) -> usize {
        self.output_limit
    }

    /// Adapts that limit to the memory that is free now.
    pub(super) fn adapt_output_limit(&mut self, max_output: usize) {
        self.output_limit = if self.budget.requests.is_crowded() {
            max_output.min(CROWDED_OUTPUT)
        } else if self.has_room() {
            max_output
        } else {
            max_output.min(SMALL_REPLY)
        };
    }

    /// Returns whether the connection may buffer more input. Its own replies do not count, because
    /// its client may read them only after it has sent everything. Threads ask concurrently, so
    /// each can exceed the limit once.
    pub(crate) fn has_room(&self) -> bool {
        let budget = &self.budget;
        budget.used() - self.replies < budget.limit()
            && budget.input_share().is_none_or(|share| budget.input() < share)
    }

    /// Returns whether a read may have a reply of this size. A large one is refused only if the
    /// replies of other clients alone fill the budget.
    pub(crate) fn admits_reply(&self, bytes: usize) -> bool {
        bytes <= SMALL_REPLY
            || self.budget.replies.get() as usize - self.replies < self.budget.limit()
    }

    /// Counts a transaction after a command. If it has grown beyond the budget, drops it and
    /// returns `false`.
    pub(crate) fn admit_transaction(&mut self, state: &mut ConnectionState) -> bool {
        let before = self.transaction;
        self.set_transaction(state.transaction_bytes());
        let fits = self.transaction <= before.max(SMALL_TRANSACTION) || self.has_room();
        if !fits {
            self.drop_transaction(state);
        }
        fits
    }

    /// Frees the memory of the transaction, whose `EXEC` will fail.
    pub(crate) fn drop_transaction(&mut self, state: &mut ConnectionState) {
        state.drop_transaction();
        self.set_transaction(state.transaction_bytes());
    }

    /// Returns the memory of the transaction.
    pub(crate) fn transaction(&self) -> usize {
        self.transaction
    }

    pub(crate) fn set_transaction(&mut self, bytes: usize) {
        replace_part(&self.budget.input, &mut self.transaction, bytes);
    }

    /// Counts the unread replies: the bytes that are encoded, and the results that are not.
    pub(crate) fn set_replies(&mut self, encoded: usize, results: &[Outcome]) {
        let bytes = encoded + results.iter().map(reply_size).sum::<usize>();
        replace_part(&self.budget.replies, &mut self.replies, bytes);
    }

    /// Returns whether the connection has a loan whose memory a snapshot needs.
    pub(crate) fn must_repay(&self, backlog: &Backlog) -> bool {
        self.has_loan(backlog) && self.budget.is_overdrawn()
    }

    /// Returns the time at which it must ask that again.
    pub(crate) fn loan_deadline(&self, backlog: &Backlog, now: Instant) -> Option<Instant> {
        let may_lose_loan = self.has_loan(backlog) && self.budget.input_share().is_some();
        may_lose_loan.then(|| now + RECHECK)
    }

    fn has_loan(&self, backlog: &Backlog) -> bool {
        !backlog.is_empty() || self.has_large_transaction()
    }

    pub(crate) fn has_large_transaction(&self) -> bool {
        self.transaction > SMALL_TRANSACTION
    }
}

impl Drop for Buffers {
    fn drop(&mut self) {
        self.set_transaction(0);
        self.set_replies(0, &[]);
    }
}

/// Changes one part of a sum.
fn replace_part(sum: &Gauge, part: &mut usize, bytes: usize) {
    let before = mem::replace(part, bytes);
    if bytes > before {
        sum.add((bytes - before) as u64);
    } else if bytes < before {
        sum.subtract((before - bytes) as u64);
    }
}
