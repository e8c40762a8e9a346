//! The server under test. All tests give it the same types, so its generic code is compiled once.

use crate::common::{Journal, TIMEOUT, config};
#[cfg(quorate_loom)]
use loom::thread::{ThreadId, current};
use quorate_core::Envelope;
use quorate_runtime::memory::{Disk, ManualClock, MemoryTransport, Network};
use quorate_runtime::{
    Client, Config, Error, MessageSink, Parts, Proposer, ReplySink, ReplySlot, Server,
    SnapshotSource, SnapshotStore, Status, Timer, Transport,
};
use std::mem::ManuallyDrop;
use std::ops::Deref;
use std::sync::{Arc, Mutex, OnceLock};
use std::task::{Wake, Waker};
#[cfg(not(quorate_loom))]
use std::thread::{ThreadId, current};

/// One server with its environment.
pub(crate) struct SingleServer {
    pub(crate) server: Running,
    pub(crate) journal: Journal,
    pub(crate) disk: Disk<u64>,
    pub(crate) clock: ManualClock,
    pub(crate) tap: Arc<Tap>,
}

impl SingleServer {
    /// Starts the only server of a cluster.
    pub(crate) fn start() -> SingleServer {
        SingleServer::start_in(config(1, 1), &Network::new(), None)
    }

    pub(crate) fn start_in(
        config: Config,
        network: &Network<u64>,
        proposer: Option<Box<dyn Proposer<Journal>>>,
    ) -> SingleServer {
        let journal = Journal::default();
        let disk = Disk::new();
        let clock = ManualClock::new();
        let tap = Arc::new(Tap::default());
        let parts = Parts {
            machine: journal.clone(),
            storage: disk.storage(),
            recovered: disk.recovered(),
            transport: Tapped { inner: network.transport(config.id), tap: Arc::clone(&tap) },
            clock: clock.clone(),
            recorder: None,
        };
        let server = Server::start_with(config, parts, proposer).expect("the settings are valid");
        SingleServer { server: Running(ManuallyDrop::new(server)), journal, disk, clock, tap }
    }

    /// Starts a server that becomes leader. Its no-op is durable.
    pub(crate) fn start_leader() -> SingleServer {
        let single = SingleServer::start();
        single.become_leader();
        single
    }

    pub(crate) fn become_leader(&self) {
        assert!(self.clock.fire(Timer::Election));
        self.disk.wait_for_entries(1);
    }
}

/// A server that a failed test leaves running. After a deadlock, its shutdown would panic again
/// under loom, and abort all tests without naming the one that has failed.
pub(crate) struct Running(ManuallyDrop<Server<Journal>>);

impl Running {
    pub(crate) fn shutdown(self) -> Result<(), Error> {
        ManuallyDrop::into_inner(self.0).shutdown()
    }
}

impl Deref for Running {
    type Target = Server<Journal>;

    fn deref(&self) -> &Server<Journal> {
        &self.0
    }
}

/// What the transport learns about its server. Loom does not see these locks, so they add no
/// orders.
#[derive(Default)]
pub(crate) struct Tap {
    sink: OnceLock<MessageSink<u64>>,
    /// The thread of each batch that has reached its end.
    batches: Mutex<Vec<ThreadId>>,
}

impl Tap {
    /// Returns the handle by which a network thread delivers messages.
    pub(crate) fn sink(&self) -> &MessageSink<u64> {
        self.sink.get().expect("the server has started")
    }

    /// Returns whether the current thread has run the driver.
    pub(crate) fn has_run_driver(&self) -> bool {
        self.batches.lock().unwrap().contains(&this_thread())
    }
}

pub(crate) fn this_thread() -> ThreadId {
    current().id()
}

/// The in-memory transport with a [`Tap`].
struct Tapped {
    inner: MemoryTransport<u64>,
    tap: Arc<Tap>,
}

impl Transport for Tapped {
    type Command = u64;

    fn share_snapshots(
        &mut self,
        store: &Arc<dyn SnapshotStore>,
    ) -> Option<Arc<dyn SnapshotSource>> {
        self.inner.share_snapshots(store)
    }

    fn start(&mut self, sink: MessageSink<u64>) -> std::io::Result<()> {
        self.tap.sink.set(sink.clone()).expect("a server starts once");
        self.inner.start(sink)
    }

    fn send(&mut self, messages: &mut Vec<Envelope<u64>>) {
        self.inner.send(messages);
    }

    fn outcomes_delivered(&mut self) {
        self.tap.batches.lock().unwrap().push(this_thread());
    }

    fn stop(&mut self) {
        self.inner.stop();
    }
}

/// A sink that calls a function with each outcome.
pub(crate) struct OnOutcome<F>(pub(crate) F);

impl<F: Fn(Result<u64, Error>) + Send + Sync> ReplySink<u64> for OnOutcome<F> {
    fn deliver(&self, _tag: u64, outcome: Result<u64, Error>) {
        self.0(outcome);
    }
}

struct Task(ReplySlot<()>);

impl Wake for Task {
    fn wake(self: Arc<Self>) {
        self.0.put(());
    }
}

/// Waits for a status as a task does, which looks again only after a wake-up.
pub(crate) fn watch_until(client: &Client<Journal>, holds: impl Fn(&Status) -> bool) {
    let task = Arc::new(Task(ReplySlot::default()));
    while !holds(&client.watch_status(&Waker::from(Arc::clone(&task)))) {
        task.0.wait(TIMEOUT).expect("a wake-up");
    }
}
