//! Guarantees for a program that embeds a server: valid settings, an outcome for each request, and
//! a reason for each stop.

use crate::common::{
    Gate, Journal, POISON, config, id, parts, start_single, start_with_gated_disk, wait_stopped,
    wait_until,
};
use quorate_core::{Configuration, Entry, Index, Membership, Payload, Snapshot, Term, Write};
use quorate_runtime::memory::{Disk, ManualClock, Network};
use quorate_runtime::{
    Config, Error, Operation, Parts, Recovered, RoleName, Server, StartError, Storage,
    StorageError, SystemClock, Timer,
};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;
use std::time::{Duration, Instant};

fn milliseconds(count: u64) -> Duration {
    Duration::from_millis(count)
}

fn without_the_first() -> Membership {
    Configuration::new([2, 3].map(id).into_iter().collect()).expect("two servers").into()
}

#[test]
fn invalid_settings_are_reported_with_the_valid_values() {
    type Change = fn(&mut Config);
    let cases: [(Change, &str); 10] = [
        (
            |c| c.founders = without_the_first(),
            "id: n1; expected one of the initial members n2, n3, or a greater id",
        ),
        (|c| c.timing.heartbeat = Duration::ZERO, "heartbeat: 0ns; expected 1ms to 24h"),
        (
            |c| c.timing.request_timeout = Duration::from_secs(100_000),
            "request_timeout: 100000s; expected 1ms to 24h",
        ),
        (
            |c| c.timing.heartbeat = milliseconds(150),
            "election_min: 150ms; expected more than heartbeat, which is 150ms",
        ),
        (
            |c| c.timing.election_max = milliseconds(150),
            "election_max: 150ms; expected more than election_min, which is 150ms",
        ),
        (|c| c.limits.client_mailbox = 0, "client_mailbox: 0; expected at least 1"),
        (|c| c.limits.peer_mailbox = 0, "peer_mailbox: 0; expected at least 1"),
        (|c| c.limits.max_log_bytes = 0, "max_log_bytes: 0; expected at least 1"),
        (|c| c.parameters.batch = 0, "batch: 0; expected at least 1"),
        (|c| c.parameters.window = 0, "window: 0; expected at least 1"),
    ];
    for (change, expected) in cases {
        let mut config = config(1, 3);
        assert_eq!(config.validate(), Ok(()));
        change(&mut config);
        let error = config.validate().map_err(|invalid| invalid.to_string());
        assert_eq!(error, Err(expected.to_string()));
        let (disk, transport) = (Disk::new(), Network::new().transport(config.id));
        let parts = parts(&Journal::default(), &disk, transport, SystemClock::new());
        let started = Server::start(config, parts).map_err(|error| error.to_string());
        assert_eq!(started.err(), Some(expected.to_string()));
    }
}

#[test]
fn malformed_log_is_refused() {
    let entry = |term| Entry { term: Term(term), payload: Payload::Command(1) };
    for (terms, term) in [(vec![2, 1], 2), (vec![3], 2), (vec![0], 2)] {
        let log = terms.iter().map(|term| entry(*term)).collect();
        let (disk, transport) = (Disk::new(), Network::new().transport(id(1)));
        let mut parts = parts(&Journal::default(), &disk, transport, SystemClock::new());
        parts.recovered = Recovered { term: Term(term), voted_for: None, log };
        let refused = Server::start(config(1, 1), parts);
        assert!(matches!(refused, Err(StartError::Recovered(_))), "{terms:?}: {refused:?}");
    }
}

#[test]
fn snapshot_with_a_membership_after_its_end_is_refused() {
    let membership = Some((Index(1), Box::new(without_the_first())));
    let log = Snapshot { membership, ..Snapshot::default() }.into();
    let (disk, transport) = (Disk::new(), Network::new().transport(id(1)));
    let mut parts = parts(&Journal::default(), &disk, transport, SystemClock::new());
    parts.recovered = Recovered { term: Term(1), voted_for: None, log };
    let refused = Server::start(config(1, 1), parts);
    assert!(matches!(refused, Err(StartError::Recovered(_))), "{refused:?}");
}

