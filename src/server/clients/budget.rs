//! Bounds the memory that all clients together hold between their commands.
//!
//! Backlogs, open transactions and unread replies share one budget. A transaction that does not
//! fit fails: if it waited, two of them could wait for each other.

use quorate_kv::ConnectionState;
use std::mem;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

/// The default size of the budget, in bytes.
const DEFAULT_LIMIT: usize = 256 * 1024 * 1024;
/// The size up to which a transaction always fits, in bytes. So no client can block all locks.
const SMALL_TRANSACTION: usize = 4 * 1024;
/// The size up to which replies always fit, in bytes.
pub(super) const SMALL_REPLY: usize = 64 * 1024;

/// The memory of all clients of a server, in bytes.
pub(crate) struct ClientBudget {
    limit: AtomicUsize,
    /// Backlogs and transactions.
    pub(super) input: AtomicUsize,
    replies: AtomicUsize,
}

impl Default for ClientBudget {
    fn default() -> ClientBudget {
        ClientBudget { limit: DEFAULT_LIMIT.into(), input: 0.into(), replies: 0.into() }
    }
}

impl ClientBudget {
    pub(crate) fn limit(&self) -> usize {
        self.limit.load(Ordering::Relaxed)
    }

    pub(crate) fn set_limit(&self, bytes: usize) {
        self.limit.store(bytes, Ordering::Relaxed);
    }

    pub(crate) fn used(&self) -> usize {
        self.input.load(Ordering::Relaxed) + self.replies.load(Ordering::Relaxed)
    }
}

/// The bytes of one connection's transaction and replies. Dropping it returns them to the budget.
pub(super) struct Share {
    budget: Arc<ClientBudget>,
    transaction: usize,
    replies: usize,
}

impl Share {
    pub(super) fn new(budget: Arc<ClientBudget>) -> Share {
        Share { budget, transaction: 0, replies: 0 }
    }

    /// Returns whether the connection may buffer more input. Its own replies do not count, because
    /// its client may read them only after it has sent everything. Threads ask concurrently, so
    /// each can exceed the limit once.
    pub(super) fn has_room(&self) -> bool {
        self.budget.used() - self.replies < self.budget.limit()
    }

    /// Returns whether a read may have a reply of this size. A large one is refused only if the
    /// replies of other clients alone fill the budget.
    pub(super) fn admits_reply(&self, bytes: usize) -> bool {
        bytes <= SMALL_REPLY
            || self.budget.replies.load(Ordering::Relaxed) - self.replies < self.budget.limit()
    }

    /// Counts a transaction after a command. If it has grown beyond the budget, drops it and
    /// returns `false`.
    pub(super) fn admit_transaction(&mut self, state: &mut ConnectionState) -> bool {
        let before = self.transaction;
        self.set_transaction(state.transaction_bytes());
        let fits = self.transaction <= before.max(SMALL_TRANSACTION) || self.has_room();
        if !fits {
            state.drop_transaction();
            self.set_transaction(state.transaction_bytes());
        }
        fits
    }

    pub(super) fn set_transaction(&mut self, bytes: usize) {
        replace_part(&self.budget.input, &mut self.transaction, bytes);
    }

    pub(super) fn set_replies(&mut self, bytes: usize) {
        replace_part(&self.budget.replies, &mut self.replies, bytes);
    }
}

impl Drop for Share {
    fn drop(&mut self) {
        self.set_transaction(0);
        self.set_replies(0);
    }
}

/// Changes one part of a sum. The addition wraps, so it can subtract too.
fn replace_part(sum: &AtomicUsize, part: &mut usize, bytes: usize) {
    if bytes != *part {
        sum.fetch_add(bytes.wrapping_sub(mem::replace(part, bytes)), Ordering::Relaxed);
    }
}
