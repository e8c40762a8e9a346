//! The end of a pipeline for whose backlog the server has no memory.
//!
//! **The promise: each remaining command gets an error before the connection closes.** Closing at
//! once would make the client's library resend the whole pipeline. So the commands are dropped and
//! counted, which takes no memory.
//!
//! The connection cannot continue afterwards, because a dropped command may have changed the
//! meaning of later ones, as `MULTI` does.

use crate::clients::context::LoopContext;
use quorate_peers::socket::Stream;
use std::time::{Duration, Instant};

/// The time that the end of a pipeline has to arrive, once all earlier replies are written. A
/// client begins to read while megabytes of its commands are still in transit.
const IN_TRANSIT: Duration = Duration::from_secs(1);

/// The state of a pipeline that has overflowed.
#[derive(Default)]
pub(super) struct Overflow {
    /// The number of commands that were dropped, and have no reply yet.
    unanswered: u64,
    /// The time until which further commands count as a part of the pipeline.
    ends_at: Option<Instant>,
    /// The time at which the connection closes, once all replies are written.
    close_at: Option<Instant>,
}

impl Overflow {
    pub(super) fn on_dropped(&mut self) {
        self.unanswered += 1;
    }

    /// Takes a dropped command to answer it. Returns `false` if there is none.
    pub(super) fn take_dropped(&mut self) -> bool {
        if self.unanswered == 0 {
            return false;
        }
        self.unanswered -= 1;
        true
    }

    /// Notes that input and output are empty. Returns whether that ends the pipeline.
    pub(super) fn on_drained(&mut self, now: Instant) -> bool {
        self.unanswered == 0 && *self.ends_at.get_or_insert(now + IN_TRANSIT) <= now
    }

    /// Ends the output, and returns the time until which the client may still send.
    pub(super) fn end_output(
        &mut self,
        stream: &mut impl Stream,
        context: &LoopContext,
    ) -> Instant {
        *self.close_at.get_or_insert_with(|| {
            stream.end_writing();
            context.now + context.registry.settings().output_timeout
        })
    }

    pub(super) fn deadline(&self) -> Option<Instant> {
        self.close_at.or(self.ends_at)
    }
}
