//! The end of a pipeline for whose backlog the server has no memory.
//!
//! **The promise: each remaining command gets an error before the connection closes.** Closing at
//! once would make the client's library resend the whole pipeline. So the commands are dropped and
//! counted, which takes no memory.
//!
//! The connection cannot continue afterwards, because a dropped command may have changed the
//! meaning of later ones, as `MULTI` does.

use super::stop::IN_TRANSIT;
use std::time::Instant;

/// The state of a pipeline that has overflowed.
#[derive(Default)]
pub(super) struct Overflow {
    /// The number of commands that were dropped, and have no reply yet.
    unanswered: u64,
    /// The time until which further commands count as a part of the pipeline. A client begins to
    /// read while megabytes of its commands are still in transit.
    ends_at: Option<Instant>,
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

    pub(super) fn deadline(&self) -> Option<Instant> {
        self.ends_at
    }
}
