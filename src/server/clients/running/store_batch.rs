//! A batch of reads or writes, from its first attempt to its last result.
//!
//! **The promise: the rest of a mixed batch runs unmixed rather than wait, unless it is in doubt.
//! The room of a batch never outlasts it.**
//!
//! | state | event | next state |
//! |---|---|---|
//! | sent | All results arrive. | ended |
//! | | The leader cuts the batch. | paused |
//! | | The leader cuts it, and the pipeline takes the rest back. | ended |
//! | paused | Its next read is too large for the log. | reading aside |
//! | | It gets its room and an allowance. | sent |
//! | | It is queued for the allowance, and cannot run unmixed. | paused |
//! | | Otherwise, it gives up. The pipeline unmixes or fails it. | ended |
//! | reading aside | The read has its result, perhaps after a pause of its own. | paused |

use super::attempt::{self, Pending};
use super::{Caller, Step};
use crate::clients::batch::{self, Outcome, StoreRequests};
use crate::clients::context::LoopContext;
use crate::clients::memory::{Grant, MemoryAccount};
use crate::clients::mixed_batches::{BatchRoom, StoreUse};
use crate::clients::pipeline::Pipeline;
use quorate_kv::ConnectionState;
use quorate_peers::forwarding::Requests;
use quorate_runtime::sync::Mutex;

/// A batch that has started.
pub(super) struct StoreBatch {
    pending: Pending,
    /// Its room, if it is mixed or heavy, or a part of such a batch.
    room: Option<BatchRoom>,
    /// Its next read, while the router has that as a batch of its own.
    aside: Option<Box<Pending>>,
}

pub(super) fn store_use(context: &LoopContext) -> StoreUse {
    let server = &context.registry.server;
    StoreUse { footprint: server.store.footprint(), quota: server.memory.effective() }
}

impl StoreBatch {
    pub(super) fn start(
        requests: StoreRequests,
        room: Option<BatchRoom>,
        pipeline: &Pipeline,
        account: &mut MemoryAccount,
        caller: &impl Caller,
        context: &mut LoopContext,
    ) -> StoreBatch {
        let mut pending =
            attempt::start(requests, pipeline.max_allowance(), account, caller, context);
        if pipeline.is_mixed() {
            // It needs less room unmixed, and can wait for that.
            pending.fail_when_busy();
        }
        StoreBatch { pending, room, aside: None }
    }

    /// Passes the results of the attempt to the pipeline, if they have arrived.
    pub(super) fn collect(
        &mut self,
        state: &Mutex<ConnectionState>,
        pipeline: &mut Pipeline,
        account: &mut MemoryAccount,
        caller: &mut impl Caller,
        context: &mut LoopContext,
    ) -> Step {
        if attempt::is_paused(self.current()) {
            return Step::Advanced;
        }
        match attempt::collect(self.current_mut(), account, context) {
            Some(results) => self.on_results(results, state, pipeline, account, caller, context),
            None => Step::Blocked,
        }
    }

    fn on_results(
        &mut self,
        mut results: Vec<Outcome>,
        state: &Mutex<ConnectionState>,
        pipeline: &mut Pipeline,
        account: &mut MemoryAccount,
        caller: &mut impl Caller,
        context: &mut LoopContext,
    ) -> Step {
        batch::settle(self.current().requests(), &mut results, state);
        if self.aside.is_some() {
            account.on_results_aside(&results);
            if let Some(result) = results.pop() {
                self.end_read_aside(result, pipeline);
            }
            return Step::Advanced;
        }

        let is_late = account.time().is_late(context.timeout());
        pipeline.on_results(results, self.pending.requests(), is_late);
        if pipeline.has_replies() {
            account.on_reply();
        }
        let step = match self.pending.allowances() {
            Some(allowances) => self.on_cut(*allowances.start(), pipeline, context),
            None => Step::Ended,
        };

        account.on_results(pipeline.results(), pipeline.keeps_requests());
        if pipeline.has_failed() {
            caller.on_failure();
        }
        step
    }

