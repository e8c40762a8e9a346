//! Servers without threads: a simulation runs the driver and the log writer itself.

use crate::common::{Journal, config, id, parts, without_pre_vote};
use quorate_runtime::memory::{Disk, ManualClock, MemoryStorage, Network};
use quorate_runtime::simulation::ManualServer;
use quorate_runtime::{Client, Config, Error, Operation, RoleName, Timer};
use std::time::Duration;

type TestServer = ManualServer<Journal, MemoryStorage<u64>>;

/// Three servers in one thread.
pub(crate) struct Simulation {
    pub(crate) disks: Vec<Disk<u64>>,
    pub(crate) clocks: Vec<ManualClock>,
    pub(crate) network: Network<u64>,
    pub(crate) servers: Vec<(TestServer, Client<Journal>)>,
    /// The servers whose log writers do not run.
    pub(crate) hung_disks: Vec<usize>,
    configure: fn(&mut Config),
}

impl Simulation {
    fn start() -> Simulation {
        Simulation::start_with(|_| {})
    }

    pub(crate) fn start_with(configure: fn(&mut Config)) -> Simulation {
        let mut simulation = Simulation {
            disks: (0..3).map(|_| Disk::new()).collect(),
            clocks: (0..3).map(|_| ManualClock::new()).collect(),
            network: Network::new(),
            servers: Vec::new(),
            hung_disks: Vec::new(),
            configure,
        };
        simulation.servers = (0..3).map(|index| simulation.start_server(index)).collect();
        simulation
    }

    pub(crate) fn start_server(
        &self,
        index: usize,
    ) -> (ManualServer<Journal, MemoryStorage<u64>>, Client<Journal>) {
        let number = index as u8 + 1;
        let transport = self.network.transport(id(number));
        let clock = self.clocks[index].clone();
        let parts = parts(&Journal::default(), &self.disks[index], transport, clock);
        let mut config = without_pre_vote(config(number, 3));
        (self.configure)(&mut config);
        ManualServer::start(config, parts).expect("the settings are valid")
    }

    /// Runs all servers until none has work. Returns the number of function calls.
    pub(crate) fn run(&mut self) -> usize {
        let mut calls = 0;
        loop {
            let before = calls;
            for (index, (server, _)) in self.servers.iter_mut().enumerate() {
                if server.driver_is_ready() {
                    assert_eq!(server.run_driver(), None);
                    calls += 1;
                }
                if server.log_is_ready() && !self.hung_disks.contains(&index) {
                    server.take_writes();
                    assert!(server.finish_writes(Duration::from_millis(1)));
                    calls += 1;
                }
            }
            if calls == before {
                return calls;
            }
        }
    }

    pub(crate) fn elect(&mut self, index: usize) {
        assert!(self.clocks[index].fire(Timer::Election));
        self.run();
        assert_eq!(self.servers[index].1.status().role, RoleName::Leader);
    }
}

#[test]
fn run_without_threads_is_reproducible() {
    let run = || {
        let mut simulation = Simulation::start();
        simulation.elect(0);
        let calls: Vec<usize> = (1..=5)
            .map(|command| {
                let reply = simulation.servers[0].1.request(Operation::Write(command));
                let calls = simulation.run();
                assert_eq!(reply.expect("there is room").wait(), Ok(command));
                calls
            })
            .collect();
        (calls, simulation.servers[0].1.status())
    };
    assert_eq!(run(), run());
}

#[test]
fn acknowledged_write_survives_a_crash_during_the_next_sync() {
    let mut simulation = Simulation::start();
    simulation.elect(0);
    let reply = simulation.servers[0].1.request(Operation::Write(7)).expect("there is room");
    simulation.run();
    assert_eq!(reply.wait(), Ok(1));

    // The leader crashes while it writes another command.
    let (mut leader, client) = simulation.servers.remove(0);
    let pending = client.request(Operation::Write(8)).expect("there is room");
    assert_eq!(leader.run_driver(), None);
    assert_eq!(leader.take_writes().len(), 1);
    leader.write_without_report().expect("the disk works");
    drop(leader);
    assert_eq!(simulation.disks[0].entries(), 3);
    assert!(matches!(client.propose(9), Err(Error::Stopped { .. })));
    drop(pending);

    let restarted = simulation.start_server(0);
    simulation.servers.insert(0, restarted);
    // The followers first process the last messages of the old leader.
    simulation.run();
    simulation.elect(1);
    let read = simulation.servers[1].1.request(Operation::Read(())).expect("there is room");
    simulation.run();
    assert!(read.wait().expect("the server leads") >= 1);
}
