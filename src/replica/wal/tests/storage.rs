//! The log as the storage of a server.

use crate::common::{LOG, owner};
use quorate_core::{Configuration, Index, ServerSet};
use quorate_runtime::memory::Network;
use quorate_runtime::{Config, Error, Operation, Parts, Server, StateMachine, SystemClock};
use quorate_wal::testing::{Fault, SimulatedFiles, init_started};
use quorate_wal::{Files, Notes, Options, RealFiles, Wal, WalError};
use std::collections::BTreeSet;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::thread;
use std::time::Duration;

const OPTIONS: Options = Options { segment_bytes: 64 << 10 };

/// A set of numbers. A command adds one, and a query returns all.
#[derive(Default)]
struct Numbers(BTreeSet<u64>);

impl StateMachine for Numbers {
    type Command = u64;
    type Query = ();
    type Reply = Vec<u64>;

    fn apply(&mut self, _index: Index, number: &u64) -> Vec<u64> {
        self.0.insert(*number);
        Vec::new()
    }

    fn query(&self, _query: &()) -> Vec<u64> {
        self.0.iter().copied().collect()
    }
}

/// Creates a log in an empty directory.
fn create_directory(name: &str) -> PathBuf {
    let directory = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("storage {name}"));
    let _ = std::fs::remove_dir_all(&directory);
    init_started(RealFiles, &directory, &owner(), LOG, OPTIONS).expect("the directory is writable");
    directory
}

/// Starts a server that takes writes. A leader steps down if a write is pending for a whole
/// election timeout, so the timeout must outlast the delays of a busy machine.
fn start<F: Files>(files: F, directory: &Path) -> (Server<Numbers>, Notes) {
    start_with(files, directory, Duration::from_secs(1))
}

/// Starts a server that takes no writes. There are no other candidates, so it need not wait.
fn start_for_reads<F: Files>(files: F, directory: &Path) -> (Server<Numbers>, Notes) {
    start_with(files, directory, Duration::from_millis(5))
}

/// Starts a server on the log, and waits until it leads.
fn start_with<F: Files>(
    files: F,
    directory: &Path,
    election_min: Duration,
) -> (Server<Numbers>, Notes) {
    let id = owner().server;
    let opened = Wal::<u64, F>::open(files, directory, &owner(), OPTIONS);
    let (storage, recovered) = opened.expect("the directory contains a log");
    let notes = recovered.notes.clone();
    let parts = Parts {
        machine: Numbers::default(),
        storage,
        recovered: recovered.into(),
        transport: Network::new().transport(id),
        clock: SystemClock::new(),
        recorder: None,
    };
    let mut config = Config::new(id, Configuration::new(ServerSet::only(id)).expect("one voter"));
    config.timing.heartbeat = Duration::from_millis(2);
    config.timing.election_min = election_min;
    config.timing.election_max = election_min + Duration::from_millis(5);
    let server = Server::start(config, parts).expect("valid settings");
    while matches!(server.read(()), Err(Error::NotLeader { .. })) {
        thread::sleep(Duration::from_millis(1));
    }
    (server, notes)
}

#[test]
fn concurrent_writes_share_a_sync_and_survive_a_restart() {
    const WRITES: u64 = 2_000;
    let directory = create_directory("group");
    let (server, _) = start(RealFiles, &directory);
    let replies: Vec<_> = (0..WRITES)
        .map(|number| server.request(Operation::Write(number)).expect("there is room"))
        .collect();
    for reply in replies {
        assert_eq!(reply.wait(), Ok(Vec::new()));
    }
    assert_eq!(server.shutdown(), Ok(()));

    let (server, notes) = start_for_reads(RealFiles, &directory);
    assert!(notes.batches < WRITES / 2, "{} batches for {WRITES} writes", notes.batches);
    assert_eq!(notes.trimmed, None);
    assert_eq!(server.read(()), Ok((0..WRITES).collect()));
}

#[test]
fn single_write_is_one_batch() {
    let directory = create_directory("single");
    let (server, _) = start(RealFiles, &directory);
    for number in 0..3 {
        assert_eq!(server.propose(number), Ok(Vec::new()));
    }
    assert_eq!(server.shutdown(), Ok(()));
    let opened = Wal::<u64, _>::open(RealFiles, &directory, &owner(), OPTIONS);
    let (_, recovered) = opened.expect("the server has closed the log");
    assert_eq!(recovered.log.last_index(), Index(4));
    // The initial members, the start, the term with the vote, the no-op, and each write.
    assert!(recovered.notes.batches >= 7, "{} batches", recovered.notes.batches);
}

#[test]
fn running_server_keeps_its_log_locked() {
    let directory = create_directory("lock");
    let (server, _) = start_for_reads(RealFiles, &directory);
    let second = Wal::<u64, _>::open(RealFiles, &directory, &owner(), OPTIONS);
    assert!(matches!(second, Err(WalError::Locked { .. })));
    assert_eq!(server.shutdown(), Ok(()));
    assert_eq!(start_for_reads(RealFiles, &directory).0.shutdown(), Ok(()));
}

/// A simulated disk with an empty log.
fn simulated_disk() -> SimulatedFiles {
    let files = SimulatedFiles::new();
    init_started(files.clone(), Path::new("/n1"), &owner(), LOG, OPTIONS).expect("an empty disk");
    files
}

#[test]
fn acknowledged_writes_survive_a_power_failure() {
    let directory = Path::new("/n1");
    let (files, mut random) = (simulated_disk(), fastrand::Rng::with_seed(0x9049_7e12));
    let (server, _) = start(files.clone(), directory);
    for number in 1..=40_u64 {
        // Another write is pending when this one is acknowledged.
        let other = server.request(Operation::Write(1_000 + number)).expect("there is room");
        assert_eq!(server.propose(number), Ok(Vec::new()));
        let copy = files.fork();
        let mode = number % 3;
        copy.crash(&mut || mode == 1 || (mode == 2 && random.bool()));
        let (restarted, _) = start_for_reads(copy, directory);
        let numbers = restarted.read(()).expect("the server leads");
        assert!((1..=number).all(|earlier| numbers.contains(&earlier)), "{number}: {numbers:?}");
        assert_eq!(restarted.shutdown(), Ok(()));
        assert_eq!(other.wait(), Ok(Vec::new()));
    }
}

#[test]
fn server_with_a_failed_disk_stops_and_names_the_reason() {
    let files = simulated_disk();
    let (server, _) = start(files.clone(), Path::new("/n1"));
    assert_eq!(server.propose(1), Ok(Vec::new()));
    // From now on, every call fails. The sync of a seal may be the first one.
    let from = files.calls().len();
    (from..from + 100).for_each(|call| files.fault_at(call, Fault::Fail(ErrorKind::StorageFull)));
    let outcome = server.propose(2);
    assert!(matches!(outcome, Err(Error::InDoubt | Error::Stopped { .. })), "{outcome:?}");
    let reason = server.wait_stopped();
    assert!(reason.starts_with("the storage failed: /n1/segment-"), "{reason}");
    assert!(reason.contains("make room"), "{reason}");
    let later = server.propose(3);
    assert!(matches!(later, Err(Error::Stopped { .. })), "{later:?}");
}
