//! Keeps account of the memory of one connection: its batch, the allowance for the replies, and the
//! replies until they are encoded.

use crate::clients::budget::{Buffers, ClientBudget};
use quorate_kv::{ClientRequest, Parsed, Reply};
use quorate_peers::forwarding::{RouteResult, SessionReply, USUAL_ALLOWANCE};
use quorate_peers::weigh;
use quorate_runtime::Charge;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The memory of a request in all queues, besides its arguments, in bytes.
pub(super) const REQUEST: u64 = 512;
/// The least allowance for one reply, in bytes.
pub(super) const LEAST_REPLY: u64 = 256;

/// The memory of a command or a batch, in bytes.
#[derive(Clone, Copy, Default)]
pub(super) struct Cost {
    pub(super) requests: u64,
    pub(super) allowance: u64,
}

/// What a connection holds.
pub(super) struct Holdings {
    pub(super) charge: Charge,
    /// Its transaction and its unread replies, which have a budget of their own.
    pub(super) buffers: Buffers,
    /// Whether that budget had room when this turn of the event loop began.
    pub(super) has_room: bool,
    /// The memory of the scripts without a reply.
    pub(super) scripts: u64,
    /// The memory that the queue of scripts accounts for, while it has them.
    pub(super) lent: u64,
    /// The command that was parsed last, until it is answered or joins the batch.
    pub(super) command: Cost,
    pub(super) batch: Cost,
    /// The memory of the results that are not encoded yet.
    pub(super) results: u64,
    /// The memory of the result of a read that was asked aside, until it is one of those.
    pub(super) aside: u64,
    /// The allowance for the next reply, which follows the last batches.
    pub(super) expected: u64,
    /// The allowance for one reply that the last admission has reserved.
    pub(super) granted: u64,
    /// Whether memory was short when this turn of the event loop began.
    pub(super) is_crowded: bool,
    /// Whether a command was parsed with the turn.
    pub(super) has_used_turn: bool,
    /// Whether the connection waits in the queue of the share.
    pub(super) is_waiting: bool,
    /// The last time at which it was seen waiting, and the time that its command has waited so far.
    pub(super) waited_until: Option<Instant>,
    pub(super) waited: Duration,
    /// The time that the next command has spent in attempts that brought no reply.
    pub(super) spent: Duration,
    /// Whether the next command has waited too long.
    pub(super) is_refused: bool,
}

impl Holdings {
    pub(super) fn new(budget: &Arc<ClientBudget>) -> Holdings {
        Holdings {
            charge: Charge::new(&budget.requests),
            buffers: Buffers::new(Arc::clone(budget)),
            has_room: true,
            scripts: 0,
            lent: 0,
            command: Cost::default(),
            batch: Cost::default(),
            results: 0,
            aside: 0,
            expected: LEAST_REPLY,
            granted: LEAST_REPLY,
            is_crowded: false,
            has_used_turn: false,
            is_waiting: false,
            waited_until: None,
            waited: Duration::ZERO,
            spent: Duration::ZERO,
            is_refused: false,
        }
    }

    /// Returns whether the connection cannot continue until it gets memory, or its output is read.
    pub(super) fn is_held_up(&self) -> bool {
        self.is_waiting || self.charge.has_turn()
    }

    /// Notes the command that was parsed.
    pub(super) fn on_parsed(&mut self, request: &ClientRequest) {
        self.has_used_turn = self.charge.has_turn();
        self.command.allowance = match request {
            ClientRequest::Plain(Parsed::Write(command)) if !command.may_return_values() => 0,
            // The queue reserves the reply to a script.
            ClientRequest::Task(_) => 0,
            _ => self.granted,
        };
    }

    /// Notes that this command has joined the batch.
    pub(super) fn on_joined(&mut self) {
        let Cost { requests, allowance } = std::mem::take(&mut self.command);
        self.batch.requests += requests;
        self.batch.allowance += allowance;
    }

    /// Notes that it has been answered, or runs alone.
    pub(super) fn on_handled(&mut self) {
        if std::mem::take(&mut self.command).requests > 0 {
            self.waited = Duration::ZERO;
            self.charge.end_request();
        }
    }

    /// Notes that it was refused behind a failure. The next one does not wait as long again.
    pub(super) fn on_refused(&mut self) {
        self.command = Cost::default();
    }

    /// Notes that a task holds the results now.
    pub(super) fn hand_over_results(&mut self) {
        self.results = 0;
    }

    /// Notes that the pipeline keeps the results aside, because they are no replies yet.
    pub(super) fn set_results_aside(&mut self) {
        self.aside = std::mem::take(&mut self.results);
    }

    /// Notes that the next command has its reply, so the one behind it has the whole timeout.
    pub(super) fn on_reply(&mut self) {
        self.spent = Duration::ZERO;
        self.aside = 0;
    }

    /// Notes the read of a wait, with its size.
    pub(super) fn on_task_batch(&mut self, size: u64) {
        self.batch = Cost { requests: REQUEST + size, allowance: self.granted };
        self.waited = Duration::ZERO;
        self.has_used_turn = self.charge.has_turn();
    }

    /// Ends the wait of a command, and returns the part of the request timeout that it has used.
    /// The wait for memory counts for at most half, so that the command still has time to succeed.
    pub(super) fn end_wait(&mut self, timeout: Duration) -> Duration {
        let waited = std::mem::take(&mut self.waited).min(timeout / 2);
        let spent = std::mem::take(&mut self.spent);
        timeout.min(waited + spent)
    }

    /// Notes that a result is encoded, and how many remain.
    pub(super) fn on_encoded(
        &mut self,
        result: &RouteResult<SessionReply<Reply>>,
        remaining: usize,
    ) {
        // Short results are not worth weighing again.
        match result {
            _ if remaining == 0 => {
                self.results = 0;
                self.charge.end_request();
            }
            Ok(reply) if self.expected > LEAST_REPLY => self.results -= weigh(reply),
            _ => {}
        }
    }

    /// Replaces the allowance by the results of the batch. Its requests stay charged while it
    /// pauses, or while commands that it has carried remain.
    pub(super) fn on_results(
        &mut self,
        results: &[RouteResult<SessionReply<Reply>>],
        keeps_requests: bool,
    ) {
        self.results = results.iter().flatten().map(weigh).sum();
        self.batch =
            Cost { requests: if keeps_requests { self.batch.requests } else { 0 }, allowance: 0 };
        if let Some(mean) = self.results.checked_div(results.len() as u64) {
            let expected = (mean + mean / 4).max(self.expected / 4 * 3);
            self.expected = expected.clamp(LEAST_REPLY, USUAL_ALLOWANCE);
        }
    }
}
