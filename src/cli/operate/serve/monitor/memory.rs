//! Divides the memory of a server between its store and its log, and warns before it runs out.
//!
//! A follower that installs a snapshot holds two stores and its log. The second store cannot use
//! all free memory, because dropped entries leave gaps that are too small for the nodes of a tree.
//! So the store may take 30 % of the memory. The server itself counts each write against the limits
//! that are set here.

use crate::cli::operate::serve::settings::MaxMemory;
use crate::cli::operate::serve::system_memory::{SystemMemory, heap};
use quorate_models::memory_available;
use quorate_server::KvServer;
use std::time::{Duration, Instant};

/// The interval at which the limits of the system are read. An operator can change them.
const INTERVAL: Duration = Duration::from_secs(1);
/// The minimum interval between two equal warnings.
const WARNING_INTERVAL: Duration = Duration::from_secs(600);
/// The smallest automatic limit, in bytes.
const SMALLEST: u64 = 1 << 20;
/// The first cluster version in which a leader can refuse a write.
const REFUSING_VERSION: u16 = 3;

/// Watches the memory of a server. All sizes are in bytes.
pub(super) struct MemoryMonitor {
    setting: MaxMemory,
    system: SystemMemory,
    /// The memory that the machine had available at the start.
    machine: Option<u64>,
    /// The largest heap that the system allows.
    capacity: Option<u64>,
    /// The size that the store can safely have.
    safe: u64,
    /// The quota in effect.
    quota: Option<u64>,
    /// The size of the store when the heap reached 90 % of its limit, while it stays there.
    tight_at: Option<u64>,
    next_reading: Instant,
    /// The percentage and the time of the last warning.
    warned: Option<(u64, Instant)>,
}

impl MemoryMonitor {
    /// Sets the limits of a server, unless they are turned off.
    pub(super) fn start(node: &KvServer, setting: MaxMemory) -> Option<MemoryMonitor> {
        let quota = match setting {
            MaxMemory::Off => return None,
            MaxMemory::Automatic => None,
            MaxMemory::Bytes(bytes) => Some(bytes),
        };
        node.set_max_memory(quota.unwrap_or(0));
        let mut monitor = MemoryMonitor {
            setting,
            system: SystemMemory::measure(),
            machine: memory_available(),
            capacity: None,
            safe: u64::MAX,
            quota,
            tight_at: None,
            next_reading: Instant::now(),
            warned: None,
        };
        monitor.set_limits(node, 0);
        Some(monitor)
    }

    /// Follows the limits of the system, and warns. `version` is that of the cluster.
    pub(super) fn update(&mut self, node: &KvServer, version: u16, now: Instant) {
        let store_bytes = node.store_bytes();
        if self.next_reading <= now {
            self.next_reading = now + INTERVAL;
            self.set_limits(node, store_bytes);
        }
        node.set_short_of_memory(self.heap_exceeds(60));
        let limit = self.quota.map_or(self.safe, |quota| quota.min(self.safe));
        let is_reached = |percent: &u64| store_bytes >= limit / 100 * percent;
        let Some(percent) = [100, 95, 80].into_iter().find(is_reached) else { return };
        if self.warned.is_some_and(|(last, at)| percent <= last && now < at + WARNING_INTERVAL) {
            return;
        }
        self.warned = Some((percent, now));
        let outlook = match self.quota {
            Some(quota) if quota > limit => "--max-memory is too high for this server",
            Some(_) if version < REFUSING_VERSION => "no write is refused before cluster version 3",
            Some(_) => "at the leader's --max-memory, writes that grow it get OOM",
            None => "this server refuses no write without --max-memory",
        };
        tracing::warn!(
            store_bytes,
            limit,
            "the store has reached {percent} % of the memory for it; {outlook}; delete keys, or \
             give the servers more memory"
        );
    }

    fn heap_exceeds(&self, percent: u64) -> bool {
        self.capacity.is_some_and(|most| heap().is_some_and(|heap| heap > most / 100 * percent))
    }

    fn set_limits(&mut self, node: &KvServer, store_bytes: u64) {
        let capacity = self.system.capacity();
        self.capacity = capacity;
        let is_tight = self.heap_exceeds(90);
        // An empty store may still be replaying its log.
        self.tight_at = (is_tight && store_bytes > 0).then(|| self.tight_at.unwrap_or(store_bytes));
        let safe = |capacity| store_limit(capacity, self.tight_at);
        let automatic = capacity.map(safe);
        self.safe = automatic.or(self.machine.map(safe)).unwrap_or(u64::MAX);
        if self.setting == MaxMemory::Automatic {
            self.quota = automatic;
        }
        let log = capacity.map(|capacity| log_limit(capacity, store_bytes));
        node.set_automatic_limits(automatic.unwrap_or(0), log.unwrap_or(0));
    }
}

/// Returns the safe size of a store. If the heap is nearly full, as after fragmentation, a large
/// store stops growing early. It can still reuse the memory of deleted keys.
fn store_limit(capacity: u64, tight_at: Option<u64>) -> u64 {
    let usual = capacity / 10 * 3;
    tight_at.map_or(usual, |bytes| (bytes + bytes / 100).clamp(usual / 2, usual)).max(SMALLEST)
}

/// Returns the memory of new entries at which a snapshot is due. The log must fit beside two
/// stores and gaps of the size of a third one. It grows during a snapshot, and spans up to six of
/// them while a follower lags.
fn log_limit(capacity: u64, store_bytes: u64) -> u64 {
    (capacity.saturating_sub(3 * store_bytes).max(capacity / 5) / 6).max(SMALLEST)
}

#[test]
fn two_stores_and_the_log_fit_into_the_memory() {
    let capacity = 1000 << 20;
    let limits = [None, Some(1), Some(200 << 20), Some(capacity)];
    assert_eq!(limits.map(|tight_at| store_limit(capacity, tight_at) >> 20), [300, 150, 202, 300]);
    assert_eq!([0, 200, 300].map(|store| log_limit(capacity, store << 20) >> 20), [166, 66, 33]);
    // 0 would turn a limit off.
    assert_eq!([store_limit(0, None), log_limit(0, 1)], [SMALLEST; 2]);
}
