//! The thread that routes the requests of all callers, and owns their server.
//!
//! Writes that have accumulated form one batch, so they share a packet and a step of the leader. Each
//! read is a batch of its own, because a query that cannot be forwarded must fail alone. A
//! request first waits for room in the `queue`.
//!
//! The leader can still be busy, for example with the copies that followers send while it is slow.
//! A request that it refuses has had no effect, so it keeps its room, and starts again after a pause.

use super::queue::{Answer, Load, Queue, Request, max_requests, patience};
use crate::linked_server::LinkedServer;
use quorate_peers::forwarding::{
    PeerLinks, PendingBatch, Replicated, Requests, RouteError, RouteResult, Router, SessionCommand,
    SessionReply, Sessions,
};
use quorate_runtime::mailbox::{Content, Mailbox};
use quorate_runtime::sync::panic_text;
use quorate_runtime::sync::thread::{self, JoinHandle};
use quorate_runtime::{Error, SHUT_DOWN};
use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::mem::take;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The most writes in a batch.
const BATCH_WRITES: usize = 1024;
/// The most bytes in a batch of several writes. It then fits into a frame.
const BATCH_BYTES: usize = 1024 * 1024;
/// The pause before requests start again for which the leader was too busy.
const BACKOFF: Duration = Duration::from_millis(50);

/// What a caller asks for.
pub(super) enum Call<M: Replicated> {
    Write(M::Command),
    Read(M::Query),
}

/// The messages to the thread.
pub(super) struct Inbox<M: Replicated> {
    pub(super) requests: Vec<Request<Call<M>, M::Reply>>,
    /// The numbers of the batches that have something to poll.
    woken: Vec<usize>,
    /// Whether the server is to stop after the pending requests.
    pub(super) is_stopping: bool,
}

impl<M: Replicated> Default for Inbox<M> {
    fn default() -> Inbox<M> {
        Inbox { requests: Vec::new(), woken: Vec::new(), is_stopping: false }
    }
}

impl<M: Replicated> Content for Inbox<M> {
    fn is_empty(&self) -> bool {
        self.requests.is_empty() && self.woken.is_empty() && !self.is_stopping
    }
}

/// The thread. It returns the result of the shutdown.
pub(super) type DispatcherThread = JoinHandle<Result<(), Error>>;

/// Starts the thread. It drops `while_running` before it shuts the server down.
pub(super) fn start<M: Replicated>(
    server: LinkedServer<M>,
    while_running: impl Send + 'static,
) -> io::Result<(Arc<Mailbox<Inbox<M>>>, DispatcherThread)> {
    let mailbox = Arc::new(Mailbox::new());
    let wakes = Arc::clone(&mailbox);
    let router = server.router(move |number| {
        // The last result may arrive after the end of the thread.
        let _ = wakes.push(|inbox: &mut Inbox<M>| inbox.woken.push(number));
    });
    let mut dispatcher = Dispatcher {
        router: router.never_running_the_driver(),
        mailbox: Arc::clone(&mailbox),
        queue: Queue::new(server.timeout()),
        links: Arc::clone(server.links()),
        leader_capacity: server.request_capacity(),
        batches: BTreeMap::new(),
        refused: VecDeque::new(),
        last_number: 0,
        deadline: None,
        is_stopping: false,
    };
    let thread = thread::Builder::new().name("requests".into()).spawn(move || {
        // The application's types run here, for example while a query is encoded.
        if let Err(panic) = catch_unwind(AssertUnwindSafe(|| dispatcher.run())) {
            server.client().report_panic("requests", panic_text(panic.as_ref()));
            // Callers learn the cause from the status.
            server.client().wait_stopped();
        }
        drop(dispatcher);
        drop(while_running);
        server.shutdown()
    })?;
    Ok((mailbox, thread))
}

