//! The transaction of a connection: MULTI, EXEC, DISCARD, WATCH, UNWATCH and WAITWATCH.
//!
//! The connection queues the commands after MULTI, and EXEC sends them as one. So a transaction is
//! one log entry, is forwarded and retried like any write, and has no effect if the connection is
//! lost before EXEC. A transaction without writes is one query.
//!
//! WATCH is a linearizable read of a *mark* for each key, which EXEC carries back. The mark lets
//! the store tell whether the key has changed since: see `store::watches`.

use super::arguments::{self, argument};
use crate::connection::host::Host;
use crate::connection::state::ConnectionState;
use crate::connection::transaction::{Queue, TransactionState};
use crate::connection::watch::WatchState;
use crate::log::encoded::ListWriter;
use crate::log::extension::{Marked, Question};
use crate::parsed::problem::{NOT_AN_INTEGER, Problem};
use crate::parsed::{Parsed, Typed};
use crate::resp::{Protocol, Request, Value, parse_integer};
use crate::{Command, Transaction, Watched};
use std::mem;
use std::time::Duration;

const EARLIER_ERRORS: Problem =
    Problem::new("EXECABORT Transaction discarded because of previous errors.");
const FAILED_WATCH: Problem = Problem::new(
    "EXECABORT Transaction discarded because a WATCH on this connection has failed; start it again",
);

/// The maximum number of read and watched keys in a query, which the driver answers without a
/// break. All servers apply a log entry in slices instead.
const MAX_QUERY_KEYS: usize = 10_000;

/// The bytes by which watched keys may make a transaction exceed the limit of a command. It must
/// still fit into a frame of 8 MiB, behind 1 MiB of pipelined commands.
const ROOM_FOR_WATCHES: usize = 2560 * 1024;

/// The longest wait in milliseconds.
const MAX_WAIT: i64 = 60_000;

pub(super) fn multi(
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

pub(super) fn discard(
    state: &mut ConnectionState,
    _: &Request<'_>,
    _: &dyn Host,
) -> Result<Parsed, Problem> {
    state.transaction.queue.as_ref().ok_or("ERR DISCARD without MULTI")?;
    state.transaction = TransactionState::default();
    Ok(Parsed::Reply(Value::OK))
}

/// `EXEC`, as a query if no step writes. `now` is the clock in milliseconds since 1970.
pub(super) fn exec(state: &mut ConnectionState, now: u64) -> Result<Typed, Problem> {
    let exec = take(state)?;
    let is_long = exec.keys.len() + exec.queue.keys > MAX_QUERY_KEYS;
    Ok(if exec.queue.has_writes {
        Typed::Plain(Parsed::Write(exec.into_command(now)))
    } else if is_long {
        Typed::LoggedRead(exec.into_command(now))
    } else {
        let steps = exec.queue.steps_at(now, exec.protocol).collect();
        Typed::Read(Transaction { watched: Vec::new(), steps }.into_read(exec.keys))
    })
}

/// A transaction that its connection has ended with EXEC.
pub(super) struct Exec {
    keys: Marked,
    queue: Queue,
    protocol: Protocol,
}

impl Exec {
    /// Returns the command for the log. `now` is the clock in milliseconds since 1970.
    pub(super) fn into_command(self, now: u64) -> Command {
        let mut steps = ListWriter::default();
        self.queue.steps_at(now, self.protocol).for_each(|step| steps.push(&step));
        let head = Transaction { watched: Vec::new(), steps: Vec::new() };
        head.into_write(self.keys).with_steps_at(steps, now)
    }
}

/// Ends the transaction of a connection.
pub(super) fn take(state: &mut ConnectionState) -> Result<Exec, Problem> {
    let queue = state.transaction.queue.take().ok_or("ERR EXEC without MULTI")?;
    let watches = mem::take(&mut state.transaction).watches;
    if queue.has_failed {
        return Err(EARLIER_ERRORS);
    }
    if !watches.is_complete() {
        return Err(FAILED_WATCH);
    }
    state.transaction.has_executed = true;
    let limit = state.limits.command.saturating_add(ROOM_FOR_WATCHES);
    let Watched { keys } = watches.into_watched(limit.saturating_sub(queue.steps.len()));
    Ok(Exec { keys, queue, protocol: state.protocol })
}

/// `WATCH key [key ...]`.
pub(super) fn watch(state: &mut ConnectionState, request: &Request<'_>) -> Result<Typed, Problem> {
    if state.transaction.queue.is_some() {
        return Err("ERR WATCH inside MULTI is not allowed".into());
    }
    let watches = &mut state.transaction.watches;
    let keys = arguments::keys(request, &state.limits).inspect_err(|_| watches.refuse())?;
    watches.on_request(&keys);
    Ok(Typed::Read(Question::Watch(keys)))
}

pub(super) fn unwatch(
    state: &mut ConnectionState,
    _: &Request<'_>,
    _: &dyn Host,
) -> Result<Parsed, Problem> {
    state.transaction.watches = WatchState::default();
    Ok(Parsed::Reply(Value::OK))
}

/// `WAITWATCH milliseconds`. The WATCH before it may have no reply yet.
pub(super) fn waitwatch(
    _: &mut ConnectionState,
    request: &Request<'_>,
    _: &dyn Host,
) -> Result<Typed, Problem> {
    match parse_integer(argument(request, 1)).ok_or(NOT_AN_INTEGER)? {
        time @ 1..=MAX_WAIT => {
            Ok(Typed::Plain(Parsed::Wait(Duration::from_millis(time.unsigned_abs()))))
        }
        _ => Err(format!("ERR WAITWATCH: expected 1 to {MAX_WAIT} milliseconds").into()),
    }
}

#[cfg(test)]
mod tests;
