//! Connects the parts of a key-value server that surround its runtime.
//!
//! A server with threads and a simulated one both start in three steps: they create an
//! [`Assembly`], start their runtime with its proposer, and then finish the assembly.

use crate::clients::{ClientRegistry, ClientSettings, Server};
use crate::cluster_clock::ClusterClock;
use crate::proposer::StoreProposer;
use crate::quota::{MemoryLimit, Quota};
use crate::scripts::Runner;
use crate::stale_reads::StaleReads;
use crate::state_machine::{Machine, SharedStore};
use quorate_core::{LogPosition, ServerId};
use quorate_runtime::{Client, Config, Proposer};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The parts that exist before the runtime starts.
pub(crate) struct Assembly {
    id: ServerId,
    request_timeout: Duration,
    store: SharedStore,
    clock: ClusterClock,
    memory: Arc<MemoryLimit>,
    stale: StaleReads,
}

impl Assembly {
    /// Creates the parts of a server whose recovered log ends at `last`.
    pub(crate) fn new(
        config: &Config,
        store: SharedStore,
        clock: ClusterClock,
        last: LogPosition,
    ) -> Assembly {
        Assembly {
            id: config.id,
            request_timeout: config.timing.request_timeout,
            stale: StaleReads::new(store.clone(), clock.clone(), last),
            store,
            clock,
            memory: Arc::default(),
        }
    }

    /// Returns the proposer for the runtime. `random` may become the secret of the sessions.
    pub(crate) fn proposer(&self, random: [u64; 2]) -> Box<dyn Proposer<Machine>> {
        let quota = Quota::new(self.store.clone(), Arc::clone(&self.memory));
        Box::new(StoreProposer::new(self.store.clone(), self.clock.clone(), random, quota))
    }

    /// Returns the registry of the clients that connect to `address`, and the runner of their
    /// scripts. `client` is the handle of the started runtime.
    pub(crate) fn finish(
        self,
        client: Client<Machine>,
        settings: ClientSettings,
        address: SocketAddr,
        now: Instant,
    ) -> (Arc<ClientRegistry>, Runner) {
        let Assembly { id, request_timeout, store, clock, memory, stale } = self;
        let runner = Runner::new(
            client.clone(),
            clock.clone(),
            store.clone(),
            request_timeout,
            settings.allows_scripts,
        );

        let links = Arc::clone(&clock.links);
        let scripts = runner.scripts.clone();
        let server = Server { id, client, links, store, clock, stale, memory, scripts, address };
        (Arc::new(ClientRegistry::new(server, settings, now)), runner)
    }
}
