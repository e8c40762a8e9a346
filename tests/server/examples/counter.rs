//! A counter on three servers in one process. It survives the loss of its leader.
//!
//! The application is the state machine. The other parts are replaceable: disk and network exist
//! only in memory here. `counter_on_sockets.rs` uses real ones.

use quorate_core::{Configuration, Index, ServerId, ServerSet};
use quorate_runtime::memory::{Disk, Network};
use quorate_runtime::{
    Config, Error, Frozen, Parts, Server, SnapshotRule, StateMachine, SystemClock,
};
use std::io::{self, Read};
use std::thread;
use std::time::{Duration, Instant};

/// The state machine: a number.
struct Counter(i64);

impl StateMachine for Counter {
    /// The amount to add.
    type Command = i64;
    /// There is only one query: the number.
    type Query = ();
    /// The number.
    type Reply = i64;

    fn apply(&mut self, _index: Index, change: &i64) -> i64 {
        self.0 += change;
        self.0
    }

    fn query(&self, _query: &()) -> i64 {
        self.0
    }

    fn snapshot_rule() -> SnapshotRule {
        SnapshotRule::BoundedMemory
    }

    fn freeze(&self) -> Option<Frozen> {
        let sum = self.0;
        Some(Box::new(move |out| out.write_all(&sum.to_le_bytes())))
    }

    fn read(data: &mut dyn Read) -> io::Result<Counter> {
        let mut sum = [0; 8];
        data.read_exact(&mut sum)?;
        Ok(Counter(i64::from_le_bytes(sum)))
    }
}

/// Sends a request to one server after another until it reaches the leader.
///
/// A write in doubt is not repeated: it may have taken effect, and would count twice.
fn with_leader(
    servers: &[Server<Counter>],
    request: impl Fn(&Server<Counter>) -> Result<i64, Error>,
) -> Result<i64, Error> {
    let begun = Instant::now();
    let mut latest = Error::NotLeader { hint: None };
    while begun.elapsed() < Duration::from_secs(10) {
        for server in servers {
            match request(server) {
                Err(error @ (Error::NotLeader { .. } | Error::Busy | Error::Stopped { .. })) => {
                    latest = error;
                }
                outcome => return outcome,
            }
        }
        thread::sleep(Duration::from_millis(5));
    }
    Err(latest)
}

pub(crate) fn main() -> Result<(), Box<dyn std::error::Error>> {
    let ids: Vec<ServerId> = (1..=3).filter_map(ServerId::new).collect();
    let configuration = Configuration::new(ids.iter().copied().collect::<ServerSet>())?;
    let network = Network::new();
    let mut servers = Vec::new();
    for id in &ids {
        let disk = Disk::new();
        let parts = Parts {
            machine: Counter(0),
            storage: disk.storage(),
            recovered: disk.recovered(),
            transport: network.transport(*id),
            clock: SystemClock::new(),
            recorder: None,
        };
        servers.push(Server::start(Config::new(*id, configuration), parts)?);
    }
    assert_eq!(with_leader(&servers, |server| server.propose(40))?, 40);
    assert_eq!(with_leader(&servers, |server| server.propose(2))?, 42);

    // The leader stops. The other two servers continue, and have all writes.
    let leads = |server: &Server<Counter>| server.read(()).is_ok();
    let leader = servers.iter().position(leads).ok_or("no server leads")?;
    let stopped = servers.remove(leader);
    println!("stopping {}, the leader", stopped.status().id);
    stopped.shutdown()?;
    assert_eq!(with_leader(&servers, |server| server.read(()))?, 42);
    let count = with_leader(&servers, |server| server.propose(1))?;
    println!("the counter is {count}");
    assert_eq!(count, 43);
    servers.into_iter().try_for_each(Server::shutdown)?;
    Ok(())
}
