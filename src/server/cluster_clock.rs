//! The clock by which keys expire: the time that a majority of the voters has reached.

use crate::state_machine::Machine;
use quorate_peers::forwarding::PeerLinks;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Instant, SystemTime, UNIX_EPOCH};

/// The monotonic clock and the system clock of a simulated machine.
pub(crate) type ManualTime = Arc<Mutex<(Instant, u64)>>;

/// The cluster clock, as one server knows it.
#[derive(Clone)]
pub(crate) struct ClusterClock {
    pub(crate) links: Arc<PeerLinks<Machine>>,
    /// `None` for the clocks of the operating system.
    pub(crate) manual: Option<ManualTime>,
}

impl ClusterClock {
    /// Returns the time in milliseconds since 1970. That of the store can expose a slow clock.
    pub(crate) fn now(&self, store_time: u64) -> u64 {
        let (now, own) = match &self.manual {
            Some(time) => *time.lock().unwrap_or_else(PoisonError::into_inner),
            None => {
                // In this order, a pause between the readings can only make the result lag.
                let own = unix_time();
                (Instant::now(), own)
            }
        };
        self.links.cluster_time(now, own, store_time)
    }
}

/// Returns the system clock in milliseconds since 1970.
pub(crate) fn unix_time() -> u64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::try_from(since.as_millis()).unwrap_or(u64::MAX)
}
