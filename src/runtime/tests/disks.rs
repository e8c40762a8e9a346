//! Leadership with hung and slow disks: five servers under load, in simulated time.

use crate::common::{Journal, config, id};
use quorate_core::{Envelope, ServerId, ServerSet, StepDown, Term};
use quorate_runtime::memory::{Disk, ManualClock, MemoryStorage, MemoryTransport, Network};
use quorate_runtime::simulation::ManualServer;
use quorate_runtime::{
    Client, Clock, Config, MessageSink, Operation, Parts, Problem, RoleName, Status, Timer,
    TimerSink, Transport,
};
use std::io;
use std::sync::{Arc, Mutex};
use std::time::Duration;

const HUNG: u64 = u64::MAX;

/// What the test knows of the clock and the transport of one server.
#[derive(Default)]
struct Shared {
    deadlines: [Option<Duration>; Timer::COUNT],
    unreachable: ServerSet,
    forwards_to: Option<ServerId>,
}

struct Observed<T>(T, Arc<Mutex<Shared>>);

impl Clock for Observed<ManualClock> {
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

impl Transport for Observed<MemoryTransport<u64>> {
    type Command = u64;

    fn start(&mut self, sink: MessageSink<u64>) -> io::Result<()> {
        self.0.start(sink)
    }

    fn send(&mut self, messages: &mut Vec<Envelope<u64>>) {
        messages.retain(|message| !self.1.lock().unwrap().unreachable.contains(message.to));
        self.0.send(messages);
    }

    fn leader_changed(&mut self, leader: Option<ServerId>) {
        self.1.lock().unwrap().forwards_to = leader;
    }
}

struct Node {
    server: ManualServer<Journal, MemoryStorage<u64>>,
    client: Client<Journal>,
    clock: ManualClock,
    shared: Arc<Mutex<Shared>>,
    sync_begun: Option<Duration>,
}

impl Node {
    /// Does the work that is due. Returns whether there was any.
    fn work(&mut self, sync: Duration) -> bool {
        let now = self.clock.now();
        let deadlines = self.shared.lock().unwrap().deadlines;
        for (timer, deadline) in Timer::ALL.into_iter().zip(deadlines) {
            if deadline.is_some_and(|deadline| deadline <= now) && self.clock.fire(timer) {
                return true;
            }
        }
        if self.server.driver_is_ready() {
            assert_eq!(self.server.run_driver(), None);
        } else if let Some(begun) = self.sync_begun.take_if(|begun| now - *begun >= sync) {
            assert!(self.server.finish_writes(now - begun));
        } else if self.sync_begun.is_none() && self.server.log_is_ready() {
            self.server.take_writes();
            self.sync_begun = Some(now);
        } else {
            return false;
        }
        true
    }
}

struct Cluster([Node; 5]);

impl Cluster {
    /// Starts the servers, and elects n1.
    fn start(configure: fn(&mut Config)) -> Cluster {
        let network = Network::new();
        let mut cluster = Cluster([1, 2, 3, 4, 5].map(|number| {
            let (disk, clock, shared) = (Disk::new(), ManualClock::new(), Arc::default());
            let parts = Parts {
                machine: Journal::default(),
                storage: disk.storage(),
                recovered: disk.recovered(),
                transport: Observed(network.transport(id(number)), Arc::clone(&shared)),
                clock: Observed(clock.clone(), Arc::clone(&shared)),
                recorder: None,
            };
            let mut config = config(number, 5);
            config.timing.idle = Duration::from_secs(3600);
            configure(&mut config);
            let (server, client) = ManualServer::start(config, parts).expect("valid settings");
            Node { server, client, clock, shared, sync_begun: None }
        }));
        assert!(cluster.0[0].clock.fire(Timer::Election));
        cluster.run(100, [0; 5]);
        cluster
    }

    /// Lets time pass with these sync times, all in milliseconds. Each server gets 20 writes per
    /// second.
    fn run(&mut self, duration: u64, syncs: [u64; 5]) {
        for time in (0..duration).step_by(10) {
            for node in &self.0 {
                node.clock.advance(Duration::from_millis(10));
                if time.is_multiple_of(50) {
                    drop(node.client.request(Operation::Write(time)));
                }
            }
            let syncs = syncs.map(Duration::from_millis);
            while self.0.iter_mut().zip(syncs).any(|(node, sync)| node.work(sync)) {}
        }
    }

    /// Raises the sync time of the first `count` servers to 1.6 s, so that timeouts can adapt.
    fn slow_down(&mut self, count: usize) {
        for sync in [50, 100, 200, 400, 800, 1600] {
            self.run(4 * sync, [0, 1, 2, 3, 4].map(|index| if index < count { sync } else { 0 }));
        }
    }

