//! What a program sees if it brings its own transport, storage or state machine.

use crate::common::{Journal, SAVE, config, id, wait_stopped, wait_until};
use quorate_core::{Envelope, Index, LogPosition, Snapshot, Term, Write};
use quorate_runtime::memory::{Disk, ManualClock, MemoryStorage, Network};
use quorate_runtime::{
    Error, MessageSink, Part, Parts, Recovered, Server, SnapshotSource, SnapshotStore, StartError,
    StateMachine, Storage, StorageError, Timer, Transport,
};
use std::io;
use std::sync::{Arc, mpsc};

/// Starts a single server whose time stands still, and waits until it leads.
fn start<M: StateMachine<Command = u64>>(
    machine: M,
    storage: impl Storage<Command = u64>,
    transport: impl Transport<Command = u64>,
) -> Result<Server<M>, StartError> {
    let clock = ManualClock::new();
    let recovered = Recovered::default();
    let parts =
        Parts { machine, storage, recovered, transport, clock: clock.clone(), recorder: None };
    let server = Server::start(config(1, 1), parts)?;
    assert!(clock.fire(Timer::Election));
    wait_until("the server leads", || server.status().commit_index == Index(1));
    Ok(server)
}

/// A transport that cannot start its thread.
struct FailingTransport;

impl Transport for FailingTransport {
    type Command = u64;

    fn start(&mut self, _: MessageSink<u64>) -> io::Result<()> {
        Err(io::Error::other("none is left"))
    }

    fn send(&mut self, messages: &mut Vec<Envelope<u64>>) {
        messages.clear();
    }
}

#[test]
fn transport_without_a_thread_fails_the_start_with_a_remedy() {
    let started = start(Journal::default(), Disk::<u64>::new().storage(), FailingTransport);
    assert_eq!(
        started.expect_err("the transport fails").to_string(),
        "the threads of the server cannot be started: none is left; check the limit on threads"
    );
}

/// A transport that hands its snapshot store to the test.
struct SharingTransport(mpsc::Sender<Arc<dyn SnapshotStore>>);

impl Transport for SharingTransport {
    type Command = u64;

    fn share_snapshots(
        &mut self,
        store: &Arc<dyn SnapshotStore>,
    ) -> Option<Arc<dyn SnapshotSource>> {
        self.0.send(Arc::clone(store)).expect("the test has the receiver");
        None
    }

    fn start(&mut self, _: MessageSink<u64>) -> io::Result<()> {
        Ok(())
    }

    fn send(&mut self, messages: &mut Vec<Envelope<u64>>) {
        messages.clear();
    }
}

#[test]
fn transport_saves_resumes_and_removes_the_snapshots_of_the_storage() {
    let storage = Disk::<u64>::new().storage();
    let stored = storage.snapshots().expect("the disk has snapshots");
    let (sender, receiver) = mpsc::channel();
    let _server = start(Journal::default(), storage, SharingTransport(sender)).expect("it starts");
    let shared = receiver.try_recv().expect("the server has shared its store");
    let read = |snapshot: &Snapshot| {
        let opened = stored.open(snapshot.last, Part::default()).ok()?;
        io::read_to_string(opened.data).ok()
    };
    let [older, newer] = [10, 20].map(|index| {
        let last = LogPosition { term: Term(1), index: Index(index) };
        Snapshot { last, membership: None }
    });

    shared.save(&older, 0, &mut |out| out.write_all(b"older")).expect("saved");
    shared.save(&newer, 0, &mut |out| out.write_all(b"new")).expect("saved");
    let part = shared.part(newer.last).expect("readable");
    shared.save(&newer, part.length, &mut |out| out.write_all(b"er")).expect("resumed");
    assert_eq!(read(&older).as_deref(), Some("older"));

    shared.retain(&[newer.last]).expect("removed");
    assert_eq!(read(&older), None);
    assert_eq!(read(&newer).as_deref(), Some("newer"));
}

/// A storage that offers snapshots, but does not implement [`Storage::record_snapshot`].
struct IncompleteStorage(MemoryStorage<u64>);

impl Storage for IncompleteStorage {
    type Command = u64;

    fn write(&mut self, writes: &[Write<u64>]) -> Result<(), StorageError> {
        self.0.write(writes)
    }

    fn snapshots(&self) -> Option<Arc<dyn SnapshotStore>> {
        self.0.snapshots()
    }

    fn log_bytes(&self) -> u64 {
        self.0.log_bytes()
    }
}

#[test]
fn storage_that_cannot_record_a_snapshot_stops_the_server() {
    let storage = IncompleteStorage(Disk::new().storage());
    let transport = Network::<u64>::new().transport(id(1));
    let server = start(Journal::default(), storage, transport).expect("it starts");
    assert_eq!(server.propose(SAVE), Ok(1));
    assert_eq!(&*wait_stopped(&server), "the storage failed: this storage has no snapshots");
}

/// A state machine that panics if a query says so.
struct PanickingQueries;

impl StateMachine for PanickingQueries {
    type Command = u64;
    type Query = bool;
    type Reply = ();

    fn apply(&mut self, _: Index, _: &u64) {}

    fn query(&self, must_panic: &bool) {
        assert!(!must_panic, "asked to");
    }
}

#[test]
fn query_that_panics_times_out_and_the_server_continues() {
    let transport = Network::<u64>::new().transport(id(1));
    let server =
        start(PanickingQueries, Disk::<u64>::new().storage(), transport).expect("it starts");
    assert_eq!(server.read(true), Err(Error::TimedOut));
    assert_eq!(server.read(false), Ok(()));
    assert_eq!(server.shutdown(), Ok(()));
}
