//! Flat combining: runs the driver on the thread that submits work.
//!
//! The driver has a thread of its own, but waking it often takes longer than the work itself. If
//! the driver is idle, a thread that brings a message, a request or a durable write therefore runs
//! the next batch itself (flat combining \[Hendler10\]). This saves two context switches.
//!
//! *Architecture invariant: at most one thread runs the driver.* The [`Mailbox`] decides which one.
//! A server always ends on the driver's own thread.
//!
//! The clock's thread never runs the driver, because it holds a lock that the driver takes.

use crate::budget::Memory;
use crate::interface::cause::{Cause, Stop};
use crate::interface::clock::TimerSink;
use crate::interface::config::Limits;
use crate::interface::machine::StateMachine;
use crate::interface::request::Request;
use crate::interface::transport::MessageSink;
use crate::membership::changes::{Answer, Step};
use crate::snapshots::ReportJob;
use crate::status::{QueueLengths, StatusWatch};
use crate::sync::mailbox::{Closed, Mailbox};
use crate::sync::{Mutex, panic_text};
use crate::threads::inbox::{DiskReport, Inbox};
use quorate_core::{Index, LogPosition, ServerId};
use std::mem;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

/// A driver with any transport and clock.
pub(crate) trait Drive<M: StateMachine>: Send {
    /// Processes the inbox. Returns the reason if the server must stop. Sets `inbox.wake` if work
    /// remains for another batch.
    fn run_batch(&mut self, inbox: &mut Inbox<M>) -> Option<Stop>;

    /// Answers every pending request, and those that were not accepted, after the server has
    /// stopped.
    fn end(&mut self, reason: &Arc<str>, not_accepted: Vec<Request<M>>);

    fn machine(&self) -> &M;
}

type Driver<M> = Box<dyn Drive<M>>;

/// The mailbox of a server, and the driver that processes it.
pub(crate) struct Combiner<M: StateMachine> {
    mailbox: Mailbox<Inbox<M>>,
    limits: Limits,
    pub(crate) memory: Arc<Memory>,
    slot: Mutex<DriverSlot<M>>,
}

/// The driver and its current batch. The thread that runs the driver holds the lock.
struct DriverSlot<M: StateMachine> {
    /// The driver, while the server runs.
    driver: Option<Driver<M>>,
    inbox: Inbox<M>,
    /// The reason why the driver cannot continue.
    ended: Option<Stop>,
}

/// The driver of a server that has stopped, and all input that it has not processed.
pub(crate) struct Remains<M: StateMachine> {
    driver: Option<Driver<M>>,
    /// The rest of the last batch, and what has arrived since that batch began.
    inboxes: [Inbox<M>; 2],
}

impl<M: StateMachine> Combiner<M> {
    pub(crate) fn new(limits: Limits) -> Combiner<M> {
        let slot = DriverSlot { driver: None, inbox: Inbox::default(), ended: None };
        Combiner { mailbox: Mailbox::new(), limits, memory: Arc::default(), slot: Mutex::new(slot) }
    }

    pub(crate) fn set_driver(&self, driver: Driver<M>) {
        self.slot.lock().driver = Some(driver);
    }

    /// Closes the mailbox. Each input has then been processed, is in the result, or is refused.
    pub(crate) fn take_driver(&self) -> Remains<M> {
        let late = self.mailbox.close_and_take();
        let mut slot = self.slot.lock();
        Remains { driver: slot.driver.take(), inboxes: [mem::take(&mut slot.inbox), late] }
    }

    /// Takes the requests of a server without a driver.
    pub(crate) fn take_requests(&self) -> Vec<Request<M>> {
        self.mailbox.push(|inbox| mem::take(&mut inbox.requests)).unwrap_or_default()
    }

    /// Runs the driver until the server stops. This is the driver's own thread.
    pub(crate) fn run(&self, status: &StatusWatch) {
        let reason = loop {
            if self.mailbox.wait() == Err(Closed) {
                break Stop::shut_down();
            }
            if let Some(reason) = self.run_batch() {
                break reason;
            }
        };
        self.end(&reason, status);
    }

