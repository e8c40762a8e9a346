//! The requests that a connection executes alone: scripts, waits, and the commands of operators.
//!
//! A script or a wait sends batches like the client would, one at a time. Their results return here
//! instead of going to the client. The first result that is no reply ends the task with its error. So
//! nothing is sent again after `INDOUBT`.

use super::memory::NO_MEMORY;
use super::{AFTER_FAILURE, Connection, LoopContext, Pause};
use crate::clients::batch::has_failed;
use crate::clients::replies::reply_size;
use crate::operator::PendingCommand;
use crate::scripts::{Call, ScriptStep, Times};
use quorate_kv::resp::{Protocol, Value};
use quorate_kv::{MemberCommand, Query, Reply, Task, Watched};
use quorate_peers::forwarding::{RouteResult, SessionCommand, SessionReply};
use quorate_peers::socket::{Next, Stream};
use std::io;
use std::sync::Arc;
use std::time::Instant;

const WAIT_ENDED: &str = "TRYAGAIN the wait has ended early, because the connection closes or the server needs its \
                          memory; send WATCH again, and read the keys";

/// A script or a wait that is under way.
pub(super) struct RunningTask {
    kind: Kind,
    /// The time from which the request timeout of its next batch counts.
    begun: Instant,
    /// The results of its last batch.
    results: Vec<RouteResult<SessionReply<Reply>>>,
}

enum Kind {
    Script(Box<Call>),
    Wait(Wait),
}

struct Wait {
    /// `None` until the task has ended the watch of the connection.
    watched: Option<Arc<Watched>>,
    until: Instant,
    /// Whether the last check was sent after the timeout.
    is_final: bool,
}

impl RunningTask {
    pub(super) fn add_results(&mut self, results: Vec<RouteResult<SessionReply<Reply>>>) {
        self.results.extend(results);
    }

    /// Returns the end of a wait, unless its last check is under way.
    pub(super) fn deadline(&self, now: Instant) -> Option<Instant> {
        if let Kind::Wait(wait) = &self.kind {
            Some(wait.until).filter(|until| *until > now)
        } else {
            None
        }
    }

    /// Returns its memory in the share of requests, in bytes. Watched keys count as a transaction.
    pub(super) fn size(&self) -> u64 {
        let results = self.results.iter().map(reply_size).sum::<usize>() as u64;
        if let Kind::Script(call) = &self.kind { call.size() + results } else { 0 }
    }

    fn replies(&self) -> Vec<Reply> {
        let reply = |result: &RouteResult<_>| {
            if let Ok(SessionReply::Reply(reply)) = result {
                Some(Reply::clone(reply))
            } else {
                None
            }
        };
        self.results.iter().filter_map(reply).collect()
    }
}

