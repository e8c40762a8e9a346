//! Older snapshots stay until the one that the log names has been read. Foreign files always stay.

use crate::common::{
    Command, SMALL, SimulatedWal, contents, directory, entry, init, open, owner, write,
};
use quorate_core::{Index, LogPosition, Snapshot, Term};
use quorate_runtime::SnapshotStore;
use quorate_wal::testing::{Fault, SimulatedFiles};
use quorate_wal::{Files, Options, StoppedLog, Verdict, inspect_any};
use serde::de::DeserializeOwned;
use std::io;
use std::path::PathBuf;

fn snapshot(index: u64) -> PathBuf {
    directory().join(format!("snapshot-{index}-1.snap"))
}

/// Returns a log that names a short snapshot up to entry 2, beside a long one up to entry 1.
fn with_leftover() -> (SimulatedFiles, SimulatedWal) {
    let files = SimulatedFiles::new();
    init(&files);
    let (mut wal, _) = open(&files).expect("open");
    wal.append(&[write(0, vec![entry(1, b"a command"); 3], 1, None)]).expect("room");
    for (index, length) in [(1, 50_000), (2, 5)] {
        let last = LogPosition { term: Term(1), index: Index(index) };
        let snapshot = Snapshot { last, membership: None };
        let data = vec![7; length];
        wal.snapshot_files().save(&snapshot, 0, &mut |out| out.write_all(&data)).expect("room");
        wal.record_snapshot(&snapshot).expect("room");
    }
    (files, wal)
}

/// Returns whether a program with commands of type `C` calls a directory intact.
fn is_intact_for<C: DeserializeOwned>(files: &SimulatedFiles) -> bool {
    let show = |_: &C| String::new();
    let verdict = inspect_any(files.clone(), &directory(), &show, &mut io::sink());
    matches!(verdict, Ok(Verdict::Sound { .. }))
}

/// Checks that all readers of a directory agree on whether its snapshot is intact.
fn assert_judged(files: &SimulatedFiles, is_intact: bool) {
    assert_eq!(is_intact_for::<Command>(files), is_intact);
    assert_eq!(is_intact_for::<bool>(files), is_intact, "for another program");
    let stopped = StoppedLog::<Command>::read(files.clone(), &directory()).expect("a log");
    assert_eq!(stopped.snapshot_damage.is_none(), is_intact);

    open(files).expect("the segments are intact");
    assert_eq!(files.content(&snapshot(1)).is_none(), is_intact);
}

#[test]
fn any_damage_to_the_named_snapshot_is_noticed_and_keeps_the_older_one() {
    let files = with_leftover().0;
    let whole = files.content(&snapshot(2)).expect("a snapshot");
    for offset in 0..whole.len() {
        let mut flipped = whole.clone();
        flipped[offset] ^= 1;
        for damaged in [&flipped[..], &whole[..offset]] {
            files.set_content(&snapshot(2), damaged);
            assert_judged(&files, false);
        }
    }
    files.remove(&snapshot(2)).expect("it exists");
    assert_judged(&files, false);

    files.set_content(&snapshot(2), &whole);
    assert_judged(&files, true);
}

#[test]
fn neither_a_start_nor_a_snapshot_job_removes_a_foreign_file() {
    let files = with_leftover().0;
    let names = ["snapshot-monday.snap", "snapshot-monday.snap.tmp", "snapshot-01-1.snap"];
    let foreign = names.map(|name| (directory().join(name), b"a backup".to_vec()));
    for (path, content) in &foreign {
        files.set_content(path, content);
    }

    let (wal, _) = open(&files).expect("open");
    wal.snapshot_files().retain(&[]).expect("removable");
    assert!(files.content(&snapshot(2)).is_none());
    assert!(foreign.iter().all(|file| contents(&files).contains(file)));
}

#[test]
fn a_start_gives_up_the_older_snapshot_early_only_if_it_needs_the_room() {
    let longer = Options { segment_bytes: 8 * SMALL.segment_bytes };
    let keeps_the_leftover = |files: &SimulatedFiles| {
        SimulatedWal::open_for_server(files.clone(), &directory(), &owner(), longer).expect("room");
        files.content(&snapshot(1)).is_some()
    };

    // The process ends at each call of a write that begins a segment.
    let mut has_needed_the_room = false;
    for call in 0.. {
        let (files, mut wal) = with_leftover();
        files.fault_after(call, Fault::Stop);
        if wal.append(&[write(3, vec![entry(1, &[7; 2000])], 1, None)]).is_ok() {
            break;
        }
        files.kill();

        assert!(keeps_the_leftover(&files.fork()), "call {call}");
        // Each start needs room for a copy of the last segment.
        files.set_capacity(Some(files.used() + SMALL.segment_bytes));
        has_needed_the_room |= !keeps_the_leftover(&files);
    }
    assert!(has_needed_the_room);
}
