//! Three servers in one process, with an in-memory network and disks, but real threads and real
//! time.

use crate::common::{
    Journal, SlowStorage, config, id, wait_stopped, wait_until, with_stable_leader,
};
use quorate_core::ServerSet;
use quorate_runtime::memory::{Disk, Network};
use quorate_runtime::{Client, Config, Error, Parts, RoleName, Server, SystemClock, Timing};
use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::Duration;

const COUNT: u8 = 3;

/// Servers that a test can stop and restart.
struct Cluster {
    network: Network<u64>,
    disks: Vec<Disk<u64>>,
    servers: Vec<Option<(Server<Journal>, Journal)>>,
    /// The handles of running servers.
    clients: Arc<Mutex<Vec<Option<Client<Journal>>>>>,
    /// Changes the settings of each server.
    settings: fn(Config) -> Config,
    /// The duration of a sync on each disk.
    syncs: [Duration; COUNT as usize],
}

impl Cluster {
    fn start(settings: fn(Config) -> Config) -> Cluster {
        Cluster::start_on(settings, [Duration::ZERO; COUNT as usize])
    }

    fn start_on(settings: fn(Config) -> Config, syncs: [Duration; COUNT as usize]) -> Cluster {
        let mut cluster = Cluster {
            settings,
            syncs,
            network: Network::new(),
            disks: (0..COUNT).map(|_| Disk::new()).collect(),
            servers: (0..COUNT).map(|_| None).collect(),
            clients: Arc::new(Mutex::new(vec![None; usize::from(COUNT)])),
        };
        (0..usize::from(COUNT)).for_each(|index| cluster.start_server(index));
        cluster
    }

    fn start_server(&mut self, index: usize) {
        let number = u8::try_from(index).unwrap() + 1;
        let journal = Journal::default();
        let transport = self.network.transport(id(number));
        let disk = &self.disks[index];
        let parts = Parts {
            machine: journal.clone(),
            storage: SlowStorage(disk.clone(), self.syncs[index]),
            recovered: disk.recovered(),
            transport,
            clock: SystemClock::new(),
            recorder: None,
        };
        let server =
            Server::start((self.settings)(config(number, COUNT)), parts).expect("valid settings");
        self.clients.lock().unwrap()[index] = Some(server.client());
        self.servers[index] = Some((server, journal));
    }

    fn stop_server(&mut self, index: usize) -> Result<(), Error> {
        self.clients.lock().unwrap()[index] = None;
        let (server, _) = self.servers[index].take().expect("the server runs");
        server.shutdown()
    }

    /// Waits for a leader other than `except` that has committed an entry of its term.
    fn leader(&self, except: Option<usize>) -> usize {
        let mut found = None;
        wait_until("there is a leader", || {
            found = (0..self.servers.len()).filter(|index| Some(*index) != except).find(|index| {
                self.servers[*index].as_ref().is_some_and(|(server, _)| {
                    server.status().role == RoleName::Leader && server.read(()).is_ok()
                })
            });
            found.is_some()
        });
        found.expect("the wait has succeeded")
    }
}

/// Writes unique numbers until told to stop. Returns the acknowledged ones.
fn write_until_stopped(
    clients: &Mutex<Vec<Option<Client<Journal>>>>,
    next: &AtomicU64,
    stop: &AtomicBool,
) -> Vec<u64> {
    let (mut acknowledged, mut at) = (Vec::new(), 0_usize);
    while !stop.load(Ordering::Relaxed) {
        let client = clients.lock().unwrap()[at].clone();
        let number = next.fetch_add(1, Ordering::Relaxed);
        let outcome = client.map(|client| client.propose(number));
        match outcome {
            Some(Ok(_)) => acknowledged.push(number),
            Some(Err(Error::NotLeader { hint: Some(hint) })) => at = hint.get() as usize - 1,
            Some(Err(Error::InDoubt)) => {}
            None | Some(Err(Error::NotLeader { hint: None } | Error::Stopped { .. })) => {
                at = (at + 1) % usize::from(COUNT);
                thread::yield_now();
            }
            Some(Err(error)) => panic!("write {number}: {error}"),
        }
    }
    acknowledged
}

