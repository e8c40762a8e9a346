//! A snapshot passes from the driver to its job, back, to the log writer, and back again.
//!
//! The log keeps its entries here, because freeing them would take another of loom's five threads.

use crate::common::SAVE;
use crate::fixture::{SingleServer, watch_until};
use crate::{Preemptions, in_every_order};
use quorate_core::Index;
use quorate_runtime::memory::Disk;
use quorate_runtime::{Part, Storage};

/// Returns the end of the snapshot that the log has recorded. Its file must be complete.
fn recorded_snapshot(disk: &Disk<u64>) -> Index {
    let last = disk.recovered().log.snapshot().last;
    if last.index > Index::ZERO {
        let files = disk.storage().snapshots().expect("the disk has snapshots");
        assert!(files.open(last, Part::default()).is_ok(), "recorded before it is saved");
    }
    last.index
}

/// At most 1 preemption.
#[test]
fn snapshot_is_saved_then_recorded_then_published() {
    in_every_order(Preemptions::AtMost(1), || {
        let SingleServer { server, disk, .. } = SingleServer::start_leader();
        assert_eq!(server.propose(SAVE), Ok(1));
        watch_until(&server, |status| status.snapshot.last.index == Index(2));
        assert_eq!(recorded_snapshot(&disk), Index(2));
        assert_eq!(server.shutdown(), Ok(()));
    });
}

/// At most 1 preemption.
#[test]
fn no_snapshot_job_outlives_a_shutdown() {
    in_every_order(Preemptions::AtMost(1), || {
        let SingleServer { server, journal, disk, .. } = SingleServer::start_leader();
        assert_eq!(server.propose(SAVE), Ok(1));
        assert_eq!(server.shutdown(), Ok(()));
        assert!(!journal.is_in_use(), "the job still has the frozen state");
        assert!([Index::ZERO, Index(2)].contains(&recorded_snapshot(&disk)));
    });
}
