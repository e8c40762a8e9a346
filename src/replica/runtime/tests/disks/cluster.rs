//! Servers under load in simulated time, with disks of any speed and cut links.

use crate::common::{Journal, config, id};
use quorate_core::{Envelope, Index, ServerId, Term};
use quorate_runtime::memory::{Disk, ManualClock, MemoryStorage, MemoryTransport, Network};
use quorate_runtime::simulation::ManualServer;
use quorate_runtime::{
    Client, Clock, Config, MessageSink, NEWEST_VERSION, Operation, Parts, RoleName, Status, Timer,
    TimerSink, Transport,
};
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// The sync time of a hung disk. All times are in milliseconds.
pub(super) const HUNG: u64 = u64::MAX / 1000;

/// The step of the clocks, and the latency of the network.
const TICK: u64 = 10;

/// The latency of a distant server.
pub(super) const DISTANCE: u64 = 30;

/// The faults at one time. Servers are named by their index.
#[derive(Clone, Debug, Default)]
pub(super) struct Faults {
    /// The longest sync of each server.
    pub(super) syncs: Vec<u64>,
    /// The servers that are paused.
    pub(super) down: Vec<usize>,
    /// The senders and receivers between which all messages are lost.
    pub(super) cuts: Vec<[usize; 2]>,
}

impl Faults {
    pub(super) fn of(syncs: &[u64]) -> Faults {
        Faults { syncs: syncs.to_vec(), ..Faults::default() }
    }

    /// Cuts the link between two servers in both directions.
    pub(super) fn cut(mut self, one: usize, other: usize) -> Faults {
        self.cuts.extend([[one, other], [other, one]]);
        self
    }

    pub(super) fn delivers(&self, ends: [usize; 2]) -> bool {
        !ends.iter().any(|end| self.down.contains(end)) && !self.cuts.contains(&ends)
    }
}

/// What the test knows of the clock and the transport of one server.
struct Shared {
    deadlines: [Option<Duration>; Timer::COUNT],
    /// The messages in flight, each with the time at which it was sent.
    sent: Vec<(Duration, Envelope<u64>)>,
    transport: MemoryTransport<u64>,
    forwards_to: Option<ServerId>,
}

struct Observed(ManualClock, Arc<Mutex<Shared>>);

impl Clock for Observed {
    fn start(&mut self, sink: TimerSink) -> io::Result<()> {
        self.0.start(sink)
    }

    fn now(&self) -> Duration {
        self.0.now()
    }

    fn set(&mut self, timer: Timer, epoch: u64, after: Duration) {
        self.1.lock().unwrap().deadlines[timer as usize] = Some(self.now() + after);
        self.0.set(timer, epoch, after);
    }
}

impl Transport for Observed {
    type Command = u64;

    fn start(&mut self, sink: MessageSink<u64>) -> io::Result<()> {
        self.1.lock().unwrap().transport.start(sink)
    }

    fn send(&mut self, messages: &mut Vec<Envelope<u64>>) {
        self.1.lock().unwrap().sent.extend(messages.drain(..).map(|sent| (self.0.now(), sent)));
    }

    fn halves(whole: &Envelope<u64>) -> Option<[Envelope<u64>; 2]> {
        super::rewrite::halves(whole).map(Into::into)
    }

    fn without_entries(whole: &Envelope<u64>) -> Option<Envelope<u64>> {
        super::rewrite::without_entries(whole)
    }

    fn leader_changed(&mut self, leader: Option<ServerId>) {
        self.1.lock().unwrap().forwards_to = leader;
    }
}

pub(super) struct Node {
    server: ManualServer<Journal, MemoryStorage<u64>>,
    pub(super) client: Client<Journal>,
    clock: ManualClock,
    shared: Arc<Mutex<Shared>>,
    /// The beginning of the current sync, and its share of the longest one in percent.
    sync: Option<(Duration, u64)>,
    /// The last entry of this leader that was its no-op, or has counted as a success.
    counted: Option<Index>,
}

impl Node {
    pub(super) fn forwards_to(&self) -> Option<ServerId> {
        self.shared.lock().unwrap().forwards_to
    }

    /// Does the next work that is due. Returns whether there was any.
    fn work(&mut self, longest_sync: u64, percent: impl FnOnce() -> u64) -> bool {
        let now = self.clock.now();
        for timer in Timer::ALL {
            let due =
                self.shared.lock().unwrap().deadlines[timer as usize].take_if(|at| *at <= now);
            if due.is_some() {
                self.clock.fire(timer);
            }
        }
        let has_ended = |(begun, percent): &mut (Duration, u64)| {
            now - *begun >= Duration::from_millis(longest_sync * *percent / 100)
        };
        if self.server.driver_is_ready() {
            assert_eq!(self.server.run_driver(), None);
        } else if let Some((begun, _)) = self.sync.take_if(has_ended) {
            assert!(self.server.finish_writes(now - begun));
        } else if self.sync.is_none() && self.server.log_is_ready() {
            self.server.take_writes();
            self.sync = Some((now, percent()));
        } else {
            return false;
        }
        true
    }

    /// Returns whether this server leads, and has applied a new write of its term.
    fn has_served(&mut self, status: &Status) -> bool {
        if status.role != RoleName::Leader {
            self.counted = None;
            return false;
        }
        let counted = *self.counted.get_or_insert(status.last_index);
        self.counted = Some(counted.max(status.last_applied));
        status.last_applied > counted
    }
}

