//! The commands that a connection has queued after MULTI, and the keys that it watches.

use crate::extension::{Question, Step, encode};
use crate::limits::TooLarge;
use crate::parse::{Parsed, Problem};
use crate::resp::{Protocol, Value};
use crate::{Extension, Query};
use std::collections::BTreeMap;

pub(crate) const NOT_ALLOWED: Problem =
    Problem::Borrowed("ERR Command not allowed inside a transaction");

/// The queued commands and the watched keys of a connection.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct TransactionState {
    /// `Some` between MULTI and EXEC or DISCARD.
    pub(crate) queue: Option<Queue>,
    /// The buckets of the watched keys, each with the number of changes at its first WATCH.
    pub(crate) watched: BTreeMap<u16, u64>,
    /// The number of WATCH commands that are under way or have failed.
    pub(crate) unanswered: usize,
    /// Whether the last command was EXEC.
    pub(crate) has_executed: bool,
}

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Queue {
    /// The steps in `postcard`, so that the queue takes no more memory than its log entry.
    pub(crate) steps: Vec<u8>,
    count: usize,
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