struct Dispatcher<M: Replicated> {
    router: Router<M>,
    mailbox: Arc<Mailbox<Inbox<M>>>,
    queue: Queue<Call<M>, M::Reply>,
    links: Arc<PeerLinks<Sessions<M>>>,
    /// The number of requests that a leader with the limits of this server accepts.
    leader_capacity: usize,
    batches: BTreeMap<usize, OpenBatch<M>>,
    /// In the order of their next start.
    refused: VecDeque<RefusedBatch<M>>,
    last_number: usize,
    /// No batch needs a poll before this time, unless it is woken.
    deadline: Option<Instant>,
    is_stopping: bool,
}

struct OpenBatch<M: Replicated> {
    pending: PendingBatch<M>,
    callers: Callers<M::Reply>,
}

/// The requests of a batch for which the leader was too busy.
struct RefusedBatch<M: Replicated> {
    requests: Requests<SessionCommand<M::Command>, M::Query>,
    callers: Callers<M::Reply>,
    starts_at: Instant,
}

/// The callers of one batch.
struct Callers<R> {
    answers: Vec<Answer<R>>,
    /// The room that the batch takes in the queue, until its last caller has a result.
    load: Load,
    /// The arrival of the first, from which the request timeout counts.
    arrival: Option<Instant>,
}

impl<R> Default for Callers<R> {
    fn default() -> Callers<R> {
        Callers { answers: Vec::new(), load: Load::default(), arrival: None }
    }
}

impl<R> Callers<R> {
    fn add(&mut self, answer: Answer<R>, weight: usize, arrival: Instant) {
        self.answers.push(answer);
        self.load.add_request(weight);
        self.arrival.get_or_insert(arrival);
    }
}

impl<M: Replicated> Dispatcher<M> {
    /// Routes requests until the server is to stop, and all have their results.
    fn run(&mut self) {
        let mut inbox = Inbox::default();
        while !(self.is_stopping && self.batches.is_empty()) {
            self.sleep();
            self.mailbox.take_now(&mut inbox);
            let now = Instant::now();
            for request in inbox.requests.drain(..) {
                self.queue.push(request, now);
            }
            if take(&mut inbox.is_stopping) {
                self.is_stopping = true;
                self.router.stop();
            }

            if self.is_stopping || self.deadline.is_some_and(|deadline| deadline <= now) {
                self.deadline = None;
                inbox.woken.extend(self.batches.keys());
            }
            inbox.woken.drain(..).for_each(|number| self.poll(number, now));

            self.restart_refused(now);
            self.queue.expire(now);
            self.start_batches(now);
            self.queue.sweep();
            self.router.submit();
        }
    }

    fn sleep(&self) {
        let restart = self.refused.front().map(|batch| batch.starts_at);
        let deadlines = [self.deadline, self.queue.deadline(), restart];
        // Only this thread closes the mailbox.
        let _ = match deadlines.into_iter().flatten().min() {
            Some(deadline) => self.mailbox.wait_for(deadline - Instant::now()),
            None => self.mailbox.wait(),
        };
    }

    /// Starts the refused batches whose pause is over. A stop ends all pauses.
    fn restart_refused(&mut self, now: Instant) {
        let is_stopping = self.is_stopping;
        let is_due = |batch: &mut RefusedBatch<M>| is_stopping || batch.starts_at <= now;
        while let Some(RefusedBatch { requests, callers, .. }) = self.refused.pop_front_if(is_due) {
            self.start(requests, callers, now);
        }
    }

    /// Starts the requests for which the queue has room, in as few batches as the limits allow.
    fn start_batches(&mut self, now: Instant) {
        let mut commands = Vec::new();
        let mut writers = Callers::default();
        let max_requests = max_requests(self.leader_capacity, self.links.members());
        while let Some((request, arrival)) = self.queue.admit(max_requests) {
            let weight = request.weight();
            match request.content {
                Call::Read(query) => {
                    let mut reader = Callers::default();
                    reader.add(request.answer, weight, arrival);
                    self.start(Requests::Reads(vec![query]), reader, now);
                }
                Call::Write(command) => {
                    if commands.len() == BATCH_WRITES || writers.load.weight + weight > BATCH_BYTES
                    {
                        self.start(Requests::Writes(take(&mut commands)), take(&mut writers), now);
                    }
                    commands.push(SessionCommand::Always(command));
                    writers.add(request.answer, weight, arrival);
                }
            }
        }
        self.start(Requests::Writes(commands), writers, now);
    }

