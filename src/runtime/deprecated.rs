//! The names that release 833d06f has for the items of this crate.

#![expect(missing_docs, reason = "each note names the item that an alias stands for")]

use crate::memory::ManualClock;
use crate::sync::mailbox::{Closed, Content, Mailbox};
use crate::{
    Client, DiskMetrics, Error, MessageSink, Metrics, Operation, OutcomeCounts, PendingReply,
    QueueLengths, RequestMetrics, ServerEvent, StateMachine, Timer, TimerSink,
};

pub use crate::ReplySink as Recipient;

#[deprecated(note = "use `Operation`")]
pub type Ask<M> = Operation<M>;
#[deprecated(note = "use `TimerSink`")]
pub type Bell = TimerSink;
#[deprecated(note = "use `DiskMetrics`")]
pub type DiskFigures = DiskMetrics;
#[deprecated(note = "use `OutcomeCounts`")]
pub type Ended = OutcomeCounts;
#[deprecated(note = "use `Metrics`")]
pub type Figures = Metrics;
#[deprecated(note = "use `MessageSink`")]
pub type Inbox<C> = MessageSink<C>;
#[deprecated(note = "use `ServerEvent`")]
pub type Notice = ServerEvent;
#[deprecated(note = "use `QueueLengths`")]
pub type Queues = QueueLengths;
#[deprecated(note = "use `RequestMetrics`")]
pub type RequestFigures = RequestMetrics;
#[deprecated(note = "use `PendingReply`")]
pub type Ticket<R> = PendingReply<R>;

#[doc(hidden)]
impl<M: StateMachine> Client<M> {
    #[deprecated(note = "use `request`")]
    pub fn ask(&self, operation: Operation<M>) -> Result<PendingReply<M::Reply>, Error> {
        self.request(operation)
    }

    #[deprecated(note = "use `wait_events`")]
    pub fn wait_notices(&self) -> Option<(Vec<ServerEvent>, u64)> {
        self.wait_events()
    }
}

#[doc(hidden)]
impl TimerSink {
    #[deprecated(note = "use `fire`")]
    pub fn ring(&self, timer: Timer, epoch: u64) {
        self.fire(timer, epoch);
    }
}

#[doc(hidden)]
impl ManualClock {
    #[deprecated(note = "use `fire`")]
    pub fn ring(&self, timer: Timer) -> bool {
        self.fire(timer)
    }
}

impl<C: Content> Mailbox<C> {
    #[deprecated(note = "use `push`")]
    pub fn put<R>(&self, fill: impl FnOnce(&mut C) -> R) -> Result<R, Closed> {
        self.push(fill)
    }

    #[deprecated(note = "use `push_or_run`")]
    pub fn put_and_stand_in<R>(&self, fill: impl FnOnce(&mut C) -> R) -> Result<(R, bool), Closed> {
        self.push_or_run(fill)
    }

    #[deprecated(note = "use `finish_run`")]
    pub fn hand_back(&self, must_wake: bool) {
        self.finish_run(must_wake);
    }

    #[deprecated(note = "use `take_now`")]
    pub fn take_at_once(&self, content: &mut C) {
        self.take_now(content);
    }

    #[deprecated(note = "use `peek`")]
    pub fn look<R>(&self, look: impl FnOnce(&C) -> R) -> R {
        self.peek(look)
    }
}
