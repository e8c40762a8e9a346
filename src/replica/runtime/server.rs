//! Starting and stopping a server.

use crate::client::Client;
use crate::driver::batch::Batch;
use crate::driver::{Counters, Driver, LogGate};
use crate::interface::cause::Cause;
use crate::interface::clock::Clock;
use crate::interface::cluster_status::ClusterStatus;
use crate::interface::config::Config;
use crate::interface::error::Error;
use crate::interface::machine::StateMachine;
use crate::interface::recorder::Recorder;
use crate::interface::snapshot_store::{Part, SnapshotStore};
use crate::interface::start_error::{StartError, StartFailure};
use crate::interface::storage::{Recovered, Storage};
use crate::interface::transport::Transport;
use crate::membership::cluster_version::ClusterVersion;
use crate::membership::members::Members;
use crate::membership::operator::OperatorState;
use crate::policy::backlog::Backlog;
use crate::policy::early_election::EarlyElection;
use crate::policy::slow_disks::SlowDisks;
use crate::policy::split_probes::SplitProbes;
use crate::policy::stuck_log::StuckLog;
use crate::policy::timers::TimerSet;
use crate::policy::vote_requests::VoteRequests;
use crate::requests::applier::Applier;
use crate::requests::proposer::{Proposals, Proposer};
use crate::requests::waiting_writes::WaitingWrites;
use crate::snapshots::{Access, Priority, RunJob, Snapshots};
use crate::status::detector::Detector;
use crate::status::events::EventRecorder;
use crate::status::{Status, StatusWatch};
use crate::sync::mailbox::Mailbox;
use crate::sync::{self, Mutex, Thread};
use crate::threads::combiner::Combiner;
use crate::threads::log_writer::LogWriter;
use crate::threads::scrub;
use quorate_core::{Index, Log, LogPosition, State, Term, Timers};
use std::fmt;
use std::io::{self, ErrorKind};
use std::ops::Deref;
use std::sync::Arc;

/// The components from which a server is assembled.
#[derive(Debug)]
pub struct Parts<M: StateMachine, S, T, K> {
    /// The state machine in its initial state. The server restores it from the last snapshot, and
    /// applies the log to it.
    pub machine: M,
    /// The storage for term, vote and log.
    pub storage: S,
    /// The content of the storage.
    pub recovered: Recovered<M::Command>,
    /// The connection to the other servers.
    pub transport: T,
    /// The source of time.
    pub clock: K,
    /// An observer of all inputs of the core.
    pub recorder: Option<Box<dyn Recorder<M::Command>>>,
}

/// A server that runs in this process. It accepts requests like its [`Client`]. Dropping it shuts
/// it down.
pub struct Server<M: StateMachine> {
    client: Client<M>,
    combiner: Arc<Combiner<M>>,
    driver: Option<Thread>,
    log_writer: Option<Thread>,
    /// The threads that save or fetch snapshots, and the one that rereads the files.
    jobs: Arc<Mutex<Vec<Thread>>>,
}

/// A server without threads for its driver and its log writer.
pub(crate) struct Assembly<M: StateMachine, S> {
    pub(crate) client: Client<M>,
    pub(crate) combiner: Arc<Combiner<M>>,
    pub(crate) status: Arc<StatusWatch>,
    pub(crate) log_writer: LogWriter<M, S>,
}

