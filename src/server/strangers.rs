//! Counts and logs the connections that a server's ports refuse.
//!
//! Unauthenticated clients can connect as often as they like. Each port therefore counts all
//! refusals, but logs only a few.

use quorate_replica::log_messages::RefusalLog;
use quorate_runtime::sync::Gauge;
use std::fmt::Display;
use std::sync::Arc;
use std::time::Instant;

/// A port of a server.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Port {
    /// The peer port.
    Peers,
    /// The client port.
    Clients,
    /// The HTTP port.
    Http,
}

impl Port {
    /// Returns the name in metrics and log lines.
    pub const fn name(self) -> &'static str {
        match self {
            Port::Peers => "peer",
            Port::Clients => "client",
            Port::Http => "http",
        }
    }
}

/// The refused connections of a server. Clones share the counts.
#[derive(Clone, Debug)]
pub struct Strangers(Arc<[(Gauge, RefusalLog); 3]>);

impl Default for Strangers {
    fn default() -> Strangers {
        Strangers(Arc::new([(); 3].map(|()| (Gauge::new(0), RefusalLog::default()))))
    }
}

impl Strangers {
    /// Counts and logs a connection that a port has refused.
    pub fn on_refused(&self, port: Port, address: impl Display, why: impl Display, now: Instant) {
        let (count, log) = &self.0[port as usize];
        count.add(1);
        log.write(port.name(), address, why, now);
    }

    /// Returns the number of refused connections of each port.
    pub(crate) fn refused(&self) -> [(Port, u64); 3] {
        let count = |port: Port| (port, self.0[port as usize].0.get());
        [Port::Peers, Port::Clients, Port::Http].map(count)
    }
}
