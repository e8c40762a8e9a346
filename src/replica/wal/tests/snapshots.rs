//! Snapshots replace old segments, and their files survive crashes. `meaning` crashes the log itself.

use crate::common::{Command, SimulatedWal, crash, directory, entry, init, open, segment, write};
use quorate_core::{Index, Log, LogPosition, Snapshot, Term, Write};
use quorate_runtime::{Part, SnapshotStore};
use quorate_wal::testing::{Fault, SimulatedFiles};
use quorate_wal::{Files, SnapshotFiles, WalError};
use std::io::{self, Read};
use std::path::PathBuf;

/// The number of entries of a run.
const ENTRIES: u64 = 30;

fn position(index: u64) -> LogPosition {
    LogPosition { term: Term(1), index: Index(index) }
}

/// Returns the command at an index.
fn command(index: u64) -> Command {
    vec![index as u8; 700]
}

fn name(index: u64) -> PathBuf {
    segment(1).with_file_name(format!("snapshot-{index}-1.snap"))
}

/// Saves a snapshot whose data is the numbers of its entries.
fn save(files: &SnapshotFiles<SimulatedFiles>, index: u64) -> io::Result<Snapshot> {
    let snapshot = Snapshot { last: position(index), membership: None };
    files.save(&snapshot, 0, &mut |out| {
        (1..=index).try_for_each(|number| out.write_all(&[number as u8]))
    })?;
    Ok(snapshot)
}

/// The entries and the snapshot that a run has reported as durable.
#[derive(Default)]
struct Durable {
    length: u64,
    snapshot: u64,
}

/// Appends the missing entries one by one. After every tenth, a snapshot leaves out the last three.
fn run(wal: &mut SimulatedWal, durable: &mut Durable) -> Result<(), String> {
    let files = wal.snapshot_files();
    while durable.length < ENTRIES {
        let index = durable.length + 1;
        let more = write(durable.length, vec![entry(1, &command(index))], 1, None);
        wal.append(&[more]).map_err(|error| error.to_string())?;
        durable.length = index;
        if index.is_multiple_of(10) {
            let snapshot = save(&files, index - 3).map_err(|error| error.to_string())?;
            wal.record_snapshot(&snapshot).map_err(|error| error.to_string())?;
            durable.snapshot = index - 3;
        }
    }
    Ok(())
}

/// Checks that a log continues what was reported as durable, and that its snapshot has its data.
fn check(log: &Log<Command>, wal: &SimulatedWal, durable: &Durable, what: &str) -> Durable {
    let (snapshot, length) = (log.snapshot().last, log.last_index().0);
    assert!((durable.length..=durable.length + 1).contains(&length), "{what}: {length} entries");
    assert!(snapshot.index.0 >= durable.snapshot, "{what}: the snapshot {snapshot} is old");
    for (index, held) in log.indexed_entries() {
        assert_eq!(*held, entry(1, &command(index.0)), "{what}");
    }
    if snapshot.index > Index::ZERO {
        let mut data = Vec::new();
        let mut file = wal.snapshot_files().open(snapshot, Part::default()).expect(what);
        file.data.read_to_end(&mut data).expect(what);
        assert!(data.into_iter().eq((1..=snapshot.index.0).map(|number| number as u8)), "{what}");
    }
    Durable { length, snapshot: snapshot.index.0 }
}

#[test]
fn snapshot_replaces_old_segments() {
    let files = SimulatedFiles::new();
    init(&files);
    let (mut wal, _) = open(&files).expect("open");
    run(&mut wal, &mut Durable::default()).expect("no faults");
    let segments =
        files.paths().into_iter().filter(|path| path.extension() == Some("wal".as_ref()));
    assert!(files.content(&segment(1)).is_none() && segments.count() <= 3);
    assert!(wal.bytes() < 10 * 1024, "{} bytes", wal.bytes());
    drop(wal);
    let (wal, recovered) = open(&files).expect("open again");
    check(&recovered.log, &wal, &Durable { length: ENTRIES, snapshot: 27 }, "after a restart");
    // Only the snapshot that the log names is left.
    assert!(files.content(&name(27)).is_some() && files.content(&name(17)).is_none());
}

