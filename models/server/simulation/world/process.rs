//! The process of a simulated server, which calls the server's real functions in a random order.
//!
//! A real server has threads for its driver, its log, its peers and its clients. Each is a loop
//! around a function. A [`Process`] calls these functions, one at a time. A thread can be late, as
//! under a busy operating system.

use crate::address::{DIRECTORY, ip, machine_of};
use crate::plan::Lateness;
use crate::plan::thresholds::{MAX_CLIENT_THREADS, Thresholds};
use crate::time::{SECOND, Span, Time};
use crate::world::clock::{Instants, SimulatedClock, Speed, SystemClock};
use crate::world::network::{Network, SimulatedSockets, SimulatedStream};
use crate::world::snapshots::SharedSnapshots;
use quorate_core::Stage as Joining;
use quorate_core::{Addresses, Configuration, Founders, LogId, ServerId};
use quorate_peers::forwarding::PacketOf;
use quorate_peers::handshake::Identity;
use quorate_peers::mesh::event_loop::EventLoop;
use quorate_peers::mesh::network::{Connect, Event, Handlers};
use quorate_peers::mesh::sender::Sender;
use quorate_peers::mesh::turn::{Messages, Received};
use quorate_peers::net::socket::Readiness;
use quorate_replica::address_history::{AddressHistory, Start, memberships};
use quorate_replica::membership::{self, Settings};
use quorate_runtime::{Config, Error, Recorder, ReplySink, Timing};
use quorate_server::simulation::ManualKvServer;
use quorate_server::{Environment, LogCommand, Machine as Store, SharedStore};
use quorate_wal::testing::SimulatedFiles;
use quorate_wal::{Options, Owner, Recovered, Wal};
use std::net::SocketAddr;
use std::path::Path;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::{Duration, Instant};

pub(crate) type Log = Wal<LogCommand, SimulatedFiles>;
pub(crate) type KvServer = ManualKvServer<Log, SimulatedSockets>;
type Packet = PacketOf<Store>;

/// The longest time for one slice of a transaction. Requests and faults can arrive meanwhile.
const SLICE: Time = 500_000;

/// The duration of a sync on a hung disk: a year.
pub(crate) const HUNG: Time = 365 * 86_400 * SECOND;

/// The threads of a server.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Thread {
    Driver,
    Log,
    Peers,
    Clients(usize),
    Scripts,
    Snapshot,
}

const THREADS: [Thread; 5 + MAX_CLIENT_THREADS] = [
    Thread::Driver,
    Thread::Log,
    Thread::Peers,
    Thread::Clients(0),
    Thread::Clients(1),
    Thread::Clients(2),
    Thread::Scripts,
    Thread::Snapshot,
];

/// The number of event loops that a server can have: one for peers, and then those for clients.
pub(crate) const EVENT_LOOPS: usize = 1 + MAX_CLIENT_THREADS;

impl Thread {
    /// Returns a number below the length of [`THREADS`]. The event loops come first.
    fn number(self) -> usize {
        match self {
            Thread::Peers => 0,
            Thread::Clients(number) => 1 + number,
            Thread::Driver => EVENT_LOOPS,
            Thread::Log => EVENT_LOOPS + 1,
            Thread::Snapshot => EVENT_LOOPS + 2,
            Thread::Scripts => EVENT_LOOPS + 3,
        }
    }
}

/// The settings with which a server starts. A real server gets them from its flags.
#[derive(Clone, Debug)]
pub(crate) struct ServerSettings {
    pub(crate) cluster: String,
    pub(crate) addresses: Addresses,
    pub(crate) peers: Vec<(ServerId, String)>,
    /// The initial members of the running cluster that the server joins.
    pub(crate) founders: Option<Founders>,
    /// Whether a missing log is created.
    pub(crate) create: bool,
    pub(crate) segment_bytes: u64,
    pub(crate) thresholds: Thresholds,
    pub(crate) timing: Timing,
}

