//! The scrubber of an open log reports exactly the damage that the next start would meet.

use crate::common::{SimulatedWal, contents, entry, init, open, segment, with_contents, write};
use quorate_core::{Index, LogPosition, Snapshot, Term, Write};
use quorate_runtime::{Part, Problem, Scrub, SnapshotStore, Storage};
use quorate_wal::Files;
use quorate_wal::testing::{Fault, SimulatedFiles};
use std::io;
use std::time::Duration;

const DAY: Duration = Duration::from_secs(86_400);

/// Appends an entry of this size.
fn append(wal: &mut SimulatedWal, length: &mut u64, size: usize) {
    wal.append(&[write(*length, vec![entry(1, &vec![7; size])], 1, None)]).expect("room");
    *length += 1;
}

fn save_snapshot(wal: &mut SimulatedWal, index: u64, size: usize) {
    let snapshot =
        Snapshot { last: LogPosition { term: Term(1), index: Index(index) }, membership: None };
    let files = wal.snapshot_files();
    files.save(&snapshot, 0, &mut |out| out.write_all(&vec![9; size])).expect("room");
    wal.record_snapshot(&snapshot).expect("room");
    files.retain(&[snapshot.last]).expect("removable");
}

/// Returns whether a server would start with all entries.
fn would_start(files: &SimulatedFiles, length: u64) -> bool {
    let Ok((wal, recovered)) = open(&with_contents(&contents(files))) else { return false };
    let last = recovered.log.snapshot().last;
    let read =
        || io::copy(&mut wal.snapshot_files().open(last, Part::default())?.data, &mut io::sink());
    recovered.log.last_index() == Index(length) && (last.index == Index::ZERO || read().is_ok())
}

/// Completes the current pass, if there is one, and then a whole one.
fn pass(scrubber: &mut dyn Scrub, now: &mut Duration) -> Option<Problem> {
    let mut steps = || {
        *now += DAY;
        (0..40).map(|_| scrubber.step(*now)).last().flatten()
    };
    steps();
    steps()
}

#[test]
fn a_file_is_reported_if_and_only_if_the_next_start_would_miss_data() {
    let mut reports = 0;
    for seed in 0..300 {
        let (mut random, files) = (fastrand::Rng::with_seed(seed), SimulatedFiles::new());
        init(&files);
        let (mut wal, mut length, mut now) = (open(&files).expect("intact").0, 0, DAY);
        let mut scrubber = wal.scrubber().expect("it has files");
        for _ in 0..random.usize(1..16) {
            append(&mut wal, &mut length, random.usize(..3000));
            if random.u8(..5) == 0 {
                save_snapshot(&mut wal, length, random.usize(..2000));
            }
            now += DAY * random.u32(..2);
            assert_eq!(scrubber.step(now), None, "seed {seed}: the log has only changed");
        }
        // Without a seal, a start would trim a damaged last batch.
        wal.idle().expect("room");
        let all = contents(&files);
        let (path, mut bytes) = random
            .choice(all.iter().filter(|file| !file.1.is_empty()).collect::<Vec<_>>())
            .expect("files")
            .clone();
        let place = random.usize(..bytes.len());
        match random.u8(..8) {
            0 => bytes.truncate(place),
            1 => bytes[place..].iter_mut().take(600).for_each(|byte| *byte = 0),
            _ => bytes[place] ^= 1 << random.u8(..8),
        }
        files.set_content(&path, &bytes);
        let problem = pass(&mut *scrubber, &mut now);
        assert_eq!(
            problem.is_none(),
            would_start(&files, length),
            "seed {seed}: {path:?} at {place}: {problem:?}"
        );
        reports += usize::from(problem.is_some());
    }
    assert!((50..250).contains(&reports), "{reports}");
}

#[test]
fn a_missing_or_replaced_file_is_reported_at_the_next_step() {
    let files = SimulatedFiles::new();
    init(&files);
    let (mut wal, mut length) = (open(&files).expect("intact").0, 0);
    let mut scrubber = wal.scrubber().expect("it has files");
    let copy = files.content(&segment(1)).expect("a segment");
    append(&mut wal, &mut length, 10);
    let original = files.content(&segment(1)).expect("a segment");
    for (content, expected) in [(&copy, Some(Problem::FilesMissing)), (&original, None)] {
        files.set_content(&segment(1), content);
        assert_eq!(scrubber.step(Duration::ZERO), expected);
    }
    append(&mut wal, &mut length, 3000);
    files.remove(&segment(1)).expect("it exists");
    assert_eq!(scrubber.step(Duration::ZERO), Some(Problem::FilesMissing));
}