/// Builds a server, and starts its transport and its clock.
pub(crate) fn assemble<M, S, T, K>(
    config: Config,
    parts: Parts<M, S, T, K>,
    proposer: Option<Box<dyn Proposer<M>>>,
    run_job: RunJob,
) -> Result<Assembly<M, S>, StartFailure>
where
    M: StateMachine,
    S: Storage<Command = M::Command>,
    T: Transport<Command = M::Command>,
    K: Clock,
{
    config.validate()?;
    let Config { id, founders, version, hold_version, timing, limits, parameters, seed } = config;
    let Parts { mut machine, mut storage, recovered, mut transport, clock, mut recorder } = parts;
    let Recovered { term, voted_for, log } = recovered;
    // Servers with the same seed must not start elections at the same time.
    let seed = seed.map(|seed| seed ^ (u64::from(id.get()) << 32));

    // Recover the state machine and the core.
    check_log(&log, term)?;
    storage.set_limit(limits.max_log_bytes);
    let store = storage.snapshots();
    let recorded = log.snapshot().last;
    let restored_bytes = restore(&mut machine, recorded, store.as_deref())?;
    let state = State::recover(id, founders.configuration, term, voted_for, log);
    let mut members = Members::new(founders);
    let version = ClusterVersion::new(version, hold_version);
    if let Some(reason) = version.unknown_version(members.membership(&state)) {
        return Err(unusable(Cause::UnknownVersion, reason));
    }

    // The stored data are accepted, so no older snapshot is needed to rescue them.
    if let Some(store) = &store {
        // The next snapshot job tries again, and reports its failure.
        let _ = store.remove_leftovers(recorded, state.log.last_index());
    }
    let access = store.and_then(|store| Access::share(store, &mut transport));
    if let Some(recorder) = &mut recorder {
        recorder.begin(&parameters, &state);
    }

    // Create what the threads share.
    let log_bytes = storage.log_bytes();
    let cluster = members.status(&state);
    let status = Status::at_start(&state, Arc::clone(&cluster), log_bytes, limits.max_log_bytes);
    let status = Arc::new(StatusWatch::new(status));
    let combiner = Arc::new(Combiner::new(limits));
    let queue = Arc::new(Mailbox::new());

    // From here on, dropping the driver stops the transport and the clock.
    let driver = Driver {
        events: EventRecorder::new(&state),
        leadership: (state.current_term, state.leader_hint()),
        memory: LogGate::new::<M>(Arc::clone(&combiner.memory), &state.log),
        split_probes: SplitProbes::default(),
        state,
        parameters,
        limits,
        timing,
        transport,
        timers: TimerSet::new(clock, timing, parameters.pre_vote, seed),
        applier: Applier::new(machine, timing.request_timeout),
        backlog: Backlog::new(timing.request_timeout),
        proposals: proposer.map(Proposals::new),
        writes: WaitingWrites::default(),
        has_new_barrier: false,
        snapshots: Snapshots::new(access, run_job, combiner.job_sink(), recorded)
            .with_length(restored_bytes),
        log: Arc::clone(&queue),
        log_bytes,
        status: Arc::clone(&status),
        counters: Counters::default(),
        batch: Batch::default(),
        recorder,
        members,
        version,
        operator: OperatorState::default(),
        detector: Detector::new(timing),
        slow_disks: SlowDisks::new(timing),
        early_election: EarlyElection::new(timing, parameters.pre_vote),
        vote_requests: VoteRequests::default(),
        stuck_log: StuckLog::new(timing),
        has_written: false,
        is_draining: false,
    };
    start_driver(driver, &combiner, &cluster)?;

    let log_writer = LogWriter::new(storage, queue, Arc::clone(&combiner), Arc::clone(&status));
    let client = Client::new(Arc::clone(&combiner), Arc::clone(&status), timing.request_timeout);
    Ok(Assembly { client, combiner, status, log_writer })
}

/// Starts the clock and the transport of a driver, and hands it to the combiner.
fn start_driver<M: StateMachine, T: Transport<Command = M::Command>, K: Clock>(
    mut driver: Driver<M, T, K>,
    combiner: &Arc<Combiner<M>>,
    cluster: &Arc<ClusterStatus>,
) -> io::Result<()> {
    driver.timers.start_clock(combiner.timer_sink())?;
    driver.transport.start(combiner.message_sink())?;
    driver.transport.cluster_changed_with(cluster, &driver.members.retired);
    driver.timers.restart(Timers { election: true, heartbeat: false }, &driver.state);
    combiner.set_driver(Box::new(driver));
    Ok(())
}

/// Refuses a recovered log that no server in this term could have written.
fn check_log<C>(log: &Log<C>, term: Term) -> Result<(), StartFailure> {
    if !log.is_well_formed(term) {
        let reason = format!("terms of the log decrease, or exceed the server's term {term}");
        return Err(unusable(Cause::BadData, reason));
    }
    let snapshot = log.snapshot();
    if snapshot.membership.as_ref().is_some_and(|(index, _)| *index > snapshot.last.index) {
        return Err(unusable(Cause::BadData, "the snapshot has a membership after its end".into()));
    }
    Ok(())
}

/// Returns the failure of a start with a recovered state that cannot be used.
fn unusable(cause: Cause, reason: String) -> StartFailure {
    StartFailure::new(cause, StartError::Recovered(reason))
}

/// Runs each snapshot job on its own thread.
fn job_threads(id: u32, threads: Arc<Mutex<Vec<Thread>>>) -> RunJob {
    Box::new(move |job, priority| {
        let work = move || {
            if priority == Priority::Low {
                sync::lower_priority();
            }
            job();
        };
        let thread = sync::spawn(format!("n{id}-snapshot"), work)?;
        let mut threads = threads.lock();
        threads.retain(|thread: &Thread| !thread.has_ended());
        threads.push(thread);
        Ok(())
    })
}

/// The remedy for a snapshot that cannot be read, but may be intact.
const READ_AGAIN: &str =
    "; check the disk, the permissions and the limit on open files, then restart the server";

