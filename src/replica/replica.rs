//! One replica of a state machine: the runtime with its log and its connections.

use crate::address_keeper::AddressKeeper;
use crate::config::Config;
use crate::error::OpenError;
use crate::operator::{Operation, Operator};
use crate::startup::{Connected, Startup};
use quorate_core::{Addresses, ServerId};
use quorate_peers::forwarding::{
    PacketOf, PeerLinks, PeerTransport, PendingBatch, Replicated, RequestError, Requests, Router,
    SessionCommand, SessionReply, Sessions,
};
use quorate_peers::mesh::MeshThread;
use quorate_peers::network::Connect;
use quorate_runtime::{
    ChangeResult, Client, Clock, Error, Proposer, Recorder, Recovered, Server, StartError,
    StateMachine, Storage, SystemClock,
};
use std::net::TcpListener;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, mpsc};
use std::time::{Duration, Instant};

/// The commands in the log of a replica.
type CommandOf<M> = <Sessions<M> as StateMachine>::Command;

/// A replica that runs in this process. Dropping it stops it.
pub struct Replica<M: Replicated> {
    server: Server<Sessions<M>>,
    links: Arc<PeerLinks<Sessions<M>>>,
    /// The time limit of a request.
    timeout: Duration,
    /// A pool of idle routers for blocking requests.
    callers: Mutex<Vec<Caller<M>>>,
    _addresses: AddressKeeper,
}

/// A router for a thread that waits for its requests.
struct Caller<M: Replicated> {
    router: Router<M>,
    /// Receives a message when there is something to poll.
    woken: mpsc::Receiver<()>,
}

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

impl<M: Replicated> Replica<M> {
    /// Opens the log, and starts the server. At the first start, waits until all servers of the
    /// cluster run.
    ///
    /// # Errors
    /// The address or the log cannot be used, or the log does not belong to this cluster.
    pub fn open(config: Config, machine: M) -> Result<Replica<M>, OpenError> {
        let listener = TcpListener::bind(&config.listen)
            .map_err(|error| OpenError::Listen { address: config.listen.clone(), error })?;
        let startup = Startup::<CommandOf<M>>::open_log(&config).map_err(OpenError::Log)?;
        let addresses = Addresses { peers: config.listen.clone(), ..Addresses::default() };
        let Connected { wal, recovered, mesh, founders, incarnation } =
            startup.connect(listener, addresses, |_| {}, || false)?;
        let mut runtime = quorate_runtime::Config::new(config.id, founders);
        (runtime.timing, runtime.limits) = (config.timing, config.limits);
        // Without a proposer no entry needs a newer version, which would only prevent a downgrade.
        runtime.hold_version = true;
        let parts = Parts {
            machine,
            storage: wal,
            recovered: recovered.into(),
            links: PeerLinks::new(config.id, incarnation, connect::<Sessions<M>>(mesh), |_| {}),
            clock: SystemClock::new(),
            recorder: None,
        };
        Replica::start(runtime, parts).map_err(OpenError::Start)
    }

    /// Starts a replica from its parts.
    ///
    /// # Errors
    /// The settings contradict each other, or the system has no thread left.
    #[doc(hidden)]
    pub fn start<S, K>(
        config: quorate_runtime::Config,
        parts: Parts<M, S, K>,
    ) -> Result<Replica<M>, StartError>
    where
        S: Storage<Command = CommandOf<M>>,
        K: Clock,
    {
        Replica::start_with(config, parts, None)
    }

    /// Starts a replica that may have a proposer.
    ///
    /// # Errors
    /// As for [`Replica::start`].
    #[doc(hidden)]
    pub fn start_with<S, K>(
        config: quorate_runtime::Config,
        parts: Parts<M, S, K>,
        proposer: Option<Box<dyn Proposer<Sessions<M>>>>,
    ) -> Result<Replica<M>, StartError>
    where
        S: Storage<Command = CommandOf<M>>,
        K: Clock,
    {
        let Parts { machine, storage, recovered, links: (links, transport), clock, recorder } =
            parts;
        let timeout = config.timing.request_timeout;
        let machine = Sessions::new(machine);
        let parts =
            quorate_runtime::Parts { machine, storage, recovered, transport, clock, recorder };
        let server = Server::start_with(config, parts, proposer)?;
        links.serve(server.client());
        let _addresses = AddressKeeper::start(server.client(), Arc::clone(&links))?;
        Ok(Replica { server, links, timeout, callers: Mutex::default(), _addresses })
    }

