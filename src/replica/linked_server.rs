//! A server with its links to the other servers, and without any thread for clients.
//!
//! A [`Replica`](crate::Replica) and the key-value server each add their own.

use crate::address_keeper::AddressKeeper;
use quorate_peers::forwarding::{PacketOf, PeerLinks, PeerTransport, Replicated, Router, Sessions};
use quorate_peers::mesh::MeshThread;
use quorate_peers::mesh::network::Connect;
use quorate_runtime::{
    Client, Clock, Config, Error, Proposer, Recorder, Recovered, Server, StartFailure,
    StateMachine, Storage,
};
use std::sync::Arc;
use std::time::Duration;

/// The commands in the log of a replica.
pub(crate) type CommandOf<M> = <Sessions<M> as StateMachine>::Command;

/// The parts of a replica, real or simulated.
pub struct Parts<M: Replicated, S, K> {
    /// The state machine in its initial state. The log is applied to it.
    pub machine: M,
    /// The log.
    pub storage: S,
    /// The content of the log.
    pub recovered: Recovered<CommandOf<M>>,
    /// The links to the other servers, and their transport.
    pub links: (Arc<PeerLinks<Sessions<M>>>, PeerTransport<Sessions<M>>),
    /// The source of time.
    pub clock: K,
    /// An observer of all inputs of the core.
    pub recorder: Option<Box<dyn Recorder<CommandOf<M>>>>,
}

/// Returns a function that starts the thread of a mesh.
pub fn connect<M: Replicated>(mesh: MeshThread) -> Connect<PacketOf<M>> {
    Box::new(move |handlers| Ok(Box::new(mesh.start(handlers)?)))
}

/// A server that runs in this process. Dropping it stops it.
pub struct LinkedServer<M: Replicated> {
    server: Server<Sessions<M>>,
    links: Arc<PeerLinks<Sessions<M>>>,
    timeout: Duration,
    request_capacity: usize,
    _addresses: AddressKeeper,
}

impl<M: Replicated> LinkedServer<M> {
    /// Starts a server that may have a proposer.
    ///
    /// # Errors
    /// The settings contradict each other, or the system has no thread left.
    pub fn start<S, K>(
        config: Config,
        parts: Parts<M, S, K>,
        proposer: Option<Box<dyn Proposer<Sessions<M>>>>,
    ) -> Result<LinkedServer<M>, StartFailure>
    where
        S: Storage<Command = CommandOf<M>>,
        K: Clock,
    {
        let Parts { machine, storage, recovered, links: (links, transport), clock, recorder } =
            parts;
        let timeout = config.timing.request_timeout;
        let request_capacity = request_capacity(&config);
        let machine =
            Sessions::new(machine).publishing_last_id(Arc::clone(links.last_session_id()));
        let parts =
            quorate_runtime::Parts { machine, storage, recovered, transport, clock, recorder };
        let server = Server::try_start(config, parts, proposer)?;
        links.serve(server.client());
        let _addresses = AddressKeeper::start(server.client(), Arc::clone(&links))?;
        Ok(LinkedServer { server, links, timeout, request_capacity, _addresses })
    }

    /// Returns a router for a thread that serves clients without blocking.
    pub fn router(&self, wake: impl Fn(usize) + Send + Sync + 'static) -> Router<M> {
        Router::new(self.server.client(), Arc::clone(&self.links), self.timeout, wake)
    }

    /// Returns the handle for requests to this server only.
    pub fn client(&self) -> &Client<Sessions<M>> {
        &self.server
    }

    /// Returns the links to the other servers.
    pub fn links(&self) -> &Arc<PeerLinks<Sessions<M>>> {
        &self.links
    }

    /// Returns the time limit of a request.
    pub(crate) fn timeout(&self) -> Duration {
        self.timeout
    }

    /// Returns the number of requests for which this server has room when it leads.
    pub(crate) fn request_capacity(&self) -> usize {
        self.request_capacity
    }

    /// Completes all requests, and stops.
    ///
    /// # Errors
    /// The server had already stopped, for this reason.
    pub fn shutdown(self) -> Result<(), Error> {
        self.server.shutdown()
    }
}

/// Returns the least of the limits at which a leader refuses a request as busy.
fn request_capacity(config: &Config) -> usize {
    let Config { limits, parameters, .. } = config;
    let writes = usize::try_from(parameters.max_uncommitted).unwrap_or(usize::MAX);
    limits.client_mailbox.min(limits.waiting_requests).min(writes).min(parameters.max_reads)
}
