//! What all connections of one thread share: the router, the time, and the buffers.

use crate::clients::kept_values::KeptValues;
use crate::clients::registry::ClientRegistry;
use crate::clients::waiters::Waiters;
use crate::state_machine::SharedStore;
use bytes::BytesMut;
use quorate_peers::forwarding::Router;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The resources of a thread, which it lends to each connection that it visits.
pub(crate) struct LoopContext {
    pub(crate) router: Router<SharedStore>,
    pub(crate) registry: Arc<ClientRegistry>,
    /// The time at which the iteration began.
    pub(crate) now: Instant,
    /// The same time by the system clock, in milliseconds since 1970.
    pub(crate) unix_time: u64,
    /// A buffer for bytes that have just arrived.
    pub(crate) arrived: Vec<u8>,
    pub(crate) input: BytesMut,
    pub(crate) output: Vec<u8>,
    /// The number of commands that were parsed in this iteration.
    pub(crate) commands: u64,
    pub(crate) is_stopping: bool,
    /// The time since the server began to stop, or zero.
    pub(crate) stopping_for: Duration,
    pub(crate) waiters: Waiters,
    pub(crate) kept_values: KeptValues,
}

impl LoopContext {
    /// Returns the request timeout.
    pub(super) fn timeout(&self) -> Duration {
        self.router.timeout()
    }

    /// Returns a function with which any thread can ask for a visit to the connection in this slot.
    pub(super) fn waker(&self, slot: usize) -> impl FnOnce() + Send + 'static {
        self.router.waker(slot)
    }

    /// Returns whether half of the grace period of a stop is over. No batch starts or resumes then.
    pub(super) fn is_out_of_time(&self) -> bool {
        self.is_stopping && self.stopping_for >= self.timeout() / 2
    }

    /// Returns the part of the request timeout that a stop takes from an attempt. The last tenth of
    /// the grace period is left for its results, and for refusing the commands behind it.
    pub(super) fn time_lost_to_stop(&self) -> Duration {
        if !self.is_stopping {
            return Duration::ZERO;
        }
        self.stopping_for + self.timeout() / 10
    }
}