/// The environment of a process.
pub(crate) struct Surroundings {
    pub(crate) files: SimulatedFiles,
    pub(crate) network: Network,
    pub(crate) speed: Speed,
    pub(crate) system_clock: SystemClock,
    pub(crate) instants: Instants,
    pub(crate) snapshots: SharedSnapshots,
    /// The numbers of the owners of sockets for peers and for clients.
    pub(crate) owners: [usize; EVENT_LOOPS],
    /// The minimum and maximum duration of a sync.
    pub(crate) sync: Span,
    pub(crate) lateness: Lateness,
}

impl Surroundings {
    /// Returns the time that the monotonic clock shows.
    pub(crate) fn shown(&self, now: Time) -> Duration {
        self.system_clock.slew.shown(self.speed, now)
    }

    pub(crate) fn disk_hangs(&self) -> bool {
        self.sync.least == HUNG
    }
}

/// The events of connections that the simulation has not seen yet.
pub(crate) type Events = Arc<Mutex<Vec<Event>>>;

/// A running server.
pub(crate) struct Process {
    pub(crate) id: ServerId,
    stage: Stage,
    peers: EventLoop<SimulatedSockets>,
    pub(crate) messages: Messages<SimulatedStream>,
    /// The events of sockets in the current turn.
    ready: Vec<(usize, Readiness)>,
    received: Received<Packet>,
    clock: SimulatedClock,
    pub(crate) random: fastrand::Rng,
    /// Whether no thread has run yet.
    is_new: bool,
    /// The time until which each thread is late.
    late_until: [Time; THREADS.len()],
    /// The last time at which the leader has answered a read or a commit of its scripts.
    pub(crate) scripts_answered_at: Time,
    /// The times at which the threads for peers and for clients have work without an event.
    deadlines: [Option<Instant>; EVENT_LOOPS],
    /// The beginning and the end of the current sync.
    sync: Option<(Time, Time)>,
    /// Whether the time for the next snapshot job has begun to pass.
    has_begun_job: bool,
    /// Whether the storage has failed, so that the server will stop.
    pub(crate) disk_has_failed: bool,
    /// Whether the last sync found the storage idle, and so has sealed the log.
    is_sealed: bool,
    pub(crate) events: Events,
    pub(crate) unanswered: Arc<Unanswered>,
    config: Config,
    thresholds: Thresholds,
    pub(crate) incarnation: u64,
}

enum Stage {
    /// The cluster has not bootstrapped yet.
    Bootstrapping(Box<(Log, Recovered<LogCommand>)>),
    Serving(Box<KvServer>, Arc<Handlers<Packet>>),
    Stopped,
}

/// The handlers of the network, which the server provides at its start.
type Slot = Arc<OnceLock<Arc<Handlers<Packet>>>>;

/// Returns the configuration of a server's runtime.
fn runtime_config(id: ServerId, settings: &ServerSettings, seed: u64) -> Result<Config, String> {
    let ServerSettings { peers, thresholds, timing, .. } = settings;
    let voters = peers.iter().map(|(peer, _)| *peer).chain([id]).collect();
    let configuration = Configuration::new(voters).map_err(|why| why.to_string())?;

    let mut config = Config::new(id, configuration);
    config.seed = Some(seed);
    config.timing = *timing;
    config.limits = thresholds.limits;
    config.parameters = thresholds.parameters;
    config.hold_version = thresholds.holds_version;
    Ok(config)
}

