//! One run: three servers without threads, their clients, and faults, all from a seed.

use crate::failure::Fault;
use crate::observed::{Journal, Observed};
use crate::values::admit;
use crate::{Check, Checkable, Rng};
use quorate_core::{Configuration, Envelope, Index, LogId, ServerId, ServerSet};
use quorate_runtime::memory::{Disk, ManualClock, MemoryStorage, MemoryTransport, Network};
use quorate_runtime::simulation::ManualServer;
use quorate_runtime::sync::Mutex;
use quorate_runtime::{
    Client, Config, Delivery, Error, MessageSink, NEWEST_VERSION, Operation, Origin, Parts,
    ReplySink, Request, SnapshotSource, SnapshotStore, StateMachine, Timer, Transport,
};
use std::io;
use std::sync::Arc;
use std::time::Duration;

const SERVERS: usize = 3;
/// The length of a run. In each round, a client may send a request, and each message moves one hop.
const ROUNDS: u32 = 150;
/// The simulated time of a round.
const ROUND: Duration = Duration::from_millis(10);

/// The messages in flight, and their receivers.
struct InFlight<C> {
    messages: Vec<Envelope<C>>,
    sinks: [Option<MessageSink<C>>; SERVERS],
}

/// A transport whose messages wait until the run delivers or loses them.
struct SlowTransport<C> {
    server: usize,
    in_flight: Arc<Mutex<InFlight<C>>>,
    /// Carries the snapshots.
    direct: MemoryTransport<C>,
}

impl<C: Send + 'static> Transport for SlowTransport<C> {
    type Command = C;

    fn share_snapshots(
        &mut self,
        store: &Arc<dyn SnapshotStore>,
    ) -> Option<Arc<dyn SnapshotSource>> {
        self.direct.share_snapshots(store)
    }

    fn start(&mut self, sink: MessageSink<C>) -> io::Result<()> {
        self.in_flight.lock().sinks[self.server] = Some(sink);
        Ok(())
    }

    fn send(&mut self, messages: &mut Vec<Envelope<C>>) {
        self.in_flight.lock().messages.append(messages);
    }

    fn stop(&mut self) {
        self.in_flight.lock().sinks[self.server] = None;
    }
}

/// The clients. The log orders all requests, so the history is linearizable if each reply is right
/// for its index, and no request gets an index before that of a reply which preceded it.
struct Clients<M: Checkable> {
    /// The greatest index of any reply so far.
    seen: Mutex<Index>,
    journal: Arc<Mutex<Journal<M>>>,
}

/// The tag of a request is the least index that it may get.
impl<M: Checkable> ReplySink<Index> for Clients<M> {
    fn deliver(&self, least: u64, outcome: Result<Index, Error>) {
        let Ok(index) = outcome else { return };
        let mut seen = self.seen.lock();
        *seen = index.max(*seen);
        if index < Index(least) {
            let details = format!("a request that needed index {least} got {index}");
            self.journal.lock().note(Fault::NotLinearizable, details);
        }
    }

    fn refuse(&self, _: u64, why: &str) {
        self.journal.lock().note(Fault::Panic, why.into());
    }
}

struct Server<M: Checkable> {
    runtime: ManualServer<Observed<M>, MemoryStorage<M::Command>>,
    client: Client<Observed<M>>,
    clock: ManualClock,
}

struct Run<'a, M: Checkable> {
    check: &'a Check<'a, M>,
    random: Rng,
    /// `None` while a server is down.
    servers: [Option<Server<M>>; SERVERS],
    disks: [Disk<M::Command>; SERVERS],
    network: Network<M::Command>,
    in_flight: Arc<Mutex<InFlight<M::Command>>>,
    /// The server that loses all its messages.
    cut_off: Option<usize>,
    clients: Arc<Clients<M>>,
}

/// Runs a seed, and returns what happened.
pub(crate) fn run<M: Checkable>(check: &Check<'_, M>, seed: u64) -> Journal<M> {
    let journal = Arc::new(Mutex::new(Journal::new()));
    let in_flight = InFlight { messages: Vec::new(), sinks: Default::default() };
    let mut run = Run {
        check,
        random: Rng::with_seed(seed),
        servers: Default::default(),
        disks: Default::default(),
        network: Network::new(),
        in_flight: Arc::new(Mutex::new(in_flight)),
        cut_off: None,
        clients: Arc::new(Clients { seen: Mutex::new(Index::ZERO), journal: Arc::clone(&journal) }),
    };
    (0..SERVERS).for_each(|server| run.start(server));
    for _ in (0..ROUNDS).take_while(|_| journal.lock().finding.is_none()) {
        run.disturb();
        run.request();
        run.deliver();
        (0..SERVERS).for_each(|server| run.work(server));
    }
    std::mem::replace(&mut *journal.lock(), Journal::new())
}

fn id(server: usize) -> ServerId {
    ServerId::new(server as u32 + 1).expect("not zero")
}

