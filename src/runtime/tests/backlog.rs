//! A long command takes many batches, and the protocol continues meanwhile.

use crate::common::{config, id, without_pre_vote};
use quorate_core::{Index, ServerSet, Term};
use quorate_runtime::memory::{Disk, ManualClock, MemoryStorage, Network};
use quorate_runtime::simulation::ManualServer;
use quorate_runtime::{
    Client, Config, Error, Frozen, Leadership, Operation, Parts, Preparation, Proposer, ReplySink,
    Request, RoleName, StateMachine, Status, Timer, Timing,
};
use std::io::{self, Read};
use std::mem;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// Adds numbers, and wants a snapshot after each one from a sum of 1,000 on.
#[derive(Clone, Default)]
struct Sum {
    sum: Arc<AtomicU64>,
    /// The command that always needs another slice, or 0.
    endless: Arc<AtomicU64>,
}

impl StateMachine for Sum {
    type Command = u64;
    /// Whether the read needs a barrier.
    type Query = bool;
    type Reply = u64;

    fn apply(&mut self, _: Index, command: &u64) -> u64 {
        self.sum.fetch_add(*command, Relaxed) + command
    }

    fn may_be_long(_: &u64) -> bool {
        true
    }

    fn work_ahead(&mut self, _: Index, command: &u64) -> bool {
        *command == self.endless.load(Relaxed)
    }

    fn query(&self, _: &bool) -> u64 {
        self.sum.load(Relaxed)
    }

    fn wants_snapshot(&self) -> bool {
        self.sum.load(Relaxed) >= 1000
    }

    fn freeze(&self) -> Option<Frozen> {
        let sum = self.sum.load(Relaxed);
        Some(Box::new(move |out| out.write_all(&sum.to_le_bytes())))
    }

    fn read(data: &mut dyn Read) -> io::Result<Sum> {
        let mut sum = [0; 8];
        data.read_exact(&mut sum)?;
        Ok(Sum { sum: Arc::new(u64::from_le_bytes(sum).into()), ..Sum::default() })
    }

    fn replace(&mut self, state: Sum) -> Sum {
        self.sum.store(state.sum.load(Relaxed), Relaxed);
        state
    }
}

const BARRIER: u64 = 100;

struct Barriers;

impl Proposer<Sum> for Barriers {
    fn begin(&mut self, _: &Leadership) {}

    fn prepare(&mut self, _: &Sum, _: &mut u64) -> Preparation<u64> {
        Preparation::Ready
    }

    fn needs_barrier(&mut self, query: &mut bool) -> bool {
        *query
    }

    fn barrier(&mut self) -> u64 {
        BARRIER
    }
}

#[derive(Default)]
struct Outcomes(Mutex<Vec<Result<u64, Error>>>);

impl ReplySink<u64> for Outcomes {
    fn deliver(&self, _: u64, outcome: Result<u64, Error>) {
        self.0.lock().unwrap().push(outcome);
    }
}

struct Node {
    server: ManualServer<Sum, MemoryStorage<u64>>,
    client: Client<Sum>,
    clock: ManualClock,
    machine: Sum,
    is_disk_hung: bool,
    is_job_stalled: bool,
}

/// Three servers without threads. The first one leads, and gets all requests.
struct Cluster {
    nodes: [Node; 3],
    network: Network<u64>,
    outcomes: Arc<Outcomes>,
}

impl Cluster {
    /// Starts the servers. `configure` changes the settings of the last one.
    fn start(configure: fn(&mut Config)) -> Cluster {
        let network = Network::new();
        let nodes = [1, 2, 3].map(|number| {
            let (disk, clock, machine) = (Disk::new(), ManualClock::new(), Sum::default());
            let parts = Parts {
                machine: machine.clone(),
                storage: disk.storage(),
                recovered: disk.recovered(),
                transport: network.transport(id(number)),
                clock: clock.clone(),
                recorder: None,
            };
            let mut config = without_pre_vote(config(number, 3));
            config.limits.kept_entries = 0;
            if number == 3 {
                configure(&mut config);
            }
            let started = ManualServer::start_with(config, parts, Some(Box::new(Barriers)));
            let (server, client) = started.expect("valid settings");
            Node { server, client, clock, machine, is_disk_hung: false, is_job_stalled: false }
        });
        let mut cluster = Cluster { nodes, network, outcomes: Arc::default() };
        cluster.fire(0, Timer::Election);
        cluster
    }

