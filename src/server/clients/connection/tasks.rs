//! The requests that a connection executes alone: waits, and the commands of operators.
//!
//! A wait sends reads like the client would, one at a time. Their results return here instead of
//! going to the client. A result that is no reply ends the wait with its error.

use super::running::{Running, RunningWait};
use super::{Connection, LoopContext};
use crate::clients::pipeline::Solo;
use crate::error_texts::NO_MEMORY;
use crate::operator::PendingCommand;
use quorate_kv::resp::Value;
use quorate_kv::{Reply, Watched};
use quorate_peers::forwarding::{Requests, SessionReply};
use quorate_peers::socket::{Next, Stream};
use std::io;
use std::sync::Arc;

const WAIT_ENDED: &str = "TRYAGAIN the wait has ended early, because the connection closes or the server needs its \
                          memory; send WATCH again, and read the keys";

impl<S: Stream> Connection<S> {
    /// Starts a request with several steps.
    pub(super) fn start_task(&mut self, task: Solo, context: &LoopContext) {
        self.running = match task {
            Solo::Operator { command, if_learner } => {
                let wake = context.router.waker(self.slot);
                let pending = PendingCommand::start(&context.registry, command, if_learner, wake);
                Running::Operator(pending)
            }
            Solo::Wait(time) => {
                context.registry.counters.waiting.add(1);
                let until = context.now + time;
                Running::Wait(RunningWait {
                    watched: None,
                    until,
                    check: None,
                    is_final: false,
                    result: None,
                })
            }
        };
    }

    /// Writes the reply to an operator. Returns `false` until it has arrived.
    pub(super) fn finish_operator(&mut self, context: &LoopContext) -> bool {
        let Running::Operator(pending) = &self.running else { return true };
        let Some(reply) = pending.take() else { return false };
        self.write_value(&reply, context);
        self.pipeline.on_answered(1);
        self.running = Running::Nothing;
        true
    }

    /// Takes the next step of a wait whose batch has ended. Returns `None` if the connection can go on.
    pub(super) fn advance_task(&mut self, context: &mut LoopContext) -> io::Result<Option<Next>> {
        let Running::Wait(wait) = &mut self.running else { return Ok(None) };
        let check = match wait.result.take() {
            None => None,
            Some(Ok(SessionReply::Reply(reply))) => Some(reply),
            Some(failure) => {
                let protocol = self.pipeline.protocol();
                self.replies(context).result(failure, protocol);
                self.end_task(context);
                return Ok(None);
            }
        };
        let watched = match self.unchanged_keys(check.as_ref(), context) {
            Ok(watched) => watched,
            Err(reply) => {
                self.answer_task(&reply, context);
                return Ok(None);
            }
        };

        let Running::Wait(wait) = &mut self.running else { return Ok(None) };
        wait.is_final = context.now >= wait.until;
        if !wait.is_final && context.waiters.has(self.slot) {
            // Others may need the turn of the share.
            return self.end_turn().map(|_| Some(Next::Wait));
        }
        context.waiters.remove(self.slot);

        if self.admit_step(watched.memory() as u64, context) {
            let query = watched.query();
            self.memory.on_task_batch(query.size() as u64);
            let check = self.send(Requests::Reads(vec![query]), context);
            if let Running::Wait(wait) = &mut self.running {
                wait.check = Some(check);
            }
        } else if self.gives_up(context) {
            self.answer_task(&Value::Error(NO_MEMORY.into()), context);
        } else {
            return Ok(Some(Next::Wait));
        }
        Ok(None)
    }

    /// Judges the last check of a wait. Returns its keys if it goes on, or else its reply.
    fn unchanged_keys(
        &mut self,
        check: Option<&Reply>,
        context: &mut LoopContext,
    ) -> Result<Arc<Watched>, Value> {
        let ended = || Value::Error(WAIT_ENDED.into());
        let Running::Wait(wait) = &mut self.running else { return Err(ended()) };
        let checked = check.map(Reply::has_committed).transpose()?;
        let (watched, is_new) = match (&wait.watched, checked) {
            (_, Some(false)) => return Err(Value::Integer(1)),
            (_, Some(true)) if wait.is_final => return Err(Value::Integer(0)),
            (Some(watched), _) => (Arc::clone(watched), false),
            // Only now do all earlier commands have their replies.
            (None, _) => {
                let watched = self.state.lock().end_watch()?;
                self.memory.buffers.set_transaction(watched.memory());
                (Arc::clone(wait.watched.insert(Arc::new(watched))), true)
            }
        };
        // The budget takes the memory of a transaction back by resetting its size.
        if self.transport.is_ended
            || self.transport.socket.is_ending()
            || self.memory.buffers.transaction() < watched.memory()
        {
            return Err(ended());
        }
        if is_new || checked.is_some() {
            context.waiters.add(self.slot, Arc::clone(&watched), context.now);
        }
        Ok(watched)
    }

    fn answer_task(&mut self, reply: &Value, context: &mut LoopContext) {
        self.write_value(reply, context);
        self.end_task(context);
    }

    /// Ends the wait, if there is one.
    pub(super) fn end_task(&mut self, context: &mut LoopContext) {
        if let Running::Wait(_) = self.running {
            self.running = Running::Nothing;
            self.pipeline.on_answered(1);
            context.registry.counters.waiting.subtract(1);
            context.waiters.remove(self.slot);
            self.memory.buffers.set_transaction(self.state.lock().transaction_bytes());
        }
        self.memory.end_wait(context.router.timeout());
        self.memory.charge.end_request();
    }
}
