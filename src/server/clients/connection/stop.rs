//! The end of a connection whose server stops.
//!
//! **The promise: a client that keeps reading gets the reply to each write that has taken effect,**
//! if that write finishes within the grace period.
//!
//! Input for a closed socket resets the connection, which destroys the replies in transit. The
//! client's library would then repeat writes that have taken effect. So a stopping server keeps
//! reading, and ends each connection in three steps:
//!
//! 1. It answers commands until the client is between two pipelines, and the system has sent all
//!    replies. In the second half of the grace period, it refuses the commands.
//! 2. It ends the output. The client reads its replies, and then the end of the stream.
//! 3. It drops further input until the client closes, or has been quiet for [`IN_TRANSIT`].
//!
//! An idle connection passes all three steps in one turn. The end of the grace period closes every
//! connection.
//!
//! Step 1 waits for the end of a pipeline, because some libraries repeat all of it if one reply is
//! missing. A client that sends one command at a time is not kept waiting: it finds the connection
//! closed, and its library reconnects.

use std::mem;
use std::time::{Duration, Instant};

/// The time for which further input of a client may still be in transit.
pub(super) const IN_TRANSIT: Duration = Duration::from_secs(1);

/// The interval at which a stopping server examines a connection without an event.
pub(super) const STOP_RECHECK: Duration = Duration::from_millis(100);

/// Tells whether a client may be in the middle of a pipeline, although its input is empty.
#[derive(Default)]
pub(super) struct PipelineWatch {
    /// The number of commands since the connection was last idle.
    commands: u64,
    /// The last time at which it became idle after several commands.
    pipelined_at: Option<Instant>,
}

impl PipelineWatch {
    pub(super) fn on_command(&mut self) {
        self.commands += 1;
    }

    /// Notes that all commands have their replies, and that no further one has begun.
    pub(super) fn on_idle(&mut self, now: Instant) {
        if mem::take(&mut self.commands) > 1 {
            self.pipelined_at = Some(now);
        }
    }

    /// Returns whether more of a pipeline may be in transit.
    pub(super) fn may_continue(&self, now: Instant) -> bool {
        self.pipelined_at.is_some_and(|pipelined_at| now < pipelined_at + IN_TRANSIT)
    }
}
