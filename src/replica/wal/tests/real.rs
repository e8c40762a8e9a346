//! The log on a real file system.

use crate::common::{Command, History, LOG, SMALL, Snapshot, entry, owner, write};
use quorate_core::{Index, LogPosition, Term};
use quorate_runtime::{Part, SnapshotStore};
use quorate_wal::testing::init_started;
use quorate_wal::{Files, Options, RealFiles, Recovered, Wal, WalError};
use std::fs;
use std::io::{ErrorKind, Read};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// Creates an empty directory for a test.
fn create(name: &str) -> PathBuf {
    let path = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("wal {name}"));
    if path.exists() {
        fs::remove_dir_all(&path).expect("remove the files of an earlier run");
    }
    fs::create_dir_all(&path).expect("create");
    path
}

fn init(directory: &Path) -> Result<(), WalError> {
    init_started(RealFiles, directory, &owner(), LOG, SMALL)
}

fn open(directory: &Path) -> Result<(Wal<Command>, Recovered<Command>), WalError> {
    Wal::open(RealFiles, directory, &owner(), SMALL)
}

#[test]
fn appended_batches_survive_reopening() {
    let parent = create("reopening");
    let directory = parent.join("n1");
    init(&directory).expect("init");
    let history = History::random(1, 40, 700);
    for (done, batch) in history.batches.iter().enumerate() {
        let (mut wal, recovered) = open(&directory).expect("open");
        assert_eq!(Snapshot::of(&recovered), history.states[done]);
        wal.append(batch).expect("append");
        if done % 4 == 0 {
            wal.idle().expect("idle");
        }
    }
    let (_, recovered) = open(&directory).expect("open");
    assert_eq!(Some(&Snapshot::of(&recovered)), history.states.last());
    fs::remove_dir_all(parent).expect("remove");
}

#[test]
fn old_segments_are_removed_before_the_log_is_opened_again() {
    let parent = create("removal");
    init(&parent).expect("init");
    let (mut wal, _) = open(&parent).expect("open");
    for index in 1..=40 {
        wal.append(&[write(index - 1, vec![entry(1, &vec![7; 700])], 1, None)]).expect("append");
        if index % 10 == 0 {
            let last = LogPosition { term: Term(1), index: Index(index) };
            let snapshot = quorate_core::Snapshot { last, membership: None };
            wal.snapshot_files().save(&snapshot, 0, &mut |_| Ok(())).expect("saved");
            wal.record_snapshot(&snapshot).expect("recorded");
        }
    }
    drop(wal);
    assert!(!parent.join("segment-00000001.wal").exists());
    let (wal, recovered) = open(&parent).expect("open again");
    assert_eq!(recovered.log.last_index(), Index(40));
    assert!(wal.bytes() < 10 * 1024, "{} bytes", wal.bytes());
    drop(wal);
    fs::remove_dir_all(parent).expect("remove");
}

/// Large files bypass the page cache, which works only for whole blocks.
#[test]
fn a_snapshot_continues_in_the_middle_of_a_block() {
    let parent = create("snapshot");
    init(&parent).expect("init");
    let (wal, _) = open(&parent).expect("open");
    let last = LogPosition { term: Term(1), index: Index(9) };
    let snapshot = quorate_core::Snapshot { last, membership: None };
    let data: Vec<u8> = (0..2_500_001_u32).map(|number| (number % 251) as u8).collect();
    let (files, ends) = (wal.snapshot_files(), [5, 131_072, 1_400_007, 2_400_000]);
    for (offset, end) in [0].into_iter().chain(ends).zip(ends) {
        let broken_off = files.save(&snapshot, offset as u64, &mut |out| {
            out.write_all(&data[offset..end])?;
            Err(ErrorKind::ConnectionAborted.into())
        });
        assert_eq!(broken_off.map_err(|error| error.kind()), Err(ErrorKind::ConnectionAborted));
        assert_eq!(files.part(last).expect("a part").length, end as u64);
    }
    let rest = &data[ends[3]..];
    files.save(&snapshot, ends[3] as u64, &mut |out| out.write_all(rest)).expect("complete");
    let mut read = Vec::new();
    let mut saved = files.open(last, Part::default()).expect("saved");
    saved.data.read_to_end(&mut read).expect("undamaged");
    assert!(read == data);
    drop(wal);
    fs::remove_dir_all(parent).expect("remove");
}

