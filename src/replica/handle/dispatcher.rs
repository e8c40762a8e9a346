//! The thread that routes the requests of all callers, and owns their server.
//!
//! Writes that have accumulated form one batch, so they share a packet and a step of the leader. Each
//! read is a batch of its own, because a query that cannot be forwarded must fail alone.

use crate::linked_server::LinkedServer;
use quorate_peers::forwarding::{
    PendingBatch, Replicated, Requests, RouteError, Router, SessionCommand, SessionReply,
};
use quorate_runtime::mailbox::{Content, Mailbox};
use quorate_runtime::sync::thread::{self, JoinHandle};
use quorate_runtime::{Error, SHUT_DOWN};
use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::time::Instant;

/// The most writes in a batch.
const BATCH_WRITES: usize = 1024;
/// The most bytes in a batch of several writes. It then fits into a frame.
const BATCH_BYTES: usize = 1024 * 1024;

/// The sender of the result of one request.
pub(super) type Answer<R> = oneshot::Sender<Result<R, RouteError>>;

/// A write that was admitted.
pub(super) struct Write<M: Replicated> {
    pub(super) command: M::Command,
    /// The size of its encoding in bytes.
    pub(super) size: usize,
    pub(super) answer: Answer<M::Reply>,
}

/// The messages to the thread.
pub(super) struct Inbox<M: Replicated> {
    pub(super) writes: Vec<Write<M>>,
    pub(super) reads: Vec<(M::Query, Answer<M::Reply>)>,
    /// The numbers of the batches that have something to poll.
    woken: Vec<usize>,
    /// Whether the server is to stop after the pending requests.
    pub(super) is_stopping: bool,
}

impl<M: Replicated> Default for Inbox<M> {
    fn default() -> Inbox<M> {
        Inbox { writes: Vec::new(), reads: Vec::new(), woken: Vec::new(), is_stopping: false }
    }
}

impl<M: Replicated> Content for Inbox<M> {
    fn is_empty(&self) -> bool {
        self.writes.is_empty()
            && self.reads.is_empty()
            && self.woken.is_empty()
            && !self.is_stopping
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
    let dispatcher = Dispatcher {
        router: router.never_running_the_driver(),
        mailbox: Arc::clone(&mailbox),
        batches: BTreeMap::new(),
        last_number: 0,
        deadline: None,
    };
    let thread = thread::Builder::new().name("requests".into()).spawn(move || {
        dispatcher.run();
        drop(while_running);
        server.shutdown()
    })?;
    Ok((mailbox, thread))
}

struct Dispatcher<M: Replicated> {
    router: Router<M>,
    mailbox: Arc<Mailbox<Inbox<M>>>,
    batches: BTreeMap<usize, OpenBatch<M>>,
    last_number: usize,
    /// No batch needs a poll before this time, unless it is woken.
    deadline: Option<Instant>,
}

struct OpenBatch<M: Replicated> {
    pending: PendingBatch<M>,
    answers: Vec<Answer<M::Reply>>,
}

impl<M: Replicated> Dispatcher<M> {
    /// Routes requests until the server is to stop, and all have their results.
    fn run(mut self) {
        let (mut inbox, mut is_stopping) = (Inbox::default(), false);
        while !(is_stopping && self.batches.is_empty()) {
            self.sleep();
            self.mailbox.take_now(&mut inbox);
            let now = Instant::now();
            self.start_writes(&mut inbox.writes, now);
            for (query, answer) in inbox.reads.drain(..) {
                self.start(Requests::Reads(vec![query]), vec![answer], now);
            }
            if std::mem::take(&mut inbox.is_stopping) {
                is_stopping = true;
                self.router.stop();
            }
            if self.deadline.take_if(|deadline| *deadline <= now || is_stopping).is_some() {
                inbox.woken.extend(self.batches.keys());
            }
            inbox.woken.drain(..).for_each(|number| self.poll(number, now));
            self.router.submit();
        }
    }

    fn sleep(&self) {
        // Only this thread closes the mailbox.
        let _ = match self.deadline {
            Some(deadline) => self.mailbox.wait_for(deadline - Instant::now()),
            None => self.mailbox.wait(),
        };
    }

    /// Starts as few batches as the limits allow.
    fn start_writes(&mut self, writes: &mut Vec<Write<M>>, now: Instant) {
        let mut writes = writes.drain(..).peekable();
        while writes.peek().is_some() {
            let (mut commands, mut answers, mut bytes) = (Vec::new(), Vec::new(), 0);
            while let Some(Write { command, size, answer }) = writes.next_if(|next| {
                answers.is_empty()
                    || answers.len() < BATCH_WRITES && bytes + next.size <= BATCH_BYTES
            }) {
                commands.push(SessionCommand::Always(command));
                answers.push(answer);
                bytes += size;
            }
            self.start(Requests::Writes(commands), answers, now);
        }
    }

    fn start(
        &mut self,
        requests: Requests<SessionCommand<M::Command>, M::Query>,
        answers: Vec<Answer<M::Reply>>,
        now: Instant,
    ) {
        self.last_number = self.last_number.wrapping_add(1);
        let pending = PendingBatch::start(requests, self.last_number, now, &mut self.router);
        self.poll_by(pending.deadline());
        self.batches.insert(self.last_number, OpenBatch { pending, answers });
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
        let answers = self.batches.remove(&number).into_iter().flat_map(|batch| batch.answers);
        for (answer, result) in answers.zip(results) {
            // The caller may have dropped its future.
            let _ = answer.send(result.and_then(|reply| match reply {
                SessionReply::Reply(reply) => Ok(reply),
                // The router sends no other command.
                _ => Err(RouteError::InDoubt),
            }));
        }
    }
}

impl<M: Replicated> Drop for Dispatcher<M> {
    /// Ends the requests that have just arrived, also after a panic in the application's types.
    fn drop(&mut self) {
        let late = self.mailbox.close_and_take();
        let reads = late.reads.into_iter().map(|(_, answer)| answer);
        for answer in late.writes.into_iter().map(|write| write.answer).chain(reads) {
            let _ = answer.send(Err(shut_down()));
        }
    }
}

/// Returns the error of a request that arrives after the end of the thread.
pub(super) fn shut_down() -> RouteError {
    Error::Stopped { reason: SHUT_DOWN.into() }.into()
}
