//! One replica of a state machine: the runtime with its log and its connections.

use crate::config::Config;
use crate::error::OpenError;
use crate::handle::{Handle, HandleError, backup};
use crate::linked_server::{CommandOf, LinkedServer, Parts, connect};
use crate::log_messages;
use crate::operator::{Operation, Operator};
use crate::rescue::{self, Damage, RescueError, RescueReport};
use crate::startup::{Connected, Startup};
use quorate_core::{Addresses, ServerId};
use quorate_peers::certificates::Certificates;
use quorate_peers::forwarding::{
    PeerLinks, Replicated, RequestError, RouteError, Router, Sessions,
};
use quorate_runtime::{ChangeResult, Client, Clock, Error, StartError, Storage, SystemClock};
use std::io::{self, ErrorKind};
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// A replica that runs in this process, with blocking calls. Dropping it stops it, unless a
/// [`Handle`] is left.
pub struct Replica<M: Replicated> {
    handle: Handle<M>,
}

/// Binds the peer port, unless anyone on another machine could then change the log.
fn listen(config: &Config) -> io::Result<TcpListener> {
    let listener = TcpListener::bind(&config.listen)?;
    if !config.certificates.may_listen_at(listener.local_addr()?) {
        let why = "other machines could connect without authentication; load config.certificates \
                   first, or set them to Certificates::new(true) on a trusted network";
        return Err(io::Error::new(ErrorKind::PermissionDenied, why));
    }
    Ok(listener)
}

impl<M: Replicated> Replica<M> {
    /// Opens the log, and starts the server. At the first start, waits until all servers of the
    /// cluster run. It reports through `tracing` what it waits for.
    ///
    /// # Errors
    /// The address or the log cannot be used, or the log does not belong to this cluster. An address
    /// beyond loopback needs [`Config::certificates`].
    pub fn open(config: Config, machine: M) -> Result<Replica<M>, OpenError> {
        let span = log_messages::span(config.id);
        let _entered = span.enter();
        let listener = listen(&config)
            .map_err(|error| OpenError::Listen { address: config.listen.clone(), error })?;
        let startup = Startup::<CommandOf<M>>::open_log(&config).map_err(OpenError::Log)?;
        log_messages::log_opened(startup.recovered());
        let log_connection = log_messages::connection_log(span.clone());
        let log_progress = log_messages::progress_log(&config, log_connection.clone());
        let addresses = Addresses { peers: config.listen.clone(), ..Addresses::default() };
        let Connected { wal, recovered, mesh, founders, incarnation } =
            startup.connect(listener, addresses, log_progress, || false)?;
        let mut runtime = quorate_runtime::Config::new(config.id, founders);
        (runtime.timing, runtime.limits) = (config.timing, config.limits);
        // No entry of an embedded replica needs a newer version.
        runtime.hold_version = true;
        let parts = Parts {
            machine,
            storage: wal,
            recovered: recovered.into(),
            links: PeerLinks::new(
                config.id,
                incarnation,
                connect::<Sessions<M>>(mesh),
                log_connection,
            ),
            clock: SystemClock::new(),
            recorder: None,
        };
        let start = || -> Result<Handle<M>, StartError> {
            let server = LinkedServer::start(runtime, parts, None)?;
            Ok(Handle::start(server, config.certificates.clone())?)
        };
        Ok(Replica { handle: start().map_err(OpenError::Start)? })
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
        let server = LinkedServer::start(config, parts, None)?;
        Ok(Replica { handle: Handle::start(server, Certificates::default())? })
    }

    /// Creates the log of an initial member of a new cluster, from a file of [`Handle::backup`]
    /// or [`Replica::rescue`]. Restore the same file for each initial member, and then open them.
    /// The indices that [`apply`](crate::StateMachine::apply) gets begin again, and counters in the
    /// state go back to those of the backup.
    ///
    /// # Errors
    /// The file is damaged, the state machine cannot read it, or the directory has a log or its
    /// snapshots already.
    pub fn restore(config: &Config, backup: impl AsRef<Path>) -> Result<(), OpenError> {
        backup::restore::<M>(config, backup.as_ref()).map_err(OpenError::Log)
    }

