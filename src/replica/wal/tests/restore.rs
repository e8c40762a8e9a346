//! Restoring a log from a backup, with crashes during the restore.

use crate::common::{
    Command, LOG, SMALL, SimulatedWal, contents, crash, directory, entry, open, owner, segment,
    server, write,
};
use quorate_core::{Index, LogId, LogPosition, Term};
use quorate_runtime::{Part, SnapshotStore};
use quorate_wal::testing::{Fault, SimulatedFiles, alone};
use quorate_wal::{Files, Options, Recovered, Wal, WalError, inspect};
use std::io::{ErrorKind, Read};

const STATE: &[u8] = b"the state of an earlier cluster";

const RESTORED: LogPosition = LogPosition { term: Term(1), index: Index(1) };

fn restore(files: &SimulatedFiles) -> Result<LogId, WalError> {
    let write = &mut |out: &mut dyn std::io::Write| out.write_all(STATE);
    Wal::<Command, _>::restore(files.clone(), &directory(), &owner(), LOG, SMALL, write)
}

fn init(files: &SimulatedFiles) -> Result<(), WalError> {
    Wal::<Command, _>::init(files.clone(), &directory(), &owner(), LOG, SMALL)
}

/// Checks that a log has begun with the backup.
fn check(wal: &SimulatedWal, recovered: &Recovered<Command>) {
    assert_eq!(recovered.log_id.backup(), Some(crc32c::crc32c(STATE)));
    assert_eq!((recovered.term, recovered.log.snapshot().last), (RESTORED.term, RESTORED));
    let mut data = Vec::new();
    let mut file =
        wal.snapshot_files().open(RESTORED, Part::default()).expect("the state is there");
    file.data.read_to_end(&mut data).expect("whole");
    assert_eq!(data, STATE);
}

#[test]
fn log_continues_after_the_backup() {
    let files = SimulatedFiles::new();
    let log = restore(&files).expect("restored");
    assert_ne!(log, LOG);
    let (mut wal, recovered) = open(&files).expect("open");
    check(&wal, &recovered);
    assert!(recovered.founders.is_none() && !recovered.is_started);
    wal.found(&alone(server(1), log)).expect("founded");
    drop(wal);
    let (mut wal, recovered) = open(&files).expect("open again");
    check(&wal, &recovered);
    wal.start().expect("started");
    // Several segments follow.
    for index in 1..=9 {
        wal.append(&[write(index, vec![entry(2, &[7; 1000])], 2, None)]).expect("append");
    }
    drop(wal);
    let (wal, recovered) = open(&files).expect("open at last");
    assert_eq!((recovered.log.last_index(), recovered.term), (Index(10), Term(2)));
    assert_eq!(recovered.log.snapshot().last, RESTORED);
    drop(wal);
    let mut out = Vec::new();
    let show = |command: &Command| format!("{} bytes", command.len());
    inspect(files, &directory(), &show, &mut out).expect("writing to a vector succeeds");
    let text = String::from_utf8(out).expect("text");
    let expected = "bytes\n             snapshot up to 1@1; the log ends at index 1\n";
    assert!(text.contains(expected), "{text}");
}

#[test]
fn directories_with_a_log_are_refused() {
    let files = SimulatedFiles::new();
    init(&files).expect("a log");
    let before = contents(&files);
    assert!(matches!(restore(&files), Err(WalError::AlreadyInitialised { .. })));
    assert_eq!(contents(&files), before);
}

#[test]
fn snapshots_of_another_log_are_refused_until_they_are_moved() {
    for name in ["snapshot-12-3.snap", "snapshot-12-3.snap.tmp", "snapshot-1-2.snap"] {
        let files = SimulatedFiles::new();
        files.create_directory(&directory()).expect("a directory");
        for name in [name, "lock", "segment-00000004.wal.tmp", "snapshot-1-1.snap"] {
            files.set_content(&directory().join(name), b"older");
        }
        let before = contents(&files);

        let error = restore(&files).expect_err(name).to_string();
        assert!(error.contains("or move those files elsewhere"), "{error}");
        init(&files).expect_err(name);
        assert_eq!(contents(&files), before);

        let backup = directory().join("snapshot-monday.snap");
        files.rename(&directory().join(name), &backup).expect("it exists");
        restore(&files).expect(name);
    }
}

#[test]
fn the_bootstrap_leaves_the_shortest_segment_for_one_of_the_options() {
    let files = SimulatedFiles::new();
    let state = &mut |out: &mut dyn std::io::Write| out.write_all(STATE);
    let log =
        SimulatedWal::restore(files.clone(), &directory(), &owner(), LOG, Options::SHORTEST, state);
    let (mut wal, _) = open(&files).expect("open");
    wal.found(&alone(server(1), log.expect("restored"))).expect("founded");
    wal.start().expect("started");
    let second = files.content(&segment(2)).expect("no write has to wait for it");
    assert_eq!(second.len() as u64, SMALL.segment_bytes);

    wal.append(&[write(1, vec![entry(2, &vec![7; 100_000])], 2, None)]).expect("it fits");
    drop(wal);
    assert_eq!(open(&files).expect("open again").1.log.last_index(), Index(2));
}

#[test]
fn existing_directory_needs_no_permission_to_read_its_parent() {
    for exists in [true, false] {
        let files = SimulatedFiles::new();
        if exists {
            files.create_directory(&directory()).expect("a directory");
        }
        let trial = files.fork();
        init(&trial).expect("no faults");
        let sync = trial.calls().iter().rposition(|call| call == "sync_directory /");
        files.fault_after(sync.expect("a sync"), Fault::Fail(ErrorKind::PermissionDenied));
        // The name of a new directory would not be durable.
        assert_eq!(init(&files).is_ok(), exists);
        assert_eq!(open(&files).is_ok(), exists);
    }
}

#[test]
fn crash_leaves_the_whole_log_or_a_directory_that_is_refused() {
    let calls = {
        let files = SimulatedFiles::new();
        restore(&files).expect("no faults");
        files.calls().len()
    };
    let mut seen = [0; 3];
    for (call, seed) in (0..calls).flat_map(|call| (0..6).map(move |seed| (call, seed))) {
        let files = SimulatedFiles::new();
        files.fault_at(call, Fault::Stop);
        restore(&files).expect_err("the machine has stopped");
        crash(&files, seed);
        let what = format!("call {call}, seed {seed}");
        match open(&files) {
            Ok((wal, recovered)) => {
                check(&wal, &recovered);
                seen[0] += 1;
                continue;
            }
            // Only a directory without any part of the backup can get an empty log.
            Err(WalError::Unfinished { .. }) => {
                let refused = init(&files).expect_err(&what);
                assert!(refused.to_string().contains("`quorate restore`"), "{what}: {refused}");
                assert!(files.content(&segment(1)).is_none(), "{what}");
                seen[1] += 1;
            }
            Err(WalError::NotInitialised { .. }) => seen[2] += 1,
            Err(error) => panic!("{what}: {error}"),
        }
        restore(&files).expect(&what);
        let (wal, recovered) = open(&files).expect(&what);
        check(&wal, &recovered);
    }
    assert!(seen.iter().all(|count| *count > 0), "{seen:?}");
}