pub(super) struct Cluster {
    pub(super) nodes: Vec<Node>,
    /// The time between two writes to each server.
    pub(super) write_interval: u64,
    /// The command of each write.
    pub(super) command: u64,
    /// The share of the longest sync that each one takes at least, in percent.
    pub(super) shortest_sync: u64,
    /// A server whose links have the latency [`DISTANCE`].
    pub(super) distant: Option<usize>,
    random: fastrand::Rng,
    now: u64,
    /// The time of the last successful write, or of the last call of `begin_measuring`.
    served_at: u64,
    /// The longest time without a successful write since that call.
    pub(super) outage: u64,
    /// The candidates of each term that has had no leader, since that call.
    failed_elections: BTreeMap<Term, BTreeSet<usize>>,
}

impl Cluster {
    /// Starts the servers at the newest cluster version, and elects n1.
    pub(super) fn start(count: u8, seed: u64, configure: impl Fn(&mut Config)) -> Cluster {
        let (network, mut random) = (Network::new(), fastrand::Rng::with_seed(seed));
        let start = |number| {
            let (disk, clock) = (Disk::new(), ManualClock::new());
            let shared = Arc::new(Mutex::new(Shared {
                deadlines: Default::default(),
                sent: Vec::new(),
                transport: network.transport(id(number)),
                forwards_to: None,
            }));
            let parts = Parts {
                machine: Journal::default(),
                storage: disk.storage(),
                recovered: disk.recovered(),
                transport: Observed(clock.clone(), Arc::clone(&shared)),
                clock: Observed(clock.clone(), Arc::clone(&shared)),
                recorder: None,
            };
            let mut config = Config { seed: Some(random.u64(..)), ..config(number, count) };
            config.founders.version = NEWEST_VERSION;
            config.timing.idle = Duration::from_secs(3600);
            configure(&mut config);
            let (server, client) = ManualServer::start(config, parts).expect("valid settings");
            Node { server, client, clock, shared, sync: None, counted: None }
        };
        let mut cluster = Cluster {
            nodes: (1..=count).map(start).collect(),
            write_interval: 50,
            command: 1,
            shortest_sync: 100,
            distant: None,
            random,
            now: 0,
            served_at: 0,
            outage: 0,
            failed_elections: BTreeMap::new(),
        };
        assert!(cluster.nodes[0].clock.fire(Timer::Election));
        cluster.run(200, &Faults::of(&vec![0; count.into()]));
        assert_eq!(cluster.leader(), Some((0, Term(1))));
        cluster
    }

    /// Lets time pass.
    pub(super) fn run(&mut self, duration: u64, faults: &Faults) {
        for _ in 0..duration / TICK {
            self.now += TICK;
            for (from, node) in self.nodes.iter().enumerate() {
                node.clock.advance(Duration::from_millis(TICK));
                let Shared { sent, transport, .. } = &mut *node.shared.lock().unwrap();
                let ends = |sent: &Envelope<u64>| [from, sent.to.get() as usize - 1];
                sent.retain(|(_, sent)| faults.delivers(ends(sent)));

                let has_arrived = |(at, sent): &mut (Duration, Envelope<u64>)| {
                    let is_far = self.distant.is_some_and(|far| ends(sent).contains(&far));
                    !is_far || node.clock.now() >= *at + Duration::from_millis(DISTANCE)
                };
                let arrived = sent.extract_if(.., has_arrived).map(|(_, sent)| sent);
                transport.send(&mut arrived.collect());
            }
            for index in (0..self.nodes.len()).filter(|index| !faults.down.contains(index)) {
                self.run_node(index, faults.syncs[index]);
            }
            self.outage = self.outage.max(self.now - self.served_at);
        }
    }

    fn run_node(&mut self, index: usize, longest_sync: u64) {
        let (node, mut has_worked) = (&mut self.nodes[index], false);
        if self.now.is_multiple_of(self.write_interval) {
            drop(node.client.request(Operation::Write(self.command)));
        }
        while node.work(longest_sync, || self.random.u64(self.shortest_sync..=100)) {
            has_worked = true;
        }
        let Some(status) = has_worked.then(|| node.client.status()) else { return };
        if node.has_served(&status) {
            self.served_at = self.now;
        }
        match status.role {
            RoleName::Leader => _ = self.failed_elections.remove(&status.term),
            RoleName::Candidate => {
                self.failed_elections.entry(status.term).or_default().insert(index);
            }
            _ => {}
        }
    }

    /// Tells some servers that the process of another one has exited.
    pub(super) fn report_exit(&self, exited: usize, receivers: impl IntoIterator<Item = usize>) {
        for receiver in receivers {
            self.nodes[receiver].client.report_exit(self.status(exited).id);
        }
    }

    /// Forgets earlier outages and elections.
    pub(super) fn begin_measuring(&mut self) {
        (self.served_at, self.outage) = (self.now, 0);
        self.failed_elections.clear();
    }

    /// Returns the number of terms with several candidates and no leader.
    pub(super) fn split_votes(&self) -> u64 {
        self.failed_elections.values().filter(|candidates| candidates.len() > 1).count() as u64
    }

    pub(super) fn status(&self, index: usize) -> Status {
        self.nodes[index].client.status()
    }

    /// Returns the index and the term of the newest leader.
    pub(super) fn leader(&self) -> Option<(usize, Term)> {
        let statuses = (0..self.nodes.len()).map(|index| (index, self.status(index)));
        let leaders = statuses.filter(|(_, status)| status.role == RoleName::Leader);
        leaders.map(|(index, status)| (index, status.term)).max_by_key(|(_, term)| *term)
    }
}
