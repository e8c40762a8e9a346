//! Checksums of the store, with which operators find a server whose data differ from the others'.
//!
//! The store asks for a snapshot at the same indices on all servers, whatever their settings are. The
//! thread that saves or reads such a snapshot also computes the checksum. It covers only what clients
//! can read, so no release and no setting changes it. Servers do not exchange or act on checksums.

use crc32c::Crc32cWriter;
use quorate_core::Index;
use quorate_kv::Store;
use quorate_runtime::sync::Mutex;
use std::io::{self, BufWriter, Write};

/// The number of checksums that a server reports.
const KEPT: usize = 2;

/// Returns the checksum of a store, if a snapshot is due in this state.
pub(crate) fn due_checksum(store: &Store) -> io::Result<Option<u32>> {
    store.wants_snapshot().then(|| checksum(store)).transpose()
}

fn checksum(store: &Store) -> io::Result<u32> {
    let mut out = BufWriter::new(Crc32cWriter::new(io::sink()));
    store.write_content(&mut out)?;
    out.flush().map(|()| out.get_ref().crc32c())
}

/// The last checksums of a server, the newest first. Another server may still be computing the newest.
#[derive(Debug, Default)]
pub(crate) struct Checksums(Mutex<Vec<(Index, u32)>>);

impl Checksums {
    /// Notes the checksum of the store after the entry at an index.
    pub(crate) fn note(&self, index: Index, checksum: u32) {
        let mut last = self.0.lock();
        last.retain(|(known, _)| *known < index);
        last.insert(0, (index, checksum));
        last.truncate(KEPT);
    }

    /// Adds the checksums of an earlier start. One that was computed again stays as it is.
    pub(crate) fn recall(&self, mut earlier: Vec<(Index, u32)>) {
        let mut last = self.0.lock();
        let oldest = last.last().map(|(index, _)| *index);
        earlier.retain(|(index, _)| oldest.is_none_or(|oldest| *index < oldest));
        last.extend(earlier);
        last.truncate(KEPT);
    }

    pub(crate) fn last(&self) -> Vec<(Index, u32)> {
        self.0.lock().clone()
    }
}

#[cfg(test)]
mod tests {
    use super::checksum;
    use quorate_kv::{Command, Condition, Deadline, Expiry, Extension, Store, Thresholds};

    fn set(key: u8, value: u8, deadline: Option<u64>, now: u64) -> Command {
        let (key, value) = (vec![key].into(), vec![value].into());
        let (condition, get) = (Condition::Always, false);
        match deadline.map(|at| Deadline { now, expiry: Expiry::At(at) }) {
            None => Command::Set { key, value, condition, get },
            deadline => Command::SetExpiring { key, value, condition, get, deadline },
        }
    }

    #[test]
    fn only_what_clients_can_read_changes_the_checksum() {
        let (mut random, mut thresholds) = (fastrand::Rng::with_seed(1), Thresholds::default());
        (thresholds.freed_keys, thresholds.min_snapshot_interval) = (1, 100);
        let (mut one, mut other) = (Store::new(), Store::new().with_thresholds(thresholds));
        other.apply(&Extension::TrackKeys.at(0));
        for now in (1..2000).map(|round| round / 50 * 50 + 1) {
            let deadline = random.bool().then(|| now + random.u64(1..100));
            let command = match random.u8(..8) {
                0 => Command::Expire { now },
                _ => set(random.u8(..), random.u8(..), deadline, now),
            };
            assert_eq!(one.apply(&command), other.apply(&command));
            assert_eq!(checksum(&one).ok(), checksum(&other).ok());
        }
        let sums = [(0, 0, None), (1, 0, None), (0, 1, None), (0, 0, Some(9))].map(
            |(key, value, deadline)| {
                let mut store = Store::new();
                store.apply(&set(key, value, deadline, 1));
                checksum(&store).expect("no output")
            },
        );
        // Releases compare these values with each other.
        assert_eq!(sums, [2_732_360_134, 2_914_354_157, 1_457_674_126, 2_849_765_435]);
    }
}
