//! Reserves the memory of one connection, before it reads, parses or resumes a batch.
//!
//! Each step first asks for what would make it fast: a long read, a long batch, room for replies
//! like the last ones. If the [share](quorate_runtime::Share) cannot spare that, the step falls back
//! to the least that it needs, and waits only for that. Without a limit, nothing is counted, and
//! only reads, mixed batches and light batches have an allowance.
//!
//! The wait is a part of the request timeout. After half of it, the command is refused, or a client
//! that has given up could see it take effect much later.

use super::holdings::{Holdings, LEAST_REPLY, REQUEST};
use super::transport::Overflow;
use super::{Connection, LoopContext};
use crate::clients::budget::SMALL_TRANSACTION;
use crate::error_texts::NO_MEMORY;
use quorate_kv::resp::{Request, Value};
use quorate_kv::{ConnectionState, Parsed};
use quorate_peers::forwarding::USUAL_ALLOWANCE;
use quorate_peers::socket::{Next, Stream};
use quorate_runtime::{SMALL_REQUEST, versions};
use std::io;
use std::ops::RangeInclusive;
use std::time::{Duration, Instant};

/// The memory of each argument of a request besides its bytes.
const ARGUMENT: u64 = 64;
/// The memory up to which a batch may grow while memory is short, in bytes. If each command needed
/// its own commit, an overloaded server would get slower still.
const SHORT_BATCH: u64 = 32 * 1024;
/// The allowance that a batch gets beyond the expected one while the share is mostly free, in bytes.
const MARGIN: u64 = 64 * 1024;
/// The size of a read while the share is full, in bytes.
const SMALL_READ: usize = 1024;
/// The number of reads in a batch for a leader that knows no allowance.
const READS_WITHOUT_ALLOWANCE: usize = 64;
/// The interval at which a connection looks whether others need the memory that it holds idly.
const RECHECK: Duration = Duration::from_millis(100);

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
    pub(super) fn holding(&self) -> u64 {
        let Holdings { command, batch, results, aside, scripts, lent, .. } = &self.memory;
        let requests = command.requests + command.allowance + batch.requests + batch.allowance;
        let buffers = (self.transport.requests.held() + self.transport.socket.unwritten()) as u64;
        (buffers + requests + results + aside + scripts).saturating_sub(*lent)
    }

    /// Returns whether a task may take a step that needs this much memory, and then send a batch.
    pub(super) fn admit_step(&mut self, bytes: u64, context: &LoopContext) -> bool {
        if self.reserve_expected(bytes + REQUEST) {
            return true;
        }
        self.admit(bytes + REQUEST + LEAST_REPLY, context)
    }

    /// Reserves bytes, and room for a reply like the last ones, if the share can spare that.
    /// Otherwise, the caller must reserve the least allowance.
    fn reserve_expected(&mut self, bytes: u64) -> bool {
        let expected = self.memory.expected;
        let is_reserved = self.reserve_spare(bytes + expected);
        self.memory.granted = if is_reserved { expected } else { LEAST_REPLY };
        is_reserved
    }

    /// Grows by this many bytes if the share can spare them. Returns whether it has.
    fn reserve_spare(&mut self, more: u64) -> bool {
        let wanted = self.holding() + more;
        self.memory.charge.try_spare(wanted)
    }

    /// Returns whether the connection may grow by this many bytes. If not, it waits in the queue.
    pub(super) fn admit(&mut self, more: u64, context: &LoopContext) -> bool {
        let holding = self.holding();
        if let Some(until) = self.memory.waited_until {
            self.memory.waited += context.now - until;
        }

        // A request that fits is never refused, so in the end it may pass older ones.
        let mut is_admitted = false;
        if self.patience(context).is_zero() {
            is_admitted = self.memory.charge.try_set(holding + more);
        }
        if !is_admitted {
            let waker = || context.router.waker(self.slot);
            is_admitted = self.memory.charge.acquire(holding, holding + more, waker);
        }

        self.memory.is_waiting = !is_admitted;
        self.memory.waited_until = self.memory.is_waiting.then_some(context.now);
        is_admitted
    }

    /// Returns how much longer the current command may wait for memory.
    fn patience(&self, context: &LoopContext) -> Duration {
        if context.is_stopping {
            return Duration::ZERO;
        }
        (context.router.timeout() / 2).saturating_sub(self.memory.waited + self.memory.spent)
    }

    /// Ends a wait for memory that has taken too long. Returns whether it has.
    pub(super) fn gives_up(&mut self, context: &LoopContext) -> bool {
        let is_late = self.patience(context).is_zero();
        if is_late {
            self.stop_waiting();
        }
        is_late
    }

    /// Leaves the queue, and counts only what the connection holds.
    pub(super) fn stop_waiting(&mut self) {
        self.memory.is_waiting = false;
        self.memory.waited_until = None;

        let holding = self.holding();
        let will_be_large = holding + 2 * self.transport.requests.wanted() as u64 > SMALL_REQUEST;
        if will_be_large || self.transport.stalled_since.is_some() {
            self.memory.charge.set_large(holding);
        } else {
            self.memory.charge.set(holding);
        }
    }

    /// Drops the next command if it has waited too long, and returns its refusal. The commands that
    /// were pipelined behind it fail too.
    pub(super) fn take_refusal(&mut self, state: &mut ConnectionState) -> Option<Parsed> {
        std::mem::take(&mut self.memory.is_refused).then_some(())?;
        if self.transport.requests.unwanted().is_some() {
            state.on_refused_command(self.transport.requests.skipped_name());
        } else if let Ok(Some(request)) = self.transport.requests.next_request() {
            match is_exec(&request) {
                true => state.discard_transaction(),
                false => state.on_refused_command(request.get(0)),
            }
        }
        self.fail();
        Some(Parsed::Reply(Value::Error(NO_MEMORY.into())))
    }

    /// Returns the number of bytes that the connection may read now, at most `most`.
    pub(super) fn admit_read(&mut self, most: usize, context: &mut LoopContext) -> Option<usize> {
        if !context.registry.budget.requests.is_limited() {
            return Some(most);
        }
        // A long argument begins only if all of it fits. What a read takes beyond it stays small,
        // because the connection keeps that when it loses the turn.
        let wanted = self.transport.requests.wanted();
        if self.reserve_spare(2 * wanted.max(most) as u64) {
            return Some(most);
        }
        // The rest of a skipped command needs no memory.
        let unwanted = self.transport.requests.unwanted();
        let size = unwanted.unwrap_or(wanted).max(SMALL_READ);
        if unwanted.is_some() || self.admit(2 * size as u64, context) {
            return Some(size.min(most));
        }
        if !self.gives_up(context) {
            return None;
        }
        // A short command is read to its end, because its name decides how it is refused.
        if self.transport.requests.held().max(self.transport.requests.wanted()) <= SMALL_READ {
            return Some(SMALL_READ.min(most));
        }
        if self.transport.requests.skip_unfinished() {
            match &mut self.transport.overflow {
                Some(overflow) => overflow.unanswered += 1,
                None => self.memory.is_refused = true,
            }
        } else {
            // A long line cannot be skipped, so it keeps waiting.
            return self.admit(2 * size as u64, context).then_some(size.min(most));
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
            self.memory.granted = self.memory.expected;
            return true;
        }
        let Some(request) = self.transport.requests.peek() else { return true };
        let arguments =
            request.iter().map(|argument| ARGUMENT + argument.len() as u64).sum::<u64>();
        let transaction = if is_exec(&request) { 2 * state.transaction_bytes() as u64 } else { 0 };
        let requests = REQUEST + arguments + transaction;

        if self.reserve_command(requests, context) {
            self.memory.command.requests = requests;
            return true;
        }
        if self.pipeline.collected() > 0 {
            return false;
        }
        let gives_up = self.gives_up(context);
        self.memory.is_refused =
            gives_up && !self.transport.requests.peek().as_ref().is_some_and(is_needed);
        gives_up
    }

    /// Reserves memory for a command and its reply. Only the first one of a batch waits for it.
    fn reserve_command(&mut self, requests: u64, context: &LoopContext) -> bool {
        if self.reserve_expected(requests) {
            return true;
        }
        let least = requests + LEAST_REPLY;
        if self.pipeline.collected() == 0 {
            return self.admit(least, context);
        }
        if self.memory.batch.requests + self.memory.batch.allowance + least > SHORT_BATCH {
            return false;
        }
        let wanted = self.holding() + least;
        self.memory.charge.try_set(wanted)
    }

    /// Reserves room for the replies to this many requests, which are still charged themselves. This
    /// never waits: without room, the leader cuts the batch and tells what it needs.
    pub(super) fn reserve_replies(&mut self, count: usize) {
        let count = count as u64;
        let expected = (count * self.memory.expected).min(USUAL_ALLOWANCE);
        let least = count * LEAST_REPLY;
        let with_least = self.holding() + least;
        if self.reserve_spare(expected) {
            self.memory.batch.allowance = expected;
        } else if self.memory.charge.try_set(with_least) {
            self.memory.batch.allowance = least;
        }
    }

    /// Returns the allowance of a batch that starts. A reply beyond it costs another round trip, so it
    /// is generous if memory is plentiful.
    pub(super) fn allowance(&mut self, are_writes: bool, context: &LoopContext) -> Option<u64> {
        let share = &context.registry.budget.requests;
        let expected = self.memory.batch.allowance;
        let most = if are_writes { self.pipeline.max_allowance() } else { None };
        if !share.is_limited() {
            return if are_writes { most } else { Some(expected + USUAL_ALLOWANCE) };
        }
        // Margins leave some of the spare memory to long reads and batches.
        if expected > 0 && share.used() < share.limit() / 4 {
            self.memory.batch.allowance += if self.reserve_spare(MARGIN) { MARGIN } else { 0 };
        }
        if let Some(most) = most {
            self.memory.batch.allowance = self.memory.batch.allowance.min(most);
        }
        Some(self.memory.batch.allowance)
    }

    /// Reserves one of these allowances for the rest of a batch that pauses, and returns it.
    pub(super) fn admit_rest(
        &mut self,
        allowances: RangeInclusive<u64>,
        context: &LoopContext,
    ) -> Option<u64> {
        let (least, mut allowance) = allowances.into_inner();
        while allowance > least {
            if self.reserve_spare(allowance) {
                self.memory.batch.allowance = allowance;
                return Some(allowance);
            }
            allowance /= 2;
        }

        // A rest that needs no further memory does not queue for what it already holds.
        if least > 0 && !self.admit(least, context) {
            return None;
        }
        self.memory.batch.allowance = least;
        Some(least)
    }

    /// Returns whether the replies to the batch may take all that one batch should.
    pub(super) fn is_batch_full(&self, context: &LoopContext) -> bool {
        self.memory.batch.allowance >= USUAL_ALLOWANCE
            || self.pipeline.collected_reads() >= READS_WITHOUT_ALLOWANCE
                && context.registry.server.links.cluster_version() < versions::ALLOWANCES
    }

    /// Gives the turn back between two batches, once it has served one. Returns `false` until the
    /// client has taken the replies.
    pub(super) fn end_turn(&mut self) -> io::Result<bool> {
        if !self.memory.charge.has_turn() {
            return Ok(true);
        }
        let is_over = self.memory.has_used_turn || self.holding() <= SMALL_REQUEST / 2;
        let is_between_batches = !self.pipeline.holds_command() && self.memory.batch.requests == 0;
        if is_over && is_between_batches {
            self.transport.socket.write()?;
            if self.transport.socket.unwritten() > 0 {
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
        self.memory.is_crowded = context.registry.budget.requests.is_crowded();
        if !self.has_borrowed() || !context.registry.budget.is_overdrawn() {
            return;
        }
        if self.memory.buffers.transaction() > SMALL_TRANSACTION {
            context.registry.on_overflow(self.id, "transactions", context.now);
            let mut state = self.state.lock();
            state.drop_transaction();
            self.memory.buffers.set_transaction(state.transaction_bytes());
        }
        if !self.transport.backlog.is_empty() && self.transport.overflow.is_none() {
            context.registry.on_overflow(self.id, "pipelines", context.now);
            self.transport.overflow = Some(Overflow::default());
        }
    }

    /// Ends a turn of the event loop, and counts what the connection keeps.
    ///
    /// # Errors
    /// Its client has stopped in the middle of a command, whose memory others wait for.
    pub(super) fn end_holding(&mut self, next: Next, context: &LoopContext) -> io::Result<Next> {
        if self.memory.is_waiting {
            // Replies that were written meanwhile make the request smaller, so it may fit now.
            let has_shrunk = self.holding() < self.memory.charge.bytes();
            return Ok(if has_shrunk && next == Next::Wait { Next::Continue } else { next });
        }
        self.stop_waiting();

        let is_late = self.input_deadline(context).is_some_and(|deadline| deadline <= context.now);
        if is_late && context.registry.budget.requests.has_waiters() {
            context.registry.on_unfinished(self.id, context.now);
            return Err(io::ErrorKind::TimedOut.into());
        }
        Ok(next)
    }

    fn has_borrowed(&self) -> bool {
        !self.transport.backlog.is_empty() || self.memory.buffers.transaction() > SMALL_TRANSACTION
    }

    /// Returns the time by which the rest of a command should have continued to arrive.
    fn input_deadline(&self, context: &LoopContext) -> Option<Instant> {
        let Holdings { charge, is_waiting, .. } = &self.memory;
        let awaits_input = (charge.bytes() > 0 || charge.has_turn())
            && !(*is_waiting || self.is_executing() || self.transport.socket.unwritten() > 0);
        awaits_input.then(|| self.transport.active_at + context.registry.settings().output_timeout)
    }

    /// Returns the next time at which a function of this file acts without an event.
    pub(super) fn memory_deadline(&self, context: &LoopContext) -> Option<Instant> {
        let recheck = context.now + RECHECK;
        let may_lose_loan = self.has_borrowed() && context.registry.budget.input_share().is_some();
        let patience = self.patience(context);
        let may_give_up = self.memory.is_waiting && !patience.is_zero();
        [
            may_lose_loan.then_some(recheck),
            may_give_up.then(|| context.now + patience),
            self.input_deadline(context).map(|deadline| deadline.max(recheck)),
        ]
        .into_iter()
        .flatten()
        .min()
    }
}