#[test]
fn single_server_writes_reads_and_recovers() {
    let (journal, disk) = (Journal::default(), Disk::new());
    let server = start_single(config(1, 1), &journal, &disk);
    assert_eq!((server.propose(10), server.propose(20)), (Ok(1), Ok(2)));
    assert_eq!(server.read(()), Ok(2));
    let status = server.status();
    let indices =
        (status.last_index, status.durable_index, status.commit_index, status.last_applied);
    assert_eq!(indices, (Index(3), Index(3), Index(3), Index(3)));
    assert_eq!((status.leader, status.waiting_requests), (Some(id(1)), 0));
    assert_eq!(server.shutdown(), Ok(()));

    let journal = Journal::default();
    let server = start_single(config(1, 1), &journal, &disk);
    assert_eq!(server.read(()), Ok(2));
    assert_eq!(journal.commands(), [10, 20]);
    assert!(server.status().term > status.term);
}

#[test]
fn panic_of_the_state_machine_stops_the_server_and_completes_all_requests() {
    let (journal, disk) = (Journal::default(), Disk::new());
    let server = start_single(config(1, 1), &journal, &disk);
    assert_eq!(server.propose(1), Ok(1));
    let replies = [POISON, 2, 3].map(|command| server.request(Operation::Write(command)));
    for reply in replies {
        match reply.map(|reply| reply.wait()) {
            Ok(Err(Error::InDoubt | Error::Stopped { .. })) | Err(Error::Stopped { .. }) => {}
            other => panic!("{other:?}"),
        }
    }
    let reason = wait_stopped(&server);
    assert!(reason.contains("poisoned command"), "{reason}");
    let stopped = || Error::Stopped { reason: Arc::clone(&reason) };
    assert_eq!(server.propose(4), Err(stopped()));
    assert_eq!(server.read(()), Err(stopped()));
    assert_eq!(server.status().stopped, Some(Arc::clone(&reason)));
    assert_eq!(server.shutdown(), Err(stopped()));
}

#[test]
fn write_that_times_out_on_a_slow_disk_takes_effect_once() {
    let (disk, gate) = (Disk::new(), Arc::new(Gate::default()));
    let mut config = config(1, 1);
    config.timing.request_timeout = milliseconds(200);
    let (server, clock) = start_with_gated_disk(config, &disk, &gate, 2);
    let start = Instant::now();
    let reply = server.request(Operation::Write(1)).expect("there is room");
    wait_until("the request is pending", || server.status().waiting_requests == 1);
    // The server ends the request by its own clock.
    clock.advance(milliseconds(200));
    assert!(clock.fire(Timer::Requests));
    wait_until("the request has ended", || server.status().waiting_requests == 0);
    assert_eq!(reply.wait(), Err(Error::InDoubt));
    // The server's clock now stands still, but the caller's timeout still works.
    assert_eq!(server.propose(2), Err(Error::InDoubt));
    assert!(start.elapsed() >= milliseconds(200));
    gate.open();
    wait_until("both writes are applied", || server.status().last_applied == Index(3));
    assert_eq!(server.read(()), Ok(2));
}

#[test]
fn pending_write_is_in_doubt_when_the_server_stops() {
    let (disk, gate) = (Disk::new(), Arc::new(Gate::default()));
    let (server, _clock) = start_with_gated_disk(config(1, 1), &disk, &gate, 2);
    let reply = server.request(Operation::Write(1)).expect("there is room");
    wait_until("the write is pending", || server.status().waiting_requests == 1);
    disk.fail_after(0);
    gate.open();
    let reason = wait_stopped(&server);
    assert_eq!(&*reason, "the storage failed: the disk was told to fail");
    assert_eq!(reply.wait(), Err(Error::InDoubt));
    // A later write has no effect, and its error says so.
    assert_eq!(server.propose(2), Err(Error::Stopped { reason }));
}

#[test]
fn requests_without_room_are_refused_at_once() {
    let (disk, gate) = (Disk::new(), Arc::new(Gate::default()));
    let mut config = config(1, 1);
    config.limits.waiting_requests = 3;
    let (server, _clock) = start_with_gated_disk(config, &disk, &gate, 2);
    let replies: Vec<_> = (0..3)
        .map(|command| server.request(Operation::Write(command)).expect("there is room"))
        .collect();
    wait_until("three requests are pending", || server.status().waiting_requests == 3);
    assert_eq!(server.propose(3), Err(Error::Busy));
    assert_eq!(server.read(()), Err(Error::Busy));
    assert_eq!(server.status().refuses_writes, Some(Error::Busy));
    gate.open();
    let positions: Vec<_> = replies.into_iter().map(|reply| reply.wait()).collect();
    assert_eq!(positions, [Ok(1), Ok(2), Ok(3)]);
    assert_eq!(server.propose(4), Ok(4));
}