    /// Runs one batch of the driver. Returns the reason if the driver cannot continue. Only the
    /// owner of the mailbox or the thread that replaces it calls this.
    pub(crate) fn run_batch(&self) -> Option<Stop> {
        let mut slot = self.slot.lock();
        let DriverSlot { driver, inbox, ended } = &mut *slot;
        if let (Some(driver), None) = (driver, &ended) {
            self.mailbox.take_now(inbox);
            let batch = catch_unwind(AssertUnwindSafe(|| driver.run_batch(inbox)));
            *ended = batch.unwrap_or_else(|panic| {
                Some(Stop::new(
                    Cause::Panic,
                    format!("it panicked: {}", panic_text(panic.as_ref())),
                ))
            });

            // The driver's own thread continues, so a network thread returns to its sockets.
            if mem::take(&mut inbox.wake) {
                self.wake();
            }
        }
        ended.clone()
    }

    /// Stops the server: publishes the reason and answers every request.
    pub(crate) fn end(&self, reason: &Stop, status: &StatusWatch) {
        // The reason comes first, because a rejected request names it.
        status.stop(reason);
        let Remains { driver, inboxes } = self.take_driver();

        let mut not_accepted = Vec::new();
        for mut inbox in inboxes {
            // The log writer has left its failure to the driver, so a clean stop must not hide it.
            if let Some(failure) = &inbox.failure
                && reason.cause == Cause::ShutDown
            {
                status.stop(failure);
            }
            not_accepted.append(&mut inbox.requests);
            // Dropping an answer tells its operator that the server has stopped.
            inbox.operator.clear();
        }

        if let Some(mut driver) = driver {
            driver.end(&reason.text, not_accepted);
        }
    }

    /// Reads the state machine, while the server runs.
    pub(crate) fn read_machine<R>(&self, read: impl FnOnce(&M) -> R) -> Option<R> {
        Self::machine(&self.slot.lock()).map(read)
    }

    /// Does the same, unless another thread runs the driver.
    pub(crate) fn try_read_machine<R>(&self, read: impl FnOnce(&M) -> R) -> Option<R> {
        Self::machine(&*self.slot.try_lock()?).map(read)
    }

    fn machine(slot: &DriverSlot<M>) -> Option<&M> {
        // A panic can leave half a command, and the driver stays here until its thread ends it.
        if slot.ended.as_ref().is_some_and(|stop| stop.cause == Cause::Panic) {
            return None;
        }
        slot.driver.as_ref().map(|driver| driver.machine())
    }

    /// Returns whether the driver has work. If not, the next thread with input may run it. Used by
    /// callers without a driver thread.
    pub(crate) fn is_ready(&self) -> bool {
        !self.mailbox.may_sleep() || self.slot.lock().ended.is_some()
    }

    /// Changes the inbox. If `may_run` is set and the driver is idle, runs the driver on this
    /// thread. The caller must then hold no lock that the driver, the transport or the clock takes.
    fn push<R>(&self, may_run: bool, fill: impl FnOnce(&mut Inbox<M>) -> R) -> Result<R, Closed> {
        if !may_run {
            return self.mailbox.push(fill);
        }
        let (result, must_run) = self.mailbox.push_or_run(fill)?;
        if must_run {
            let has_ended = self.run_batch().is_some();
            self.mailbox.finish_run(has_ended);
        }
        Ok(result)
    }

    /// Moves requests from the front of the vector into the inbox. Returns whether all had room.
    pub(crate) fn submit(
        &self,
        requests: &mut Vec<Request<M>>,
        may_run: bool,
    ) -> Result<bool, Closed> {
        self.push(may_run, |inbox| inbox.add_requests(requests, self.limits.client_mailbox))
    }

    /// Makes the driver run a batch, even without input.
    pub(crate) fn wake(&self) {
        // A server that has stopped runs no batch.
        let _ = self.push(false, |inbox| inbox.wake = true);
    }

    /// Hands an operator's request to the driver.
    pub(crate) fn operate(&self, request: Step, answer: Answer) {
        // If the mailbox is closed, the answer is dropped, which tells the operator.
        let _ = self.push(false, |inbox| inbox.operator.push((request, answer)));
    }

    /// Reports that a committed configuration excludes this server.
    pub(crate) fn report_removal(&self, index: Index) {
        // A server that has stopped does not need the report.
        let _ = self.push(false, |inbox| inbox.removed = Some(index));
    }

    /// Reports that a message of a peer cannot be decoded.
    pub(crate) fn report_undecodable(&self, peer: ServerId) {
        // A server that has stopped does not need the report.
        let _ = self.push(false, |inbox| {
            inbox.undecodable = Some(peer);
            inbox.wake = true;
        });
    }

