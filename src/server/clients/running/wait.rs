//! A `WAITWATCH` that is under way.
//!
//! **The promise: only a linearizable read decides a wait.** It ends with 1 if such a *check* finds
//! a change, and with 0 if a check that was sent after the timeout finds none. A stop of the server
//! voids the watch, so it also gives 1, which only tells the client to read again. Every other end is
//! an error, and comes within one request timeout after the timeout of the wait.
//!
//! Between its checks, the wait sleeps until the [waiters](crate::clients::waiters) of its thread
//! call for the next one.

use super::attempt::{self, Pending};
use super::{Caller, Step};
use crate::clients::batch::Outcome;
use crate::clients::context::LoopContext;
use crate::clients::memory::{Buffers, Grant, MemoryAccount};
use crate::clients::pipeline::Pipeline;
use crate::error_texts::NO_MEMORY;
use quorate_kv::resp::Value;
use quorate_kv::{ConnectionState, Reply, Watched};
use quorate_peers::forwarding::{Requests, SessionReply};
use quorate_runtime::sync::Mutex;
use std::sync::Arc;
use std::time::{Duration, Instant};

const WAIT_ENDED: &str = "TRYAGAIN the wait has ended early, because the connection closes or the \
                          server needs its memory; send WATCH again, and read the keys";

/// The keys of a wait, and its latest check.
pub(super) struct RunningWait {
    slot: usize,
    state: Arc<Mutex<ConnectionState>>,
    /// `None` until the wait has ended the watch of the connection.
    watched: Option<Arc<Watched>>,
    until: Instant,
    /// The check that is being executed.
    check: Option<Pending>,
    /// Whether the last check was sent after the timeout.
    is_final: bool,
    /// The result of the last check, until it is judged.
    result: Option<Outcome>,
}

impl RunningWait {
    pub(super) fn start(
        time: Duration,
        slot: usize,
        state: Arc<Mutex<ConnectionState>>,
        context: &LoopContext,
    ) -> RunningWait {
        context.registry.counters.waiting.add(1);
        let until = context.now + time;
        RunningWait {
            slot,
            state,
            watched: None,
            until,
            check: None,
            is_final: false,
            result: None,
        }
    }

    /// Takes the result of the check, if it has arrived.
    pub(super) fn collect(
        &mut self,
        account: &mut MemoryAccount,
        context: &mut LoopContext,
    ) -> Step {
        let sent = self.check.as_mut().filter(|check| !attempt::is_paused(check));
        let Some(check) = sent else { return Step::Advanced };
        let Some(results) = attempt::collect(check, account, context) else { return Step::Blocked };
        self.on_results(results, account);
        Step::Advanced
    }

    fn on_results(&mut self, mut results: Vec<Outcome>, account: &mut MemoryAccount) {
        let is_paused = self.check.as_ref().is_some_and(attempt::is_paused);
        account.on_checked(&results, is_paused);
        self.result = results.pop();
        if !is_paused {
            self.check = None;
            account.on_reply();
        }
    }

    /// Takes the next step, and writes the reply if that ends the wait.
    pub(super) fn resume(
        &mut self,
        pipeline: &mut Pipeline,
        account: &mut MemoryAccount,
        caller: &mut impl Caller,
        context: &mut LoopContext,
    ) -> Step {
        if let Some(check) = &mut self.check {
            let Some(allowances) = check.allowances() else { return Step::Advanced };
            match attempt::resume(check, allowances, account, caller, context) {
                Grant::Granted(()) => {}
                Grant::Queued => return Step::Blocked,
                Grant::Refused => {
                    let results = check.give_up(&mut context.router);
                    self.on_results(results, account);
                }
            }
            return Step::Advanced;
        }

        let last_check = match self.result.take() {
            None => None,
            Some(Ok(SessionReply::Reply(reply))) => Some(reply),
            Some(failure) => {
                caller.replies(context).result(failure, pipeline.protocol());
                return self.on_answered(pipeline, account, context);
            }
        };
        match self.sleep_or_check(last_check.as_ref(), account, caller, context) {
            Ok(step) => step,
            Err(reply) => {
                caller.replies(context).value(&reply, pipeline.protocol());
                self.on_answered(pipeline, account, context)
            }
        }
    }

