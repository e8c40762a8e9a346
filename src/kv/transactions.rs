//! The transaction of a connection: MULTI, EXEC, DISCARD, WATCH and UNWATCH.
//!
//! The connection queues the commands after MULTI, and EXEC sends them as one. So a transaction is
//! one log entry, is forwarded and retried like any write, and has no effect if the connection is
//! lost before EXEC. A transaction without writes is one query.
//!
//! WATCH is a linearizable read of the store's number of changes, which EXEC carries back.

use crate::connection_state::{ConnectionState, Host};
use crate::parse::{self, Parsed, Problem, Typed};
use crate::request::Question;
use crate::resp::{Request, Value};
use crate::transaction_state::{Queue, TransactionState};
use crate::{Extension, Transaction};
use std::mem;

const EARLIER_ERRORS: Problem =
    Problem::new("EXECABORT Transaction discarded because of previous errors.");

pub(crate) fn multi(
    state: &mut ConnectionState,
    _: &Request<'_>,
    _: &dyn Host,
) -> Result<Parsed, Problem> {
    if state.transaction.queue.is_some() {
        return Err("ERR MULTI calls can not be nested".into());
    }
    state.transaction.queue = Some(Queue::default());
    Ok(Parsed::Reply(Value::OK))
}

pub(crate) fn discard(
    state: &mut ConnectionState,
    _: &Request<'_>,
    _: &dyn Host,
) -> Result<Parsed, Problem> {
    state.transaction.queue.as_ref().ok_or("ERR DISCARD without MULTI")?;
    state.transaction = TransactionState::default();
    Ok(Parsed::Reply(Value::OK))
}

/// `EXEC`, as a query if no step writes.
pub(crate) fn exec(state: &mut ConnectionState) -> Result<Typed, Problem> {
    let transaction = take(state)?;
    if transaction.commands().next().is_some() || transaction.flushes() {
        return Ok(Typed::Write(Extension::Transaction(transaction)));
    }
    Ok(Typed::Read(Question::Transaction(transaction)))
}

/// Ends the transaction of a connection, and returns it.
pub(crate) fn take(state: &mut ConnectionState) -> Result<Transaction, Problem> {
    let queue = state.transaction.queue.take().ok_or("ERR EXEC without MULTI")?;
    let TransactionState { watched, unanswered, .. } = mem::take(&mut state.transaction);
    if queue.has_failed {
        return Err(EARLIER_ERRORS);
    }
    state.transaction.has_executed = true;
    // A library may not look at the reply to WATCH. No bucket is unchanged since change 0.
    let watched = if unanswered > 0 { vec![(0, 0)] } else { watched.into_iter().collect() };
    let mut rest = &queue.steps[..];
    let steps = std::iter::from_fn(|| {
        let step;
        (step, rest) = postcard::take_from_bytes(rest).ok()?;
        Some(step)
    });
    Ok(Transaction { watched, steps: steps.collect() })
}

/// `WATCH key [key ...]`.
pub(crate) fn watch(state: &mut ConnectionState, request: &Request<'_>) -> Result<Typed, Problem> {
    if state.transaction.queue.is_some() {
        return Err("ERR WATCH inside MULTI is not allowed".into());
    }
    state.transaction.unanswered += 1;
    Ok(Typed::Read(Question::Watch(parse::keys(request, &state.limits)?)))
}

pub(crate) fn unwatch(
    state: &mut ConnectionState,
    _: &Request<'_>,
    _: &dyn Host,
) -> Result<Parsed, Problem> {
    state.transaction.watched.clear();
    state.transaction.unanswered = 0;
    Ok(Parsed::Reply(Value::OK))
}

#[cfg(test)]
mod tests;
