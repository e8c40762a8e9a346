//! Collects a server's metrics from all of its components.

use crate::clients::ClientRegistry;
use crate::cluster_clock::unix_time;
use crate::health::Health;
use crate::strangers::Port;
use quorate_peers::mesh::network::PeerStatus;
use quorate_runtime::sync::Gauge;
use quorate_runtime::{Limits, Problem, QueueLengths, Status};
use std::sync::Arc;
use std::time::Duration;

/// The state and the metrics of a server at one moment.
#[derive(Clone, Debug)]
pub struct Report {
    /// The state of the protocol, with its metrics.
    pub status: Status,
    /// The lengths of the server's queues.
    pub queues: QueueLengths,
    /// The limits of the queues and of the log.
    pub limits: Limits,
    /// The peer connections.
    pub peers: Vec<PeerStatus>,
    /// The clients.
    pub clients: ClientMetrics,
    /// The uptime.
    pub uptime: Duration,
    /// How far the clock of this server is behind the time of the store.
    pub clock_behind: Duration,
}

/// Client metrics. Counters start at zero when the server starts.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ClientMetrics {
    /// Connected clients.
    pub connected: usize,
    /// The maximum number of connected clients.
    pub limit: usize,
    /// Accepted clients.
    pub accepted: u64,
    /// Clients refused because the limit was reached.
    pub refused: u64,
    /// Clients disconnected because they read nothing, did not log in, or were idle at the limit.
    pub timed_out: u64,
    /// Logins refused because of a wrong name or password, those over HTTP included.
    pub refused_logins: u64,
    /// Connections ended by a failed handshake, invalid input, or a full peer or HTTP port.
    pub refused_connections: [(Port, u64); 3],
    /// Requests forwarded to a leader, retries included.
    pub forwarded: u64,
    /// Requests executed for clients of other servers.
    pub executed_for_peers: u64,
}

/// Reads the metrics of a server. Clones read from the same server, even after it has stopped.
#[derive(Clone)]
pub struct Watcher {
    pub(crate) registry: Arc<ClientRegistry>,
    pub(crate) limits: Limits,
}

impl Watcher {
    /// Returns the current state and metrics.
    pub fn report(&self) -> Report {
        let (registry, server) = (&self.registry, &self.registry.server);
        let read = |counter: &Gauge| counter.get();
        Report {
            status: server.client.status(),
            queues: server.client.queues(),
            limits: self.limits,
            peers: server.links.status(),
            clients: ClientMetrics {
                connected: registry.connected(),
                limit: registry.settings().max_clients,
                accepted: read(&registry.counters.accepted),
                refused: read(&registry.counters.refused),
                timed_out: read(&registry.counters.timed_out),
                refused_logins: registry.settings().users.refused(),
                refused_connections: registry.settings().strangers.refused(),
                forwarded: server.links.sent(),
                executed_for_peers: server.links.executed(),
            },
            uptime: registry.uptime(),
            clock_behind: self.clock_behind(),
        }
    }

    /// Returns the current problems of the server and, on a leader, those of its followers.
    pub fn problems(&self) -> Vec<Problem> {
        self.registry.server.client.problems()
    }

    /// Returns the readiness of the server, and all of its problems.
    pub fn health(&self) -> Health {
        self.registry.health()
    }

    /// Returns how far this server's clock is behind the latest timestamp that a command has
    /// carried. Anything more than a moment indicates clock skew between the servers.
    pub fn clock_behind(&self) -> Duration {
        let time = self.registry.store_gauges.read(&self.registry.server.store).time;
        Duration::from_millis(time.saturating_sub(unix_time()))
    }
}
