//! The memory of one connection: it asks the gate before it reads, parses or resumes a batch.
//!
//! Its charge covers its input, its batch, the allowance for the replies, and the replies until they
//! are written. Without a limit, the gate is always open, and only reads have an allowance.
//!
//! The wait at the gate is a part of the request timeout. After half of it, the command is refused, or
//! a client that has given up could see it take effect much later.

use super::read_ahead::Overflow;
use super::{Connection, LoopContext};
use crate::clients::budget::SMALL_TRANSACTION;
use quorate_kv::resp::{Request, Value};
use quorate_kv::{ClientRequest, ConnectionState, Parsed, Reply};
use quorate_peers::forwarding::{RouteResult, SessionReply, USUAL_ALLOWANCE};
use quorate_peers::socket::Stream;
use quorate_peers::weigh;
use quorate_runtime::{Charge, SMALL_REQUEST, Share, versions};
use std::io;
use std::sync::{Arc, PoisonError};
use std::time::{Duration, Instant};

/// The memory of a request in all queues, and of each argument besides its bytes.
const REQUEST: u64 = 512;
const ARGUMENT: u64 = 64;
/// The least allowance for one reply, in bytes.
const LEAST_REPLY: u64 = 256;
/// The allowance that a batch gets beyond the expected one while the share is mostly free, in bytes.
const MARGIN: u64 = 64 * 1024;
/// The size of a read while the share is full, in bytes.
const SMALL_READ: usize = 1024;
/// The number of reads in a batch for a leader that knows no allowance.
const READS_WITHOUT_ALLOWANCE: usize = 64;
/// The interval at which a connection looks whether others need the memory that it holds idly.
const RECHECK: Duration = Duration::from_millis(100);

pub(super) const NO_MEMORY: &str =
    "TRYAGAIN other requests fill the memory of this server; this attempt had no effect";

/// The memory of a command or a batch, in bytes.
#[derive(Clone, Copy, Default)]
pub(super) struct Cost {
    requests: u64,
    allowance: u64,
}

/// What a connection holds.
pub(super) struct Holdings {
    charge: Charge,
    /// The command that was parsed last, until it is answered or joins the batch.
    command: Cost,
    batch: Cost,
    /// The memory of the results that are not encoded yet.
    results: u64,
    /// The allowance for the next reply, which follows the last batches.
    expected: u64,
    /// Whether a command was parsed with the turn.
    has_used_turn: bool,
    /// Whether the connection waits at the gate.
    is_waiting: bool,
    /// The last time at which it was seen waiting, and the time that its command has waited so far.
    waited_until: Option<Instant>,
    waited: Duration,
    /// Whether the next command has waited too long.
    is_refused: bool,
}

impl Holdings {
    pub(super) fn new(share: &Arc<Share>) -> Holdings {
        Holdings {
            charge: Charge::new(share),
            command: Cost::default(),
            batch: Cost::default(),
            results: 0,
            expected: LEAST_REPLY,
            has_used_turn: false,
            is_waiting: false,
            waited_until: None,
            waited: Duration::ZERO,
            is_refused: false,
        }
    }

    /// Returns whether the connection cannot continue until the gate opens, or its output is read.
    pub(super) fn is_held_up(&self) -> bool {
        self.is_waiting || self.charge.has_turn()
    }

    /// Notes the command that was parsed.
    pub(super) fn on_parsed(&mut self, request: &ClientRequest) {
        self.has_used_turn = self.charge.has_turn();
        self.command.allowance = match request {
            ClientRequest::Plain(Parsed::Write(command)) if !command.may_return_values() => 0,
            _ => self.expected,
        };
    }

    /// Notes that this command has joined the batch, or has been answered.
    pub(super) fn on_handled(&mut self, has_joined: bool) {
        let Cost { requests, allowance } = std::mem::take(&mut self.command);
        if has_joined {
            self.batch.requests += requests;
            self.batch.allowance += allowance;
        } else if requests > 0 {
            self.waited = Duration::ZERO;
        }
    }

