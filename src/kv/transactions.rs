//! The transaction of a connection: MULTI, EXEC, DISCARD, WATCH and UNWATCH.
//!
//! The connection queues the commands after MULTI, and EXEC sends them as one. So a transaction is
//! one log entry, is forwarded and retried like any write, and has no effect if the connection is
//! lost before EXEC. A transaction without writes is one query.
//!
//! WATCH is a linearizable read of the store's number of changes, which EXEC carries back.

use crate::connection_state::{ConnectionState, Host};
use crate::extension::{Answer, Question, Step, encode};
use crate::limits::TooLarge;
use crate::parse::{self, Parsed, Problem};
use crate::resp::{Protocol, Request, Value};
use crate::{Extension, Query, Reply, Transaction};
use std::collections::BTreeMap;
use std::mem;

const EARLIER_ERRORS: Problem =
    Problem::Borrowed("EXECABORT Transaction discarded because of previous errors.");
pub(crate) const NOT_ALLOWED: Problem =
    Problem::Borrowed("ERR Command not allowed inside a transaction");

/// The queued commands and the watched keys of a connection.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct TransactionState {
    /// `Some` between MULTI and EXEC or DISCARD.
    queue: Option<Queue>,
    /// The buckets of the watched keys, each with the number of changes at its first WATCH.
    watched: BTreeMap<u16, u64>,
    /// The number of WATCH commands that are under way or have failed.
    unanswered: usize,
    /// Whether the last command was EXEC.
    pub(crate) has_executed: bool,
}

#[derive(Clone, PartialEq, Eq, Debug, Default)]
struct Queue {
    /// The steps in `postcard`, so that the queue takes no more memory than its log entry.
    steps: Vec<u8>,
    count: usize,
    /// Whether a command was refused, so that EXEC must fail.
    has_failed: bool,
}

impl TransactionState {
    /// Returns the number of queued commands, if the client has sent MULTI.
    pub(crate) fn queued(&self) -> Option<usize> {
        self.queue.as_ref().map(|queue| queue.count)
    }

    /// Returns whether reads must be linearizable. A stale value could be older than a WATCH.
    pub(crate) fn needs_leader(&self) -> bool {
        self.has_executed || self.unanswered > 0 || !self.watched.is_empty()
    }

    /// Makes the next EXEC fail, if the client has sent MULTI.
    pub(crate) fn fail(&mut self) {
        if let Some(queue) = &mut self.queue {
            (queue.steps, queue.has_failed) = (Vec::new(), true);
        }
    }

    /// Queues a command, or the error that EXEC will return for it. `limit` is the maximum size of
    /// the queue in bytes.
    pub(crate) fn push(
        &mut self,
        parsed: Result<Parsed, Problem>,
        protocol: Protocol,
        limit: usize,
    ) -> Result<Parsed, Problem> {
        let step = encode(&step_of(parsed, protocol)?);
        let queue = self.queue.get_or_insert_default();
        let length = queue.steps.len() + step.len();
        if length > limit {
            return Err(TooLarge { what: "transaction", length, limit }.to_string().into());
        }
        if !queue.has_failed {
            queue.steps.extend_from_slice(&step);
        }
        queue.count += 1;
        Ok(Parsed::Reply(Value::Simple("QUEUED".into())))
    }
}

/// Converts a command to a step. The steps of a transaction have no clocks of their own.
fn step_of(parsed: Result<Parsed, Problem>, protocol: Protocol) -> Result<Step, Problem> {
    let value = match parsed {
        Ok(Parsed::Write(mut command)) => {
            command.set_clock(0);
            return match command.extension() {
                None => Ok(Step::Write(command)),
                Some(Extension::Flush) => Ok(Step::Flush),
                Some(_) => Err(NOT_ALLOWED),
            };
        }
        Ok(Parsed::Read(mut query)) => {
            query.set_clock(0);
            return match (query.open(), query) {
                (Some(Question::Type(key)), _) => Ok(Step::Type(key)),
                (_, Query::Keys(_) | Query::Scan { .. }) => Err(NOT_ALLOWED),
                (_, query) => Ok(Step::Read(query)),
            };
        }
        Ok(Parsed::Reply(value)) => value,
        Ok(_) => return Err(NOT_ALLOWED),
        Err(problem) if is_found_when_queued(&problem) => return Err(problem),
        Err(problem) => Value::Error(problem),
    };
    let mut reply = Vec::new();
    value.write(protocol, &mut reply);
    Ok(Step::Answered(reply.into()))
}

/// Returns whether an error discards the whole transaction. Redis looks up subcommands and their
/// arities when it queues them, and reads the arguments only during EXEC.
fn is_found_when_queued(problem: &str) -> bool {
    let is_arity = problem.starts_with("ERR wrong number of arguments") && problem.contains('|');
    is_arity || problem.starts_with("ERR unknown subcommand") || TooLarge::describes(problem)
}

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