    fn status(&self, index: usize) -> Status {
        self.0[index].client.status()
    }

    /// Returns the index and the term of the leader.
    fn leader(&self) -> Option<(usize, Term)> {
        let index = (0..5).find(|index| self.status(*index).role == RoleName::Leader)?;
        Some((index, self.status(index).term))
    }
}

#[test]
fn hung_follower_does_not_keep_a_cut_leader_in_office() {
    let mut cluster = Cluster::start(|_| {});
    cluster.0[0].shared.lock().unwrap().unreachable = [4, 5].map(id).into_iter().collect();
    cluster.run(4900, [0, 0, HUNG, 0, 0]);
    assert_eq!(cluster.leader(), Some((0, Term(1))));
    cluster.run(3000, [0, 0, HUNG, 0, 0]);
    assert_eq!(cluster.leader(), Some((1, Term(2))));
    assert_eq!(cluster.status(1).last_applied, cluster.status(1).last_index);
    assert_eq!(cluster.0[2].shared.lock().unwrap().forwards_to, None);
    cluster.run(100, [0; 5]);
    assert_eq!(cluster.status(2).durable_index, cluster.status(1).last_index);
    assert_eq!(cluster.0[2].shared.lock().unwrap().forwards_to, Some(id(2)));
}

#[test]
fn hung_servers_without_a_leader_grant_no_pre_votes() {
    let mut cluster = Cluster::start(|_| {});
    cluster.run(5100, [HUNG, HUNG, HUNG, 0, 0]);
    let term = cluster.status(4).term;
    assert!(term > Term(1), "their pre-votes have started elections until now");
    cluster.run(5000, [HUNG, HUNG, HUNG, 0, 0]);
    assert_eq!(cluster.status(4).term, term);
    assert_eq!(cluster.0[0].client.problems(), [Problem::DiskHung]);
}

#[test]
fn silent_follower_returns_without_an_election() {
    let mut cluster = Cluster::start(|config| config.parameters.pre_vote = false);
    cluster.run(7000, [0, HUNG, 0, 0, 0]);
    cluster.run(500, [0; 5]);
    assert_eq!(cluster.leader(), Some((0, Term(1))));
}

#[test]
fn slow_leader_hands_over_to_a_fast_follower() {
    let mut cluster = Cluster::start(|_| {});
    cluster.slow_down(2);
    assert!(matches!(cluster.leader(), Some((2.., Term(2)))));
    assert_eq!(cluster.status(0).stepped_down, Some(StepDown::HandedOver));
    assert_eq!(cluster.0[0].client.problems(), [Problem::DiskSlow]);
    cluster.0[0].clock.advance(Duration::from_secs(60));
    cluster.run(100, [0; 5]);
    assert_eq!(cluster.0[0].client.problems(), []);
}

#[test]
fn slow_leader_hands_over_beyond_the_limit_of_pending_writes() {
    let mut cluster = Cluster::start(|config| config.limits.pending_writes = 4);
    cluster.slow_down(1);
    assert_eq!(cluster.status(0).stepped_down, Some(StepDown::HandedOver));
}

#[test]
fn transfer_waits_for_the_slow_disk_beyond_an_election_timeout() {
    // The timeouts of the leader are hardly longer than its syncs.
    let mut cluster =
        Cluster::start(|config| config.timing.election_max = Duration::from_millis(151));
    cluster.slow_down(5);
    cluster.run(25_000, [2390, 0, 0, 0, 0]);
    assert_eq!(cluster.status(0).stepped_down, Some(StepDown::HandedOver));
}

#[test]
fn leader_stays_if_every_quorum_has_a_slow_disk() {
    for syncs in [[1600, 1600, 1600, 0, 0], [1600; 5], [1600, 900, 900, 900, 900]] {
        let mut cluster =
            Cluster::start(|config| config.timing.request_timeout = Duration::from_secs(1));
        cluster.slow_down(5);
        cluster.run(15_000, syncs);
        assert_eq!(cluster.leader(), Some((0, Term(1))), "{syncs:?}");
    }
}

#[test]
fn leader_stays_after_occasional_stalls_or_with_a_slightly_slower_disk() {
    let mut cluster = Cluster::start(|_| {});
    cluster.slow_down(5);
    for _ in 0..5 {
        cluster.run(4000, [50, 0, 0, 0, 0]);
        cluster.run(1000, [HUNG, 0, 0, 0, 0]);
    }
    assert_eq!(cluster.leader(), Some((0, Term(1))));
}
