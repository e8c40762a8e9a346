//! Servers without threads, for deterministic simulations.
//!
//! A server has two threads: the driver and the log writer. Both are loops that wait for work and
//! call one function. A [`ManualServer`] has no threads, and the simulation calls these functions
//! in an order that follows from its seed. It also provides storage, transport and clock, so a run
//! can be repeated exactly.
//!
//! ```text
//! let (mut server, client) = ManualServer::start(config, parts)?;
//! loop {
//!     // Fire timers, deliver messages, submit requests, and then:
//!     if server.driver_is_ready() { server.run_driver(); }
//!     if server.log_is_ready() { server.take_writes(); }
//!     // After the simulated time of a sync:
//!     server.finish_writes(sync_time);
//! }
//! ```
//!
//! As in a server with threads, input can run the driver on the calling thread. This happens in
//! [`Client::submit`], [`MessageSink::push_or_run`](crate::MessageSink::push_or_run) and
//! [`ManualServer::finish_writes`], if [`ManualServer::driver_is_ready`] has returned false before.

use crate::client::Client;
use crate::interface::clock::Clock;
use crate::interface::config::Config;
use crate::interface::machine::StateMachine;
use crate::interface::start_error::StartError;
use crate::interface::storage::{Storage, StorageError};
use crate::interface::transport::Transport;
use crate::requests::proposer::Proposer;
use crate::server::{Assembly, Parts, assemble};
use crate::snapshots::{Job, RunJob};
use crate::status::StatusWatch;
use crate::sync::Mutex;
use crate::threads::combiner::Combiner;
use crate::threads::log_writer::LogWriter;
use quorate_core::Write;
use std::collections::VecDeque;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

/// A server whose driver and log writer run when the caller says so.
///
/// Dropping it is a crash: pending requests get no outcome, and taken writes are lost.
pub struct ManualServer<M: StateMachine, S: Storage<Command = M::Command>> {
    combiner: Arc<Combiner<M>>,
    status: Arc<StatusWatch>,
    log_writer: LogWriter<M, S>,
    /// Snapshot jobs that have not started.
    jobs: Arc<Mutex<VecDeque<Job>>>,
}

impl<M: StateMachine, S: Storage<Command = M::Command>> ManualServer<M, S> {
    /// Starts a server and returns it with the handle for requests.
    ///
    /// # Errors
    /// If a setting or the recovered state is invalid, or the transport or the clock fails.
    pub fn start<T, K>(
        config: Config,
        parts: Parts<M, S, T, K>,
    ) -> Result<(ManualServer<M, S>, Client<M>), StartError>
    where
        T: Transport<Command = M::Command>,
        K: Clock,
    {
        ManualServer::start_with(config, parts, None)
    }

    /// Starts a server that may have a proposer.
    ///
    /// # Errors
    /// As for [`ManualServer::start`].
    pub fn start_with<T, K>(
        config: Config,
        parts: Parts<M, S, T, K>,
        proposer: Option<Box<dyn Proposer<M>>>,
    ) -> Result<(ManualServer<M, S>, Client<M>), StartError>
    where
        T: Transport<Command = M::Command>,
        K: Clock,
    {
        let jobs = Arc::new(Mutex::new(VecDeque::new()));
        let waiting = Arc::clone(&jobs);
        let run_job: RunJob = Box::new(move |job, _| {
            waiting.lock().push_back(job);
            Ok(())
        });
        let Assembly { client, combiner, status, log_writer } =
            assemble(config, parts, proposer, run_job)?;
        Ok((ManualServer { combiner, status, log_writer, jobs }, client))
    }

    /// Returns whether the driver has work.
    pub fn driver_is_ready(&self) -> bool {
        self.combiner.is_ready()
    }

    /// Runs one batch of the driver. Returns the reason if the server has stopped.
    pub fn run_driver(&mut self) -> Option<Arc<str>> {
        let stop = self.combiner.run_batch()?;
        self.combiner.end(&stop, &self.status);
        Some(stop.text)
    }

    /// Reads the state machine, unless the server has stopped.
    #[doc(hidden)]
    pub fn read_machine<R>(&self, read: impl FnOnce(&M) -> R) -> Option<R> {
        self.combiner.read_machine(read)
    }

    /// Returns whether a snapshot job is waiting.
    pub fn snapshot_is_ready(&self) -> bool {
        !self.jobs.lock().is_empty()
    }

    /// Saves or fetches a snapshot, and reports it to the driver.
    pub fn run_snapshot(&mut self) {
        let job = self.jobs.lock().pop_front();
        if let Some(job) = job {
            job();
        }
    }

    /// Returns whether the log writer has work.
    pub fn log_is_ready(&self) -> bool {
        self.log_writer.is_ready()
    }

    /// Takes the pending writes from the queue, and returns them. The caller finishes them before
    /// it takes others.
    pub fn take_writes(&mut self) -> &[Write<M::Command>] {
        self.log_writer.take_writes()
    }

    /// Returns whether the taken work ends by telling the storage that it is idle.
    #[doc(hidden)]
    pub fn ends_idle(&self) -> bool {
        self.log_writer.ends_idle()
    }

    /// Makes the taken writes durable and reports them to the driver. `sync_time` is the simulated
    /// duration. Returns false if the storage has failed. The driver then stops the server.
    pub fn finish_writes(&mut self, sync_time: Duration) -> bool {
        self.log_writer.finish_writes(|| sync_time)
    }

    /// Performs the taken writes without a report to the driver. Followed by a drop, this is a
    /// crash during a sync.
    ///
    /// # Errors
    /// The error of the storage.
    pub fn write_without_report(&mut self) -> Result<(), StorageError> {
        self.log_writer.write_without_report()
    }
}

impl<M: StateMachine, S: Storage<Command = M::Command>> Drop for ManualServer<M, S> {
    fn drop(&mut self) {
        // The driver owns handles to the mailbox, which owns the driver.
        drop(self.combiner.take_driver());
    }
}

impl<M: StateMachine, S: Storage<Command = M::Command>> fmt::Debug for ManualServer<M, S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ManualServer").finish_non_exhaustive()
    }
}