/// Restores a state machine from the snapshot with which the log begins. Returns its length.
fn restore<M: StateMachine>(
    machine: &mut M,
    last: LogPosition,
    store: Option<&dyn SnapshotStore>,
) -> Result<u64, StartFailure> {
    if last.index == Index::ZERO {
        return Ok(0);
    }

    let missing = || io::Error::other("the storage has no snapshots");
    let data = store.ok_or_else(missing).and_then(|store| store.open(last, Part::default()));
    let length = data.as_ref().ok().and_then(|found| found.length).unwrap_or(0);
    let state = data.and_then(|mut found| M::read(&mut *found.data));
    let state = state.map_err(|error| {
        use ErrorKind::{InvalidData, NotFound, Other, UnexpectedEof, Unsupported};
        // The operating system never reports `Other`, but a state machine may.
        let (cause, remedy) = match error.kind() {
            InvalidData | NotFound | Other | UnexpectedEof | Unsupported => (Cause::BadData, ""),
            _ => (Cause::System, READ_AGAIN),
        };
        unusable(cause, format!("the log begins after the snapshot at {last}: {error}{remedy}"))
    })?;

    drop(machine.replace(state));
    machine.note_restored(last.index);
    Ok(length)
}

impl<M: StateMachine> Server<M> {
    /// Starts a server: its threads, its transport and its clock.
    ///
    /// # Errors
    /// If a setting or the recovered state is invalid, or a thread cannot be started. Nothing runs
    /// then.
    pub fn start<S, T, K>(config: Config, parts: Parts<M, S, T, K>) -> Result<Server<M>, StartError>
    where
        S: Storage<Command = M::Command>,
        T: Transport<Command = M::Command>,
        K: Clock,
    {
        Server::start_with(config, parts, None)
    }

    /// Starts a server that may have a proposer.
    ///
    /// # Errors
    /// As for [`Server::start`].
    pub fn start_with<S, T, K>(
        config: Config,
        parts: Parts<M, S, T, K>,
        proposer: Option<Box<dyn Proposer<M>>>,
    ) -> Result<Server<M>, StartError>
    where
        S: Storage<Command = M::Command>,
        T: Transport<Command = M::Command>,
        K: Clock,
    {
        Ok(Server::try_start(config, parts, proposer)?)
    }

    /// Starts a server like [`Server::start_with`].
    ///
    /// # Errors
    /// The same, with their kind.
    #[doc(hidden)]
    pub fn try_start<S, T, K>(
        config: Config,
        parts: Parts<M, S, T, K>,
        proposer: Option<Box<dyn Proposer<M>>>,
    ) -> Result<Server<M>, StartFailure>
    where
        S: Storage<Command = M::Command>,
        T: Transport<Command = M::Command>,
        K: Clock,
    {
        let id = config.id.get();
        let scrubber = parts.storage.scrubber();
        let jobs = Arc::new(Mutex::new(Vec::new()));
        let run_job = job_threads(id, Arc::clone(&jobs));
        let Assembly { client, combiner, status, log_writer } =
            assemble(config, parts, proposer, run_job)?;

        // If one thread cannot be spawned, dropping this value stops the other.
        let mut server = Server { client, combiner, driver: None, log_writer: None, jobs };
        let combiner = Arc::clone(&server.combiner);
        let watch = Arc::clone(&status);
        let driver = sync::spawn(format!("n{id}-driver"), move || combiner.run(&watch));
        match driver {
            Ok(thread) => server.driver = Some(thread),
            Err(error) => {
                drop(server.combiner.take_driver());
                return Err(error.into());
            }
        }

        let log_writer = sync::spawn(format!("n{id}-log"), move || log_writer.run())?;
        server.log_writer = Some(log_writer);

        if let Some(scrubber) = scrubber {
            let thread =
                sync::spawn(format!("n{id}-scrub"), move || scrub::run(scrubber, &status))?;
            server.jobs.lock().push(thread);
        }
        Ok(server)
    }

    /// Returns a handle for requests from other threads.
    pub fn client(&self) -> Client<M> {
        self.client.clone()
    }

    /// Shuts the server down. It accepts no more requests, completes the pending ones, finishes its
    /// writes and ends its threads. Pending requests delay this by at most the request timeout.
    ///
    /// # Errors
    /// [`Error::Stopped`], if the server has stopped for another reason.
    pub fn shutdown(mut self) -> Result<(), Error> {
        self.end();
        let reason = self.client.wait_stopped();
        match self.client.stop_cause() {
            Some(Cause::ShutDown) => Ok(()),
            _ => Err(Error::Stopped { reason }),
        }
    }

    /// Stops and joins the threads, unless that has already happened.
    fn end(&mut self) {
        self.combiner.shut_down();
        for thread in [self.driver.take(), self.log_writer.take()].into_iter().flatten() {
            // Both threads catch their panics and publish them in the status.
            thread.join();
        }

        let jobs = std::mem::take(&mut *self.jobs.lock());
        for job in jobs {
            // A job reports its own failures, and nobody reads them now.
            job.join();
        }
    }
}

impl<M: StateMachine> Deref for Server<M> {
    type Target = Client<M>;

    fn deref(&self) -> &Client<M> {
        &self.client
    }
}

impl<M: StateMachine> Drop for Server<M> {
    fn drop(&mut self) {
        self.end();
    }
}

impl<M: StateMachine> fmt::Debug for Server<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Server").finish_non_exhaustive()
    }
}