    /// Saves a backup from the directories of stopped servers, after their cluster has lost its
    /// majority for good. It applies the most recent log to `machine`, which is in its initial state.
    /// The path `backup` may be a link, a device or a pipe, as for [`Handle::backup`](crate::Handle::backup).
    ///
    /// Writes that only the missing servers stored are lost, and a write without a reply may have
    /// taken effect. Never start a server of the old cluster again, or two clusters may accept writes.
    ///
    /// # Errors
    /// A server still runs, a log is damaged or belongs to another cluster or a later cluster
    /// version, the state machine has no snapshots, or the file cannot be written. The directories
    /// are never changed.
    pub fn rescue(
        directories: &[PathBuf],
        machine: M,
        backup: impl AsRef<Path>,
    ) -> Result<RescueReport, RescueError> {
        rescue::save(directories, machine, backup.as_ref(), Damage::Refuse)
    }

    /// Does the same, but uses a damaged log up to its damage, and skips a log whose snapshot is
    /// damaged. Writes that only those parts had are lost.
    ///
    /// # Errors
    /// As for [`Replica::rescue`].
    pub fn rescue_damaged(
        directories: &[PathBuf],
        machine: M,
        backup: impl AsRef<Path>,
    ) -> Result<RescueReport, RescueError> {
        rescue::save(directories, machine, backup.as_ref(), Damage::Accept)
    }

    /// Returns the asynchronous handle.
    pub fn handle(&self) -> Handle<M> {
        self.handle.clone()
    }

    /// Replicates a command and applies it, on any server of the cluster. If the leader fails, the
    /// next one gets the command. It takes effect only once.
    ///
    /// # Errors
    /// There is no reply. The error tells whether the command may have an effect.
    pub fn write(&self, command: M::Command) -> Result<M::Reply, RequestError> {
        let pending = self.handle.submit_write(&command);
        let result = pending.and_then(|answer| answer.recv().unwrap_or(Err(RouteError::InDoubt)));
        result.map_err(RouteError::for_blocking_write)
    }

    /// Answers a query from the latest state, with every write that was acknowledged before the
    /// call.
    ///
    /// # Errors
    /// There is no reply.
    pub fn read(&self, query: M::Query) -> Result<M::Reply, RequestError> {
        let pending = self.handle.submit_read(query);
        let result = pending.and_then(|answer| answer.recv().unwrap_or(Err(RouteError::NoLeader)));
        result.map_err(RouteError::for_blocking_read)
    }

    /// Blocks until this server has applied every write that was acknowledged before the call.
    ///
    /// # Errors
    /// As for [`Handle::catch_up`].
    pub fn catch_up(&self) -> Result<(), HandleError> {
        self.handle.finish_catch_up(self.handle.begin_catch_up()?.recv())
    }

    /// Returns a router for a thread that serves clients without blocking.
    #[doc(hidden)]
    pub fn router(&self, wake: impl Fn(usize) + Send + Sync + 'static) -> Router<M> {
        self.handle.router(wake)
    }

    /// Returns the leader, if this server knows it.
    pub fn leader(&self) -> Option<ServerId> {
        self.handle.status().leader
    }

    /// Takes the next step of a membership change or leadership transfer. To complete it, repeat
    /// the call until it is [`Done`](crate::ChangeProgress::Done). A call may connect to a new
    /// server, which takes two seconds at most. [`Handle::change`] takes all steps, on any server.
    ///
    /// # Errors
    /// This server does not lead or answer, or the change is not possible.
    pub fn change(&self, operation: &Operation) -> ChangeResult {
        Operator::new(self.client().clone(), Arc::clone(self.handle.links())).execute(operation)
    }

    /// Returns the handle for requests to this server only. It neither forwards them, nor checks
    /// their encoding.
    pub fn client(&self) -> &Client<Sessions<M>> {
        self.handle.client()
    }

    /// Completes all requests, and stops. A leader should call [`Client::hand_over`] first, so that
    /// the cluster has a successor before this server ends.
    ///
    /// # Errors
    /// The server had already stopped, for this reason.
    pub fn shutdown(self) -> Result<(), Error> {
        self.handle.shut_down()
    }
}

impl<M: Replicated> Drop for Replica<M> {
    fn drop(&mut self) {
        if self.handle.is_last() {
            // Only `shutdown` reports an earlier failure.
            let _ = self.handle.shut_down();
        }
    }
}