impl<S: Stream> Connection<S> {
    /// Starts a request that runs alone. Returns a pause if the connection must wait for it.
    pub(super) fn start_task(
        &mut self,
        task: Task,
        protocol: Protocol,
        context: &LoopContext,
    ) -> Option<Pause> {
        self.protocol = protocol;
        let kind = match task {
            _ if self.has_failed => {
                self.replies(context).error(AFTER_FAILURE);
                return None;
            }
            Task::Member(command) => return self.start_operator(command, false, context),
            Task::RemoveLearner(id) => {
                return self.start_operator(MemberCommand::Remove(id), true, context);
            }
            Task::Wait(time) => {
                context.registry.counters.waiting.add(1);
                Kind::Wait(Wait { watched: None, until: context.now + time, is_final: false })
            }
            Task::Script(command) => match context.registry.server.scripts.start(command) {
                Ok(call) => Kind::Script(Box::new(call)),
                Err(reply) => {
                    self.replies(context).value(&reply, protocol);
                    return None;
                }
            },
        };
        self.task = Some(RunningTask { kind, begun: context.now, results: Vec::new() });
        Some(Pause::BatchStarted)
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

    /// Takes the next step of a task whose batch has ended. Returns `None` if the connection can go on.
    pub(super) fn advance_task(&mut self, context: &mut LoopContext) -> io::Result<Option<Next>> {
        let Some(task) = &mut self.task else { return Ok(None) };
        if let Some(failed) = task.results.iter().position(has_failed) {
            let result = task.results.swap_remove(failed);
            let protocol = self.protocol;
            self.replies(context).result(result, protocol);
            self.end_task(true, context);
            return Ok(None);
        }
        match task.kind {
            Kind::Script(_) => Ok(self.advance_script(context)),
            Kind::Wait(_) => self.advance_wait(context),
        }
    }

    fn advance_script(&mut self, context: &mut LoopContext) -> Option<Next> {
        let Some(RunningTask { kind: Kind::Script(call), .. }) = &self.task else { return None };
        if call.memory().is_some_and(|bytes| !self.admit_step(bytes, context)) {
            return self.wait_for_memory(context);
        }
        let task = self.task.as_mut()?;
        let (replies, server) = (task.replies(), &context.registry.server);
        let Kind::Script(call) = &mut task.kind else { return None };
        let times = Times {
            earliest: server.clock.now(server.store.time()).earliest,
            clock: context.unix_time,
            is_real: server.clock.manual.is_none(),
            may_retry: context.now < task.begun + context.router.timeout() / 2,
        };
        let step = call.step(&replies, times);
        if !matches!(step, ScriptStep::Again) {
            task.results.clear();
        }
        let size = match step {
            ScriptStep::Again => 0,
            ScriptStep::Done(reply) => {
                self.answer_task(&reply, context);
                0
            }
            ScriptStep::Refused(error) => {
                self.refuse_task(error, context);
                0
            }
            ScriptStep::Read(queries) => self.add_reads(queries),
            ScriptStep::Write(command) => {
                let size = command.size();
                self.batch.add_write(SessionCommand::Always(command), size);
                size
            }
        };
        // A script can take 50 ms, so other connections get their turn before the next one.
        (!self.send_for_task(size, context)).then_some(Next::Continue)
    }

    fn advance_wait(&mut self, context: &mut LoopContext) -> io::Result<Option<Next>> {
        let watched = match self.unchanged_keys(context) {
            Ok(watched) => watched,
            Err(reply) => {
                self.answer_task(&reply, context);
                return Ok(None);
            }
        };
        let Some(RunningTask { kind: Kind::Wait(wait), begun, .. }) = &mut self.task else {
            return Ok(None);
        };
        (wait.is_final, *begun) = (context.now >= wait.until, context.now);
        if !wait.is_final && context.waiters.has(self.slot) {
            // Others may need the turn of the share.
            return self.end_turn().map(|_| Some(Next::Wait));
        }
        context.waiters.remove(self.slot);
        if !self.admit_step(watched.memory() as u64, context) {
            return Ok(self.wait_for_memory(context));
        }
        let size = self.add_reads(vec![watched.query()]);
        self.send_for_task(size, context);
        Ok(None)
    }

    /// Takes the result of the last check of a wait. Returns its keys if it goes on, or else its reply.
    fn unchanged_keys(&mut self, context: &mut LoopContext) -> Result<Arc<Watched>, Value> {
        let ended = || Value::Error(WAIT_ENDED.into());
        let Some(task) = &mut self.task else { return Err(ended()) };
        let checked = task.replies().pop().as_ref().map(Reply::has_committed).transpose()?;
        task.results.clear();
        let Kind::Wait(wait) = &mut task.kind else { return Err(ended()) };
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

    /// Adds reads to the batch, and returns their size in bytes.
    fn add_reads(&mut self, queries: Vec<Query>) -> usize {
        let size = queries.iter().map(Query::size).sum();
        queries.into_iter().for_each(|query| self.batch.add_read(query));
        size
    }

    /// Starts the batch of the task, if it has one of this size. Returns whether it has.
    fn send_for_task(&mut self, size: usize, context: &mut LoopContext) -> bool {
        let Some(task) = &self.task else { return false };
        let spent = (context.now - task.begun).min(context.router.timeout());
        self.memory.on_task_batch(size as u64, self.batch.len());
        let has_started = self.start_batch(self.protocol, context);
        // All batches of a script share one request timeout.
        self.pending.iter_mut().for_each(|batch| batch.shorten(spent));
        has_started
    }

    /// Waits for memory, or ends the task if that has taken too long.
    fn wait_for_memory(&mut self, context: &mut LoopContext) -> Option<Next> {
        if !self.gives_up(context) {
            return Some(Next::Wait);
        }
        self.refuse_task(NO_MEMORY, context);
        None
    }

    fn answer_task(&mut self, reply: &Value, context: &mut LoopContext) {
        let protocol = self.protocol;
        self.replies(context).value(reply, protocol);
        self.end_task(false, context);
    }

    /// Ends a task that was not executed.
    fn refuse_task(&mut self, error: &str, context: &mut LoopContext) {
        self.replies(context).error(error);
        self.end_task(true, context);
    }

    /// Ends the task. If a script was not executed, neither are the commands behind it.
    pub(super) fn end_task(&mut self, was_not_executed: bool, context: &mut LoopContext) {
        match self.task.take().map(|task| task.kind) {
            Some(Kind::Script(_)) if was_not_executed => {
                (self.has_failed, self.socket.can_read) = (true, true)
            }
            Some(Kind::Wait(_)) => {
                context.registry.counters.waiting.subtract(1);
                context.waiters.remove(self.slot);
                let state = self.state.lock();
                self.buffers.set_transaction(state.transaction_bytes());
            }
            _ => {}
        }
        self.memory.end_wait(context.router.timeout());
        self.memory.charge.end_request();
    }
}
