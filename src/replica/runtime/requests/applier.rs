//! Applies committed entries and completes requests.
//!
//! The core reports that a write is applied or that a read may be answered. Only the state machine
//! knows the reply. The applier first applies entries and completes their writes. Then it answers
//! reads, from a state that is at least as recent as they need.
//!
//! Every request gets an outcome, even if the state machine or a sink panics. A request therefore
//! stays pending until its reply exists, and a reply stays queued until it is delivered.

use crate::interface::error::Error;
use crate::interface::machine::{Frozen, QuerySlices, StateMachine, StateSize};
use crate::interface::request::{ReplySink, Request, timeout_error};
use crate::requests::pending_requests::{Completion, PendingRequest, PendingRequests};
use crate::status::metrics::RequestMetrics;
use crate::sync::panic_text;
use quorate_core::{Applied, Index, Log, Outcome, Payload, Reply, RequestId};
use std::collections::VecDeque;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::time::Duration;

/// The number of keys that the queries of one batch may read. Heartbeats wait meanwhile.
const READ_KEYS: usize = 20_000;

/// Runs the work of a state machine for the command at `index`.
///
/// # Panics
/// If the work panics. The second panic adds the index, so both the panic hook and the reason why
/// the server has stopped identify the command.
#[inline]
pub fn name_index_on_panic<T>(index: Index, work: impl FnOnce() -> T) -> T {
    catch_unwind(AssertUnwindSafe(work)).unwrap_or_else(|panic| {
        panic!("{} (while applying log index {index})", panic_text(panic.as_ref()))
    })
}

/// The state machine and its requests.
pub(crate) struct Applier<M: StateMachine> {
    machine: M,
    pending: PendingRequests<M>,
    /// Outcomes to deliver after the status is published.
    completions: VecDeque<Completion<M>>,
    /// The outcomes that are being delivered, and their sink.
    delivery: VecDeque<(u64, Result<M::Reply, Error>)>,
    sink: Option<Arc<dyn ReplySink<M::Reply>>>,
    metrics: RequestMetrics,
    /// The state after the command at this index, for a snapshot.
    frozen: Option<(Index, Frozen)>,
    /// The size of the state when it was last frozen or restored.
    frozen_size: Option<StateSize>,
    /// The last index at which the state machine has had no snapshot to offer.
    declined_at: Index,
    /// The reads that may be answered, in order.
    readable: VecDeque<RequestId>,
    /// The first of them, if it takes several batches.
    slices: Option<QuerySlices<M::Reply>>,
}

impl<M: StateMachine> Applier<M> {
    pub(crate) fn new(machine: M, request_timeout: Duration) -> Applier<M> {
        Applier {
            frozen_size: machine.state_size(),
            machine,
            pending: PendingRequests::new(request_timeout),
            completions: VecDeque::new(),
            delivery: VecDeque::new(),
            sink: None,
            metrics: RequestMetrics::default(),
            frozen: None,
            declined_at: Index::ZERO,
            readable: VecDeque::new(),
            slices: None,
        }
    }

    /// Replaces the state machine with that of the snapshot at an index. Returns the old one.
    pub(crate) fn restore(&mut self, machine: M, index: Index) -> M {
        self.frozen_size = machine.state_size();
        let old = self.machine.replace(machine);
        self.machine.note_restored(index);
        old
    }

    /// Freezes the state after the entry at this index.
    pub(crate) fn freeze(&mut self, index: Index) {
        self.frozen = self.machine.freeze().map(|state| (index, state));
        self.frozen_size = self.machine.state_size();
        if self.frozen.is_none() {
            self.declined_at = index;
        }
    }

    pub(crate) fn declined_at(&self) -> Index {
        self.declined_at
    }

    pub(crate) fn is_frozen(&self) -> bool {
        self.frozen.is_some()
    }

    pub(crate) fn frozen_size(&self) -> Option<StateSize> {
        self.frozen_size
    }

    /// Returns the last state that was frozen for a snapshot, with the index of its last command.
    pub(crate) fn take_frozen(&mut self) -> Option<(Index, Frozen)> {
        self.frozen.take()
    }

    pub(crate) fn metrics(&self) -> &RequestMetrics {
        &self.metrics
    }

    pub(crate) fn pending(&self) -> &PendingRequests<M> {
        &self.pending
    }

    pub(crate) fn machine(&self) -> &M {
        &self.machine
    }

    /// Returns the id for a command that no client waits for.
    pub(crate) fn unused_id(&mut self) -> RequestId {
        self.pending.unused_id()
    }

