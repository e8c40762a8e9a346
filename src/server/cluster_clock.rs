//! The clock by which keys expire: two bounds of the true time.
//!
//! Keys expire by the earlier bound, and new deadlines count from the later one. The module
//! `clocks` of `quorate-peers` shows why no key then expires early.

use crate::state_machine::Machine;
use quorate_peers::forwarding::PeerLinks;
use quorate_peers::{ClockBounds, ClockReading};
use quorate_runtime::sync::Mutex;
use quorate_runtime::versions;
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// The distance between the bounds above which a leader refuses new deadlines. Delays alone stay
/// below it, because an answer counts for only 3 s.
pub(crate) const MAX_WIDTH: Duration = Duration::from_secs(10);

/// The clocks of a simulated machine.
pub(crate) type ManualTime = Arc<Mutex<ClockReading>>;

/// The cluster clock, as one server knows it.
#[derive(Clone)]
pub(crate) struct ClusterClock {
    pub(crate) links: Arc<PeerLinks<Machine>>,
    /// `None` for the clocks of the operating system.
    pub(crate) manual: Option<ManualTime>,
}

impl ClusterClock {
    /// Reads the clocks of this server.
    pub(crate) fn own(&self) -> ClockReading {
        let Some(time) = &self.manual else { return ClockReading::now() };
        *time.lock()
    }

    /// Returns the bounds at a version of the cluster. Before [`versions::TIME_BOUNDS`], both are one estimate,
    /// for which the time of the store can expose a slow clock.
    pub(crate) fn now_in(&self, version: u16, store_time: u64) -> ClockBounds {
        let own = self.own();
        if version >= versions::TIME_BOUNDS {
            return self.links.clock_bounds(own);
        }
        ClockBounds::exactly(self.links.cluster_time(own.monotonic, own.unix_time(), store_time))
    }

    /// Returns the bounds at the version in the log of this server.
    pub(crate) fn now(&self, store_time: u64) -> ClockBounds {
        match self.links.cluster_version() {
            // A closed system records no version, but only servers that know the bounds answer.
            0 => match self.now_in(versions::TIME_BOUNDS, store_time) {
                ClockBounds::UNKNOWN => self.now_in(0, store_time),
                bounds => bounds,
            },
            version => self.now_in(version, store_time),
        }
    }

    /// Returns the bounds for a server that works with the state of its leader, as scripts do.
    ///
    /// Its own log may lag, so a low version there proves nothing about that state. Only a server
    /// of a release without the bounds shows that the cluster cannot have them.
    pub(crate) fn now_for_leader(&self, store_time: u64) -> ClockBounds {
        let is_old = |version: u16| version < versions::TIME_BOUNDS;
        let has_old_server = || self.links.announcements().iter().any(|it| is_old(it.version));
        if is_old(self.links.cluster_version()) && has_old_server() {
            return self.now(store_time);
        }
        self.now_in(versions::TIME_BOUNDS, store_time)
    }

    /// Names the clocks of all servers and the remedy, for bounds that are far apart.
    pub(crate) fn describe_doubt(&self) -> String {
        let own = self.own();
        let offsets = self.links.clock_offsets(own.monotonic, own.unix_time());
        let me = self.links.identity().map_or("this server".into(), |me| me.id().to_string());
        let mut clocks = vec![format!("{me} shows Unix time {}", own.system.as_secs())];
        for (peer, offset) in &offsets {
            let side = if *offset < 0 { "behind" } else { "ahead" };
            clocks.push(format!("{peer} is {:.1} s {side}", offset.unsigned_abs() as f64 / 1000.0));
        }
        let peers = self.links.status().into_iter().map(|status| status.peer);
        let silent = peers.filter(|peer| offsets.iter().all(|(heard, _)| heard != peer));
        clocks.extend(silent.map(|peer| format!("{peer} is silent")));
        format!(
            "no majority of the clocks agrees: {}; correct the wrong clock with NTP, or bring back \
             the silent servers",
            clocks.join(", ")
        )
    }
}

/// Returns the system clock in milliseconds since 1970.
pub(crate) fn unix_time() -> u64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::try_from(since.as_millis()).unwrap_or(u64::MAX)
}
