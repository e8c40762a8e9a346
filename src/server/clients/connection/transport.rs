//! The bytes of one connection: its socket, the input that is not parsed yet, and how it ends.

use super::LoopContext;
use crate::clients::backlog::Backlog;
use quorate_kv::resp::{Limits, Requests};
use quorate_peers::socket::{Next, ReadResult, Socket, Stream};
use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The time without a read after which a client counts as blocked in a write. A client that reads
/// while it sends gets backpressure instead, and takes none of the budget.
const BLOCKED_AFTER: Duration = Duration::from_millis(100);
/// The time that a blocked client waits for room in the budget. Libraries time out later.
pub(super) const OVERFLOW_AFTER: Duration = Duration::from_secs(1);
/// The time that the end of a pipeline has to arrive, once all earlier replies are written. A client
/// begins to read while megabytes of its commands are still in transit.
const IN_TRANSIT: Duration = Duration::from_secs(1);

/// The state of a connection whose pipeline has overflowed.
#[derive(Default)]
pub(super) struct Overflow {
    /// The number of commands that were dropped, and have no reply yet.
    pub(super) unanswered: u64,
    /// The time until which further commands count as a part of the pipeline.
    ends_at: Option<Instant>,
    /// The time at which the connection closes, once all replies are written.
    close_at: Option<Instant>,
}

/// The input and output of a connection.
pub(super) struct Transport<S> {
    pub(super) socket: Socket<S>,
    pub(super) requests: Requests,
    pub(super) backlog: Backlog,
    pub(super) overflow: Option<Overflow>,
    /// The last time at which input arrived, unless an overflow drops it.
    pub(super) received_at: Instant,
    /// The last time at which bytes were read or written.
    pub(super) active_at: Instant,
    /// The time since which the client has read nothing.
    pub(super) stalled_since: Option<Instant>,
    /// The time until which a gap within a command does not end a failed pipeline.
    failure_ends_at: Option<Instant>,
    /// No more bytes will arrive.
    pub(super) is_ended: bool,
    /// The connection closes when all replies are written.
    pub(super) is_closing: bool,
    /// The client is gone. The connection stays until its batch has ended, which holds its memory.
    pub(super) is_broken: bool,
}

impl<S: Stream> Transport<S> {
    pub(super) fn new(stream: S, limits: Limits, context: &LoopContext) -> Transport<S> {
        Transport {
            socket: Socket::new(stream),
            requests: Requests::new(limits),
            backlog: Backlog::new(Arc::clone(&context.registry.budget)),
            overflow: None,
            received_at: context.now,
            active_at: context.now,
            stalled_since: None,
            failure_ends_at: None,
            is_ended: false,
            is_closing: false,
            is_broken: false,
        }
    }

    /// Returns whether there may be bytes that the parser has not seen.
    pub(super) fn has_input(&self) -> bool {
        !self.backlog.is_empty() || self.socket.can_read && !self.is_ended
    }

    /// Gives the parser the next piece of input, of at most `size` bytes.
    pub(super) fn read(&mut self, size: usize, context: &mut LoopContext) -> io::Result<()> {
        self.requests.borrow_buffer(&mut context.input);
        if self.backlog.pop(size, |bytes| self.requests.feed(bytes)) {
            self.active_at = context.now;
            return Ok(());
        }
        match self.socket.read(&mut context.arrived[..size])? {
            ReadResult::Bytes(bytes) => {
                self.active_at = context.now;
                if self.overflow.is_none() {
                    self.received_at = context.now;
                }
                self.requests.feed(bytes);
            }
            ReadResult::Nothing => {}
            ReadResult::End => self.is_ended = true,
        }
        Ok(())
    }

    /// Notes whether the client has taken replies in this turn.
    pub(super) fn note_progress(&mut self, now: Instant) {
        let has_written = self.socket.take_progress();
        if has_written {
            self.active_at = now;
        }
        self.stalled_since = match (self.socket.unwritten(), has_written) {
            (0, _) => None,
            (_, true) => Some(now),
            (_, false) => self.stalled_since.or(Some(now)),
        };
    }

    /// Returns the time since which the client has read nothing, and no input was accepted.
    pub(super) fn stuck_since(&self) -> Option<Instant> {
        self.stalled_since.map(|since| since.max(self.received_at))
    }

    /// Returns whether the client has read nothing for a while.
    pub(super) fn is_blocked(&self, now: Instant) -> bool {
        self.stalled_since.is_some_and(|since| since + BLOCKED_AFTER <= now)
    }

    /// Returns the next time at which reading ahead acts without an event.
    pub(super) fn read_ahead_deadline(&self, now: Instant) -> Option<Instant> {
        let blocked = self.stalled_since.map(|since| since + BLOCKED_AFTER);
        let overflow = self.stuck_since().map(|since| since + OVERFLOW_AFTER);
        let end = self.overflow.as_ref().and_then(|it| it.close_at.or(it.ends_at));
        [blocked, overflow, end].into_iter().flatten().filter(|at| now < *at).min()
    }

    /// Notes that the input is empty behind a failure. Returns whether that ends the pipeline.
    ///
    /// Within a command, the rest is still in transit. But a shared connection that fills its link
    /// is always within a command, so that counts only for one request timeout.
    pub(super) fn end_failed_pipeline(&mut self, context: &LoopContext) -> bool {
        // The rest of a refused command belongs to the pipeline, however long it takes.
        if self.requests.unwanted().is_some() {
            return false;
        }
        let ends_at = *self.failure_ends_at.get_or_insert(context.now + context.router.timeout());
        let has_ended = self.requests.is_between_commands() || ends_at <= context.now;
        if has_ended {
            self.failure_ends_at = None;
        }
        has_ended
    }

    /// Returns whether a connection whose replies are all written has refused the whole pipeline.
    pub(super) fn has_overflow_ended(&mut self, now: Instant) -> bool {
        let has_more = self.has_input() || !self.requests.is_between_commands();
        self.overflow.as_mut().is_some_and(|overflow| {
            !has_more
                && overflow.unanswered == 0
                && *overflow.ends_at.get_or_insert(now + IN_TRANSIT) <= now
        })
    }

    /// Ends a connection whose replies are all written. After an overflow, the client may still be
    /// sending. A close would then reset the connection, and destroy the replies in transit.
    pub(super) fn linger(&mut self, context: &mut LoopContext) -> io::Result<Next> {
        let Some(overflow) = &mut self.overflow else { return Ok(Next::Close) };
        let close_at = *overflow.close_at.get_or_insert_with(|| {
            self.socket.stream.end_writing();
            context.now + context.registry.settings().output_timeout
        });
        if self.is_ended || close_at <= context.now {
            return Ok(Next::Close);
        }
        Ok(match self.socket.read(&mut context.arrived)? {
            ReadResult::Bytes(_) => Next::Continue,
            ReadResult::Nothing => Next::Wait,
            ReadResult::End => Next::Close,
        })
    }
}
