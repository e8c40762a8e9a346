//! Transfers snapshots between simulated servers, and damages some of them.
//!
//! A running server reads its snapshot only for a peer, so the damage happens at that moment. A
//! server would rightly refuse to start with it, so the file is repaired when the process ends.

use crate::address::DIRECTORY;
use crate::time::{SECOND, Time};
use crate::world::clock::simulated_time;
use quorate_core::{LogPosition, ServerId, Snapshot};
use quorate_runtime::{Part, SnapshotData, SnapshotSource, SnapshotStore};
use quorate_wal::testing::SimulatedFiles;
use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// The time after which the receiver of an interrupted transfer must have tried again.
const RETRY_PAUSE: Time = SECOND;

/// The snapshots of all servers. A server reads those of another one without a connection, because
/// the time of a transfer changes nothing: the protocol waits for its end. Until the faults end,
/// every second transfer is interrupted, and every fourth finds a damaged file.
#[derive(Clone)]
pub(crate) struct SharedSnapshots(Arc<Mutex<Transfers>>);

struct Transfers {
    stores: BTreeMap<ServerId, Arc<dyn SnapshotStore>>,
    /// The disk of each running server.
    disks: BTreeMap<ServerId, SimulatedFiles>,
    /// The last damage to a snapshot of each running server.
    damages: BTreeMap<ServerId, Damage>,
    random: fastrand::Rng,
    /// The number of transfers, and of the bytes that they have carried.
    carried: (u64, u64),
    has_interruptions: bool,
    /// The end of the last interruption, which lasts until its receiver is due to try again.
    interrupted_until: Time,
}

/// A changed bit in a snapshot.
struct Damage {
    path: PathBuf,
    intact: Vec<u8>,
    damaged: Vec<u8>,
    /// The times at which peers have tried to fetch the damaged file.
    attempts: Vec<Time>,
}

impl Damage {
    fn is_on(&self, disk: &SimulatedFiles) -> bool {
        disk.content(&self.path).is_some_and(|content| content == self.damaged)
    }
}

impl Transfers {
    /// May damage a snapshot that a peer fetches, unless the server has a damaged one. Returns
    /// whether this snapshot is damaged.
    fn damage(&mut self, server: ServerId, last: LogPosition) -> bool {
        let Some(disk) = self.disks.get(&server) else { return false };
        let path = Path::new(DIRECTORY).join(format!("snapshot-{}-{}.snap", last.index, last.term));
        if !self.damages.get(&server).is_some_and(|damage| damage.is_on(disk)) {
            let is_due = self.has_interruptions && self.random.u8(..4) == 0;
            let Some(intact) = is_due.then(|| disk.content(&path)).flatten() else { return false };
            let mut damaged = intact.clone();
            damaged[self.random.usize(..intact.len())] ^= 1 << self.random.u8(..8);
            disk.set_content(&path, &damaged);
            tracing::info!("{server} has a damaged snapshot up to {last}");
            let attempts = Vec::new();
            self.damages.insert(server, Damage { path: path.clone(), intact, damaged, attempts });
        }
        let damage = self.damages.get_mut(&server).filter(|damage| damage.path == path);
        damage.map(|damage| damage.attempts.push(simulated_time().as_nanos() as Time)).is_some()
    }
}

impl SharedSnapshots {
    pub(crate) fn new(seed: u64) -> SharedSnapshots {
        let stores = BTreeMap::new();
        let random = fastrand::Rng::with_seed(seed);
        let transfers = Transfers {
            stores,
            disks: BTreeMap::new(),
            damages: BTreeMap::new(),
            random,
            carried: (0, 0),
            has_interruptions: true,
            interrupted_until: 0,
        };
        SharedSnapshots(Arc::new(Mutex::new(transfers)))
    }

    /// Lets all further transfers complete.
    pub(crate) fn end_interruptions(&self) {
        self.transfers().has_interruptions = false;
    }

    /// Returns the time at which the last interrupted transfer may begin again, or zero.
    pub(crate) fn interrupted_until(&self) -> Time {
        self.transfers().interrupted_until
    }

    /// Adds the snapshots of a server that starts.
    pub(crate) fn add(
        &self,
        id: ServerId,
        store: Option<&Arc<dyn SnapshotStore>>,
        disk: SimulatedFiles,
    ) {
        let mut transfers = self.transfers();
        transfers.stores.extend(store.map(|store| (id, Arc::clone(store))));
        transfers.disks.insert(id, disk);
    }

    /// Undoes the damage to the snapshot of a server whose process ends.
    pub(crate) fn repair(&self, id: ServerId) {
        let mut transfers = self.transfers();
        let found = transfers.disks.remove(&id).zip(transfers.damages.remove(&id));
        if let Some((disk, damage)) = found.filter(|(disk, damage)| damage.is_on(disk)) {
            disk.set_content(&damage.path, &damage.intact);
        }
    }

    /// Returns each damaged file, with its server and the times at which peers have asked for it.
    pub(crate) fn damages(&self) -> Vec<(ServerId, PathBuf, Vec<Time>)> {
        let transfers = self.transfers();
        let damages = transfers.damages.iter();
        damages.map(|(id, damage)| (*id, damage.path.clone(), damage.attempts.clone())).collect()
    }