    /// Returns a request that has no outcome yet.
    pub(crate) fn pending_mut(&mut self, id: RequestId) -> Option<&mut PendingRequest<M>> {
        self.pending.get_mut(id)
    }

    /// Accepts a request.
    pub(crate) fn add(&mut self, request: PendingRequest<M>) -> RequestId {
        self.pending.add(request)
    }

    /// Reserves the memory for the reply to a request. Without room, the request has ended.
    pub(crate) fn reserve(&mut self, id: RequestId, bytes: u64) -> bool {
        let request = self.pending.get_mut(id);
        let has_room = request.is_none_or(|request| request.sink.reserve(request.tag, bytes));
        if !has_room {
            self.pending.remove(id);
        }
        has_room
    }

    /// Ends a write that would have to wait, if its sink takes it back. Returns whether it has.
    pub(crate) fn hand_back(&mut self, id: RequestId, reply_bytes: u64) -> bool {
        let Some(request) = self.pending.get_mut(id) else { return false };
        let is_taken = request.sink.hand_back(request.tag, reply_bytes);
        if is_taken {
            self.pending.remove(id);
        }
        is_taken
    }

    /// Completes a request with an error.
    pub(crate) fn fail(&mut self, request: PendingRequest<M>, error: Error) {
        self.complete(request, Err(error));
    }

    /// Completes expired requests.
    pub(crate) fn expire(&mut self, now: Duration) {
        while let Some(request) = self.pending.remove_expired(now) {
            let error = timeout_error(request.is_write());
            self.fail(request, error);
        }
    }

    fn complete(&mut self, request: PendingRequest<M>, outcome: Result<M::Reply, Error>) {
        let RequestMetrics { writes, reads, .. } = &mut self.metrics;
        match &outcome {
            _ if !request.counts_as_read => writes.count(&outcome),
            // Only writes have these two outcomes in the metrics.
            Err(Error::InDoubt) => reads.timed_out += 1,
            Err(Error::OutOfSpace { .. }) => reads.busy += 1,
            _ => reads.count(&outcome),
        }
        self.completions.push_back(request.complete(outcome));
    }

    fn reply(&mut self, request: PendingRequest<M>, reply: M::Reply, now: Duration) {
        let RequestMetrics { write_latency, read_latency, .. } = &mut self.metrics;
        let latency = if request.counts_as_read { read_latency } else { write_latency };
        latency.record_time(now.saturating_sub(request.accepted));
        self.complete(request, Ok(reply));
    }

    /// Applies entries, and completes the writes among `replies`. These are in the order of the
    /// log, because the core reports a write in the step that applies it.
    ///
    /// Stops after one slice of a long command, or when it `must_pause`, and returns the entries that
    /// remain. Freezes the state after the entry at `snapshot_at`, unless it is frozen already.
    pub(crate) fn apply(
        &mut self,
        log: &Log<M::Command>,
        applied: Option<Applied>,
        replies: &[Reply],
        snapshot_at: Option<Index>,
        now: Duration,
        must_pause: impl Fn() -> bool,
    ) -> Option<Applied> {
        let Applied { first, last } = applied?;
        let count = usize::try_from(last.next().beyond(first)).unwrap_or(usize::MAX);
        let mut written = replies.iter().filter_map(|reply| match reply.outcome {
            Outcome::Written(index) => Some((index, reply.request)),
            _ => None,
        });
        let mut next_write = written.next();

        let mut index = first;
        for entry in log.after(first.previous(), count) {
            let result = match &entry.payload {
                Payload::NoOp | Payload::Membership(_) => None,
                Payload::Command(command)
                    if M::may_be_long(command) && self.work_ahead(index, command) =>
                {
                    return Some(Applied { first: index, last });
                }
                Payload::Command(command) => Some(self.apply_command(index, command)),
            };

            let write = next_write.filter(|(written_at, _)| *written_at == index);
            if let (Some(result), Some((_, id))) = (result, write) {
                next_write = written.next();
                // A request that has expired is no longer pending.
                if let Some(request) = self.pending.remove(id) {
                    self.reply(request, result, now);
                }
            }

            if snapshot_at == Some(index) && !self.is_frozen() {
                self.freeze(index);
            }

            index = index.next();
            if index <= last && must_pause() {
                return Some(Applied { first: index, last });
            }
        }
        None
    }

    /// Does one slice of a long command. Returns whether it continues in a later batch.
    fn work_ahead(&mut self, index: Index, command: &M::Command) -> bool {
        name_index_on_panic(index, || self.machine.work_ahead(index, command))
    }

