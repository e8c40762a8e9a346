//! Three servers without threads, whose commands, queries, disks and snapshots can stall.

use crate::common::{config, id, without_pre_vote};
use quorate_core::{Index, Term};
use quorate_runtime::memory::{Disk, ManualClock, MemoryStorage, Network};
use quorate_runtime::simulation::ManualServer;
use quorate_runtime::{
    Client, Config, Error, Frozen, Leadership, Operation, Parts, Preparation, Proposer,
    QuerySlices, ReplySink, Request, RoleName, StateMachine, StateSize, Status, Timer, Timing,
};
use std::io::{self, Read};
use std::mem;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// Adds numbers, and wants a snapshot after each one from a sum of 1,000 on.
#[derive(Clone, Default)]
pub(crate) struct Sum {
    sum: Arc<AtomicU64>,
    /// The command that always needs another slice, or 0.
    endless: Arc<AtomicU64>,
    /// Whether queries always need another slice.
    pub(crate) reads_endlessly: Arc<AtomicBool>,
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

    fn query_in_slices(&self, _: &bool) -> Option<QuerySlices<u64>> {
        let Sum { sum, reads_endlessly, .. } = self.clone();
        Some(Box::new(move || (!reads_endlessly.load(Relaxed)).then(|| sum.load(Relaxed))))
    }

    fn weigh_command(_: &u64) -> u64 {
        WEIGHT
    }

    fn state_size(&self) -> Option<StateSize> {
        Some(StateSize::default())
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

/// The memory of each command.
pub(crate) const WEIGHT: u64 = 1000;
pub(crate) const BARRIER: u64 = 100;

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

pub(crate) struct Node {
    pub(crate) server: ManualServer<Sum, MemoryStorage<u64>>,
    pub(crate) client: Client<Sum>,
    pub(crate) clock: ManualClock,
    pub(crate) machine: Sum,
    pub(crate) is_disk_hung: bool,
    pub(crate) is_job_stalled: bool,
}

/// Three servers without threads. The first one leads, and gets all requests.
pub(crate) struct Cluster {
    pub(crate) nodes: [Node; 3],
    pub(crate) network: Network<u64>,
    outcomes: Arc<Outcomes>,
}

impl Cluster {
    /// Starts the servers. `configure` changes the settings of the last one.
    pub(crate) fn start(configure: fn(&mut Config)) -> Cluster {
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
    pub(crate) fn run(&mut self) -> Vec<Result<u64, Error>> {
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

    pub(crate) fn fire(&mut self, index: usize, timer: Timer) -> Vec<Result<u64, Error>> {
        assert!(self.nodes[index].clock.fire(timer));
        self.run()
    }

    /// Submits requests together. A heartbeat then tells the followers what is committed.
    pub(crate) fn ask<const N: usize>(
        &mut self,
        operations: [Operation<Sum>; N],
    ) -> Vec<Result<u64, Error>> {
        [self.submit(operations), self.fire(0, Timer::Heartbeat)].concat()
    }

    /// Does the same without a heartbeat.
    pub(crate) fn submit<const N: usize>(
        &mut self,
        operations: [Operation<Sum>; N],
    ) -> Vec<Result<u64, Error>> {
        let sink: Arc<dyn ReplySink<u64>> = self.outcomes.clone();
        let request = |operation| Request::<Sum> { operation, sink: Arc::clone(&sink), tag: 0 };
        self.nodes[0].client.submit(&mut Vec::from(operations.map(request))).expect("room");
        self.run()
    }

    /// Sets the endless command of each server.
    pub(crate) fn stall(&mut self, commands: [u64; 3]) -> Vec<Result<u64, Error>> {
        for (node, command) in self.nodes.iter().zip(commands) {
            node.machine.endless.store(command, Relaxed);
        }
        self.run()
    }

    pub(crate) fn pass_request_timeout(&mut self) {
        self.nodes.iter().for_each(|node| node.clock.advance(Timing::default().request_timeout));
        assert_eq!(self.run(), []);
    }

    pub(crate) fn status(&self, index: usize) -> Status {
        self.nodes[index].client.status()
    }

    pub(crate) fn sums(&self) -> [u64; 3] {
        self.nodes.each_ref().map(|node| node.machine.sum.load(Relaxed))
    }

    /// Checks that the followers answer heartbeats, so that the leader passes CheckQuorum.
    pub(crate) fn assert_stable_leader(&mut self) {
        for timer in [Timer::Heartbeat, Timer::Election].repeat(3) {
            assert_eq!(self.fire(0, timer), []);
        }
        assert_eq!((self.status(0).role, self.status(0).term), (RoleName::Leader, Term(1)));
    }
}
