//! Servers make snapshots, restart from them and send them to each other.

use crate::common::{config, id, wait_until, with_stable_leader};
use quorate_core::{
    Entry, Envelope, Index, LogPosition, Message, Payload, Round, ServerSet, Snapshot, Term,
};
use quorate_runtime::memory::{Disk, ManualClock, MemoryStorage, MemoryTransport, Network};
use quorate_runtime::simulation::ManualServer;
use quorate_runtime::{
    Config, Error, Frozen, Parts, RoleName, Server, StartError, StateMachine, Storage, SystemClock,
    Transport,
};
use std::collections::BTreeSet;
use std::io::{self, Read};
use std::mem;
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// Adds numbers, and wants a snapshot after every tenth.
#[derive(Clone, Default)]
struct Sum(Arc<Mutex<Added>>);

#[derive(Clone, Copy, Default, PartialEq, Eq, Debug)]
struct Added {
    count: u64,
    sum: u64,
}

impl Sum {
    fn added(&self) -> Added {
        *self.0.lock().unwrap()
    }
}

impl StateMachine for Sum {
    type Command = u64;
    type Query = ();
    type Reply = u64;

    fn apply(&mut self, _: Index, command: &u64) -> u64 {
        let mut added = self.0.lock().unwrap();
        (added.count, added.sum) = (added.count + 1, added.sum + command);
        added.sum
    }

    fn query(&self, (): &()) -> u64 {
        self.added().sum
    }

    fn wants_snapshot(&self) -> bool {
        self.added().count.is_multiple_of(10)
    }

    fn freeze(&self) -> Option<Frozen> {
        let Added { count, sum } = self.added();
        Some(Box::new(move |out| {
            out.write_all(&count.to_le_bytes())?;
            out.write_all(&sum.to_le_bytes())
        }))
    }

    fn read(data: &mut dyn Read) -> io::Result<Sum> {
        let [mut count, mut sum] = [[0; 8]; 2];
        data.read_exact(&mut count)?;
        data.read_exact(&mut sum)?;
        let [count, sum] = [count, sum].map(u64::from_le_bytes);
        Ok(Sum(Arc::new(Mutex::new(Added { count, sum }))))
    }

    fn replace(&mut self, state: Sum) -> Sum {
        let old = mem::replace(&mut *self.0.lock().unwrap(), state.added());
        Sum(Arc::new(Mutex::new(old)))
    }
}

/// Starts a server that keeps `kept` entries after taking a snapshot.
fn start(
    config: Config,
    kept: u64,
    machine: &Sum,
    disk: &Disk<u64>,
    transport: MemoryTransport<u64>,
) -> Result<Server<Sum>, StartError> {
    let mut config = with_stable_leader(config);
    config.limits.kept_entries = kept;
    let (machine, storage, recovered) = (machine.clone(), disk.storage(), disk.recovered());
    let clock = SystemClock::new();
    Server::start(config, Parts { machine, storage, recovered, transport, clock, recorder: None })
}

/// Adds the numbers from 1 to `count` on the leader, whichever server that is.
fn add(servers: &[&Server<Sum>], count: u64) {
    for number in 1..=count {
        wait_until("a server accepts the number", || {
            servers.iter().any(|server| match server.propose(number) {
                Ok(_) => true,
                Err(Error::NotLeader { .. } | Error::Busy) => false,
                Err(error) => panic!("{error}"),
            })
        });
    }
}

#[test]
fn server_restarts_from_its_snapshot() {
    let disk = Disk::new();
    let single = |machine: &Sum| {
        let transport = Network::new().transport(id(1));
        let server = start(config(1, 1), 0, machine, &disk, transport).unwrap();
        wait_until("the server leads", || server.status().role == RoleName::Leader);
        server
    };
    let server = single(&Sum::default());
    add(&[&server], 5);
    for _ in 0..3 {
        add(&[&server], 10);
        // Only the numbers after the last snapshot remain in the log.
        wait_until("the log is short", || disk.entries() < 10);
    }
    server.shutdown().unwrap();
    assert!(disk.recovered().log.snapshot().last.index >= Index(30));

    let machine = Sum::default();
    let server = single(&machine);
    wait_until("the log is applied", || machine.added() == Added { count: 35, sum: 180 });
    add(&[&server], 1);
    assert_eq!(machine.added(), Added { count: 36, sum: 181 });
}

