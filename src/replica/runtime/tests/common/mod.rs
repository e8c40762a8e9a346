//! A state machine that records its commands, and helpers that start servers with it.
#![allow(dead_code, reason = "the test of threads uses a part of this module")]

use quorate_core::{Configuration, Index, Parameters, ServerId, ServerSet, Write};
use quorate_runtime::memory::{Disk, ManualClock, MemoryStorage, MemoryTransport, Network};
use quorate_runtime::{
    Clock, Config, Frozen, Parts, RoleName, Server, StateMachine, Storage, StorageError,
    SystemClock, Timer, Timing,
};
use std::sync::{Arc, Condvar, Mutex};
use std::time::{Duration, Instant};

/// The longest time that a test waits for an event.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(30);

/// Remembers all commands in order. Replies with their number.
#[derive(Clone, Default)]
pub(crate) struct Journal {
    commands: Arc<Mutex<Vec<u64>>>,
    has_worked_ahead: bool,
    wants_snapshot: bool,
}

/// The only command after which the journal can be saved, and wants to be.
pub(crate) const SAVE: u64 = u64::MAX - 2;

/// A command that counts as larger than a probe may be.
pub(crate) const HEAVY: u64 = u64::MAX - 3;

/// A command that takes two batches.
pub(crate) const LONG: u64 = u64::MAX - 1;

/// A command at which the journal panics.
pub(crate) const POISON: u64 = u64::MAX;

impl Journal {
    pub(crate) fn commands(&self) -> Vec<u64> {
        self.commands.lock().unwrap().clone()
    }

    /// Returns whether a server or a snapshot job still holds a clone of this journal.
    pub(crate) fn is_in_use(&self) -> bool {
        Arc::strong_count(&self.commands) > 1
    }
}

impl StateMachine for Journal {
    type Command = u64;
    type Query = ();
    type Reply = u64;

    fn apply(&mut self, _index: Index, command: &u64) -> u64 {
        assert_ne!(*command, POISON, "poisoned command");
        self.wants_snapshot = *command == SAVE;
        let mut commands = self.commands.lock().unwrap();
        commands.push(*command);
        commands.len() as u64
    }

    fn may_be_long(command: &u64) -> bool {
        *command == LONG
    }

    fn weigh_command(command: &u64) -> u64 {
        if *command == HEAVY { 40_000 } else { 0 }
    }

    fn work_ahead(&mut self, _index: Index, _command: &u64) -> bool {
        self.has_worked_ahead = !self.has_worked_ahead;
        self.has_worked_ahead
    }

    fn query(&self, _query: &()) -> u64 {
        self.commands.lock().unwrap().len() as u64
    }

    fn wants_snapshot(&self) -> bool {
        self.wants_snapshot
    }

    fn freeze(&self) -> Option<Frozen> {
        if !self.wants_snapshot {
            return None;
        }
        let journal = self.clone();
        let count = self.commands().len();
        Some(Box::new(move |out| write!(out, "{:?}", &journal.commands()[..count])))
    }
}

pub(crate) fn id(number: u8) -> ServerId {
    ServerId::new(number.into()).expect("ids begin with 1")
}

/// The settings of one of `count` servers, with reproducible timeouts.
pub(crate) fn config(number: u8, count: u8) -> Config {
    let voters: ServerSet = (1..=count).map(id).collect();
    let voters = Configuration::new(voters).expect("a valid number of voters");
    Config { seed: Some(u64::from(number)), ..Config::new(id(number), voters) }
}

/// Lets an election timeout start an election at once.
pub(crate) fn without_pre_vote(config: Config) -> Config {
    let parameters = Parameters { pre_vote: false, ..config.parameters };
    Config { parameters, ..config }
}

/// Lengthens election timeouts, so that a leader stays in office even on a busy machine.
pub(crate) fn with_stable_leader(config: Config) -> Config {
    let election_min = Duration::from_secs(1);
    let timing = Timing { election_min, election_max: 2 * election_min, ..config.timing };
    Config { timing, ..config }
}