    /// Applies a command, and freezes the state if the state machine then wants a snapshot.
    fn apply_command(&mut self, index: Index, command: &M::Command) -> M::Reply {
        let reply = name_index_on_panic(index, || self.machine.apply(index, command));
        if self.machine.wants_snapshot() {
            self.freeze(index);
        }
        reply
    }

    /// Completes failed requests, and notes the reads that may be answered.
    pub(crate) fn answer(&mut self, replies: &mut Vec<Reply>) {
        for Reply { request, outcome } in replies.drain(..) {
            let error = match outcome {
                Outcome::Written(_) => continue,
                Outcome::Readable(_) => {
                    self.readable.push_back(request);
                    continue;
                }
                Outcome::NotLeader(hint) | Outcome::ReadFailed(hint) => Error::NotLeader { hint },
                Outcome::Busy => Error::Busy,
                Outcome::Unknown => Error::InDoubt,
            };
            if let Some(request) = self.pending.remove(request) {
                self.fail(request, error);
            }
        }
    }

    /// Returns whether reads wait for the next batch. They need the state to stay as it is.
    pub(crate) fn has_reads(&self) -> bool {
        !self.readable.is_empty()
    }

    /// Answers reads, until none is left, this batch has read enough keys, or it `must_pause`.
    pub(crate) fn answer_reads(&mut self, now: Duration, must_pause: impl Fn() -> bool) {
        let mut keys = 0;
        while let Some(&id) = self.readable.front() {
            if let Some(query) = self.pending.query(id) {
                keys += M::query_keys(query);
                let machine = &self.machine;
                let slices = &mut self.slices;
                let reply = catch_unwind(AssertUnwindSafe(|| {
                    *slices = slices.take().or_else(|| machine.query_in_slices(query));
                    slices.as_mut().map_or_else(|| Some(machine.query(query)), |slice| slice())
                }));

                match reply {
                    // The query needs another slice, so it stays first in the queue.
                    Ok(None) => return,
                    Ok(Some(reply)) => {
                        if self.reserve(id, M::weigh_reply(&reply))
                            && let Some(request) = self.pending.remove(id)
                        {
                            self.reply(request, reply, now);
                        }
                    }
                    // A query changes nothing, and its retry must not stop one leader after another.
                    Err(panic) => {
                        let why = format!("the query panicked: {}", panic_text(panic.as_ref()));
                        if let Some(read) = self.pending.remove(id) {
                            self.metrics.reads.count::<()>(&Err(Error::TimedOut));
                            read.sink.refuse(read.tag, &why);
                        }
                    }
                }
            }

            self.readable.pop_front();
            self.slices = None;
            if keys >= READ_KEYS || (self.has_reads() && must_pause()) {
                return;
            }
        }
    }

    /// Delivers all outcomes. Consecutive outcomes for the same sink are delivered together.
    pub(crate) fn deliver(&mut self) {
        loop {
            // If the sink has panicked, this delivers the remaining outcomes.
            if let Some(sink) = &self.sink {
                sink.deliver_all(&mut self.delivery);
            }
            self.sink = None;
            self.delivery.clear();

            let Some(first) = self.completions.front() else { return };
            let sink = Arc::clone(&first.sink);
            let has_same_sink = |next: &mut Completion<M>| Arc::ptr_eq(&next.sink, &sink);
            while let Some(next) = self.completions.pop_front_if(has_same_sink) {
                self.delivery.push_back((next.tag, next.outcome));
            }
            self.sink = Some(sink);
        }
    }

    fn undelivered(&self) -> usize {
        self.completions.len() + self.delivery.len()
    }

    /// Completes all requests after the server has stopped. Pending writes may still take effect,
    /// so they are in doubt.
    pub(crate) fn end(&mut self, reason: &Arc<str>, not_accepted: Vec<Request<M>>) {
        let stopped = || Error::Stopped { reason: Arc::clone(reason) };
        for request in self.pending.drain() {
            let error = if request.is_write() { Error::InDoubt } else { stopped() };
            self.completions.push_back(request.complete(Err(error)));
        }
        for Request { sink, tag, .. } in not_accepted {
            self.completions.push_back(Completion { sink, tag, outcome: Err(stopped()) });
        }

        // A sink that panics does not affect the others.
        while self.undelivered() > 0 {
            let before = self.undelivered();
            let delivered = catch_unwind(AssertUnwindSafe(|| self.deliver()));
            if delivered.is_err() && self.undelivered() == before {
                // The sink would panic at the same outcome again.
                self.delivery.pop_front();
            }
        }
    }
}