#[test]
fn leader_with_a_full_log_refuses_writes_and_answers_reads() {
    let (journal, disk) = (Journal::default(), Disk::new());
    let mut config = config(1, 1);
    let entry = size_of::<Entry<u64>>() as u64;
    let limit = 3 * entry;
    config.limits.max_log_bytes = limit;
    let server = start_single(config, &journal, &disk);
    wait_until("the no-op is durable", || server.status().log_bytes == entry);
    assert_eq!(server.propose(1), Ok(1));
    assert_eq!(server.status().refuses_writes, None);
    assert_eq!(server.propose(2), Ok(2));
    let refused = server.propose(3);
    assert_eq!(refused, Err(Error::OutOfSpace { limit }));
    assert_eq!(server.status().refuses_writes, refused.clone().err());
    assert_eq!(refused.unwrap_err().to_string(), format!("log limit reached: {limit} bytes"));
    assert_eq!(server.read(()), Ok(2));
    assert_eq!(server.status().role, RoleName::Leader);
}

#[test]
fn follower_with_a_full_log_still_answers_that_it_is_not_the_leader() {
    let mut config = config(1, 3);
    config.limits.max_log_bytes = 1;
    let transport = Network::new().transport(id(1));
    let disk = Disk::new();
    let parts = parts(&Journal::default(), &disk, transport, ManualClock::new());
    let server = Server::start(config, parts).expect("the settings are valid");
    assert_eq!(server.propose(1), Err(Error::NotLeader { hint: None }));
    assert_eq!(server.read(()), Err(Error::NotLeader { hint: None }));
}

/// Counts the calls of [`Storage::idle`].
struct IdleCounter(Disk<u64>, Arc<AtomicUsize>);

impl Storage for IdleCounter {
    type Command = u64;

    fn write(&mut self, writes: &[Write<u64>]) -> Result<(), StorageError> {
        self.0.storage().write(writes)
    }

    fn idle(&mut self) -> Result<(), StorageError> {
        self.1.fetch_add(1, Ordering::SeqCst);
        Ok(())
    }

    fn log_bytes(&self) -> u64 {
        0
    }
}

#[test]
fn storage_is_told_once_that_it_is_idle() {
    let idle = Arc::new(AtomicUsize::new(0));
    let count = || idle.load(Ordering::SeqCst);
    let clock = ManualClock::new();
    let parts = Parts {
        machine: Journal::default(),
        storage: IdleCounter(Disk::new(), Arc::clone(&idle)),
        recovered: Recovered::default(),
        transport: Network::new().transport(id(1)),
        clock: clock.clone(),
        recorder: None,
    };
    let server = Server::start(config(1, 1), parts).expect("the settings are valid");
    assert!(!clock.fire(Timer::Idle), "idle before the first write");
    assert!(clock.fire(Timer::Election));
    wait_until("the server has written", || server.status().commit_index == Index(1));
    // The storage is idle only after a whole period without a write.
    wait_until("the storage is told", || {
        clock.fire(Timer::Idle);
        count() == 1
    });
    assert!(!clock.fire(Timer::Idle), "told again without a write");
    assert_eq!(server.propose(1), Ok(1));
    wait_until("the storage is told again", || {
        clock.fire(Timer::Idle);
        count() == 2
    });
    assert_eq!(server.shutdown(), Ok(()));
    assert_eq!(count(), 3, "the shutdown tells it once more");
}

#[test]
fn concurrent_clients_read_their_own_writes() {
    let (journal, disk) = (Journal::default(), Disk::new());
    let server = start_single(config(1, 1), &journal, &disk);
    let threads: Vec<_> = (0..8_u64)
        .map(|thread| {
            let client = server.client();
            thread::spawn(move || {
                for number in 0..200 {
                    let command = thread * 1_000 + number;
                    let position = client.propose(command).expect("the server leads");
                    assert!(client.read(()).expect("the server leads") >= position, "a stale read");
                }
            })
        })
        .collect();
    threads.into_iter().for_each(|thread| thread.join().expect("no client fails"));
    let mut commands = journal.commands();
    for thread in 0..8 {
        let of_thread: Vec<u64> =
            commands.iter().copied().filter(|command| command / 1_000 == thread).collect();
        assert!(of_thread.is_sorted(), "writes of one client are out of order");
    }
    commands.sort_unstable();
    commands.dedup();
    assert_eq!(commands.len(), 1_600);
}
