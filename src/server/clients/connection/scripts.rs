//! Hands the scripts of a connection to the queue of its server, and writes their replies.

use super::running::Running;
use super::{Connection, LoopContext};
use crate::scripts::{Job, Returned};
use quorate_kv::scripts::ScriptCommand;
use quorate_peers::socket::Stream;
use quorate_runtime::Charge;
use std::{io, mem};

impl<S: Stream> Connection<S> {
    pub(super) fn start_scripts(&mut self, commands: Vec<ScriptCommand>, context: &LoopContext) {
        self.scripts.commands = commands.into();
        self.note_scripts();
        self.memory.on_results(&[], false);
        self.submit_scripts(context);
    }

    /// Submits the scripts without a reply, unless a command before them has failed.
    pub(super) fn submit_scripts(&mut self, context: &LoopContext) {
        let scripts = mem::take(&mut self.scripts);
        if let Some(count) = self.pipeline.refuse_rest() {
            (0..count).for_each(|_| self.write_refusal(context));
            return self.note_scripts();
        }

        self.memory.lent = self.holding();
        let charge = Charge::new(&context.registry.budget.requests);
        let mut charge = mem::replace(&mut self.memory.charge, charge);
        charge.set(self.memory.lent);

        let timeout = context.router.timeout();
        let begun = context.now - self.memory.end_wait(timeout).max(context.time_lost_to_stop());
        let wake = context.router.waker(self.slot);
        let (job, slot) = Job::new(scripts, charge, self.memory.lent, begun, timeout, wake);
        self.running = Running::Scripts(slot);
        context.registry.server.scripts.submit(job);
    }

    /// Writes the replies that the queue has returned. Returns `false` while it has the scripts.
    ///
    /// # Errors
    /// The queue has lost them in a panic, so their outcome is unknown.
    pub(super) fn collect_scripts(&mut self, context: &LoopContext) -> io::Result<bool> {
        let Running::Scripts(slot) = &self.running else { return Ok(true) };
        let Some(returned) = slot.take() else { return Ok(false) };
        let Returned { replies, has_failed, rest, charge } =
            returned.ok_or(io::ErrorKind::Other)?;
        self.scripts = rest;
        self.note_scripts();

        self.pipeline.on_answered(replies.len());
        for reply in replies {
            self.write_value(&reply, context);
        }
        if has_failed {
            self.fail();
        }

        self.memory.lent = 0;
        self.memory.charge = charge;
        self.stop_waiting();
        self.memory.charge.end_request();
        self.memory.has_used_turn = self.memory.charge.has_turn();
        Ok(true)
    }

    /// Notes which scripts the connection itself has now.
    fn note_scripts(&mut self) {
        let commands = &mut self.scripts.commands;
        self.memory.scripts = commands.iter().map(|command| command.size() as u64).sum();
        if commands.is_empty() {
            commands.shrink_to_fit();
            self.running = Running::Nothing;
        } else {
            self.running = Running::PausedScripts;
        }
    }
}
