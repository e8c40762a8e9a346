//! Executes the batches of a connection through the router, and passes their results on.

use super::running::Running;
use super::{Connection, LoopContext};
use crate::clients::batch::{self, Batch, StoreRequests};
use crate::clients::budget::SMALL_REPLY;
use crate::clients::pipeline::Outcome;
use crate::clients::replies::{over_budget, reply_size};
use crate::state_machine::SharedStore;
use quorate_peers::forwarding::PendingBatch;
use quorate_peers::socket::Stream;

impl<S: Stream> Connection<S> {
    /// Starts the batch that the pipeline has collected. Returns `false` if there is none.
    pub(super) fn start_batch(&mut self, context: &mut LoopContext) -> bool {
        match self.pipeline.start() {
            None => return false,
            Some(Batch::Scripts(commands)) => self.start_scripts(commands, context),
            Some(Batch::Store(requests)) => {
                self.running = Running::Batch(self.send(requests, context));
            }
        }
        true
    }

    /// Gives requests to the router.
    pub(super) fn send(
        &mut self,
        requests: StoreRequests,
        context: &mut LoopContext,
    ) -> PendingBatch<SharedStore> {
        let allowance = self.allowance(requests.are_writes(), context);
        let router = &mut context.router;
        let mut batch =
            PendingBatch::start_within(requests, allowance, self.slot, context.now, router);
        batch.shorten(self.memory.end_wait(router.timeout()));
        batch
    }

    /// Takes the results of the batch. Returns `false` until it has ended or pauses.
    pub(super) fn finish_batch(&mut self, context: &mut LoopContext) -> bool {
        let sent = self.running.batch_mut().filter(|pending| pending.wanted().is_none());
        let Some(pending) = sent else { return true };
        let Some(mut results) = pending.advance(context.now, &mut context.router) else {
            return false;
        };

        if !pending.are_writes() {
            let bytes = results.iter().map(reply_size).sum();
            if !self.memory.buffers.admits_reply(bytes) {
                let large = results.iter_mut().filter(|result| reply_size(result) > SMALL_REPLY);
                large.for_each(|result| *result = over_budget());
            }
        }
        let pauses = pending.wanted().is_some();
        if let Running::Batch(pending) = &self.running {
            batch::settle(pending.requests(), &mut results, &self.state);
        }

        self.memory.on_results(&results, pauses);
        self.deliver(results, pauses);
        true
    }

    /// Passes results to the wait that has asked for them, or else to the pipeline.
    fn deliver(&mut self, mut results: Vec<Outcome>, pauses: bool) {
        if let Running::Wait(wait) = &mut self.running {
            self.memory.hand_over_results();
            wait.result = results.pop();
            if !pauses {
                wait.check = None;
            }
            return;
        }

        self.pipeline.on_results(results);
        // Unread bytes have arrived behind a failed write, too.
        self.transport.socket.can_read |= self.pipeline.has_failed();
        if !pauses {
            self.running = Running::Nothing;
        }
    }

    /// Sends the rest of the batch that pauses. Returns `false` while it waits for the memory for
    /// its replies.
    pub(super) fn resume_batch(&mut self, context: &mut LoopContext) -> bool {
        let Some(allowances) = self.running.batch().and_then(PendingBatch::allowances) else {
            return true;
        };
        let allowance = self.admit_rest(allowances, context);
        if allowance.is_none() && !self.gives_up(context) {
            return false;
        }

        let Some(pending) = self.running.batch_mut() else { return true };
        if let Some(allowance) = allowance {
            pending.resume_within(allowance, context.now, &mut context.router);
            pending.shorten(self.memory.end_wait(context.router.timeout()));
        } else {
            let results = pending.give_up(&mut context.router);
            self.deliver(results, false);
            self.memory.on_results(&[], false);
        }
        true
    }
}
