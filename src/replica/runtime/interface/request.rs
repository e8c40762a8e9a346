//! Requests and the delivery of their outcomes.
//!
//! A request names the [`ReplySink`] for its outcome, and a tag by which the sink tells its
//! requests apart. A connection can serve as one sink for all its requests, so a request needs no
//! allocation of its own. A thread that waits for a single reply uses a [`PendingReply`].
//!
//! Every accepted request gets exactly one outcome, at the latest after the request timeout, even
//! if its client has gone away.

use crate::interface::error::Error;
use crate::interface::machine::StateMachine;
use crate::sync::reply_slot::ReplySlot;
use std::collections::VecDeque;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

/// An operation on the replicated state machine.
pub enum Operation<M: StateMachine> {
    /// Replicates and applies a command. The reply is the result of [`StateMachine::apply`].
    Write(M::Command),
    /// Answers a query linearizably.
    Read(M::Query),
}

/// An operation and the destination of its outcome.
pub struct Request<M: StateMachine> {
    /// The operation.
    pub operation: Operation<M>,
    /// The receiver of the outcome.
    pub sink: Arc<dyn ReplySink<M::Reply>>,
    /// A number by which the sink identifies the request.
    pub tag: u64,
}

/// The receiver of outcomes.
pub trait ReplySink<R>: Send + Sync {
    /// Takes the outcome of the request with this tag.
    ///
    /// The thread that runs the driver calls this, which may be a thread in
    /// [`Client::submit`](crate::Client::submit). The whole server waits until it returns, so a
    /// sink should only hand the outcome to another thread.
    fn deliver(&self, tag: u64, outcome: Result<R, Error>);

    /// Reserves memory for the reply to a request, and returns whether there is room. If not, this
    /// call is the outcome of the request, which has no effect.
    #[doc(hidden)]
    fn reserve(&self, _tag: u64, _bytes: u64) -> bool {
        true
    }

    /// Offers to hand back a write that would have to wait, and whose reply needs this many bytes.
    /// Returns whether the sink takes it, to submit it again. This call is then the outcome of the
    /// write, which has no effect, and the sink must [refuse](Self::reserve) those behind it.
    #[doc(hidden)]
    fn hand_back(&self, _tag: u64, _bytes: u64) -> bool {
        false
    }

    /// Takes the outcome of a read that would fail again, with the cause.
    #[doc(hidden)]
    fn refuse(&self, tag: u64, _why: &str) {
        self.deliver(tag, Err(Error::TimedOut));
    }

    /// Returns whether a shutdown waits for the requests of this sink. If not, its pending writes
    /// end in doubt.
    #[doc(hidden)]
    fn delays_shutdown(&self) -> bool {
        true
    }

    /// Takes several outcomes out of the queue, each with the tag of its request. A sink can
    /// implement this with one lock and one wake-up.
    fn deliver_all(&self, outcomes: &mut VecDeque<(u64, Result<R, Error>)>) {
        while let Some((tag, outcome)) = outcomes.pop_front() {
            self.deliver(tag, outcome);
        }
    }
}

/// A request whose outcome a thread can wait for.
#[derive(Debug)]
pub struct PendingReply<R> {
    slot: Arc<OutcomeSlot<R>>,
    is_write: bool,
    timeout: Duration,
}

/// The slot for the outcome of one request.
type OutcomeSlot<R> = ReplySlot<Result<R, Error>>;

impl<R> PendingReply<R> {
    /// Creates a pending reply, and the sink for its outcome.
    pub(crate) fn new(is_write: bool, timeout: Duration) -> (PendingReply<R>, Arc<OutcomeSlot<R>>) {
        let slot = Arc::new(ReplySlot::default());
        (PendingReply { slot: Arc::clone(&slot), is_write, timeout }, slot)
    }

    /// Waits for the outcome, at most for the request timeout. The limit holds even if the server
    /// hangs, for example in its state machine.
    ///
    /// # Errors
    /// The reason why there is no reply.
    pub fn wait(self) -> Result<R, Error> {
        self.slot.wait(self.timeout).unwrap_or_else(|| Err(timeout_error(self.is_write)))
    }
}

impl<R: Send> ReplySink<R> for OutcomeSlot<R> {
    fn deliver(&self, _tag: u64, outcome: Result<R, Error>) {
        self.put(outcome);
    }
}

/// Returns the error of a request that has timed out.
pub(crate) fn timeout_error(is_write: bool) -> Error {
    if is_write { Error::InDoubt } else { Error::TimedOut }
}

impl<M: StateMachine> fmt::Debug for Operation<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Operation::Write(_) => "Write",
            Operation::Read(_) => "Read",
        })
    }
}

impl<M: StateMachine> fmt::Debug for Request<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Request { operation, tag, .. } = self;
        let mut output = f.debug_struct("Request");
        output.field("operation", operation).field("tag", tag).finish_non_exhaustive()
    }
}
