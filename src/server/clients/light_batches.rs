//! Lets batches that return several short values run beside mixed batches.
//!
//! Such a batch would be [heavy](super::mixed_batches), and cost its neighbours a sync for each
//! write. It starts as a *light* batch instead if the last values of its connection were short.
//!
//! **The promise: however many light batches are in flight, and however large their values turn
//! out, the replies to them take at most [`MAX_ROOM`] bytes in sessions, plus one reply for each
//! batch.** Run value by value, each would leave that one reply too. A wrong estimate therefore
//! costs time, but piles up no replies, whose eviction would leave writes in doubt. The reasons:
//!
//! 1. A light batch reserves its allowance in a room that all connections of the server share.
//!    Without room, it is heavy.
//! 2. The leader compares that allowance with the real values, and cuts the batch before the first
//!    write that could exceed it. The estimate only chooses how much to reserve.
//! 3. After a cut, a rest that is not in doubt needs a new admission, as a heavy batch.
//! 4. A rest in doubt must keep its numbers. It [waits](ConfirmationWait) until the earlier batches
//!    of its session have ended, so that each attempt confirms all replies before it. An attempt
//!    gets the same allowance again, or that for a single reply.
//! 5. That can take a commit for each request, so a heavy rest beside it waits in the same way.
//!
//! There are two exceptions. The wait ends after half of the request timeout, or a client that has
//! given up could see its writes take effect much later. So behind slow batches, a rest adds the
//! replies to one attempt in each such time. And a rest that is exempt from the memory limit does
//! not wait, because the earlier batches may need the exemption. So no light batch starts with it.

use crate::clients::batch::{self, Outcome, Write};
use crate::clients::replies::reply_size;
use crate::reply_bounds::KEPT_REPLY;
use quorate_peers::forwarding::SessionCommand;
use std::time::{Duration, Instant};

/// The room for all light batches of a server, in bytes: what one heavy mixed batch may return.
pub(super) const MAX_ROOM: u64 = 256 * 1024;
/// The divisor of the share for kept replies that also limits the room.
const PART_OF_SHARE: u64 = 24;
/// The least allowance of a light batch, in bytes.
const LEAST_ALLOWANCE: u64 = 4 * 1024;
/// The bytes by which the leader's bound usually exceeds a short reply.
const MARGIN: u64 = 128;
/// The interval at which a rest checks whether the earlier batches have ended.
const RECHECK: Duration = Duration::from_millis(10);

/// Returns the room for light batches, given the share for kept replies. Both are in bytes.
pub(super) fn room(kept_replies: u64) -> u64 {
    MAX_ROOM.min(kept_replies / PART_OF_SHARE)
}

/// Returns an upper bound on the memory of the kept replies to a light batch, in bytes.
pub(super) fn kept_bytes(requests: usize, allowance: u64) -> u64 {
    allowance + KEPT_REPLY * requests as u64
}

/// The expected size of the values that the writes of a connection return. The default is unknown.
#[derive(Default)]
pub(super) struct ValueEstimate(Option<u64>);

impl ValueEstimate {
    /// Notes the results of the first writes. The estimate rises at once, and falls slowly.
    pub(super) fn note(&mut self, writes: &[Write], results: &[Outcome]) {
        let with_values = std::iter::zip(writes, results)
            .filter(|(write, result)| result.is_ok() && batch::leaves_values(write));
        if let Some(largest) = with_values.map(|(_, result)| reply_size(result) as u64).max() {
            let earlier = self.0.unwrap_or(0);
            self.0 = Some(largest.max(earlier / 4 * 3));
        }
    }

    /// Returns an allowance that suffices for these writes even if the values double.
    pub(super) fn allowance(&self, writes: &[Write]) -> Option<u64> {
        let for_reply = 2 * self.0? + MARGIN;
        let replies = writes.iter().filter(|write| needs_allowance(write)).count();
        Some(LEAST_ALLOWANCE.max(for_reply * replies as u64))
    }
}

fn needs_allowance(write: &Write) -> bool {
    matches!(write, SessionCommand::Always(command) if command.may_return_values())
}

/// The wait of a rest in doubt until it can confirm all earlier replies of its session.
pub(super) struct ConfirmationWait {
    begun: Instant,
}

impl ConfirmationWait {
    pub(super) fn new(begun: Instant) -> ConfirmationWait {
        ConfirmationWait { begun }
    }

    /// Returns whether the wait is over, given how many earlier replies the rest cannot confirm.
    pub(super) fn is_over(&self, unconfirmed: u64, now: Instant, timeout: Duration) -> bool {
        unconfirmed == 0 || self.begun + timeout / 2 <= now
    }

    /// Returns the part of the request timeout that is used when the wait ends.
    pub(super) fn time_spent(&self, now: Instant, timeout: Duration) -> Duration {
        (now - self.begun).min(timeout / 2)
    }

    /// Returns the time of the next check.
    pub(super) fn deadline(&self, now: Instant) -> Instant {
        now + RECHECK
    }
}

#[test]
fn a_rest_waits_for_at_most_half_of_the_timeout() {
    let begun = Instant::now();
    let timeout = Duration::from_secs(6);
    let wait = ConfirmationWait::new(begun);
    for (seconds, unconfirmed, is_over) in [(0, 0, true), (2, 9, false), (3, 8, true)] {
        let now = begun + Duration::from_secs(seconds);
        assert_eq!(wait.is_over(unconfirmed, now, timeout), is_over, "after {seconds} s");
    }
}