    /// Notes that a task holds the results now.
    pub(super) fn hand_over_results(&mut self) {
        self.results = 0;
    }

    /// Notes a batch of a task, with its size and number of requests.
    pub(super) fn on_task_batch(&mut self, size: u64, count: usize) {
        if count > 0 {
            self.batch = Cost { requests: REQUEST + size, allowance: count as u64 * self.expected };
            (self.waited, self.has_used_turn) = (Duration::ZERO, self.charge.has_turn());
        }
    }

    /// Ends the wait of a command. Returns its share of the request timeout: at most half, so that
    /// the command still has time to succeed.
    pub(super) fn end_wait(&mut self, timeout: Duration) -> Duration {
        std::mem::take(&mut self.waited).min(timeout / 2)
    }

    /// Notes that a result is encoded, and how many remain.
    pub(super) fn on_encoded(
        &mut self,
        result: &RouteResult<SessionReply<Reply>>,
        remaining: usize,
    ) {
        // Short results are not worth weighing again.
        match result {
            _ if remaining == 0 => self.results = 0,
            Ok(reply) if self.expected > LEAST_REPLY => self.results -= weigh(reply),
            _ => {}
        }
    }

    /// Replaces the allowance by the results of the batch. One that pauses keeps its requests.
    pub(super) fn on_results(
        &mut self,
        results: &[RouteResult<SessionReply<Reply>>],
        pauses: bool,
    ) {
        self.results = results.iter().flatten().map(weigh).sum();
        self.batch = Cost { requests: if pauses { self.batch.requests } else { 0 }, allowance: 0 };
        if let Some(mean) = self.results.checked_div(results.len() as u64) {
            let expected = (mean + mean / 4).max(self.expected / 4 * 3);
            self.expected = expected.clamp(LEAST_REPLY, USUAL_ALLOWANCE);
        }
    }
}

fn has_word(request: &Request<'_>, position: usize, word: &str) -> bool {
    request.get(position).is_some_and(|found| found.eq_ignore_ascii_case(word.as_bytes()))
}

/// Returns whether later commands would have another meaning without this one.
fn is_needed(request: &Request<'_>) -> bool {
    let names = ["MULTI", "DISCARD", "READONLY", "READWRITE", "RESET"];
    names.iter().any(|name| has_word(request, 0, name))
}

/// Returns whether a command turns the transaction into a request.
fn is_exec(request: &Request<'_>) -> bool {
    has_word(request, if has_word(request, 0, "ONCE") { 4 } else { 0 }, "EXEC")
}

impl<S: Stream> Connection<S> {
    /// Returns all memory of this connection besides its backlog and its transaction.
    fn holding(&self) -> u64 {
        let Holdings { command, batch, results, .. } = &self.memory;
        let requests = command.requests + command.allowance + batch.requests + batch.allowance;
        let task = self.task.as_ref().map_or(0, |task| task.size());
        (self.requests.held() + self.socket.unwritten()) as u64 + requests + results + task
    }

    /// Returns whether a task may take a step that needs this much memory, and then send a batch.
    pub(super) fn admit_step(&mut self, bytes: u64, context: &mut LoopContext) -> bool {
        self.admit(bytes + REQUEST + 2 * self.memory.expected, context)
    }

    /// Returns whether the connection may grow by this many bytes. If not, it waits at the gate.
    fn admit(&mut self, more: u64, context: &mut LoopContext) -> bool {
        let holding = self.holding();
        let Holdings { charge, is_waiting, waited_until, waited, .. } = &mut self.memory;
        *is_waiting = !context.gate.admit(self.slot, charge, holding, more);
        *waited += waited_until.map_or(Duration::ZERO, |until| context.now - until);
        *waited_until = is_waiting.then_some(context.now);
        !*is_waiting
    }

    /// Ends a wait at the gate that has taken too long. Returns whether it has.
    pub(super) fn gives_up(&mut self, context: &LoopContext) -> bool {
        let is_late = self.memory.waited >= context.router.timeout() / 2;
        self.memory.is_waiting &= !is_late;
        is_late
    }