    /// Replicates a command and applies it, on any server of the cluster. If the leader fails, the
    /// next one gets the command. It takes effect only once.
    ///
    /// # Errors
    /// There is no reply. The error tells whether the command may have an effect.
    pub fn write(&self, command: M::Command) -> Result<M::Reply, RequestError> {
        self.execute(Requests::Writes(vec![SessionCommand::Always(command)]))
    }

    /// Answers a query from the latest state, with every write that was acknowledged before the
    /// call.
    ///
    /// # Errors
    /// There is no reply.
    pub fn read(&self, query: M::Query) -> Result<M::Reply, RequestError> {
        self.execute(Requests::Reads(vec![query]))
    }

    /// Executes one request, and waits for its result.
    fn execute(
        &self,
        request: Requests<SessionCommand<M::Command>, M::Query>,
    ) -> Result<M::Reply, RequestError> {
        let mut caller = self.callers().pop().unwrap_or_else(|| self.new_caller());
        let result = caller.execute(request);
        self.callers().push(caller);
        match result? {
            SessionReply::Reply(reply) => Ok(reply),
            // The router sends no other command.
            _ => Err(RequestError::InDoubt),
        }
    }

    /// No code panics while it holds the lock.
    fn callers(&self) -> MutexGuard<'_, Vec<Caller<M>>> {
        self.callers.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn new_caller(&self) -> Caller<M> {
        let (sender, woken) = mpsc::channel();
        let router = self.router(move |_| {
            // The last result may arrive after the end of the replica.
            let _ = sender.send(());
        });
        Caller { router, woken }
    }

    /// Returns a router for a thread that serves clients without blocking.
    #[doc(hidden)]
    pub fn router(&self, wake: impl Fn(usize) + Send + Sync + 'static) -> Router<M> {
        Router::new(self.server.client(), Arc::clone(&self.links), self.timeout, wake)
    }

    /// Returns the leader, if this server knows it.
    pub fn leader(&self) -> Option<ServerId> {
        self.server.status().leader
    }

    /// Takes the next step of a membership change or leadership transfer. To complete it, repeat
    /// the call until it is [`Done`](crate::ChangeProgress::Done). A call may connect to a new
    /// server, which takes two seconds at most.
    ///
    /// # Errors
    /// This server does not lead or answer, or the change is not possible.
    pub fn change(&self, operation: &Operation) -> ChangeResult {
        Operator::new(self.server.client(), Arc::clone(&self.links)).execute(operation)
    }

    /// Returns the handle for requests to this server only. It does not forward them.
    pub fn client(&self) -> &Client<Sessions<M>> {
        &self.server
    }

    /// Returns the links to the other servers.
    #[doc(hidden)]
    pub fn links(&self) -> &Arc<PeerLinks<Sessions<M>>> {
        &self.links
    }

    /// Completes all requests, and stops. A leader should call [`Client::hand_over`] first, so that
    /// the cluster need not wait for an election timeout.
    ///
    /// # Errors
    /// The server had already stopped, for this reason.
    pub fn shutdown(self) -> Result<(), Error> {
        self.server.shutdown()
    }
}

impl<M: Replicated> Caller<M> {
    fn execute(
        &mut self,
        request: Requests<SessionCommand<M::Command>, M::Query>,
    ) -> Result<SessionReply<M::Reply>, RequestError> {
        let router = &mut self.router;
        let mut batch = PendingBatch::start(request, 0, Instant::now(), router);
        loop {
            router.submit();
            let now = Instant::now();
            if let Some(mut results) = batch.poll(now, router) {
                return results.pop().unwrap_or(Err(RequestError::InDoubt));
            }
            router.submit();
            // The deadline is checked by the next poll.
            let _ = self.woken.recv_timeout(batch.deadline().saturating_duration_since(now));
        }
    }
}