    /// Runs the servers until only endless commands are left. Returns the new outcomes.
    fn run(&mut self) -> Vec<Result<u64, Error>> {
        for _ in 0..30 {
            for Node { server, is_disk_hung, is_job_stalled, .. } in &mut self.nodes {
                if server.driver_is_ready() {
                    assert_eq!(server.run_driver(), None);
                }
                if server.log_is_ready() && !*is_disk_hung {
                    server.take_writes();
                    assert!(server.finish_writes(Duration::from_millis(1)));
                }
                if !*is_job_stalled {
                    server.run_snapshot();
                }
            }
        }
        mem::take(&mut *self.outcomes.0.lock().unwrap())
    }

    fn fire(&mut self, index: usize, timer: Timer) -> Vec<Result<u64, Error>> {
        assert!(self.nodes[index].clock.fire(timer));
        self.run()
    }

    /// Submits requests together. A heartbeat then tells the followers what is committed.
    fn ask<const N: usize>(&mut self, operations: [Operation<Sum>; N]) -> Vec<Result<u64, Error>> {
        let sink: Arc<dyn ReplySink<u64>> = self.outcomes.clone();
        let request = |operation| Request::<Sum> { operation, sink: Arc::clone(&sink), tag: 0 };
        self.nodes[0].client.submit(&mut Vec::from(operations.map(request))).expect("room");
        [self.run(), self.fire(0, Timer::Heartbeat)].concat()
    }

    /// Sets the endless command of each server.
    fn stall(&mut self, commands: [u64; 3]) -> Vec<Result<u64, Error>> {
        for (node, command) in self.nodes.iter().zip(commands) {
            node.machine.endless.store(command, Relaxed);
        }
        self.run()
    }

    fn pass_request_timeout(&mut self) {
        self.nodes.iter().for_each(|node| node.clock.advance(Timing::default().request_timeout));
        assert_eq!(self.run(), []);
    }

    fn status(&self, index: usize) -> Status {
        self.nodes[index].client.status()
    }

    fn sums(&self) -> [u64; 3] {
        self.nodes.each_ref().map(|node| node.machine.sum.load(Relaxed))
    }

    /// Checks that the followers answer heartbeats, so that the leader passes CheckQuorum.
    fn assert_stable_leader(&mut self) {
        for timer in [Timer::Heartbeat, Timer::Election].repeat(3) {
            assert_eq!(self.fire(0, timer), []);
        }
        assert_eq!((self.status(0).role, self.status(0).term), (RoleName::Leader, Term(1)));
    }
}

#[test]
fn heartbeats_continue_and_requests_wait_during_long_commands() {
    let mut cluster = Cluster::start(|_| {});
    cluster.stall([2; 3]);
    assert_eq!(cluster.ask([1, 2, 4, 8].map(Operation::Write)), [Ok(1)]);
    assert_eq!(cluster.ask([Operation::Write(16)]), []);
    cluster.assert_stable_leader();
    for status in [0, 1, 2].map(|index| cluster.status(index)) {
        let indices = [status.last_applied, status.commit_index, status.last_index];
        assert_eq!((indices, status.metrics.entries_applied), ([2, 5, 5].map(Index), 2));
    }
    assert_eq!(cluster.stall([8; 3]), [Ok(3), Ok(7)]);
    assert_eq!(cluster.stall([0; 3]), [Ok(15), Ok(31)]);
    assert!(cluster.nodes.iter().all(|node| !node.server.driver_is_ready()));
}

#[test]
fn a_read_waits_for_its_read_index_and_for_its_barrier() {
    let mut cluster = Cluster::start(|_| {});
    cluster.stall([1, 0, 0]);
    // The followers commit the write, so the read reaches the core before the first slice.
    cluster.nodes[0].is_disk_hung = true;
    assert_eq!(cluster.ask([Operation::Write(1)]), []);
    assert_eq!(cluster.ask([Operation::Read(false)]), []);
    cluster.nodes[0].is_disk_hung = false;
    assert_eq!(cluster.run(), []);
    assert_eq!(cluster.stall([BARRIER, 0, 0]), [Ok(1), Ok(1)]);
    assert_eq!(cluster.ask([Operation::Read(true)]), []);
    assert_eq!(cluster.stall([0; 3]), [Ok(BARRIER + 1)]);
}

