//! Transfers snapshots between simulated servers.

use crate::clock::{Time, simulated_time};
use quorate_core::{ServerId, Snapshot};
use quorate_runtime::{Part, SnapshotData, SnapshotSource, SnapshotStore};
use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// The snapshots of all servers. A server reads those of another one without a connection, because
/// the time of a transfer changes nothing: the protocol waits for its end. Until the faults end,
/// every second transfer is interrupted.
#[derive(Clone)]
pub(crate) struct SharedSnapshots(Arc<Mutex<Transfers>>);

struct Transfers {
    stores: BTreeMap<ServerId, Arc<dyn SnapshotStore>>,
    random: fastrand::Rng,
    /// The number of transfers, and of the bytes that they have carried.
    carried: (u64, u64),
    has_interruptions: bool,
    /// The time of the last interruption.
    interrupted_at: Time,
}

impl SharedSnapshots {
    pub(crate) fn new(seed: u64) -> SharedSnapshots {
        let (stores, random) = (BTreeMap::new(), fastrand::Rng::with_seed(seed));
        let transfers = Transfers {
            stores,
            random,
            carried: (0, 0),
            has_interruptions: true,
            interrupted_at: 0,
        };
        SharedSnapshots(Arc::new(Mutex::new(transfers)))
    }

    /// Lets all further transfers complete.
    pub(crate) fn end_interruptions(&self) {
        self.transfers().has_interruptions = false;
    }

    /// Returns the last time at which a transfer was interrupted, or zero.
    pub(crate) fn interrupted_at(&self) -> Time {
        self.transfers().interrupted_at
    }

    /// Adds the snapshots of a server that starts.
    pub(crate) fn add(&self, id: ServerId, store: Option<&Arc<dyn SnapshotStore>>) {
        self.transfers().stores.extend(store.map(|store| (id, Arc::clone(store))));
    }

    fn transfers(&self) -> MutexGuard<'_, Transfers> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl SnapshotSource for SharedSnapshots {
    fn fetch(&self, from: ServerId, snapshot: &Snapshot, known: Part) -> io::Result<SnapshotData> {
        let store = self.transfers().stores.get(&from).cloned();
        let data = store.ok_or(io::ErrorKind::NotConnected)?.open(snapshot.last, known)?;
        let left = data.length.unwrap_or_default() - data.offset;
        let mut transfers = self.transfers();
        let mut carried = left;
        if transfers.has_interruptions && transfers.random.bool() {
            carried = transfers.random.u64(..=left);
            transfers.interrupted_at = simulated_time().as_nanos() as Time;
        }
        transfers.carried = (transfers.carried.0 + 1, transfers.carried.1 + carried);
        Ok(if carried < left { data.cut_off(carried) } else { data })
    }
}

#[cfg(test)]
mod tests {
    use crate::plan::{Plan, SECOND};
    use crate::testing::{calm_plan, submit};
    use crate::world::World;
    use quorate_kv::{Command, Condition};

    /// Writes ten values of 1 kB on the leader, from this number on. There are 200 keys.
    fn write(world: &mut World, first: u64) {
        let sets = (first..first + 10).map(|number| Command::Set {
            key: (number % 200).to_le_bytes().to_vec().into(),
            value: number.to_le_bytes().repeat(125).into(),
            condition: Condition::Always,
            get: false,
        });
        submit(world, sets);
    }

    #[test]
    fn transfer_that_breaks_off_continues() {
        let mut transfers = 0;
        for seed in 1..=4 {
            let limits = Plan { max_log_bytes: 200_000, segment_bytes: 8_192, ..calm_plan() };
            let mut world = World::new(Plan { seed, ..limits });
            world.has_load = false;
            world.start_all().expect("all servers start");
            let run = |world: &mut World, time| {
                world.run(world.now + time, |_| false).expect("no violation");
            };
            run(&mut world, 5 * SECOND);
            world.kill(0);
            run(&mut world, 5 * SECOND);
            for first in (0..400).step_by(10) {
                write(&mut world, first);
                run(&mut world, SECOND / 10);
            }
            world.start(0, false).expect("it starts");
            run(&mut world, 5 * SECOND);
            let stores = world.machines.iter_mut().map(|machine| {
                let server = machine.process.as_mut().and_then(|process| process.server());
                let server = server.expect("a server that serves clients");
                (server.store().len(), server.watcher().report().status.snapshot.last)
            });
            let stores: Vec<_> = stores.collect();
            assert!(stores.iter().all(|(keys, _)| *keys == 200), "{stores:?}");
            // Each byte has travelled once.
            let (count, bytes) = world.snapshots.transfers().carried;
            assert!(
                bytes > 100_000 && bytes < 250_000,
                "{count} transfers with {bytes} bytes: {stores:?}"
            );
            transfers += count;
        }
        assert!(transfers > 4, "no transfer has broken off");
    }
}