    /// Starts a batch, unless it is empty.
    fn start(
        &mut self,
        requests: Requests<SessionCommand<M::Command>, M::Query>,
        callers: Callers<M::Reply>,
        now: Instant,
    ) {
        let Some(arrival) = callers.arrival else { return };
        self.last_number = self.last_number.wrapping_add(1);
        let mut pending = PendingBatch::start(requests, self.last_number, now, &mut self.router);
        pending.shorten(now - arrival);
        self.poll_by(pending.deadline());
        self.batches.insert(self.last_number, OpenBatch { pending, callers });

        // A batch learns of the stop only when it is polled.
        if self.is_stopping {
            self.router.waker(self.last_number)();
        }
    }

    fn poll_by(&mut self, time: Instant) {
        self.deadline = Some(self.deadline.map_or(time, |deadline| deadline.min(time)));
    }

    /// Answers the callers of a batch, if it has its results.
    fn poll(&mut self, number: usize, now: Instant) {
        let Some(OpenBatch { pending, .. }) = self.batches.get_mut(&number) else { return };
        let Some(results) = pending.advance(now, &mut self.router) else {
            let deadline = pending.deadline();
            return self.poll_by(deadline);
        };
        if let Some(batch) = self.batches.remove(&number) {
            self.finish(batch, results, now);
        }
    }

    /// Answers the callers of a batch, except those that can still wait for a busy leader.
    fn finish(
        &mut self,
        batch: OpenBatch<M>,
        results: Vec<RouteResult<SessionReply<M::Reply>>>,
        now: Instant,
    ) {
        let OpenBatch { pending, mut callers } = batch;
        let starts_at = now + BACKOFF;
        let has_time = |arrival| starts_at < arrival + patience(self.router.timeout());
        let may_wait = !self.is_stopping && callers.arrival.is_some_and(has_time);

        let mut refused = Vec::new();
        let answers = take(&mut callers.answers).into_iter().zip(results);
        for (position, (answer, result)) in answers.enumerate() {
            if may_wait && matches!(result, Err(RouteError::Busy)) {
                refused.push(position);
                callers.answers.push(answer);
                continue;
            }
            // The caller may have dropped its future.
            let _ = answer.send(result.and_then(|reply| match reply {
                SessionReply::Reply(reply) => Ok(reply),
                // The router sends no other command.
                _ => Err(RouteError::InDoubt),
            }));
        }

        if refused.is_empty() {
            return self.queue.release(callers.load);
        }
        let requests = match pending.requests() {
            Requests::Writes(writes) => Requests::Writes(select(writes, &refused)),
            Requests::Reads(queries) => Requests::Reads(select(queries, &refused)),
        };
        self.refused.push_back(RefusedBatch { requests, callers, starts_at });
    }
}

/// Returns copies of the requests at these positions.
fn select<T: Clone>(requests: &[T], positions: &[usize]) -> Vec<T> {
    positions.iter().map(|position| requests[*position].clone()).collect()
}

impl<M: Replicated> Drop for Dispatcher<M> {
    /// Ends the requests that were never admitted, also after a panic in the application's types.
    fn drop(&mut self) {
        let late = self.mailbox.close_and_take().requests.into_iter().map(|request| request.answer);
        for answer in self.queue.take_callers().chain(late) {
            let _ = answer.send(Err(shut_down()));
        }
    }
}

/// Returns the error of a request that arrives after the end of the thread.
pub(super) fn shut_down() -> RouteError {
    Error::Stopped { reason: SHUT_DOWN.into() }.into()
}