#[test]
fn follower_that_is_far_behind_gets_a_snapshot() {
    let network = Network::new();
    let (machines, disks): (Vec<Sum>, Vec<Disk<u64>>) = (1..=3).map(|_| Default::default()).unzip();
    let servers: Vec<Server<Sum>> = (1..=3)
        .zip(machines.iter().zip(&disks))
        .map(|(number, (machine, disk))| {
            start(config(number, 3), 5, machine, disk, network.transport(id(number))).unwrap()
        })
        .collect();
    let all: Vec<&Server<Sum>> = servers.iter().collect();
    add(&all, 5);
    let behind = all.iter().position(|server| server.status().role == RoleName::Follower).unwrap();
    network.isolate(ServerSet::only(id(behind as u8 + 1)));
    let others: Vec<&Server<Sum>> = all
        .iter()
        .enumerate()
        .filter(|(place, _)| *place != behind)
        .map(|(_, server)| *server)
        .collect();
    // A leader keeps the entries for a while, but not for more than four newer snapshots.
    let mut seen = vec![BTreeSet::new(); disks.len()];
    wait_until("the others have made many snapshots", || {
        add(&others, 10);
        for (seen, disk) in seen.iter_mut().zip(&disks) {
            seen.insert(disk.recovered().log.snapshot().last.index);
        }
        seen.iter().enumerate().all(|(place, seen)| place == behind || seen.len() > 7)
    });
    assert!(machines[behind].added().count <= 5);

    // A snapshot has 16 bytes, so it needs several transfers.
    network.limit_transfers(7);
    network.isolate(ServerSet::EMPTY);
    let states = machines.iter().map(Sum::added);
    let expected = states.max_by_key(|added| added.count).expect("three servers");
    wait_until("the follower has the same state", || machines[behind].added() == expected);
    assert!(servers[behind].status().snapshot.fetched > 0);
    add(&all, 10);
    wait_until("all servers have the same state", || {
        machines.iter().all(|machine| machine.added().count == expected.count + 10)
    });
}

#[test]
fn missing_snapshot_is_reported_at_the_start() {
    let (disk, other) = (Disk::new(), Disk::new());
    let transport = || Network::new().transport(id(1));
    let server = start(config(1, 1), 0, &Sum::default(), &disk, transport()).unwrap();
    wait_until("the server leads", || server.status().role == RoleName::Leader);
    add(&[&server], 20);
    wait_until("the log begins after a snapshot", || disk.entries() < 20);
    server.shutdown().unwrap();
    let (storage, recovered) = (other.storage(), disk.recovered());
    assert!(recovered.log.snapshot().last.index > Index::ZERO);
    let (machine, clock) = (Sum::default(), SystemClock::new());
    let transport = transport();
    let parts = Parts { machine, storage, recovered, transport, clock, recorder: None };
    let error = Server::start(config(1, 1), parts).map(drop).unwrap_err().to_string();
    assert!(error.contains("the log begins after the snapshot at "), "{error}");
}

/// Runs the driver, the log writer and the snapshot jobs of a server until none has work.
fn settle(server: &mut ManualServer<Sum, MemoryStorage<u64>>) {
    loop {
        if server.driver_is_ready() {
            assert_eq!(server.run_driver(), None);
        } else if server.log_is_ready() {
            server.take_writes();
            assert!(server.finish_writes(Duration::ZERO));
        } else if server.snapshot_is_ready() {
            server.run_snapshot();
        } else {
            return;
        }
    }
}

#[test]
fn snapshot_that_is_due_during_an_installation_is_not_recorded() {
    let position = |index| LogPosition { term: Term(1), index: Index(index) };
    let append = |previous, count, commit| Message::AppendEntries {
        previous,
        entries: vec![Entry { term: Term(1), payload: Payload::Command(1) }; count],
        commit_index: Index(commit),
        round: Round(0),
    };

    // The test plays the leader, n2, which has a snapshot of 20 commands.
    let network = Network::new();
    let of_leader = Snapshot { last: position(20), membership: None };
    let store = Disk::<u64>::new().storage().snapshots().unwrap();
    let data = [20_u64.to_le_bytes(); 2].concat();
    store.save(&of_leader, 0, &mut |out| out.write_all(&data)).unwrap();
    let mut leader = network.transport(id(2));
    leader.share_snapshots(&store);
    let mut send = |message| {
        leader.send(&mut vec![Envelope { from: id(2), to: id(1), term: Term(1), message }]);
    };

    let disk = Disk::new();
    let machine = Sum::default();
    let parts = Parts {
        machine: machine.clone(),
        storage: disk.storage(),
        recovered: disk.recovered(),
        transport: network.transport(id(1)),
        clock: ManualClock::new(),
        recorder: None,
    };
    let (mut follower, client) = ManualServer::start(config(1, 3), parts).unwrap();

    // The follower has ten uncommitted commands, and fetches the snapshot.
    send(append(LogPosition { term: Term::ZERO, index: Index::ZERO }, 10, 0));
    send(Message::InstallSnapshot(of_leader.clone()));
    settle(&mut follower);

    // One batch commits these commands, which makes a snapshot due, and installs that of the
    // leader.
    send(append(position(10), 0, 10));
    send(Message::InstallSnapshot(of_leader));
    assert_eq!(follower.run_driver(), None);
    assert_eq!(machine.added().count, 10);
    settle(&mut follower);
    assert_eq!(machine.added().count, 20);
    assert_eq!(client.status().snapshot.last, position(20));

    // The follower still saves its next snapshot.
    send(append(position(20), 10, 30));
    settle(&mut follower);
    assert_eq!(client.status().snapshot.last, position(30));
}
