//! Limits the work that waits while the state machine applies a long command.
//!
//! The core counts an entry as applied once it is committed and durable. A long command takes one
//! slice in each batch of the driver, so that heartbeats continue. That entry and the later ones
//! are the *backlog*. They stay in the log, and the replies that depend on them stay in the batch.
//! Queries with many keys take slices too. No entry is applied meanwhile, so they are a backlog as well.
//!
//! Many short calls can take as long. So the state machine works for half a heartbeat interval in
//! each batch, with at least one call, and the rest is a backlog too.
//!
//! A separate thread for applying would also keep heartbeats going, but would cost every write a
//! context switch.
//!
//! Disks can be faster than the state machine, so the backlog needs backpressure:
//!
//! - A leader with a backlog keeps new requests waiting, and refuses them when they expire.
//! - After a request timeout, the backlog is *overdue*. A leader then refuses requests. A follower
//!   acknowledges no further entries, as if its disk were slow, but still answers heartbeats.

use quorate_core::{Follower, State};
use std::mem;
use std::time::Duration;

/// The age of the backlog, and the reports that it delays.
#[derive(Default)]
pub(crate) struct Backlog {
    timeout: Duration,
    /// The time since which there is a backlog.
    since: Option<Duration>,
    is_overdue: bool,
    /// The number of durable writes of which the core has not been told.
    unreported: usize,
    needs_batch: bool,
}

impl Backlog {
    pub(crate) fn new(timeout: Duration) -> Backlog {
        Backlog { timeout, ..Backlog::default() }
    }

    pub(crate) fn exists(&self) -> bool {
        self.since.is_some()
    }

    pub(crate) fn is_overdue(&self) -> bool {
        self.is_overdue
    }

    /// Notes whether work remains after the state machine has worked.
    pub(crate) fn update(&mut self, has_work: bool, now: impl FnOnce() -> Duration) {
        // One more batch follows the last slice, for the requests and reports that have waited.
        self.needs_batch |= has_work || self.exists();
        if has_work {
            let now = now();
            self.is_overdue = now >= *self.since.get_or_insert(now) + self.timeout;
        } else {
            self.since = None;
            self.is_overdue = false;
        }
    }

    /// Returns whether the driver must run another batch, even without input.
    pub(crate) fn take_wake(&mut self) -> bool {
        mem::take(&mut self.needs_batch)
    }

    /// Adds durable writes. Returns the number to report to the core, or `None` if they must wait.
    /// Elections never wait.
    pub(crate) fn report<C>(&mut self, durable: usize, state: &State<C>) -> Option<usize> {
        self.unreported += durable;
        let must_wait = self.is_overdue
            && state.term_is_durable()
            && state.role.follower().is_some_and(Follower::hears_leader);
        (!must_wait).then(|| mem::take(&mut self.unreported))
    }
}