#[test]
fn power_failure_after_a_restart_leaves_the_log_and_its_snapshot() {
    let killed_at = |call: Option<usize>| {
        let files = SimulatedFiles::new();
        init(&files);
        let before = files.calls().len();
        call.into_iter().for_each(|call| files.fault_after(call, Fault::Stop));
        let mut durable = Durable::default();
        if let Ok((mut wal, _)) = open(&files) {
            assert_eq!(run(&mut wal, &mut durable).is_err(), call.is_some());
        }
        files.kill();
        (files.fork(), durable, files.calls().len() - before)
    };
    for call in 0..killed_at(None).2 {
        let (killed, durable, _) = killed_at(Some(call));
        // The next process reads content that is not durable, and then the power fails. Only the
        // first changes of the directory survive.
        let is_open_before = |later, survivors: usize| {
            let files = killed.fork();
            files.fault_after(later, Fault::Stop);
            // A log also opens if the machine stops while its snapshot is read.
            let is_open = open(&files).is_ok() && files.list(&directory()).is_ok();
            let mut kept = 0..survivors;
            files.crash(&mut || kept.next().is_some());
            let what = format!("killed at call {call}, power failure at {later}, {survivors}");
            let (wal, recovered) = open(&files).unwrap_or_else(|error| panic!("{what}: {error}"));
            check(&recovered.log, &wal, &durable, &what);
            is_open
        };
        let is_open = |later| (0..4).filter(|number| is_open_before(later, *number)).count() == 4;
        assert!((0..).any(is_open));
    }
}

#[test]
fn installed_snapshot_replaces_old_segments() {
    let files = SimulatedFiles::new();
    init(&files);
    let (mut wal, _) = open(&files).expect("open");
    for index in 1..=9 {
        let more = write(index - 1, vec![entry(1, &command(index))], 1, None);
        wal.append(&[more]).expect("append");
    }
    let snapshot = Some(save(&wal.snapshot_files(), 40).expect("saved"));
    wal.append(&[Write { snapshot, ..write(0, Vec::new(), 1, None) }]).expect("install");
    assert!(files.content(&segment(1)).is_none(), "an old segment is left");
}

/// Returns a log of two entries in one segment, with a limit that this segment exceeds.
fn full_segment() -> (SimulatedFiles, SimulatedWal) {
    let files = SimulatedFiles::new();
    init(&files);
    let (mut wal, _) = open(&files).expect("open");
    let entries = (1..=2).map(|index| entry(1, &command(index))).collect();
    wal.append(&[write(0, entries, 1, None)]).expect("append");
    wal.set_limit(wal.bytes());
    (files, wal)
}

#[test]
fn snapshot_removes_the_current_segment_of_a_full_log() {
    let (files, mut wal) = full_segment();
    let (snapshot, before) = (save(&wal.snapshot_files(), 2).expect("saved"), wal.bytes());
    wal.record_snapshot(&snapshot).expect("recorded");
    assert!(wal.bytes() < before / 2 && files.content(&segment(1)).is_none());
}

#[test]
fn snapshot_under_load_lets_the_next_one_remove_a_long_segment() {
    let (files, mut wal) = full_segment();
    for index in [1, 2] {
        assert!(files.content(&segment(1)).is_some());
        wal.record_snapshot(&save(&wal.snapshot_files(), index).expect("saved")).expect("recorded");
        assert!(files.content(&segment(2)).is_some(), "the long segment is not closed");
        let more = write(index + 1, vec![entry(1, &command(index + 2))], 1, None);
        wal.append(&[more]).expect("append");
    }
    assert!(files.content(&segment(1)).is_none());
    drop(wal);
    let (wal, recovered) = open(&files).expect("open again");
    check(&recovered.log, &wal, &Durable { length: 4, snapshot: 2 }, "after a restart");
}

