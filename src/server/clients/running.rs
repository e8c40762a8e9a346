//! The work that a connection has started. This module knows no socket and no parser.
//!
//! **The promise: a connection executes one thing at a time, and all that this holds elsewhere is
//! released when it ends.**
//!
//! | work | executed by | pauses |
//! |---|---|---|
//! | `StoreBatch` | the router, in one `attempt` or several | if its replies exceed the allowance |
//! | `RunningWait` | the router, with one read for each check | between its checks |
//! | `ScriptBatch` | the queue of scripts | after its first replies |
//! | the command of an operator | the module `operator` | never |
//!
//! Work is *started*, and its results are *collected*. If it pauses, it is *resumed* once the
//! client has room for more replies.

mod attempt;
mod script_batch;
mod store_batch;
mod wait;

use crate::clients::batch::Batch;
use crate::clients::context::LoopContext;
use crate::clients::memory::{Buffered, MemoryAccount};
use crate::clients::mixed_batches::{BatchRoom, Demand};
use crate::clients::pipeline::{Pipeline, Solo};
use crate::clients::replies::ReplyWriter;
use crate::clients::waiting_line::Ticket;
use crate::operator::PendingCommand;
use attempt::Pending;
use quorate_kv::ConnectionState;
use quorate_runtime::sync::Mutex;
use script_batch::ScriptBatch;
use std::io;
use std::sync::Arc;
use std::time::Instant;
use store_batch::StoreBatch;
use wait::RunningWait;

/// All that running work knows about its client.
pub(super) trait Caller: Buffered {
    /// Returns the number under which the event loop wakes the connection.
    fn slot(&self) -> usize;

    /// Returns the writer of the next reply.
    fn replies<'a>(&'a mut self, context: &'a LoopContext) -> ReplyWriter<'a>;

    /// Notes that a command has failed. Input that is still unread belongs to its pipeline, too.
    fn on_failure(&mut self);

    /// Returns whether the input ends after the bytes that have arrived.
    fn is_leaving(&self) -> bool;
}

/// What a step of the work has achieved.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Step {
    /// The work waits for results, or for memory.
    Blocked,
    /// A wait needs nothing until its next check.
    Asleep,
    /// The work is ready for its next step.
    Advanced,
    Ended,
}

/// The executor of one connection.
pub(super) struct Running {
    work: Work,
    /// It outlives its work, because it keeps what the queue has learned about the connection.
    scripts: ScriptBatch,
    /// The position of the last batch in the line for admission, which its next part takes again.
    ticket: Option<Ticket>,
    /// The results of `WATCH` and the waits change it.
    state: Arc<Mutex<ConnectionState>>,
}

enum Work {
    Nothing,
    Store(StoreBatch),
    Wait(RunningWait),
    Scripts,
    Operator(PendingCommand),
}

impl Running {
    pub(super) fn new(state: Arc<Mutex<ConnectionState>>) -> Running {
        Running { work: Work::Nothing, scripts: ScriptBatch::default(), ticket: None, state }
    }

    /// Starts the batch that the pipeline has collected. Returns `false` if there is none.
    pub(super) fn start_batch(
        &mut self,
        pipeline: &mut Pipeline,
        account: &mut MemoryAccount,
        caller: &mut impl Caller,
        context: &mut LoopContext,
    ) -> bool {
        let mut room = None;
        let batch = pipeline.start(|demand| {
            let room = room.get_or_insert_with(|| context.registry.mixed_batches.room());
            let is_admitted = room.admit(demand, self.ticket, store_batch::store_use(context));
            if is_admitted && let Demand::MixedRest(load) = demand {
                account.reserve_replies(load.mixed.requests, caller);
            }
            is_admitted
        });
        self.ticket = room.as_ref().and_then(BatchRoom::ticket);

        match batch {
            None => return false,
            Some(Batch::Store(requests)) => {
                let batch = StoreBatch::start(requests, room, pipeline, account, caller, context);
                self.work = Work::Store(batch);
            }
            Some(Batch::Scripts(commands)) => {
                self.work = Work::Scripts;
                let step = self.scripts.start(commands, pipeline, account, caller, context);
                self.conclude(step);
            }
        }
        true
    }