    /// Drops the next command if it has waited too long, and returns its refusal. The commands that
    /// were pipelined behind it fail too.
    pub(super) fn take_refusal(&mut self, state: &mut ConnectionState) -> Option<Parsed> {
        std::mem::take(&mut self.memory.is_refused).then_some(())?;
        if self.requests.unwanted().is_some() {
            state.on_refused_command(self.requests.skipped_name());
        } else if let Ok(Some(request)) = self.requests.next_request() {
            match is_exec(&request) {
                true => state.discard_transaction(),
                false => state.on_refused_command(request.get(0)),
            }
        }
        (self.has_failed, self.socket.can_read) = (true, true);
        Some(Parsed::Reply(Value::Error(NO_MEMORY.into())))
    }

    /// Returns the number of bytes that the connection may read now, at most `most`.
    pub(super) fn admit_read(&mut self, most: usize, context: &mut LoopContext) -> Option<usize> {
        if !context.registry.budget.requests.is_limited() {
            return Some(most);
        }
        // A long argument begins only if all of it fits. What a read takes beyond it stays small,
        // because the connection keeps that when it loses the turn.
        let (holding, wanted) = (self.holding(), self.requests.wanted());
        let charge = &mut self.memory.charge;
        if !charge.has_turn() && charge.try_set(holding + 2 * wanted.max(most) as u64) {
            return Some(most);
        }
        // The rest of a skipped command needs no memory.
        let unwanted = self.requests.unwanted();
        let size = unwanted.unwrap_or(wanted).max(SMALL_READ);
        if unwanted.is_some() || self.admit(2 * size as u64, context) {
            return Some(size.min(most));
        }
        if !self.gives_up(context) {
            return None;
        }
        if self.requests.skip_unfinished() {
            match &mut self.overflow {
                Some(overflow) => overflow.unanswered += 1,
                None => self.memory.is_refused = true,
            }
        } else if self.requests.held() > SMALL_READ {
            // A long line cannot be skipped.
            self.memory.is_waiting = true;
            return None;
        }
        Some(SMALL_READ.min(most))
    }

    /// Returns whether the connection may parse its next command, if that has arrived.
    pub(super) fn admit_command(
        &mut self,
        state: &ConnectionState,
        context: &mut LoopContext,
    ) -> bool {
        if !context.registry.budget.requests.is_limited() || self.memory.is_refused {
            return true;
        }
        let Some(request) = self.requests.peek() else { return true };
        let arguments =
            request.iter().map(|argument| ARGUMENT + argument.len() as u64).sum::<u64>();
        let transaction = if is_exec(&request) { 2 * state.transaction_bytes() as u64 } else { 0 };
        let requests = REQUEST + arguments + transaction;
        let is_admitted = self.admit(requests + self.memory.expected, context);
        let gives_up = !is_admitted && self.memory.batch.requests == 0 && self.gives_up(context);
        self.memory.command.requests = if is_admitted { requests } else { 0 };
        self.memory.is_refused = gives_up && !self.requests.peek().as_ref().is_some_and(is_needed);
        is_admitted || gives_up
    }

    /// Returns the allowance of a batch that starts. A reply beyond it costs another round trip, so it
    /// is generous if memory is plentiful.
    pub(super) fn allowance(&mut self, are_writes: bool, context: &LoopContext) -> Option<u64> {
        let (share, expected) = (&context.registry.budget.requests, self.memory.batch.allowance);
        if !share.is_limited() {
            return (!are_writes).then_some(expected + USUAL_ALLOWANCE);
        }
        let generous = self.holding() + MARGIN;
        if expected > 0 && share.used() < share.limit() / 4 && self.memory.charge.try_set(generous)
        {
            self.memory.batch.allowance += MARGIN;
        }
        Some(self.memory.batch.allowance)
    }