impl Process {
    /// Starts a server: opens its log, and compares it with the settings.
    ///
    /// # Errors
    /// The reason why a real server would exit.
    pub(crate) fn start(
        id: ServerId,
        settings: &ServerSettings,
        around: &Surroundings,
        now: Time,
        mut random: fastrand::Rng,
    ) -> Result<Process, String> {
        let ServerSettings { cluster, addresses, peers, founders, .. } = settings;
        let ServerSettings { create, segment_bytes, thresholds, timing, .. } = settings;
        let directory = Path::new(DIRECTORY);
        let options = Options { segment_bytes: *segment_bytes };
        let owner = Owner { cluster: cluster.clone(), server: id };
        let files = || around.files.clone();
        if *create {
            let log = LogId::new(random.u128(..));
            Log::init(files(), directory, &owner, log, options).map_err(|why| why.to_string())?;
        }
        let opened = Log::open_for_server(files(), directory, &owner, options);
        let (mut wal, held) = opened.map_err(|why| why.to_string())?;
        let start = Start { id, peers, join: None, is_own: &|at| at == addresses.peers };
        let history = AddressHistory::read(&files(), directory).map_err(|why| why.to_string())?;
        let history = history.after(&start, &memberships(&held));
        history.write(&files(), directory).map_err(|why| why.to_string())?;
        let incarnation = random.u64(..);
        let addresses = addresses.clone();
        let own = Settings { cluster, id, addresses, peers, incarnation };
        let mut me = own.identity(&held).map_err(|why| why.to_string())?;
        if let Some(founders) = founders.clone().filter(|_| !me.has_started()) {
            // As if a member of the cluster had answered the request to join.
            for stage in [Joining::Recorded(founders.clone()), Joining::Started(founders)] {
                membership::record(&mut wal, &stage).map_err(|why| why.to_string())?;
                me.stage = stage;
            }
        }
        let mut config = quorate_peers::Config::new(me, peers.clone());
        config.max_unsent = thresholds.max_unsent.unwrap_or(config.max_unsent);
        let sockets = SimulatedSockets { network: around.network.clone(), owner: around.owners[0] };
        let shown = around.shown(now);
        let mut peers_loop = EventLoop::new(config, sockets, around.instants.at(shown))?;
        peers_loop.set_overrides(history.overrides);
        peers_loop.announce_timeouts(*timing);
        let config = runtime_config(id, settings, random.u64(..))?;
        Ok(Process {
            id,
            stage: Stage::Bootstrapping(Box::new((wal, held))),
            peers: peers_loop,
            messages: Messages::default(),
            ready: Vec::new(),
            received: Received::default(),
            clock: SimulatedClock::new(shown),
            random,
            is_new: true,
            late_until: [0; THREADS.len()],
            scripts_answered_at: 0,
            deadlines: [None; EVENT_LOOPS],
            sync: None,
            has_begun_job: false,
            disk_has_failed: false,
            is_sealed: false,
            events: Events::default(),
            unanswered: Arc::default(),
            config,
            thresholds: thresholds.clone(),
            incarnation,
        })
    }

    /// Returns the identity of the server.
    pub(crate) fn identity(&self) -> &Identity {
        self.peers.me()
    }

    /// Returns the server, once the cluster has started.
    pub(crate) fn server(&self) -> Option<&KvServer> {
        match &self.stage {
            Stage::Serving(server, _) => Some(server),
            Stage::Bootstrapping(_) | Stage::Stopped => None,
        }
    }

    pub(crate) fn server_mut(&mut self) -> Option<&mut KvServer> {
        match &mut self.stage {
            Stage::Serving(server, _) => Some(server),
            Stage::Bootstrapping(_) | Stage::Stopped => None,
        }
    }