impl<M: Checkable> Run<'_, M> {
    fn note(&self, fault: Fault, details: String) {
        self.clients.journal.lock().note(fault, details);
    }

    fn start(&mut self, server: usize) {
        let voters = Configuration::new((0..SERVERS).map(id).collect::<ServerSet>());
        let (mut config, clock) =
            (Config::new(id(server), voters.expect("three")), ManualClock::new());
        // A server that was away soon needs a snapshot.
        (config.seed, config.limits.kept_entries) = (Some(0), 2);
        let (in_flight, direct) = (Arc::clone(&self.in_flight), self.network.transport(id(server)));
        let parts = Parts {
            machine: Observed::new((self.check.new)(), server, &self.clients.journal),
            storage: self.disks[server].storage(),
            recovered: self.disks[server].recovered(),
            transport: SlowTransport { server, in_flight, direct },
            clock: clock.clone(),
            recorder: None,
        };
        let (runtime, client) = ManualServer::start(config, parts).expect("its disk is intact");
        self.servers[server] = Some(Server { runtime, client, clock });
    }

    /// Crashes, restarts or cuts off a server, or fires its election timer.
    fn disturb(&mut self) {
        let server = self.random.usize(..SERVERS);
        let has_leader = self.leader().is_some();
        match (&self.servers[server], self.random.u8(..100)) {
            (None, ..40) => self.start(server),
            (Some(_), ..3) => {
                self.servers[server] = None;
                self.clients.journal.lock().crashes += 1;
            }
            (_, 3) => self.cut_off = Some(server),
            (_, 4..10) => self.cut_off = None,
            (Some(Server { clock, .. }), 10..40) if !has_leader => _ = clock.fire(Timer::Election),
            (Some(Server { clock, .. }), 40) => _ = clock.fire(Timer::Election),
            _ => {}
        }
    }

    /// Returns a server that leads and is connected.
    fn leader(&self) -> Option<usize> {
        let leads = |server: &Server<M>| server.client.status().leads();
        let mut connected = (0..SERVERS).filter(|server| self.cut_off != Some(*server));
        connected.find(|server| self.servers[*server].as_ref().is_some_and(leads))
    }

    /// Sends a request, usually to the leader. A query may also go straight to the state machine of
    /// any server, since each one could lead later.
    fn request(&mut self) {
        let (any, Check { commands, queries, .. }) = (self.random.usize(..SERVERS), self.check);
        let (choice, seen) = (self.random.u8(..10), *self.clients.seen.lock());
        let (operation, least) = match (commands, queries) {
            (Some(draw), _) if choice < 5 => match admit(&draw(&mut self.random)) {
                Ok(command) => (Operation::Write(command), seen.next()),
                Err(details) => return self.note(Fault::Encoding, details),
            },
            (_, Some(draw)) if choice < 7 => (Operation::Read(draw(&mut self.random)), seen),
            (_, Some(draw)) if choice < 8 => {
                let (query, server) = (draw(&mut self.random), self.servers[any].as_ref());
                server
                    .inspect(|server| _ = server.runtime.read_machine(|state| state.query(&query)));
                return;
            }
            _ => return,
        };
        let receiver = self.leader().filter(|_| self.random.u8(..10) > 0).unwrap_or(any);
        if let Some(Server { client, .. }) = &self.servers[receiver] {
            let request = Request { operation, sink: Arc::clone(&self.clients) as _, tag: least.0 };
            // A refused request has no effect.
            let _ = client.push(&mut vec![request], false);
        }
    }

    /// Delivers most messages, loses some, and delays others.
    fn deliver(&mut self) {
        let mut in_flight = self.in_flight.lock();
        for message in std::mem::take(&mut in_flight.messages) {
            let is_cut =
                self.cut_off.map(id).is_some_and(|cut| [message.from, message.to].contains(&cut));
            match (self.random.u8(..20), &in_flight.sinks[message.to.get() as usize - 1]) {
                (0, _) => in_flight.messages.push(message),
                (2.., Some(sink)) if !is_cut => {
                    let origin =
                        Origin { log: LogId(message.from.get().into()), version: NEWEST_VERSION };
                    sink.push(&mut vec![Delivery { origin, message }]);
                }
                _ => {}
            }
        }
    }

    /// Lets a server process its input. Its disk and its snapshots may lag.
    fn work(&mut self, server: usize) {
        let Some(Server { runtime, clock, .. }) = &mut self.servers[server] else { return };
        clock.advance(ROUND);
        if self.random.u8(..5) == 0 {
            clock.fire(Timer::Heartbeat);
        }
        if self.random.u8(..5) > 0 && runtime.log_is_ready() {
            runtime.take_writes();
            runtime.finish_writes(Duration::ZERO);
        }
        if self.random.bool() {
            runtime.run_snapshot();
        }
        if let Some(reason) = runtime.driver_is_ready().then(|| runtime.run_driver()).flatten() {
            self.note(Fault::Panic, format!("{} has stopped: {reason}", id(server)));
        }
    }
}
