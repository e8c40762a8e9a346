//! Rounds of load, in which all systems take turns.
//!
//! Other programs on the machine disturb all systems alike, and a ratio compares samples of the
//! same round. Each round begins with another system, so their order has no influence either.

use super::limit::Logs;
use super::load::{Latencies, Operation, SMALL, Sample, Until, fill, retry, run};
use super::servers::{Options, Servers, System};
use std::path::Path;
use std::time::Duration;

/// The numbers of concurrent clients.
pub(super) const CLIENTS: [usize; 3] = [1, 64, 256];
const ROUNDS: usize = 5;
const SET_TIME: Duration = Duration::from_millis(1_500);
const GET_TIME: Duration = Duration::from_millis(1_000);
const LIMIT_TIME: Duration = Duration::from_millis(700);

/// Samples of all rounds, for each number of clients and each operation.
pub(super) type Samples = [[Vec<Sample>; 2]; CLIENTS.len()];

pub(super) struct Rounds {
    pub(super) systems: Vec<(System, Result<Samples, String>)>,
    /// For each number of clients, the latencies of as many concurrent writes to the logs alone.
    pub(super) limit: Result<[Vec<Latencies>; CLIENTS.len()], String>,
}

struct RunningSystem {
    system: System,
    servers: Result<Servers, String>,
    samples: Samples,
}

impl RunningSystem {
    fn start(system: System, directory: &Path) -> RunningSystem {
        let servers = Servers::start(Options { system, ..Options::default() }, directory);
        let servers = servers.and_then(|servers| retry(|| fill(&servers, SMALL)).map(|()| servers));
        RunningSystem { system, servers, samples: Samples::default() }
    }

    /// Takes one sample of each operation. After an error, the system takes no more samples.
    fn sample(&mut self, clients: usize) {
        let Ok(servers) = &self.servers else { return };
        for (operation, time) in [(Operation::Set, SET_TIME), (Operation::Get, GET_TIME)] {
            match retry(|| run(servers, CLIENTS[clients], operation, SMALL, Until::Time(time))) {
                Ok(sample) => self.samples[clients][operation as usize].push(sample),
                Err(error) => {
                    self.servers = Err(error);
                    return;
                }
            }
        }
    }
}

/// Starts all systems and measures them.
pub(super) fn measure(directory: &Path) -> Rounds {
    let mut systems = System::ALL.map(|system| RunningSystem::start(system, directory));
    let mut logs = Logs::start(&directory.join("limit"));
    let mut limit: [Vec<Latencies>; CLIENTS.len()] = Default::default();
    for round in 0..ROUNDS {
        eprintln!("-- load, round {} of {ROUNDS}", round + 1);
        for clients in 0..CLIENTS.len() {
            if let Ok(running) = &mut logs {
                match running.run(CLIENTS[clients], LIMIT_TIME) {
                    Ok(latencies) => limit[clients].push(latencies),
                    Err(error) => logs = Err(error),
                }
            }
            for turn in 0..systems.len() {
                systems[(turn + round) % systems.len()].sample(clients);
            }
        }
    }
    let systems = systems.map(|running| (running.system, running.servers.map(|_| running.samples)));
    Rounds { systems: systems.into(), limit: logs.map(|_| limit) }
}