#[test]
fn snapshot_removes_segments_of_truncated_entries() {
    // The truncation lands at each place of a segment.
    for length in 10..=12 {
        let (files, mut wal) = full_segment();
        wal.set_limit(16_384);
        for index in 3..=length {
            let more = write(index - 1, vec![entry(1, &command(index))], 1, None);
            wal.append(&[more]).expect("append");
        }
        wal.append(&[write(1, Vec::new(), 2, None)]).expect("truncate");
        wal.record_snapshot(&save(&wal.snapshot_files(), 1).expect("saved")).expect("recorded");
        assert!(wal.bytes() <= 1024, "{} bytes", wal.bytes());
        drop(wal);
        let (wal, recovered) = open(&files).expect("open again");
        check(&recovered.log, &wal, &Durable { length: 1, snapshot: 1 }, "after a restart");
    }
}

#[test]
fn damaged_snapshots_are_refused() {
    let files = SimulatedFiles::new();
    init(&files);
    let (mut wal, _) = open(&files).expect("open");
    run(&mut wal, &mut Durable::default()).expect("no faults");
    let whole = files.content(&name(27)).expect("a snapshot");
    let read = || -> io::Result<Vec<u8>> {
        let mut data = Vec::new();
        wal.snapshot_files().open(position(27), Part::default())?.data.read_to_end(&mut data)?;
        Ok(data)
    };
    assert_eq!(read().expect("whole").len(), 27);
    for place in 0..whole.len() {
        let mut damaged = whole.clone();
        damaged[place] ^= 1;
        files.set_content(&name(27), &damaged);
        let error = read().expect_err("damaged").to_string();
        assert!(error.contains("snapshot-27-1.snap: offset "), "{error}");
        files.set_content(&name(27), &whole[..place]);
        read().expect_err("cut off");
    }
}

/// Returns the data of a snapshot with several pieces.
fn long_data() -> Vec<u8> {
    (0..2_500_000_u32).map(|number| (number / 7) as u8).collect()
}

/// Saves the data of the snapshot up to 40 from an offset on, and stops at `end`.
fn save_until(files: &SnapshotFiles<SimulatedFiles>, offset: u64, end: usize) -> io::Result<()> {
    let (snapshot, data) = (Snapshot { last: position(40), membership: None }, long_data());
    files.save(&snapshot, offset, &mut |out| {
        out.write_all(&data[offset as usize..end])?;
        if end < data.len() { Err(io::ErrorKind::ConnectionAborted.into()) } else { Ok(()) }
    })
}

#[test]
fn unfinished_snapshot_survives_restarts_and_damage() {
    let (files, data) = (SimulatedFiles::new(), long_data());
    init(&files);
    let reopen = || open(&files).map(|(wal, _)| wal.snapshot_files()).expect("open");
    let part = |snapshots: &SnapshotFiles<SimulatedFiles>| {
        let part = snapshots.part(position(40)).expect("no faults");
        assert_eq!(part.checksum, crc32c::crc32c(&data[..part.length as usize]));
        part.length
    };
    let mut offset = 0;
    for end in [100, 1 << 20, 1_500_000, 2 << 20, 2_400_000] {
        save_until(&reopen(), offset, end).expect_err("it breaks off");
        offset = part(&reopen());
        assert_eq!(offset, end as u64);
    }
    // A power failure damages the second piece, so only the first one is left.
    let path = name(40).with_extension("snap.tmp");
    let mut content = files.content(&path).expect("an unfinished file");
    content[1_200_000] ^= 1;
    files.set_content(&path, &content);
    offset = part(&reopen());
    assert_eq!(offset, 1 << 20);
    save_until(&reopen(), offset, data.len()).expect("complete");

    // The file is the same as without an interruption, and a part does not count as complete.
    let whole = files.content(&name(40)).expect("complete");
    let snapshots = reopen();
    assert_eq!(part(&snapshots), data.len() as u64);
    snapshots.open(position(40), Part::default()).expect_err("it is continued");
    save_until(&snapshots, 0, data.len()).expect("complete");
    assert!(files.content(&name(40)) == Some(whole));
    // The log has reached the end of the snapshot without it.
    let (mut wal, _) = open(&files).expect("open");
    let entries = (1..=40).map(|_| entry(1, b"")).collect();
    wal.append(&[write(0, entries, 1, None)]).expect("append");
    drop(wal);
    assert_eq!(part(&reopen()), 0);
}

