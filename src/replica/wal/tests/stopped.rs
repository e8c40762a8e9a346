//! Reading the log of a stopped server, also a damaged one.

use crate::common::{
    Command, History, LOG, contents, directory, entry, init, open, owner, segment, write,
};
use quorate_core::{Index, LogPosition, Snapshot, Term};
use quorate_runtime::SnapshotStore;
use quorate_wal::testing::{Fault, SimulatedFiles, alone};
use quorate_wal::{Files, StoppedLog, WalError};
use std::io::ErrorKind;

/// Reads a log, and checks that no file changes.
fn read(files: &SimulatedFiles) -> Result<StoppedLog<Command>, WalError> {
    let before = contents(files);
    let stopped = StoppedLog::read(files.clone(), &directory());
    assert!(contents(files) == before, "a file has changed");
    stopped
}

/// Returns a log with 20 entries, each in a batch of its own, and perhaps with a snapshot that the
/// last batch records.
fn twenty_entries(snapshot: Option<u64>) -> SimulatedFiles {
    let files = SimulatedFiles::new();
    init(&files);
    let (mut wal, _) = open(&files).expect("open");
    for index in 1..=20 {
        let more = write(index - 1, vec![entry(1, &[index as u8; 700])], 1, None);
        wal.append(&[more]).expect("append");
    }
    if let Some(index) = snapshot {
        let last = LogPosition { term: Term(1), index: Index(index) };
        let mut membership = alone(owner().server, LOG).membership().expect("few servers");
        membership.version = 99;
        let snapshot = Snapshot { last, membership: Some((Index(1), Box::new(membership))) };
        wal.snapshot_files().save(&snapshot, 0, &mut |_| Ok(())).expect("saved");
        wal.record_snapshot(&snapshot).expect("recorded");
    }
    files
}

/// Changes a bit in the command at an index.
fn damage(files: &SimulatedFiles, index: u8) {
    let found = contents(files).into_iter().find_map(|(path, content)| {
        let offset = content.windows(700).position(|window| window == [index; 700])?;
        Some((path, content, offset))
    });
    let (path, mut content, offset) = found.expect("the entry is in a segment");
    content[offset + 600] ^= 1;
    files.set_content(&path, &content);
}

#[test]
fn content_is_that_of_the_opened_log() {
    for seed in 0..4 {
        let files = SimulatedFiles::new();
        init(&files);
        let (mut wal, _) = open(&files).expect("open");
        assert!(History::random(seed, 30, 700).append(&mut wal, 0).1.is_none());
        assert!(matches!(read(&files), Err(WalError::Locked { .. })));
        drop(wal);
        let stopped = read(&files).expect("readable");
        let (_, recovered) = open(&files).expect("open again");
        assert_eq!((stopped.log, stopped.founders), (recovered.log, recovered.founders));
        assert_eq!((stopped.owner, stopped.log_id), (owner(), LOG));
        assert!(stopped.snapshot.is_none() && stopped.damage.is_none());
    }
}

#[test]
fn torn_write_is_left_out_and_is_no_damage() {
    let files = twenty_entries(None);
    damage(&files, 20);
    let stopped = read(&files).expect("readable");
    assert!(stopped.log.last_index() == Index(19) && stopped.damage.is_none());
}

#[test]
fn damaged_log_ends_before_the_damage() {
    let files = twenty_entries(None);
    damage(&files, 12);
    let stopped = read(&files).expect("readable");
    assert!(matches!(stopped.damage, Some(WalError::Corrupt { .. })));
    assert_eq!(stopped.log.last_index(), Index(11));

    files.remove(&segment(2)).expect("removed");
    let stopped = read(&files).expect("readable");
    assert!(matches!(stopped.damage, Some(WalError::MissingSegment { .. })));
    assert!((1..4).contains(&stopped.log.last_index().0));

    // Nothing says what the remaining entries continue.
    files.remove(&segment(1)).expect("removed");
    assert!(read(&files).is_err());
}

#[test]
fn damaged_log_begins_with_a_snapshot_whose_record_is_behind_the_damage() {
    let first = |files: &SimulatedFiles| {
        let has = |content: &[u8], index| content.windows(700).any(|bytes| bytes == [index; 700]);
        let all = contents(files);
        (1..=20).find(|index| all.iter().any(|(_, content)| has(content, *index)))
    };
    let oldest = first(&twenty_entries(Some(10))).expect("some entries");
    assert!((2..=11).contains(&oldest), "the first segment is removed");
    for damaged in oldest..20 {
        let files = twenty_entries(Some(10));
        damage(&files, damaged);
        let stopped = read(&files).expect("readable");
        assert_eq!(stopped.snapshot, Some(directory().join("snapshot-10-1.snap")));
        assert_eq!(stopped.log.last_index().0, u64::from(damaged - 1).max(10));
        for (index, held) in stopped.log.indexed_entries() {
            assert_eq!(*held, entry(1, &[index.0 as u8; 700]));
        }
        assert!(stopped.damage.is_some() && stopped.snapshot_damage.is_none());
        assert_eq!(stopped.cluster_version, Some(99), "only that record has the version");
    }
}

#[test]
fn a_snapshot_that_the_user_may_not_read_is_not_damaged() {
    for (kind, is_damage) in [(ErrorKind::PermissionDenied, false), (ErrorKind::Other, true)] {
        let files = twenty_entries(Some(10));
        let trial = files.fork();
        read(&trial).expect("readable");
        let call = trial.calls().iter().position(|call| call.ends_with(".snap"));
        files.fault_after(call.expect("the snapshot is read"), Fault::Fail(kind));
        assert_eq!(read(&files).expect("readable").snapshot_damage.is_some(), is_damage);
    }
}