    /// Lets the pipeline decide about the rest, whose next reply needs this allowance.
    fn on_cut(&mut self, need: u64, pipeline: &mut Pipeline, context: &mut LoopContext) -> Step {
        let is_in_doubt = self.pending.writes_in_doubt().is_some();
        if is_in_doubt {
            // The rest keeps its numbers, and can take a commit for each request.
            context.router.retire_session_of(&self.pending);
        }
        if let Some(room) = &mut self.room {
            room.pause(is_in_doubt);
        }

        if pipeline.on_cut(need, self.pending.requests(), is_in_doubt) {
            self.pending.cancel(&mut context.router);
            return Step::Ended;
        }
        Step::Advanced
    }

    /// Starts the next attempt of a batch that pauses, or gives it up.
    pub(super) fn resume(
        &mut self,
        state: &Mutex<ConnectionState>,
        pipeline: &mut Pipeline,
        account: &mut MemoryAccount,
        caller: &mut impl Caller,
        context: &mut LoopContext,
    ) -> Step {
        let Some(allowances) = self.current().allowances() else { return Step::Advanced };
        let grant = if let Some(read) = &mut self.aside {
            attempt::resume(read, allowances, account, caller, context)
        } else if let Some(query) = pipeline.read_aside() {
            let read = Requests::Reads(vec![query.clone()]);
            account.reserve_replies(1, caller);
            self.aside = Some(Box::new(attempt::start(read, None, account, caller, context)));
            return Step::Advanced;
        } else {
            self.resume_rest(*allowances.end(), pipeline, account, caller, context)
        };

        match grant {
            Grant::Granted(()) => Step::Advanced,
            Grant::Queued => Step::Blocked,
            Grant::Refused => {
                let results = self.current_mut().give_up(&mut context.router);
                self.on_results(results, state, pipeline, account, caller, context)
            }
        }
    }

    /// Sends the rest, if it gets its room again, and an allowance up to the wanted one.
    fn resume_rest(
        &mut self,
        wanted: u64,
        pipeline: &mut Pipeline,
        account: &mut MemoryAccount,
        caller: &impl Caller,
        context: &mut LoopContext,
    ) -> Grant {
        let can_unmix = pipeline.is_mixed() && self.pending.writes_in_doubt().is_none();
        if !context.is_out_of_time()
            && let Some(room) = &mut self.room
            && !room.resume(store_use(context))
        {
            debug_assert!(can_unmix, "only a rest that can run unmixed leaves its room");
            pipeline.on_rest_not_admitted();
            return attempt::withdraw(account, caller);
        }

        let allowances = pipeline.allowances(wanted);
        match attempt::resume(&mut self.pending, allowances, account, caller, context) {
            // The need is only an upper bound, and the rest may need less unmixed.
            Grant::Queued if can_unmix => attempt::withdraw(account, caller),
            grant => grant,
        }
    }

    /// Returns to the rest, with the result of the read that was asked aside.
    fn end_read_aside(&mut self, result: Outcome, pipeline: &mut Pipeline) {
        self.aside = None;
        if let Some(rest) = self.pending.writes_in_doubt() {
            pipeline.on_read_aside(result, rest);
        }
    }

    /// Releases everything that the router keeps for the batch.
    pub(super) fn cancel(&mut self, context: &mut LoopContext) {
        if let Some(read) = &mut self.aside {
            read.cancel(&mut context.router);
        }
        self.pending.cancel(&mut context.router);
    }

    /// Returns the requests whose results come next: the read aside, or else the batch.
    pub(super) fn current(&self) -> &Pending {
        self.aside.as_deref().unwrap_or(&self.pending)
    }

    fn current_mut(&mut self) -> &mut Pending {
        self.aside.as_deref_mut().unwrap_or(&mut self.pending)
    }
}