#[test]
fn a_log_without_any_subset_of_its_old_segments_heals_for_good() {
    const OLD_SEGMENTS: u64 = 5;
    for subset in 1..1 << OLD_SEGMENTS {
        let files = SimulatedFiles::new();
        init(&files);
        let mut wal = open(&files).expect("intact").0;
        let mut scrubber = wal.scrubber().expect("it has files");
        let mut length = 0;
        while files.content(&segment(OLD_SEGMENTS + 1)).is_none() {
            append(&mut wal, &mut length, 2000);
        }
        for number in (1..=OLD_SEGMENTS).filter(|number| subset & (1 << (number - 1)) != 0) {
            files.remove(&segment(number)).expect("it exists");
        }
        assert_eq!(scrubber.step(Duration::ZERO), Some(Problem::FilesMissing));

        // Each snapshot covers one more entry, until two have followed the last old segment.
        let last_snapshot = length + 2;
        for index in 1..=last_snapshot {
            append(&mut wal, &mut length, 2000);
            save_snapshot(&mut wal, index, 10);
            let is_healed = scrubber.step(Duration::ZERO).is_none();
            assert_eq!(would_start(&files, length), is_healed, "subset {subset:b}, index {index}");
        }
        assert!(would_start(&files, length), "subset {subset:b}");
    }
}

/// Releases up to 0.1.5 can record a follower's own snapshot after the newer one of its leader.
#[test]
fn the_record_of_an_older_snapshot_does_not_change_which_file_is_needed() {
    let [older, installed] = [2, 9].map(|index| Snapshot {
        last: LogPosition { term: Term(1), index: Index(index) },
        membership: None,
    });

    for is_restarted in [false, true] {
        let files = SimulatedFiles::new();
        init(&files);
        let mut wal = open(&files).expect("intact").0;
        let mut length = 0;
        (0..3).for_each(|_| append(&mut wal, &mut length, 2000));
        for snapshot in [&older, &installed] {
            wal.snapshot_files().save(snapshot, 0, &mut |out| out.write_all(b"a")).expect("room");
        }

        let install = Write { snapshot: Some(installed.clone()), ..write(0, Vec::new(), 1, None) };
        wal.append(&[install]).expect("room");
        wal.record_snapshot(&older).expect("room");
        if is_restarted {
            drop(wal);
            wal = open(&files).expect("the log still opens").0;
        }

        let mut scrubber = wal.scrubber().expect("it has files");
        wal.snapshot_files().retain(&[installed.last]).expect("removable");
        assert!(would_start(&files, 9));
        assert_eq!(scrubber.step(Duration::ZERO), None, "restarted: {is_restarted}");

        wal.snapshot_files().retain(&[]).expect("removable");
        assert!(!would_start(&files, 9));
        assert_eq!(scrubber.step(Duration::ZERO), Some(Problem::FilesMissing));
    }
}

#[test]
fn denied_access_is_neither_loss_nor_damage_and_ends_by_itself() {
    let files = SimulatedFiles::new();
    init(&files);
    let mut wal = open(&files).expect("intact").0;
    let mut scrubber = wal.scrubber().expect("it has files");
    append(&mut wal, &mut 0, 10);

    // The first calls of a pass list the directory, read the last batch, and read the segment.
    let mut now = Duration::ZERO;
    for call in 0..3 {
        now += DAY;
        files.fault_after(call, Fault::Fail(io::ErrorKind::PermissionDenied));
        assert_eq!(scrubber.step(now), Some(Problem::FilesInaccessible), "call {call}");
        assert_eq!(scrubber.step(now), None, "call {call}");
    }
}

#[test]
fn large_files_take_several_steps_and_a_snapshot_ends_the_problem() {
    let files = SimulatedFiles::for_long_runs();
    init(&files);
    let (mut wal, mut length) = (open(&files).expect("intact").0, 0);
    let (mut scrubber, mut now) = (wal.scrubber().expect("it has files"), Duration::ZERO);
    append(&mut wal, &mut length, 10);
    save_snapshot(&mut wal, length, 2 << 20);
    append(&mut wal, &mut length, 5 << 19);
    assert_eq!(pass(&mut *scrubber, &mut now), None);
    let mut bytes = files.content(&segment(2)).expect("a segment");
    bytes[2 << 20] ^= 1;
    files.set_content(&segment(2), &bytes);
    assert_eq!(scrubber.step(now + DAY / 2), None, "no pass is due");
    let steps = [(); 3].map(|()| scrubber.step(now + DAY));
    assert_eq!(steps, [None, None, Some(Problem::of_segment(2))]);
    append(&mut wal, &mut length, 10);
    save_snapshot(&mut wal, length, 10);
    assert_eq!(scrubber.step(now + DAY), None);
}