#[test]
fn a_deposed_leader_refuses_waiting_requests_and_finishes_committed_ones() {
    let mut cluster = Cluster::start(|_| {});
    cluster.stall([1; 3]);
    for command in [1, 2] {
        assert_eq!(cluster.ask([Operation::Write(command)]), []);
    }
    let outcomes = cluster.fire(1, Timer::Election);
    assert!(matches!(outcomes[..], [Err(Error::NotLeader { .. })]), "{outcomes:?}");
    assert_eq!(cluster.stall([0; 3]), [Ok(1)]);
}

#[test]
fn a_leader_with_an_overdue_backlog_refuses_waiting_and_new_requests() {
    let mut cluster = Cluster::start(|_| {});
    cluster.stall([1; 3]);
    cluster.ask([Operation::Write(1)]);
    cluster.ask([Operation::Write(8), Operation::Read(false)]);
    assert_eq!(cluster.fire(0, Timer::Requests), []);
    cluster.pass_request_timeout();
    let errors = [Error::Busy, Error::Busy, Error::InDoubt];
    assert_eq!(cluster.fire(0, Timer::Requests), errors.map(Err));
    assert_eq!(cluster.ask([Operation::Write(2)]), [Err(Error::Busy)]);
    assert_eq!(cluster.stall([0; 3]), []);
    assert_eq!(cluster.ask([Operation::Write(4)]), [Ok(5)]);
}

#[test]
fn followers_acknowledge_entries_until_their_backlog_is_overdue() {
    let mut cluster = Cluster::start(|_| {});
    cluster.stall([0, 1, 1]);
    assert_eq!(cluster.ask([Operation::Write(1)]), [Ok(1)]);
    assert_eq!(cluster.ask([Operation::Write(2)]), [Ok(3)]);
    cluster.pass_request_timeout();
    assert_eq!(cluster.ask([Operation::Write(4)]), []);
    cluster.pass_request_timeout();
    cluster.assert_stable_leader();
    assert!(cluster.nodes[1].client.problems().is_empty(), "its disk works");
    assert_eq!(cluster.stall([0; 3]), [Ok(7)]);
}

#[test]
fn the_snapshot_of_a_full_log_ends_before_the_backlog() {
    let mut cluster = Cluster::start(|config| config.limits.max_log_bytes = 1);
    cluster.stall([0, 0, 2]);
    cluster.ask([1, 2, 4].map(Operation::Write));
    assert_eq!(cluster.status(2).snapshot.last.index, Index(2));
    cluster.stall([0; 3]);
    assert_eq!(cluster.sums(), [7; 3]);
}

#[test]
fn the_snapshot_of_a_leader_is_installed_after_the_backlog() {
    let mut cluster = Cluster::start(|_| {});
    cluster.stall([0, 0, 1]);
    cluster.ask([Operation::Write(1)]);
    cluster.network.isolate(ServerSet::only(id(3)));
    cluster.ask([Operation::Write(1000)]);
    cluster.assert_stable_leader();
    cluster.network.isolate(ServerSet::EMPTY);
    cluster.assert_stable_leader();
    assert_eq!((cluster.status(2).snapshot.fetched, cluster.sums()), (1, [1001, 1001, 0]));
    cluster.stall([0; 3]);
    cluster.assert_stable_leader();
    assert_eq!(cluster.sums(), [1001; 3]);
}

#[test]
fn a_follower_with_a_stalled_snapshot_supports_its_leader_until_its_disk_hangs() {
    let mut cluster = Cluster::start(|_| {});
    cluster.network.isolate(ServerSet::only(id(3)));
    cluster.ask([Operation::Write(1000)]);
    cluster.assert_stable_leader();
    cluster.network.isolate(ServerSet::only(id(2)));
    cluster.nodes[2].is_job_stalled = true;
    for is_disk_hung in [false, false, false, false, true] {
        cluster.nodes[2].is_disk_hung = is_disk_hung;
        cluster.assert_stable_leader();
        cluster.pass_request_timeout();
    }
    cluster.fire(0, Timer::Heartbeat);
    cluster.fire(0, Timer::Election);
    assert_eq!((cluster.status(0).role, cluster.sums()[2]), (RoleName::Follower, 0));
    (cluster.nodes[2].is_disk_hung, cluster.nodes[2].is_job_stalled) = (false, false);
    cluster.run();
    for timer in [Timer::Election, Timer::Heartbeat, Timer::Heartbeat, Timer::Heartbeat] {
        cluster.fire(0, timer);
    }
    assert_eq!(cluster.ask([Operation::Write(1)]), [Ok(1001)]);
}
