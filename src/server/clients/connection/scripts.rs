//! Hands the scripts of a connection to the queue of its server, and writes their replies.

use super::{AFTER_FAILURE, Connection, LoopContext};
use crate::scripts::{Job, Pipeline, Returned};
use quorate_kv::scripts::ScriptCommand;
use quorate_peers::socket::Stream;
use quorate_runtime::{Charge, ReplySlot};
use std::sync::Arc;
use std::{io, mem};

/// The scripts of a connection that have no reply yet.
#[derive(Default)]
pub(super) struct ScriptBatch {
    /// Empty while the queue has it.
    pipeline: Pipeline,
    /// The place to which the queue returns it.
    slot: Option<Arc<ReplySlot<Option<Returned>>>>,
    /// The memory of its commands, in bytes.
    pub(super) size: u64,
    /// The memory of the connection that the queue accounts for meanwhile, in bytes.
    pub(super) lent: u64,
}

impl ScriptBatch {
    /// Returns whether any script lacks its reply.
    pub(super) fn is_open(&self) -> bool {
        self.slot.is_some() || !self.pipeline.commands.is_empty()
    }

    fn update_size(&mut self) {
        self.size = self.pipeline.commands.iter().map(|command| command.size() as u64).sum();
        if self.pipeline.commands.is_empty() {
            self.pipeline.commands.shrink_to_fit();
        }
    }
}

impl<S: Stream> Connection<S> {
    pub(super) fn start_scripts(&mut self, commands: Vec<ScriptCommand>, context: &LoopContext) {
        self.scripts.pipeline.commands = commands.into();
        self.scripts.update_size();
        self.memory.on_results(&[], false);
        self.submit_scripts(context);
    }

    /// Submits the scripts without a reply, unless a command before them has failed.
    pub(super) fn submit_scripts(&mut self, context: &LoopContext) {
        let pipeline = mem::take(&mut self.scripts.pipeline);
        if self.has_failed {
            pipeline.commands.iter().for_each(|_| self.replies(context).error(AFTER_FAILURE));
            return self.scripts.update_size();
        }

        self.scripts.lent = self.holding();
        let charge = Charge::new(&context.registry.budget.requests);
        let mut charge = mem::replace(&mut self.memory.charge, charge);
        charge.set(self.scripts.lent);

        let timeout = context.router.timeout();
        let begun = context.now - self.memory.end_wait(timeout);
        let wake = context.router.waker(self.slot);
        let (job, slot) = Job::new(pipeline, charge, self.scripts.lent, begun, timeout, wake);
        self.scripts.slot = Some(slot);
        context.registry.server.scripts.submit(job);
    }

    /// Writes the replies that the queue has returned. Returns `false` while it has the scripts.
    ///
    /// # Errors
    /// The queue has lost them in a panic, so their outcome is unknown.
    pub(super) fn collect_scripts(&mut self, context: &LoopContext) -> io::Result<bool> {
        let Some(slot) = &self.scripts.slot else { return Ok(true) };
        let Some(returned) = slot.take() else { return Ok(false) };
        let Returned { replies, has_failed, rest, charge } =
            returned.ok_or(io::ErrorKind::Other)?;
        self.scripts = ScriptBatch { pipeline: rest, ..ScriptBatch::default() };
        self.scripts.update_size();

        let protocol = self.protocol;
        for reply in replies {
            self.replies(context).value(&reply, protocol);
        }
        if has_failed {
            self.has_failed = true;
            // Unread bytes have arrived behind the script, too.
            self.socket.can_read = true;
        }

        self.memory.charge = charge;
        self.stop_waiting();
        self.memory.charge.end_request();
        self.memory.has_used_turn = self.memory.charge.has_turn();
        Ok(true)
    }
}