    fn transfers(&self) -> MutexGuard<'_, Transfers> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl SnapshotSource for SharedSnapshots {
    fn fetch(&self, from: ServerId, snapshot: &Snapshot, known: Part) -> io::Result<SnapshotData> {
        let store = self.transfers().stores.get(&from).cloned();
        let store = store.ok_or(io::ErrorKind::NotConnected)?;
        let mut transfers = self.transfers();
        if transfers.damage(from, snapshot.last) {
            transfers.interrupted_until = simulated_time().as_nanos() as Time + RETRY_PAUSE;
            return store.open(snapshot.last, known);
        }
        let data = store.open(snapshot.last, known)?;
        let left = data.length.unwrap_or_default() - data.offset;
        let mut carried = left;
        if transfers.has_interruptions && transfers.random.bool() {
            carried = transfers.random.u64(..=left);
            transfers.interrupted_until = simulated_time().as_nanos() as Time + RETRY_PAUSE;
        }
        transfers.carried = (transfers.carried.0 + 1, transfers.carried.1 + carried);
        Ok(if carried < left { data.cut_off(carried) } else { data })
    }
}

#[cfg(test)]
mod tests {
    use crate::coverage::Rule;
    use crate::faults;
    use crate::plan::{Fault, FaultKind, Plan};
    use crate::run::Simulation;
    use crate::testing::{assert_judged, calm_plan, submit};
    use crate::time::{SECOND, Time};
    use quorate_kv::{Command, Condition};

    /// Writes ten values of 1 kB on the leader, from this number on. There are 200 keys.
    fn write(simulation: &mut Simulation, first: u64) {
        let sets = (first..first + 10).map(|number| Command::Set {
            key: (number % 200).to_le_bytes().to_vec().into(),
            value: number.to_le_bytes().repeat(125).into(),
            condition: Condition::Always,
            get: false,
        });
        submit(simulation, sets);
    }

    fn run(simulation: &mut Simulation, time: Time) {
        simulation.run_for(time).expect("no violation");
    }

    /// Returns a cluster whose first server has just restarted, and needs a snapshot.
    fn with_follower_behind(seed: u64) -> Simulation {
        let limits = Plan { max_log_bytes: 200_000, segment_bytes: 8_192, ..calm_plan() };
        let mut simulation = Simulation::new(Plan { seed, ..limits });
        simulation.workload.has_load = false;
        simulation.world.start_all().expect("all servers start");
        run(&mut simulation, 5 * SECOND);

        simulation.world.kill(0);
        run(&mut simulation, 5 * SECOND);
        for first in (0..400).step_by(10) {
            write(&mut simulation, first);
            run(&mut simulation, SECOND / 10);
        }
        simulation.world.start(0, false).expect("it starts");
        simulation
    }

    #[test]
    fn a_follower_counts_for_a_quorum_only_if_its_disk_takes_the_snapshot_that_it_needs() {
        let mut simulation = with_follower_behind(1);
        simulation.world.snapshots.end_interruptions();
        let leader = simulation.world.leader().expect("a leader");
        let current = 3 - leader;
        let serves = |simulation: &Simulation| simulation.world.machines[0].is_serving;
        simulation.run(Time::MAX, serves).expect("no violation");
        for server in [0, current] {
            let at = simulation.world.now;
            let fault =
                Fault { number: 0, at, length: 5 * SECOND, kind: FaultKind::FullDisk, server };
            faults::begin(&mut simulation.world, fault);
        }
        let counts = |simulation: &Simulation, machine| {
            simulation.world.disturbances.of(machine).recovered_at + SECOND < simulation.world.now
        };

        run(&mut simulation, 4 * SECOND);
        assert!(!counts(&simulation, 0));
        assert!(counts(&simulation, current));

        run(&mut simulation, 4 * SECOND);
        assert!(counts(&simulation, 0));
        assert_eq!(simulation.world.machines[0].server().expect("it runs").store().len(), 200);
    }

    #[test]
    fn an_interruption_lasts_until_the_retry_and_no_longer() {
        let mut retries = 0;
        for seed in 1..=4 {
            let mut simulation = with_follower_behind(seed);
            let end = simulation.world.now + 10 * SECOND;
            let attempts = |simulation: &Simulation| {
                let transfers = simulation.world.snapshots.transfers();
                (transfers.carried, transfers.interrupted_until)
            };

            loop {
                let before = attempts(&simulation);
                let excused_until = simulation.world.snapshots.interrupted_until();
                simulation
                    .run(end, |simulation| attempts(simulation) != before)
                    .expect("no violation");
                if attempts(&simulation) == before {
                    break;
                }
                if excused_until > 0 {
                    // The receiver's clock can be 2 % off.
                    assert!(
                        simulation.world.now.abs_diff(excused_until) < SECOND / 10,
                        "seed {seed}"
                    );
                    retries += 1;
                }
            }
        }
        assert!(retries > 0);
    }

    #[test]
    fn follower_catches_up_despite_interruptions_and_damage() {
        let mut transfers = 0;
        let mut damaged = 0;
        // The first transfer of the last seed finds a damaged file.
        for seed in [1, 2, 3, 4, 8] {
            let mut simulation = with_follower_behind(seed);
            run(&mut simulation, 10 * SECOND);
            let stores = simulation.world.machines.iter_mut().map(|machine| {
                let server = machine.server();
                let server = server.expect("a server that serves clients");
                (server.store().len(), server.watcher().report().status.snapshot.last)
            });
            let stores: Vec<_> = stores.collect();
            assert!(stores.iter().all(|(keys, _)| *keys == 200), "{stores:?}");
            if !simulation.world.snapshots.transfers().damages.is_empty() {
                assert_judged(&simulation, Rule::DamagedSnapshots);
                damaged += 1;
                continue;
            }
            // Each byte has travelled once.
            let (count, bytes) = simulation.world.snapshots.transfers().carried;
            assert!(
                bytes > 100_000 && bytes < 250_000,
                "{count} transfers with {bytes} bytes: {stores:?}"
            );
            transfers += count;
        }
        assert!(damaged > 0, "no snapshot was damaged");
        assert!(transfers > 5 - damaged, "no transfer has broken off");
    }
}
