//! The commands that a connection has queued after MULTI, and the keys that it watches.

use super::watch::WatchState;
use crate::log::extension::{Question, Step};
use crate::parsed::problem::{Problem, check_length};
use crate::parsed::{Parsed, Typed, time_reply};
use crate::resp::{Protocol, Value};
use crate::{Extension, Query};

pub(crate) const NOT_ALLOWED: Problem =
    Problem::new("ERR Command not allowed inside a transaction");

/// The queued commands and the watched keys of a connection.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct TransactionState {
    /// `Some` between MULTI and EXEC or DISCARD.
    pub(crate) queue: Option<Queue>,
    pub(crate) watches: WatchState,
    /// Whether the last command was EXEC.
    pub(crate) has_executed: bool,
}

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Queue {
    /// The steps in `postcard`, so that the queue takes no more memory than its log entry.
    pub(crate) steps: Vec<u8>,
    count: usize,
    /// The number of keys of all steps.
    pub(crate) keys: usize,
    pub(crate) has_writes: bool,
    /// The positions of TIME among the steps.
    times: Vec<usize>,
    /// Whether a command was refused, so that EXEC must fail.
    pub(crate) has_failed: bool,
}

impl TransactionState {
    /// Returns the number of queued commands, if the client has sent MULTI.
    pub(crate) fn queued(&self) -> Option<usize> {
        self.queue.as_ref().map(|queue| queue.count)
    }

    /// Returns whether reads must be linearizable. A stale value could be older than a WATCH.
    pub(crate) fn needs_leader(&self) -> bool {
        self.has_executed || !self.watches.is_empty()
    }

    /// Returns the estimated memory in bytes.
    pub(crate) fn memory(&self) -> usize {
        let of_queue = |queue: &Queue| queue.steps.capacity() + size_of_val(&queue.times[..]);
        self.queue.as_ref().map_or(0, of_queue) + self.watches.memory()
    }

    /// Makes the next EXEC fail, if the client has sent MULTI.
    pub(crate) fn fail(&mut self) {
        if let Some(queue) = &mut self.queue {
            *queue = Queue { count: queue.count, has_failed: true, ..Queue::default() };
        }
    }

    /// Queues a command, or the error that EXEC will return for it. `limit` is the maximum size of
    /// the queue in bytes.
    pub(crate) fn push(
        &mut self,
        typed: Result<Typed, Problem>,
        protocol: Protocol,
        limit: usize,
    ) -> Result<(), Problem> {
        let is_time = matches!(typed, Ok(Typed::Time));
        let step = step_of(typed, protocol)?;
        let encoded = postcard::to_allocvec(&step).unwrap_or_default();
        let queue = self.queue.get_or_insert_default();
        check_length("transaction", queue.steps.len() + encoded.len(), limit)?;
        if !queue.has_failed {
            queue.steps.extend_from_slice(&encoded);
            queue.keys += step.key_count();
            queue.has_writes |= matches!(step, Step::Write(_) | Step::Flush);
            queue.times.extend(is_time.then_some(queue.count));
        }
        queue.count += 1;
        Ok(())
    }
}

impl Queue {
    /// Returns the steps for an EXEC at this time, in milliseconds since 1970.
    pub(crate) fn steps_at(&self, now: u64, protocol: Protocol) -> impl Iterator<Item = Step> {
        let mut rest = &self.steps[..];
        let steps = std::iter::from_fn(move || {
            let step;
            (step, rest) = postcard::take_from_bytes(rest).ok()?;
            Some(step)
        });
        steps.enumerate().map(move |(place, step)| match self.times.binary_search(&place) {
            Ok(_) => answered(&time_reply(now), protocol),
            Err(_) => step,
        })
    }
}

/// Converts a command to a step. The steps of a transaction have no clocks of their own.
fn step_of(typed: Result<Typed, Problem>, protocol: Protocol) -> Result<Step, Problem> {
    match typed {
        Ok(Typed::Plain(Parsed::Write(mut command))) => {
            command.set_clock(0);
            Ok(Step::Write(command))
        }
        Ok(Typed::Plain(Parsed::Read(Query::Keys(_) | Query::Scan { .. }))) => Err(NOT_ALLOWED),
        Ok(Typed::Plain(Parsed::Read(mut query))) => {
            query.set_clock(0);
            Ok(Step::Read(query))
        }
        Ok(Typed::Plain(Parsed::Reply(value))) => Ok(answered(&value, protocol)),
        Ok(Typed::Write(Extension::Flush)) => Ok(Step::Flush),
        Ok(Typed::Read(Question::Type(key))) => Ok(Step::Type(key)),
        // This reserves room for the reply, which EXEC fills in.
        Ok(Typed::Time) => Ok(answered(&time_reply(u64::MAX), protocol)),
        Ok(_) => Err(NOT_ALLOWED),
        Err(problem) if problem.aborts => Err(problem),
        Err(problem) => Ok(answered(&Value::Error(problem.text), protocol)),
    }
}

fn answered(value: &Value, protocol: Protocol) -> Step {
    let mut reply = Vec::new();
    value.write(protocol, &mut reply);
    Step::Answered(reply.into())
}
