//! The only way from a connection to the router, and back.
//!
//! **The promise: an attempt starts only with a reserved allowance for its replies, and with the
//! time that its first command has left.** No attempt outlasts the grace period of a stopping
//! server, so that its commands still get their replies.

use super::Caller;
use crate::clients::batch::{Outcome, StoreRequests};
use crate::clients::context::LoopContext;
use crate::clients::memory::{Grant, MemoryAccount, SMALL_REPLY};
use crate::clients::replies::{over_budget, reply_size};
use crate::state_machine::SharedStore;
use quorate_peers::forwarding::PendingBatch;
use std::ops::RangeInclusive;

/// Requests that the router has. They pause between two attempts.
pub(super) type Pending = PendingBatch<SharedStore>;

/// Starts the first attempt. `max_allowance` applies only to writes.
pub(super) fn start(
    requests: StoreRequests,
    max_allowance: Option<u64>,
    account: &mut MemoryAccount,
    caller: &impl Caller,
    context: &mut LoopContext,
) -> Pending {
    context.kept_values.note(&requests);
    let allowance =
        account.reserve_allowance(requests.are_writes(), max_allowance, caller, context);
    let mut pending =
        Pending::start_within(requests, allowance, caller.slot(), context.now, &mut context.router);
    deduct_used_time(&mut pending, account, context);
    pending
}

fn deduct_used_time(pending: &mut Pending, account: &mut MemoryAccount, context: &LoopContext) {
    let used = account.time().take_used(context.timeout());
    pending.shorten(used.max(context.time_lost_to_stop()));
}

/// Returns the results of the attempt, once it has ended.
pub(super) fn collect(
    pending: &mut Pending,
    account: &mut MemoryAccount,
    context: &mut LoopContext,
) -> Option<Vec<Outcome>> {
    let mut results = pending.advance(context.now, &mut context.router)?;
    if !pending.are_writes() {
        let bytes = results.iter().map(reply_size).sum();
        if !account.buffers().admits_reply(bytes) {
            let large = results.iter_mut().filter(|result| reply_size(result) > SMALL_REPLY);
            large.for_each(|result| *result = over_budget());
        }
    }
    account.time().set_spent(pending.time_spent(context.now, &context.router));
    Some(results)
}

/// Returns whether the last attempt has left requests for another one.
pub(super) fn is_paused(pending: &Pending) -> bool {
    pending.wanted().is_some()
}

/// Starts the next attempt, if one of these allowances is granted.
pub(super) fn resume(
    pending: &mut Pending,
    allowances: RangeInclusive<u64>,
    account: &mut MemoryAccount,
    caller: &impl Caller,
    context: &mut LoopContext,
) -> Grant {
    if context.is_out_of_time() {
        return withdraw(account, caller);
    }
    match account.reserve_rest(allowances, caller, context) {
        Grant::Granted(allowance) => {
            pending.resume_within(allowance, context.now, &mut context.router);
            deduct_used_time(pending, account, context);
            Grant::Granted(())
        }
        Grant::Queued => Grant::Queued,
        Grant::Refused => Grant::Refused,
    }
}

/// Refuses the next attempt, and ends its wait for memory.
pub(super) fn withdraw(account: &mut MemoryAccount, caller: &impl Caller) -> Grant {
    account.settle(caller);
    Grant::Refused
}