    /// Runs all threads until they wait. `recorder` is for the start of the core.
    ///
    /// # Errors
    /// The reason why the server has stopped.
    pub(crate) fn run(
        &mut self,
        now: Time,
        around: &Surroundings,
        recorder: &mut dyn FnMut() -> Box<dyn Recorder<LogCommand>>,
    ) -> Result<(), String> {
        let shown = around.shown(now);
        let at = around.instants.at(shown);
        self.clock.advance(shown);
        self.set_time(at, around.system_clock, now);
        loop {
            let wires = around.network.wires();
            let have_events = around.owners.map(|owner| wires.has_events(owner));
            drop(wires);
            let mut ready = [Thread::Driver; THREADS.len()];
            let mut count = 0;
            for thread in THREADS {
                let is_late = self.late_until[thread.number()] > now
                    || thread == Thread::Snapshot && around.disk_hangs();
                if !is_late && self.is_ready(thread, now, at, have_events) {
                    ready[count] = thread;
                    count += 1;
                }
            }
            let thread = match count {
                0 => return Ok(()),
                1 => ready[0],
                _ => ready[self.random.usize(..count)],
            };
            let Lateness { per_million, most } = around.lateness;
            if per_million > 0 && self.random.u32(..1_000_000) < per_million {
                self.late_until[thread.number()] = now + 1 + self.random.u64(..most);
                continue;
            }
            self.turn(thread, now, at, around, recorder)?;
            #[cfg(test)]
            self.digest_memory(&around.network);
        }
    }

    /// Adds the memory that the server counts for its clients to the digest of the run.
    #[cfg(test)]
    fn digest_memory(&self, network: &Network) {
        let Some(server) = self.server() else { return };
        let (requests, input) = server.client_memory();
        let mut wires = network.wires();
        wires.digests.memory.add(requests.used());
        wires.digests.memory.add(u64::from(requests.has_waiters()));
        wires.digests.memory.add(input as u64);
    }

    /// Tells the threads the time. `unix_time` is the system clock in milliseconds since 1970.
    fn set_time(&mut self, at: Instant, clock: SystemClock, now: Time) {
        let unix_time = clock.shown(now);
        let slew = clock.slew.at(now);
        self.peers.set_unix_time(unix_time);
        self.peers.set_slew(slew);
        if let Some(server) = self.server_mut() {
            server.set_time(at, unix_time);
            server.set_slew(slew);
        }
    }

    /// Returns whether a thread has work. The sockets for peers and for clients may have events.
    fn is_ready(
        &mut self,
        thread: Thread,
        now: Time,
        at: Instant,
        have_events: [bool; EVENT_LOOPS],
    ) -> bool {
        let is_due = |deadline: Option<Instant>| deadline.is_some_and(|deadline| deadline <= at);
        match (thread, &mut self.stage) {
            (Thread::Peers, Stage::Bootstrapping(_) | Stage::Serving(..)) => {
                self.is_new
                    || have_events[thread.number()]
                    || self.peers.is_ready()
                    || !self.messages.dialed.is_empty()
                    || !self.messages.accepted.is_empty()
                    || is_due(self.deadlines[0])
            }
            (Thread::Driver, Stage::Serving(server, _)) => server.runtime.driver_is_ready(),
            (Thread::Log, Stage::Serving(server, _)) => match self.sync {
                Some((_, end)) => end <= now,
                None if self.disk_has_failed => false,
                None => server.runtime.log_is_ready(),
            },
            (Thread::Snapshot, Stage::Serving(server, _)) => server.runtime.snapshot_is_ready(),
            (Thread::Clients(number), Stage::Serving(server, _)) => {
                have_events[thread.number()]
                    || server.is_thread_ready(number)
                    || is_due(self.deadlines[thread.number()])
            }
            (Thread::Scripts, Stage::Serving(server, _)) => {
                server.scripts_are_ready() || is_due(server.deadline_of_scripts())
            }
            (_, Stage::Bootstrapping(_) | Stage::Stopped) => false,
        }
    }