    /// Sends the next check if it is due. Returns the reply as an error if the wait is over.
    fn sleep_or_check(
        &mut self,
        last_check: Option<&Reply>,
        account: &mut MemoryAccount,
        caller: &impl Caller,
        context: &mut LoopContext,
    ) -> Result<Step, Value> {
        let watched = self.unchanged_keys(last_check, account.buffers_mut(), caller, context)?;
        self.is_final = context.now >= self.until;
        if self.is_final && last_check.is_some() {
            // The check that was under way at the timeout has used a part of the time for this one.
            account.time().set_spent(context.now - self.until);
        }
        if !self.is_final && context.waiters.has(self.slot) {
            return Ok(Step::Asleep);
        }
        context.waiters.remove(self.slot);

        match account.reserve_check(&watched, caller, context) {
            Grant::Granted(query) => {
                let read = Requests::Reads(vec![query]);
                self.check = Some(attempt::start(read, None, account, caller, context));
                Ok(Step::Advanced)
            }
            Grant::Queued => Ok(Step::Blocked),
            Grant::Refused => Err(Value::Error(NO_MEMORY.into())),
        }
    }

    /// Judges the last check. Returns the keys if the wait goes on, or else its reply.
    fn unchanged_keys(
        &mut self,
        last_check: Option<&Reply>,
        buffers: &mut Buffers,
        caller: &impl Caller,
        context: &mut LoopContext,
    ) -> Result<Arc<Watched>, Value> {
        let is_new = self.watched.is_none();
        let is_unchanged = last_check.map(Reply::has_committed).transpose()?;
        let watched = match (&self.watched, is_unchanged) {
            (_, Some(false)) => return Err(Value::Integer(1)),
            (_, Some(true)) if self.is_final => return Err(Value::Integer(0)),
            (Some(watched), _) => Arc::clone(watched),
            // Only now do all earlier commands have their replies.
            (None, _) => {
                let watched = self.state.lock().end_watch()?;
                buffers.set_transaction(watched.memory());
                Arc::clone(self.watched.insert(Arc::new(watched)))
            }
        };

        if context.is_stopping {
            return Err(Value::Integer(1));
        }
        // The budget takes the memory of a transaction back by resetting its size.
        let has_lost_memory = buffers.transaction() < watched.memory();
        if has_lost_memory || caller.is_leaving() {
            return Err(Value::Error(WAIT_ENDED.into()));
        }
        if is_new || last_check.is_some() {
            context.waiters.add(self.slot, Arc::clone(&watched), context.now);
        }
        Ok(watched)
    }

    fn on_answered(
        &mut self,
        pipeline: &mut Pipeline,
        account: &mut MemoryAccount,
        context: &mut LoopContext,
    ) -> Step {
        pipeline.on_answered(1);
        self.end(account, context);
        Step::Ended
    }

    /// Releases everything that is kept for the wait, with or without a reply.
    pub(super) fn end(&mut self, account: &mut MemoryAccount, context: &mut LoopContext) {
        if let Some(check) = &mut self.check {
            check.cancel(&mut context.router);
        }
        context.registry.counters.waiting.subtract(1);
        context.waiters.remove(self.slot);
        account.buffers_mut().set_transaction(self.state.lock().transaction_bytes());
        account.on_wait_ended();
    }

    pub(super) fn check(&self) -> Option<&Pending> {
        self.check.as_ref()
    }

    /// Returns the time of the final check, unless that has come.
    pub(super) fn deadline(&self, now: Instant) -> Option<Instant> {
        (self.until > now).then_some(self.until)
    }
}