#[test]
fn power_failure_during_a_transfer_leaves_a_correct_part() {
    let (data, mut call, mut is_complete) = (long_data(), 0, false);
    while !is_complete {
        for seed in 0..4 {
            let files = SimulatedFiles::new();
            init(&files);
            let (wal, _) = open(&files).expect("open");
            save_until(&wal.snapshot_files(), 0, 1_500_000).expect_err("it breaks off");
            files.fault_after(call, Fault::Stop);
            is_complete = save_until(&wal.snapshot_files(), 1_500_000, data.len()).is_ok();
            drop(wal);
            crash(&files, seed);
            let (wal, _) = open(&files).expect("open again");
            let snapshots = wal.snapshot_files();
            let part = snapshots.part(position(40)).expect("no more faults");
            assert_eq!(part.checksum, crc32c::crc32c(&data[..part.length as usize]));
            save_until(&snapshots, part.length, data.len()).expect("complete");
            let mut whole = snapshots.open(position(40), Part::default()).expect("a snapshot");
            let mut read = Vec::new();
            whole.data.read_to_end(&mut read).expect("undamaged");
            assert!(read == data, "stopped at call {call}, seed {seed}");
        }
        call += 1;
    }
}

#[test]
fn rest_of_a_snapshot_follows_the_same_data_only() {
    let (files, data) = (SimulatedFiles::new(), long_data());
    init(&files);
    let (wal, _) = open(&files).expect("open");
    let snapshots = wal.snapshot_files();
    save_until(&snapshots, 0, data.len()).expect("complete");
    for length in [0, 1, 1 << 20, 1_500_000, 2 << 20, data.len(), data.len() + 1] {
        let checksum = crc32c::crc32c(&data[..length.min(data.len())]);
        for (checksum, is_same) in [(checksum, length <= data.len()), (checksum ^ 1, false)] {
            let known = Part { length: length as u64, checksum };
            let mut found = snapshots.open(position(40), known).expect("a snapshot");
            let offset = if is_same { length } else { 0 };
            assert_eq!((found.offset, found.length), (offset as u64, Some(data.len() as u64)));
            let mut rest = Vec::new();
            found.data.read_to_end(&mut rest).expect("undamaged");
            assert!(rest == data[offset..], "{length}");
        }
    }
}

#[test]
fn full_disk_gets_its_room_back() {
    let files = SimulatedFiles::new();
    init(&files);
    let (wal, _) = open(&files).expect("open");
    let used = files.used();
    files.set_capacity(Some(used + 1_500_000));
    let error = save_until(&wal.snapshot_files(), 0, 2_400_000).expect_err("the disk is full");
    assert_eq!((error.kind(), files.used()), (io::ErrorKind::StorageFull, used));
}

#[test]
fn missing_segment_without_a_snapshot_is_refused() {
    let files = SimulatedFiles::new();
    init(&files);
    let (mut wal, _) = open(&files).expect("open");
    for index in 1..=9 {
        let more = write(index - 1, vec![entry(1, &command(index))], 1, None);
        wal.append(&[more]).expect("append");
    }
    drop(wal);
    files.remove(&segment(1)).expect("removed");
    let error = open(&files).map(drop).expect_err("the beginning is missing");
    assert!(
        matches!(&error, WalError::MissingSegment { file, .. } if *file == segment(1)),
        "{error}"
    );
}