    /// Calls the function of one thread.
    fn turn(
        &mut self,
        thread: Thread,
        now: Time,
        at: Instant,
        around: &Surroundings,
        recorder: &mut dyn FnMut() -> Box<dyn Recorder<LogCommand>>,
    ) -> Result<(), String> {
        match (thread, &mut self.stage) {
            (Thread::Peers, stage) => {
                self.is_new = false;
                around.network.wires().take_ready(around.owners[0], &mut self.ready);
                self.peers.turn(at, &mut self.messages, self.ready.drain(..), &mut self.received);
                match stage {
                    Stage::Serving(_, handlers) => self.received.hand_over(handlers),
                    _ => {
                        self.bootstrap(at, around, recorder)?;
                        self.set_time(at, around.system_clock, now);
                    }
                }
            }
            (Thread::Driver, Stage::Serving(server, _)) => {
                if let Some(reason) = server.runtime.run_driver() {
                    self.stage = Stage::Stopped;
                    return Err(reason.to_string());
                }
                if self.thresholds.has_short_slices && server.runtime.driver_is_ready() {
                    self.late_until[thread.number()] = now + self.random.u64(..SLICE);
                }
            }
            (Thread::Log, Stage::Serving(server, _)) => match self.sync.take() {
                Some((begin, end)) => {
                    // After a failure, the driver stops the server.
                    let time = Duration::from_nanos(end - begin);
                    self.disk_has_failed = !server.runtime.finish_writes(time);
                }
                None => {
                    server.runtime.take_writes();
                    self.is_sealed = server.runtime.ends_idle();
                    self.sync = Some((now, now + around.sync.draw(&mut self.random)));
                }
            },
            (Thread::Snapshot, Stage::Serving(server, _)) => match self.thresholds.snapshot_time {
                Some(most) if !self.has_begun_job => {
                    self.has_begun_job = true;
                    self.late_until[thread.number()] = now + self.random.u64(..=most);
                }
                _ => {
                    self.has_begun_job = false;
                    server.runtime.run_snapshot();
                }
            },
            (Thread::Clients(number), Stage::Serving(server, _)) => {
                around.network.wires().take_ready(around.owners[thread.number()], &mut self.ready);
                server.serve_thread(number, self.ready.drain(..));
            }
            (Thread::Scripts, Stage::Serving(server, _)) => {
                if server.serve_scripts() {
                    self.scripts_answered_at = now;
                }
            }
            (_, Stage::Bootstrapping(_) | Stage::Stopped) => {}
        }
        if matches!(thread, Thread::Peers | Thread::Clients(_)) {
            self.deadlines = std::array::from_fn(|number| match number.checked_sub(1) {
                None => self.peers.next_deadline(),
                Some(thread) => self.server()?.deadline_of_thread(thread),
            });
        }
        Ok(())
    }

