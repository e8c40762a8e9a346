//! The transaction of a connection: MULTI, EXEC, DISCARD, WATCH and UNWATCH.
//!
//! The connection queues the commands after MULTI, and EXEC sends them as one. So a transaction is
//! one log entry, is forwarded and retried like any write, and has no effect if the connection is
//! lost before EXEC. A transaction without writes is one query.
//!
//! WATCH is a linearizable read of the store's number of changes, which EXEC carries back.

use crate::connection_state::{ConnectionState, Host};
use crate::extension::{Answer, Question};
use crate::parse::{self, Parsed, Problem};
use crate::resp::{Request, Value};
use crate::transaction_state::{Queue, TransactionState};
use crate::{Extension, Query, Reply, Transaction};
use std::mem;

const EARLIER_ERRORS: Problem =
    Problem::Borrowed("EXECABORT Transaction discarded because of previous errors.");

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

/// `EXEC`, as a query if no step writes. `now` is the clock in milliseconds since 1970.
pub(crate) fn exec(state: &mut ConnectionState, now: u64) -> Result<Parsed, Problem> {
    let transaction = take(state)?;
    if transaction.commands().next().is_some() || transaction.flushes() {
        return Ok(Parsed::Write(Extension::Transaction(transaction).at(now)));
    }
    let mut query = Query::from(Question::Transaction(transaction));
    query.set_clock(now);
    Ok(Parsed::Read(query))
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
pub(crate) fn watch(
    state: &mut ConnectionState,
    request: &Request<'_>,
    _: &dyn Host,
) -> Result<Parsed, Problem> {
    if state.transaction.queue.is_some() {
        return Err("ERR WATCH inside MULTI is not allowed".into());
    }
    state.transaction.unanswered += 1;
    Ok(Parsed::Read(Question::Watch(parse::keys(request, &state.limits)?).into()))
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

impl ConnectionState {
    /// Takes note of the store's reply to a query, and returns the reply for the client.
    ///
    /// Only a query that [is an envelope](Query::is_envelope) needs this call. The caller makes it
    /// before it parses a request behind one that was answered at once, such as MULTI or UNWATCH.
    pub fn on_reply(&mut self, query: &Query, reply: Reply) -> Reply {
        let transaction = &mut self.transaction;
        match reply.open() {
            None if query.is_envelope() => return Answer::OldVersion.into(),
            // UNWATCH may have been parsed meanwhile.
            Some(Answer::Watched(buckets, changes)) if transaction.unanswered > 0 => {
                transaction.unanswered -= 1;
                for bucket in buckets {
                    transaction.watched.entry(bucket).or_insert(changes);
                }
            }
            _ => {}
        }
        reply
    }
}

#[cfg(test)]
mod tests;
