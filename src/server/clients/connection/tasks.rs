//! The requests that a connection executes alone: waits, and the commands of operators.
//!
//! A wait sends reads like the client would, one at a time. Their results return here instead of
//! going to the client. A result that is no reply ends the wait with its error.

use super::{AFTER_FAILURE, Connection, LoopContext, Pause};
use crate::error_texts::NO_MEMORY;
use crate::operator::PendingCommand;
use quorate_kv::resp::{Protocol, Value};
use quorate_kv::{MemberCommand, Reply, Task, Watched};
use quorate_peers::forwarding::{RouteResult, SessionReply};
use quorate_peers::socket::{Next, Stream};
use std::io;
use std::sync::Arc;
use std::time::Instant;

const WAIT_ENDED: &str = "TRYAGAIN the wait has ended early, because the connection closes or the server needs its \
                          memory; send WATCH again, and read the keys";

/// A WAITWATCH that is under way.
pub(super) struct RunningWait {
    /// `None` until the wait has ended the watch of the connection.
    watched: Option<Arc<Watched>>,
    until: Instant,
    /// Whether the last check was sent after the timeout.
    is_final: bool,
    /// The result of the last check.
    result: Option<RouteResult<SessionReply<Reply>>>,
}

impl RunningWait {
    pub(super) fn add_results(&mut self, mut results: Vec<RouteResult<SessionReply<Reply>>>) {
        self.result = results.pop();
    }

    /// Returns the end of the wait, unless its last check is under way.
    pub(super) fn deadline(&self, now: Instant) -> Option<Instant> {
        Some(self.until).filter(|until| *until > now)
    }
}

impl<S: Stream> Connection<S> {
    /// Starts a request with several steps. Returns a pause if the connection must wait for it.
    pub(super) fn start_task(
        &mut self,
        task: Task,
        protocol: Protocol,
        context: &LoopContext,
    ) -> Option<Pause> {
        self.protocol = protocol;
        match task {
            Task::Script(command) => {
                self.batch.add_script(command);
                None
            }
            _ if self.has_failed => {
                self.replies(context).error(AFTER_FAILURE);
                None
            }
            Task::Member(command) => self.start_operator(command, false, context),
            Task::RemoveLearner(id) => {
                self.start_operator(MemberCommand::Remove(id), true, context)
            }
            Task::Wait(time) => {
                context.registry.counters.waiting.add(1);
                let until = context.now + time;
                self.task =
                    Some(RunningWait { watched: None, until, is_final: false, result: None });
                Some(Pause::BatchStarted)
            }
        }
    }

    fn start_operator(
        &mut self,
        command: MemberCommand,
        if_learner: bool,
        context: &LoopContext,
    ) -> Option<Pause> {
        let wake = context.router.waker(self.slot);
        self.operator = Some(PendingCommand::start(&context.registry, command, if_learner, wake));
        Some(Pause::BatchStarted)
    }

    /// Takes the next step of a wait whose batch has ended. Returns `None` if the connection can go on.
    pub(super) fn advance_task(&mut self, context: &mut LoopContext) -> io::Result<Option<Next>> {
        let check = match self.task.as_mut().and_then(|wait| wait.result.take()) {
            None => None,
            Some(Ok(SessionReply::Reply(reply))) => Some(reply),
            Some(failure) => {
                let protocol = self.protocol;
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

        let Some(wait) = &mut self.task else { return Ok(None) };
        wait.is_final = context.now >= wait.until;
        if !wait.is_final && context.waiters.has(self.slot) {
            // Others may need the turn of the share.
            return self.end_turn().map(|_| Some(Next::Wait));
        }
        context.waiters.remove(self.slot);

        if self.admit_step(watched.memory() as u64, context) {
            let query = watched.query();
            self.memory.on_task_batch(query.size() as u64);
            self.batch.add_read(query);
            self.start_batch(self.protocol, context);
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
        let Some(wait) = &mut self.task else { return Err(ended()) };
        let checked = check.map(Reply::has_committed).transpose()?;
        let (watched, is_new) = match (&wait.watched, checked) {
            (_, Some(false)) => return Err(Value::Integer(1)),
            (_, Some(true)) if wait.is_final => return Err(Value::Integer(0)),
            (Some(watched), _) => (Arc::clone(watched), false),
            // Only now do all earlier commands have their replies.
            (None, _) => {
                let watched = self.state.lock().end_watch()?;
                self.buffers.set_transaction(watched.memory());
                (Arc::clone(wait.watched.insert(Arc::new(watched))), true)
            }
        };
        // The budget takes the memory of a transaction back by resetting its size.
        if self.is_ended || self.socket.is_ending() || self.buffers.transaction() < watched.memory()
        {
            return Err(ended());
        }
        if is_new || checked.is_some() {
            context.waiters.add(self.slot, Arc::clone(&watched), context.now);
        }
        Ok(watched)
    }

    fn answer_task(&mut self, reply: &Value, context: &mut LoopContext) {
        let protocol = self.protocol;
        self.replies(context).value(reply, protocol);
        self.end_task(context);
    }

    /// Ends the wait, if there is one.
    pub(super) fn end_task(&mut self, context: &mut LoopContext) {
        if self.task.take().is_some() {
            context.registry.counters.waiting.subtract(1);
            context.waiters.remove(self.slot);
            self.buffers.set_transaction(self.state.lock().transaction_bytes());
        }
        self.memory.end_wait(context.router.timeout());
        self.memory.charge.end_request();
    }
}