    /// Continues bootstrapping the cluster, and starts the server once that is done.
    fn bootstrap(
        &mut self,
        at: Instant,
        around: &Surroundings,
        recorder: &mut dyn FnMut() -> Box<dyn Recorder<LogCommand>>,
    ) -> Result<(), String> {
        let mut events = self.events.lock().unwrap_or_else(PoisonError::into_inner);
        events.append(&mut self.received.events);
        drop(events);
        let Stage::Bootstrapping(opened) = &mut self.stage else { return Ok(()) };
        let (wal, _) = &mut **opened;
        let has_started = self.peers.found(at, |stage| membership::record(wal, stage));
        if !has_started.map_err(|why| why.to_string())? {
            return Ok(());
        }
        let Stage::Bootstrapping(opened) = std::mem::replace(&mut self.stage, Stage::Stopped)
        else {
            return Ok(());
        };
        let (wal, held) = *opened;
        let slot = Slot::default();
        let peers = self.peers.peers();
        let filled = Arc::clone(&slot);
        let id = self.id;
        let me = self.peers.me().clone();
        let shared = around.snapshots.clone();
        let files = around.files.clone();
        let connect: Connect<Packet> = Box::new(move |handlers| {
            let handlers = Arc::clone(filled.get_or_init(|| Arc::new(handlers)));
            shared.add(id, handlers.snapshots.as_ref(), files);
            Ok(Box::new(Sender { thread: None, me, peers, handlers, snapshots: Arc::new(shared) }))
        });
        let environment = Environment {
            storage: wal,
            recovered: held.into(),
            clock: self.clock.clone(),
            connect,
            incarnation: self.incarnation,
            recorder: Some(recorder()),
        };
        let sockets = SimulatedSockets { network: around.network.clone(), owner: around.owners[1] };
        let address = SocketAddr::from((ip(machine_of(self.id)), 6379));
        let events = Arc::clone(&self.events);
        let observer = move |event: &Event| {
            events.lock().unwrap_or_else(PoisonError::into_inner).push(event.clone());
        };
        let founders = self.peers.me().first_membership().map_err(|why| why.to_string())?;
        self.config.founders = founders;
        let config = self.config.clone();
        let clients = self.thresholds.client_settings();
        let store = SharedStore::with_thresholds(self.thresholds.store);
        let machine = self.thresholds.with_sessions(store);
        let sockets = (sockets, address);
        let server = KvServer::start(machine, config, clients, environment, sockets, at, observer);
        let mut server = Box::new(server.map_err(|why| why.to_string())?);
        for &owner in &around.owners[2..][..self.thresholds.further_client_threads] {
            server
                .add_client_thread(SimulatedSockets { network: around.network.clone(), owner }, at);
        }
        if let Some(calls) = self.thresholds.calls_in_a_batch {
            self.clock.cut_work(self.random.fork(), calls);
        }
        server.set_max_memory(self.thresholds.quota_of(self.id).unwrap_or(0));
        if let Some(budget) = self.thresholds.budget {
            server.set_budget(budget);
        }
        let handlers = slot.get().ok_or("the server has not started its network")?;
        self.stage = Stage::Serving(server, Arc::clone(handlers));
        Ok(())
    }

    /// Returns the time at which the process must run, if there is no event before.
    pub(crate) fn next(&self, now: Time, around: &Surroundings) -> Option<Time> {
        let late = self.late_until.iter().copied().filter(|until| *until > now);
        let is_late = |thread: Thread| self.late_until[thread.number()] > now;
        let in_time = (0..EVENT_LOOPS).filter(|number| self.late_until[*number] <= now);
        let scripts = match &self.stage {
            Stage::Serving(server, _) if !is_late(Thread::Scripts) => server.deadline_of_scripts(),
            _ => None,
        };
        let deadline = in_time.filter_map(|number| self.deadlines[number]).chain(scripts).min();
        // The timers fire even if the driver is late.
        let shown =
            deadline.map(|at| around.instants.shown(at)).into_iter().chain(self.clock.next());
        let time = shown.min().map(|shown| around.system_clock.slew.time(around.speed, shown));
        let sync = self.sync.map(|(_, end)| end).filter(|_| !is_late(Thread::Log));
        time.into_iter().chain(sync).chain(late).min()
    }

    /// Returns whether damage to the last batch of the log must be noticed.
    pub(crate) fn log_is_sealed(&self) -> bool {
        self.is_sealed && self.sync.is_none()
    }

    /// Returns the time at which the current sync ends.
    pub(crate) fn sync_end(&self) -> Option<Time> {
        self.sync.map(|(_, end)| end)
    }

    /// Lets the current sync end now.
    pub(crate) fn end_sync(&mut self, now: Time) {
        self.sync = self.sync.map(|(begin, _)| (begin, now));
    }

    /// Writes a part of the current sync, as before a crash.
    pub(crate) fn tear(&mut self) {
        if let (Stage::Serving(server, _), Some(_)) = (&mut self.stage, self.sync.take()) {
            // The machine fails now, so an error has no effect.
            let _ = server.runtime.write_without_report();
        }
    }
}

/// The number of reads without an outcome, among those that one process has accepted in bursts.
#[derive(Default)]
pub(crate) struct Unanswered(pub(crate) AtomicUsize);

impl<R> ReplySink<R> for Unanswered {
    fn deliver(&self, _: u64, _: Result<R, Error>) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}