#[test]
fn acknowledged_writes_survive_stopped_failed_and_isolated_leaders() {
    let mut cluster = Cluster::start(|config| config);
    let (next, stop) = (Arc::new(AtomicU64::new(1)), Arc::new(AtomicBool::new(false)));
    let writers: Vec<_> = (0..4)
        .map(|_| {
            let (clients, next, stop) =
                (Arc::clone(&cluster.clients), Arc::clone(&next), Arc::clone(&stop));
            thread::spawn(move || write_until_stopped(&clients, &next, &stop))
        })
        .collect();
    for round in 0..6 {
        let leader = cluster.leader(None);
        let (server, _) = cluster.servers[leader].as_ref().expect("the server runs");
        let applied = server.status().last_applied;
        wait_until("some writes are applied", || {
            server.status().last_applied.beyond(applied) > 50
                || server.status().role != RoleName::Leader
        });
        match round % 3 {
            // The leader shuts down.
            0 => assert_eq!(cluster.stop_server(leader), Ok(())),
            // The disk of the leader fails.
            1 => {
                cluster.disks[leader].fail_after(10);
                let reason = wait_stopped(server);
                assert_eq!(&*reason, "the storage failed: the disk was told to fail");
                assert_eq!(cluster.stop_server(leader), Err(Error::Stopped { reason }));
                cluster.disks[leader].fail_after(usize::MAX);
            }
            // The leader is isolated. It must notice that by itself.
            _ => {
                let number = id(u8::try_from(leader).unwrap() + 1);
                cluster.network.isolate(ServerSet::only(number));
                wait_until("the leader steps down", || server.status().role != RoleName::Leader);
            }
        }
        assert_ne!(cluster.leader(Some(leader)), leader);
        cluster.network.isolate(ServerSet::EMPTY);
        if cluster.servers[leader].is_none() {
            cluster.start_server(leader);
        }
    }
    stop.store(true, Ordering::Relaxed);
    let acknowledged: Vec<u64> = writers.into_iter().flat_map(|w| w.join().unwrap()).collect();
    assert!(acknowledged.len() > 300, "only {} writes", acknowledged.len());
    check_journals(&cluster, &acknowledged, &next);
}

/// Checks that all servers have applied the same commands, with each acknowledged one once.
fn check_journals(cluster: &Cluster, acknowledged: &[u64], next: &AtomicU64) {
    let journals = || -> Vec<Vec<u64>> {
        cluster.servers.iter().flatten().map(|(_, journal)| journal.commands()).collect()
    };
    // The last acknowledged write follows all others in the log.
    let mut last = None;
    wait_until("one more write is acknowledged", || {
        let leader = cluster.leader(None);
        let (server, journal) = cluster.servers[leader].as_ref().expect("the server runs");
        last = server.propose(next.fetch_add(1, Ordering::Relaxed)).ok().map(|_| journal);
        last.is_some()
    });
    let journal = last.expect("the wait has succeeded");
    wait_until("all servers have applied the same commands", || {
        journals().iter().all(|commands| *commands == journal.commands())
    });
    let commands = journal.commands();
    let distinct: BTreeSet<u64> = commands.iter().copied().collect();
    assert_eq!(distinct.len(), commands.len(), "a command was applied twice");
    for number in acknowledged {
        assert!(distinct.contains(number), "the acknowledged write {number} is lost");
    }
}

#[test]
fn follower_names_the_leader_and_a_restarted_cluster_keeps_its_data() {
    let mut cluster = Cluster::start(with_stable_leader);
    let leader = cluster.leader(None);
    for number in 1..=100 {
        let (server, _) = cluster.servers[leader].as_ref().expect("the server runs");
        server.propose(number).expect("the leader accepts writes");
    }
    let follower = (leader + 1) % usize::from(COUNT);
    let (server, _) = cluster.servers[follower].as_ref().expect("the server runs");
    let hint = Some(id(u8::try_from(leader).unwrap() + 1));
    // The other two servers are a majority, so this one may not have heard from the leader yet.
    wait_until("the follower knows the leader", || server.status().leader == hint);
    assert_eq!(server.propose(101), Err(Error::NotLeader { hint }));
    assert_eq!(server.read(()), Err(Error::NotLeader { hint }));
    for index in 0..usize::from(COUNT) {
        assert_eq!(cluster.stop_server(index), Ok(()));
    }
    for index in 0..usize::from(COUNT) {
        cluster.start_server(index);
    }
    let leader = cluster.leader(None);
    let (server, journal) = cluster.servers[leader].as_ref().expect("the server runs");
    assert_eq!(server.read(()), Ok(100));
    assert_eq!(journal.commands(), (1..=100).collect::<Vec<_>>());
}

/// Checks that a leader stays in office when some disks take 600 ms to sync. Election timeouts are
/// 300 to 600 ms, so a busy machine rarely makes them expire.
fn check_slow_disks(slow: [bool; COUNT as usize]) {
    let settings = |config: Config| {
        let election_min = Duration::from_millis(300);
        let timing = Timing { election_min, election_max: 2 * election_min, ..config.timing };
        Config { timing, ..config }
    };
    let sync = |is_slow| Duration::from_millis(if is_slow { 600 } else { 0 });
    let cluster = Cluster::start_on(settings, slow.map(sync));
    let mut next = 0;
    wait_until("a leader lasts for five writes", || {
        let leader = cluster.leader(None);
        let (server, _) = cluster.servers[leader].as_ref().expect("the server runs");
        (0..5).all(|_| {
            next += 1;
            server.propose(next).is_ok()
        })
    });
}

#[test]
fn leader_lasts_with_syncs_as_long_as_the_election_timeout() {
    check_slow_disks([true; 3]);
}

/// The server with the fast disk needs the vote of one with a slow disk, and must wait for it.
#[test]
fn leader_lasts_if_most_disks_are_slower_than_its_own() {
    check_slow_disks([false, true, true]);
}