    /// Returns whether a batch that pauses may continue with this allowance.
    pub(super) fn admit_rest(&mut self, allowance: u64, context: &mut LoopContext) -> bool {
        let is_admitted = self.admit(allowance, context);
        self.memory.batch.allowance = if is_admitted { allowance } else { 0 };
        is_admitted
    }

    /// Returns whether the replies to the batch may take all that one batch should.
    pub(super) fn is_batch_full(&self, context: &LoopContext) -> bool {
        self.memory.batch.allowance >= USUAL_ALLOWANCE
            || self.batch.reads() >= READS_WITHOUT_ALLOWANCE
                && context.registry.server.links.cluster_version() < versions::ALLOWANCES
    }

    /// Gives the turn back between two batches, once it has served one. Returns `false` until the
    /// client has taken the replies.
    pub(super) fn end_turn(&mut self) -> io::Result<bool> {
        if !self.memory.charge.has_turn() {
            return Ok(true);
        }
        let is_over = self.memory.has_used_turn || self.holding() <= SMALL_REQUEST / 2;
        let is_between_batches = self.held.is_none() && self.memory.batch.requests == 0;
        if is_over && is_between_batches {
            self.socket.write()?;
            if self.socket.unwritten() > 0 {
                return Ok(false);
            }
            let holding = self.holding();
            self.memory.charge.end_turn(holding);
            self.memory.has_used_turn = false;
        }
        Ok(true)
    }

    /// Begins a turn of the event loop. Frees the buffered input if a snapshot needs its memory.
    pub(super) fn begin_holding(&mut self, context: &LoopContext) {
        self.memory.is_waiting = false;
        if !self.has_borrowed() || !context.registry.budget.is_overdrawn() {
            return;
        }
        if self.buffers.transaction() > SMALL_TRANSACTION {
            context.registry.on_overflow(self.id, "transactions", context.now);
            let mut state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
            state.drop_transaction();
            self.buffers.set_transaction(state.transaction_bytes());
        }
        if !self.backlog.is_empty() && self.overflow.is_none() {
            context.registry.on_overflow(self.id, "pipelines", context.now);
            self.overflow = Some(Overflow::default());
        }
    }

    /// Ends a turn of the event loop, and counts what the connection keeps.
    ///
    /// # Errors
    /// Its client has stopped in the middle of a command, whose memory others wait for.
    pub(super) fn end_holding(&mut self, context: &mut LoopContext) -> io::Result<()> {
        let holding = self.holding();
        self.memory.charge.set(holding);
        if !self.memory.is_waiting {
            context.gate.leave(self.slot);
            self.memory.waited_until = None;
        }
        let is_late = self.input_deadline(context).is_some_and(|deadline| deadline <= context.now);
        if is_late && context.registry.budget.has_waiting() {
            context.registry.on_unfinished(self.id, context.now);
            return Err(io::ErrorKind::TimedOut.into());
        }
        Ok(())
    }

    fn has_borrowed(&self) -> bool {
        !self.backlog.is_empty() || self.buffers.transaction() > SMALL_TRANSACTION
    }

    /// Returns the time by which the rest of a command should have continued to arrive.
    fn input_deadline(&self, context: &LoopContext) -> Option<Instant> {
        let Holdings { charge, is_waiting, .. } = &self.memory;
        let awaits_input = (charge.bytes() > 0 || charge.has_turn())
            && !(*is_waiting || self.is_executing() || self.socket.unwritten() > 0);
        awaits_input.then(|| self.active_at + context.registry.settings().output_timeout)
    }

    /// Returns the next time at which a function of this file acts without an event.
    pub(super) fn memory_deadline(&self, context: &LoopContext) -> Option<Instant> {
        let recheck = context.now + RECHECK;
        let may_lose_loan = self.has_borrowed() && context.registry.budget.input_share().is_some();
        match may_lose_loan || self.memory.is_waiting {
            true => Some(recheck),
            false => self.input_deadline(context).map(|deadline| deadline.max(recheck)),
        }
    }
}