/// The parts of a server with this disk and network.
pub(crate) fn parts<K: Clock>(
    journal: &Journal,
    disk: &Disk<u64>,
    transport: MemoryTransport<u64>,
    clock: K,
) -> Parts<Journal, MemoryStorage<u64>, MemoryTransport<u64>, K> {
    let (machine, storage, recovered) = (journal.clone(), disk.storage(), disk.recovered());
    Parts { machine, storage, recovered, transport, clock, recorder: None }
}

/// Starts the only server of a cluster, and waits until it leads.
pub(crate) fn start_single(config: Config, journal: &Journal, disk: &Disk<u64>) -> Server<Journal> {
    let transport = Network::new().transport(config.id);
    let parts = parts(journal, disk, transport, SystemClock::new());
    let server = Server::start(with_stable_leader(config), parts).expect("valid settings");
    wait_until("the server leads", || server.status().role == RoleName::Leader);
    server
}

/// Waits until a condition holds.
pub(crate) fn wait_until(what: &str, mut holds: impl FnMut() -> bool) {
    let start = Instant::now();
    while !holds() {
        assert!(start.elapsed() < TIMEOUT, "timed out waiting until {what}");
        std::thread::sleep(Duration::from_millis(1));
    }
}

/// A gate that blocks threads until the test opens it.
#[derive(Default)]
pub(crate) struct Gate {
    is_open: Mutex<bool>,
    opened: Condvar,
}

impl Gate {
    /// Opens the gate permanently.
    pub(crate) fn open(&self) {
        *self.is_open.lock().unwrap() = true;
        self.opened.notify_all();
    }

    /// Waits until the gate is open. `event` is the event that opens it.
    pub(crate) fn pass(&self, event: &str) {
        let is_open = self.is_open.lock().unwrap();
        let passed = self.opened.wait_timeout_while(is_open, TIMEOUT, |is_open| !*is_open).unwrap();
        assert!(!passed.1.timed_out(), "timed out waiting until {event}");
    }
}

/// A disk whose syncs take some time.
pub(crate) struct SlowStorage(pub(crate) Disk<u64>, pub(crate) Duration);

impl Storage for SlowStorage {
    type Command = u64;

    fn write(&mut self, writes: &[Write<u64>]) -> Result<(), StorageError> {
        std::thread::sleep(self.1);
        self.0.storage().write(writes)
    }

    fn log_bytes(&self) -> u64 {
        self.0.storage().log_bytes()
    }
}

/// A disk that blocks at a gate after some writes.
struct GatedStorage {
    disk: Disk<u64>,
    gate: Arc<Gate>,
    free_writes: usize,
}

impl Storage for GatedStorage {
    type Command = u64;

    fn write(&mut self, writes: &[Write<u64>]) -> Result<(), StorageError> {
        match self.free_writes.checked_sub(writes.len()) {
            Some(left) => self.free_writes = left,
            None => self.gate.pass("the test releases the disk"),
        }
        self.disk.storage().write(writes)
    }

    fn log_bytes(&self) -> u64 {
        self.disk.storage().log_bytes()
    }
}

/// Starts a single leader whose disk blocks at the gate after some writes. The first write is the
/// term, the second one the no-op.
pub(crate) fn start_with_gated_disk(
    config: Config,
    disk: &Disk<u64>,
    gate: &Arc<Gate>,
    free_writes: usize,
) -> (Server<Journal>, ManualClock) {
    let clock = ManualClock::new();
    let parts = Parts {
        machine: Journal::default(),
        storage: GatedStorage { disk: disk.clone(), gate: Arc::clone(gate), free_writes },
        recovered: disk.recovered(),
        transport: Network::new().transport(config.id),
        clock: clock.clone(),
        recorder: None,
    };
    let server = Server::start(config, parts).expect("valid settings");
    assert!(clock.fire(Timer::Election));
    wait_until("the server leads", || server.status().role == RoleName::Leader);
    (server, clock)
}

/// Waits until a server has stopped, and returns the reason.
pub(crate) fn wait_stopped(server: &Server<Journal>) -> Arc<str> {
    wait_until("the server has stopped", || server.status().stopped.is_some());
    server.wait_stopped()
}