#[test]
fn only_the_owner_has_access() {
    let parent = create("permissions");
    let directory = parent.join("n1");
    init(&directory).expect("init");
    let history = History::random(2, 20, 700);
    let (mut wal, _) = open(&directory).expect("open");
    history.batches.iter().for_each(|batch| wal.append(batch).expect("append"));
    let mode = |path: &Path| fs::metadata(path).expect("there").permissions().mode() & 0o777;
    assert_eq!(mode(&directory), 0o700);
    let files: Vec<PathBuf> =
        fs::read_dir(&directory).expect("list").map(|entry| entry.expect("entry").path()).collect();
    assert!(files.len() > 3, "{files:?}");
    for file in files {
        assert_eq!(mode(&file), 0o600, "{}", file.display());
    }
    drop(wal);
    fs::remove_dir_all(parent).expect("remove");
}

#[test]
fn second_process_cannot_open_the_log() {
    let parent = create("lock");
    init(&parent).expect("init in an existing directory");
    let first = open(&parent).expect("open");
    let error = open(&parent).err().expect("locked");
    assert!(matches!(error, WalError::Locked { .. }), "{error}");
    let expected = format!("{}: in use by another process", parent.display());
    assert!(error.to_string().starts_with(&expected), "{error}");
    drop(first);
    assert!(open(&parent).is_ok());
    fs::remove_dir_all(parent).expect("remove");
}

/// A new process shares all open files of its parent until its program starts.
#[test]
fn closed_log_can_be_opened_while_another_thread_starts_programs() {
    let parent = create("children");
    init(&parent).expect("init in an existing directory");
    let start = |_| assert!(std::process::Command::new("true").status().is_ok());
    let starter = std::thread::spawn(move || (0..300).for_each(start));
    while !starter.is_finished() {
        open(&parent).expect("the log is closed");
    }
    starter.join().expect("no panic");
    fs::remove_dir_all(parent).expect("remove");
}

#[test]
fn errors_of_the_operating_system_name_the_path() {
    let parent = create("refused");
    let file = parent.join("file");
    fs::write(&file, "no directory").expect("write");
    let error = init(&file).expect_err("a file is not a directory").to_string();
    assert!(error.contains("file: cannot create the directory: "), "{error}");
    let error = init(&file.join("b")).expect_err("a file has no entries").to_string();
    assert!(error.contains("file/b: cannot create the directory: "), "{error}");
    assert!(matches!(open(&parent.join("a")), Err(WalError::NotInitialised { .. })));
    fs::remove_dir_all(parent).expect("remove");
}

/// Returns the number of bytes that this thread reads from a disk during some work.
fn bytes_from_disk(work: impl FnOnce()) -> u64 {
    let total = || -> u64 {
        let counters = fs::read_to_string("/proc/thread-self/io").expect("I/O accounting");
        let count = counters.lines().find_map(|line| line.strip_prefix("read_bytes: "));
        count.expect("a counter").parse().expect("a number")
    };
    let before = total();
    work();
    total() - before
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "reads /proc")]
fn a_scrub_reads_the_batches_from_the_disk_and_leaves_the_zeros_cached() {
    const WRITTEN: u64 = 450_000;
    let options = Options { segment_bytes: 32 << 20 };
    let parent = create("page cache");
    let directory = parent.join("n1");
    init_started(RealFiles, &directory, &owner(), LOG, options).expect("init");
    let (mut wal, _) =
        Wal::<Command>::open(RealFiles, &directory, &owner(), options).expect("open");
    let command = vec![7; WRITTEN as usize];
    wal.append(&[write(0, vec![entry(1, &command)], 1, None)]).expect("append");

    let segment = directory.join("segment-00000001.wal");
    let read_segment = || {
        assert_eq!(fs::read(&segment).expect("read").len() as u64, options.segment_bytes);
    };
    read_segment();
    let mut scrubber = quorate_runtime::Storage::scrubber(&wal).expect("it has files");
    let day = Duration::from_secs(86_400);
    let scrubbed = bytes_from_disk(|| assert!(scrubber.step(day).is_none()));
    let evicted = bytes_from_disk(read_segment);

    // A file system may compress files or keep them in memory, so the bounds are relative to this.
    RealFiles.uncache(&segment);
    let whole = bytes_from_disk(read_segment);
    assert!(scrubbed >= whole * WRITTEN / options.segment_bytes, "{scrubbed} of {whole} bytes");
    assert!(evicted <= whole / 4, "{evicted} of {whole} bytes");
    fs::remove_dir_all(parent).expect("remove");
}