    /// Starts a command that runs alone.
    pub(super) fn start_solo(&mut self, solo: Solo, caller: &impl Caller, context: &LoopContext) {
        self.work = match solo {
            Solo::Operator { command, if_learner } => {
                let wake = context.waker(caller.slot());
                Work::Operator(PendingCommand::start(&context.registry, command, if_learner, wake))
            }
            Solo::Wait(time) => Work::Wait(RunningWait::start(
                time,
                caller.slot(),
                Arc::clone(&self.state),
                context,
            )),
        };
    }

    /// Takes the results that have arrived. The work is blocked until it ends or pauses.
    ///
    /// # Errors
    /// The queue has lost the scripts in a panic, so their outcome is unknown.
    pub(super) fn collect(
        &mut self,
        pipeline: &mut Pipeline,
        account: &mut MemoryAccount,
        caller: &mut impl Caller,
        context: &mut LoopContext,
    ) -> io::Result<Step> {
        let step = match &mut self.work {
            Work::Nothing => return Ok(Step::Ended),
            Work::Store(batch) => batch.collect(&self.state, pipeline, account, caller, context),
            Work::Wait(wait) => wait.collect(account, context),
            Work::Scripts => self.scripts.collect(pipeline, account, caller, context)?,
            Work::Operator(pending) => {
                let Some(reply) = pending.take() else { return Ok(Step::Blocked) };
                caller.replies(context).value(&reply, pipeline.protocol());
                pipeline.on_answered(1);
                Step::Ended
            }
        };
        Ok(self.conclude(step))
    }

    /// Takes the next step of work that pauses.
    pub(super) fn resume(
        &mut self,
        pipeline: &mut Pipeline,
        account: &mut MemoryAccount,
        caller: &mut impl Caller,
        context: &mut LoopContext,
    ) -> Step {
        let step = match &mut self.work {
            Work::Nothing => Step::Ended,
            Work::Store(batch) => batch.resume(&self.state, pipeline, account, caller, context),
            Work::Wait(wait) => wait.resume(pipeline, account, caller, context),
            Work::Scripts => self.scripts.submit(pipeline, account, caller, context),
            Work::Operator(_) => Step::Blocked,
        };
        self.conclude(step)
    }

    /// Drops the work if this step has ended it.
    fn conclude(&mut self, step: Step) -> Step {
        if step == Step::Ended {
            self.work = Work::Nothing;
        }
        step
    }

    /// Releases all that the thread keeps for the work of a connection that closes.
    pub(super) fn cancel(&mut self, account: &mut MemoryAccount, context: &mut LoopContext) {
        match &mut self.work {
            Work::Store(batch) => batch.cancel(context),
            Work::Wait(wait) => wait.end(account, context),
            Work::Nothing | Work::Scripts | Work::Operator(_) => {}
        }
    }

    pub(super) fn is_idle(&self) -> bool {
        matches!(self.work, Work::Nothing)
    }

    /// Returns whether no command is under way. Scripts that pause continue as a new batch.
    pub(super) fn is_between_batches(&self) -> bool {
        match self.work {
            Work::Nothing => true,
            Work::Scripts => !self.scripts.is_submitted(),
            Work::Store(_) | Work::Wait(_) | Work::Operator(_) => false,
        }
    }

    /// Returns whether the router is executing an attempt.
    pub(super) fn has_attempt(&self) -> bool {
        self.attempt_deadline().is_some()
    }

    /// Returns the time at which that attempt needs a visit.
    pub(super) fn attempt_deadline(&self) -> Option<Instant> {
        self.pending().filter(|pending| !attempt::is_paused(pending)).map(Pending::deadline)
    }

    fn pending(&self) -> Option<&Pending> {
        match &self.work {
            Work::Store(batch) => Some(batch.current()),
            Work::Wait(wait) => wait.check(),
            Work::Nothing | Work::Scripts | Work::Operator(_) => None,
        }
    }

    /// Returns the time at which work that pauses needs a visit.
    pub(super) fn pause_deadline(&self, now: Instant) -> Option<Instant> {
        match &self.work {
            Work::Wait(wait) => wait.deadline(now),
            Work::Nothing | Work::Store(_) | Work::Scripts | Work::Operator(_) => None,
        }
    }
}