    /// Reports that the process of a peer has exited.
    pub(crate) fn report_exit(&self, peer: ServerId) {
        // A server that has stopped does not need the report.
        let _ = self.push(false, |inbox| {
            if !inbox.exited.contains(&peer) {
                inbox.exited.push(peer);
            }
            inbox.wake = true;
        });
    }

    /// Reports durable writes.
    pub(crate) fn report_durable(&self, writes: usize, disk: DiskReport, may_run: bool) {
        // A driver that has ended does not need the report.
        let _ = self.push(may_run, |inbox| {
            inbox.persisted += writes;
            inbox.disk = Some(disk);
        });
    }

    /// Reports that the log has recorded a snapshot.
    pub(crate) fn report_recorded(&self, last: LogPosition, disk: DiskReport) {
        // A driver that has ended does not need the report.
        let _ = self.push(false, |inbox| {
            inbox.recorded = Some(last);
            inbox.disk = Some(disk);
        });
    }

    /// Returns the callback for the results of snapshot jobs.
    pub(crate) fn job_sink(self: &Arc<Self>) -> ReportJob<M> {
        let combiner = Arc::clone(self);
        Arc::new(move |finished| {
            let _ = combiner.push(false, |inbox| inbox.finished = Some(finished));
        })
    }

    /// Reports that the storage or a thread has failed.
    pub(crate) fn report_failure(&self, reason: Stop) -> Result<(), Closed> {
        self.push(false, |inbox| inbox.failure = Some(reason))
    }

    /// Tells the driver to finish the pending requests and to stop.
    pub(crate) fn shut_down(&self) {
        // A closed mailbox means that the server has stopped already.
        let _ = self.push(false, |inbox| inbox.shutdown = true);
    }

    /// Returns the handle for messages from peers.
    pub(crate) fn message_sink(self: &Arc<Self>) -> MessageSink<M::Command> {
        let combiner = Arc::clone(self);
        MessageSink::new(move |messages, may_run| {
            let limit = combiner.limits.peer_mailbox;
            let bytes = combiner.memory.budget().unapplied;
            let pushed = combiner.push(may_run, |inbox| inbox.add_messages(messages, limit, bytes));
            messages.clear();
            pushed.is_ok()
        })
    }

    /// Returns the handle for timers that fire.
    pub(crate) fn timer_sink(self: &Arc<Self>) -> TimerSink {
        let combiner = Arc::clone(self);
        TimerSink::new(move |timer, epoch| {
            // The clock may hold a lock that the driver takes, so it never runs the driver. After
            // shutdown, timers do not matter.
            let _ = combiner.push(false, |inbox| {
                let newest = &mut inbox.timers[timer as usize];
                *newest = (*newest).max(Some(epoch));
            });
        })
    }

    pub(crate) fn queue_lengths(&self) -> QueueLengths {
        self.mailbox.peek(|inbox| QueueLengths {
            requests: inbox.requests.len(),
            messages: inbox.messages.len(),
        })
    }
}

#[cfg(all(test, not(quorate_loom)))]
mod tests {
    use super::*;

    /// A state machine that panics at each command, and is its own driver.
    struct Faulty;

    impl StateMachine for Faulty {
        type Command = ();
        type Query = ();
        type Reply = ();

        fn apply(&mut self, _: Index, (): &()) {
            panic!("a bug in the state machine");
        }

        fn query(&self, (): &()) {}
    }

    impl Drive<Faulty> for Faulty {
        fn run_batch(&mut self, _: &mut Inbox<Faulty>) -> Option<Stop> {
            self.apply(Index(1), &());
            None
        }

        fn end(&mut self, _: &Arc<str>, _: Vec<Request<Faulty>>) {}

        fn machine(&self) -> &Faulty {
            self
        }
    }

    #[test]
    fn the_state_machine_is_not_read_between_a_panic_and_the_end_of_the_server() {
        let combiner = Combiner::<Faulty>::new(Limits::default());
        combiner.set_driver(Box::new(Faulty));
        assert!(combiner.read_machine(|_| ()).is_some());

        assert_eq!(combiner.run_batch().map(|stop| stop.cause), Some(Cause::Panic));
        assert!(combiner.read_machine(|_| ()).is_none());
    }
}
