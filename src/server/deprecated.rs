//! The names that earlier releases have for the items of this crate.

#![expect(missing_docs, reason = "each note names the item that an alias stands for")]

use crate::{ClientMetrics, KvServer, Report, Watcher};
use quorate_replica::log_messages;
use std::time::{Duration, Instant};

#[deprecated(note = "use `ClientMetrics`")]
pub type ClientFigures = ClientMetrics;
#[deprecated(note = "use `quorate_kv::Command`")]
pub type Command = quorate_kv::Command;
#[deprecated(note = "use `KvServer`")]
pub type Node = KvServer;

/// Allows one log line per interval.
#[derive(Debug)]
pub struct RateLimit(log_messages::RateLimit);

impl RateLimit {
    /// Creates a limit of one line per interval.
    pub fn new(interval: Duration) -> RateLimit {
        RateLimit(log_messages::RateLimit::new(interval))
    }

    /// Records an event. If a line is due, returns the number of events since the last one.
    pub fn record(&self, now: Instant) -> Option<u64> {
        self.0.record(now)
    }
}

impl Watcher {
    #[deprecated(note = "use `report`")]
    pub fn look(&self) -> Report {
        self.report()
    }
}
