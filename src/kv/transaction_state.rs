//! The commands that a connection has queued after MULTI, and the keys that it watches.

use crate::parse::{Parsed, Problem, Typed, check_length};
use crate::request::{Answer, Question, Step};
use crate::resp::{Protocol, Value};
use crate::{Extension, Query};
use std::collections::BTreeMap;

pub(crate) const NOT_ALLOWED: Problem =
    Problem::new("ERR Command not allowed inside a transaction");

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
        typed: Result<Typed, Problem>,
        protocol: Protocol,
        limit: usize,
    ) -> Result<(), Problem> {
        let step = postcard::to_allocvec(&step_of(typed, protocol)?).unwrap_or_default();
        let queue = self.queue.get_or_insert_default();
        check_length("transaction", queue.steps.len() + step.len(), limit)?;
        if !queue.has_failed {
            queue.steps.extend_from_slice(&step);
        }
        queue.count += 1;
        Ok(())
    }

    /// Takes note of the answer to a WATCH.
    pub(crate) fn on_watched(&mut self, answer: Answer) {
        // UNWATCH may have been parsed meanwhile.
        if let Answer::Watched(buckets, changes) = answer
            && self.unanswered > 0
        {
            self.unanswered -= 1;
            for bucket in buckets {
                self.watched.entry(bucket).or_insert(changes);
            }
        }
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
