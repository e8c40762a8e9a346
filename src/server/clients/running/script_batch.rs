//! The scripts of a connection, on their way to the queue of its server and back.
//!
//! **The promise: either the connection or its job has the charge for the scripts.** With a charge
//! of its own, the job could wait for an exemption that its connection holds.
//!
//! The job returns with its first replies. The rest pauses until those are written.

use super::{Caller, Step};
use crate::clients::context::LoopContext;
use crate::clients::memory::MemoryAccount;
use crate::clients::pipeline::Pipeline;
use crate::scripts::{Job, PendingScripts, Returned};
use quorate_kv::scripts::ScriptCommand;
use quorate_runtime::ReplySlot;
use std::sync::Arc;
use std::{io, mem};

/// The scripts without a reply.
#[derive(Default)]
pub(super) struct ScriptBatch {
    /// Empty while the queue has the scripts.
    rest: PendingScripts,
    /// The slot to which the queue returns them.
    job: Option<Arc<ReplySlot<Option<Returned>>>>,
}

impl ScriptBatch {
    pub(super) fn start(
        &mut self,
        commands: Vec<ScriptCommand>,
        pipeline: &mut Pipeline,
        account: &mut MemoryAccount,
        caller: &mut impl Caller,
        context: &LoopContext,
    ) -> Step {
        self.rest.commands = commands.into();
        account.on_scripts_started(self.size());
        self.submit(pipeline, account, caller, context)
    }

    /// Submits the scripts without a reply, unless a command before them has failed.
    pub(super) fn submit(
        &mut self,
        pipeline: &mut Pipeline,
        account: &mut MemoryAccount,
        caller: &mut impl Caller,
        context: &LoopContext,
    ) -> Step {
        if self.is_submitted() {
            return Step::Blocked;
        }
        let scripts = mem::take(&mut self.rest);
        if let Some(count) = pipeline.refuse_rest() {
            for _ in 0..count {
                caller.replies(context).result(pipeline.refusal(), pipeline.protocol());
            }
            account.on_scripts_refused();
            return Step::Ended;
        }

        let (charge, held) = account.lend(caller, context);
        let timeout = context.timeout();
        let used = account.time().take_used(timeout);
        let begun = context.now - used.max(context.time_lost_to_stop());
        let wake = context.router.waker(caller.slot());
        let (job, slot) = Job::new(scripts, charge, held, begun, timeout, wake);
        self.job = Some(slot);
        context.registry.server.scripts.submit(job);
        Step::Advanced
    }

    /// Writes the replies, if the queue has returned them.
    ///
    /// # Errors
    /// The queue has lost the scripts in a panic.
    pub(super) fn collect(
        &mut self,
        pipeline: &mut Pipeline,
        account: &mut MemoryAccount,
        caller: &mut impl Caller,
        context: &LoopContext,
    ) -> io::Result<Step> {
        let Some(slot) = &self.job else { return Ok(Step::Advanced) };
        let Some(returned) = slot.take() else { return Ok(Step::Blocked) };
        let Returned { replies, has_failed, rest, charge } =
            returned.ok_or(io::ErrorKind::Other)?;
        self.job = None;
        self.rest = rest;

        pipeline.on_answered(replies.len());
        for reply in replies {
            caller.replies(context).value(&reply, pipeline.protocol());
        }
        if has_failed {
            pipeline.fail();
            caller.on_failure();
        }
        account.take_back(charge, self.size(), caller);

        if self.rest.commands.is_empty() {
            self.rest.commands.shrink_to_fit();
            return Ok(Step::Ended);
        }
        Ok(Step::Advanced)
    }

    /// Returns whether the queue has the scripts.
    pub(super) fn is_submitted(&self) -> bool {
        self.job.is_some()
    }

    fn size(&self) -> u64 {
        self.rest.commands.iter().map(|command| command.size() as u64).sum()
    }
}
