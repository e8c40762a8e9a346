//! Damaged files. A damaged log is refused, unless the damage looks like a torn write. It then
//! opens with a prefix of the acknowledged batches, and never with other content.

use crate::common::{
    Command, History, LOG, SMALL, Snapshot, contents, directory, entry, init, open, owner, segment,
    with_contents, write,
};
use quorate_wal::testing::SimulatedFiles;
use quorate_wal::{Wal, WalError};
use std::path::PathBuf;

/// Returns a history that fills three segments.
fn history() -> History {
    let long = vec![3; 900];
    let one = |keep, term, command: &[u8]| write(keep, vec![entry(term, command)], term, Some(1));
    let mut batches = vec![
        vec![write(0, vec![], 1, Some(1))],
        vec![one(0, 1, b"a"), one(1, 1, b"b")],
        vec![one(2, 1, &long)],
        vec![one(1, 2, b"c")],
    ];
    batches.extend((2..5).map(|keep| vec![one(keep, 2, &long)]));
    batches.push(vec![one(4, 3, b"last")]);
    History::of(batches)
}

/// Returns the files of that history, with or without a seal.
fn files(is_sealed: bool) -> SimulatedFiles {
    let files = SimulatedFiles::new();
    init(&files);
    let (mut wal, _) = open(&files).expect("open");
    let history = history();
    for batch in &history.batches {
        wal.append(batch).expect("append");
    }
    if is_sealed {
        wal.idle().expect("idle");
    }
    drop(wal);
    assert!(files.content(&segment(3)).is_some() && files.content(&segment(4)).is_none());
    files
}

/// Returns the segments of a log.
fn segments(files: &SimulatedFiles) -> Vec<(PathBuf, Vec<u8>)> {
    contents(files)
        .into_iter()
        .filter(|(path, _)| path.extension() == Some("wal".as_ref()))
        .collect()
}

/// Opens the log with one changed file, and returns its content.
fn open_with(
    all: &[(PathBuf, Vec<u8>)],
    file: usize,
    content: Vec<u8>,
) -> Result<Snapshot, WalError> {
    let mut changed = all.to_vec();
    changed[file].1 = content;
    let files = with_contents(&changed);
    match open(&files) {
        Ok((wal, recovered)) => {
            drop(wal);
            let state = Snapshot::of(&recovered);
            // Another restart finds the same content.
            let (_, again) = open(&files).expect("a recovered log opens");
            assert_eq!(Snapshot::of(&again), state);
            assert_eq!(again.notes.trimmed, None);
            Ok(state)
        }
        Err(error) => {
            let now = segments(&files);
            assert!(now.iter().zip(&changed).all(|(a, b)| a == b), "a refused log was touched");
            Err(error)
        }
    }
}

/// Returns the offset of the last batch with writes in the last segment.
fn last_batch(all: &[(PathBuf, Vec<u8>)], is_sealed: bool) -> usize {
    let content = &all[2].1;
    let end = content.len() - content.iter().rev().take_while(|byte| **byte == 0).count();
    let end = end.next_multiple_of(512);
    if is_sealed { end - 1024 } else { end - 512 }
}

#[test]
fn segment_with_a_wrong_length_is_refused() {
    let files = files(true);
    let all = segments(&files);
    for (file, (path, content)) in all.iter().enumerate() {
        for length in 0..content.len() {
            let error = open_with(&all, file, content[..length].to_vec()).expect_err("too short");
            let WalError::Corrupt { file, offset, .. } = &error else { panic!("{error}") };
            assert!(file == path && *offset <= length as u64, "{error}");
        }
        for more in [1, 512, 4096] {
            let longer = [&content[..], &vec![0; more]].concat();
            assert!(matches!(open_with(&all, file, longer), Err(WalError::Corrupt { .. })));
        }
    }
}

#[test]
fn tail_of_zeros_is_a_torn_write_only_in_the_last_batch() {
    let history = history();
    let full = history.states.last().expect("a state");
    let before = &history.states[history.states.len() - 2];
    for is_sealed in [false, true] {
        let all = segments(&files(is_sealed));
        let begin = last_batch(&all, is_sealed);
        let end_of_content =
            begin + 512 - all[2].1[..begin + 512].iter().rev().take_while(|b| **b == 0).count();
        for byte in 0..4096 {
            let mut content = all[2].1.clone();
            content[byte..].fill(0);
            let result = open_with(&all, 2, content);
            if byte >= end_of_content {
                assert_eq!(result.expect("at most the seal is damaged"), *full, "{byte}");
            } else if byte >= begin {
                assert_eq!(result.expect("torn"), *before, "{is_sealed} {byte}");
            } else if let Ok(state) = result {
                // After a crash, this would mean that the disk lied about a sync.
                assert!(history.position(&state).is_some(), "{byte}");
            }
        }
    }
}

#[test]
fn flipped_bit_in_a_sealed_log_is_harmless_or_refused() {
    let history = history();
    let full = history.states.last().expect("a state");
    let all = segments(&files(true));
    let (mut harmless, mut refused) = (0, 0);
    for (file, (path, content)) in all.iter().enumerate() {
        for bit in 0..content.len() * 8 {
            let mut content = content.clone();
            content[bit / 8] ^= 1 << (bit % 8);
            match open_with(&all, file, content) {
                Ok(state) => {
                    assert_eq!(state, *full, "{} bit {bit}", path.display());
                    harmless += 1;
                }
                Err(WalError::Format { file, .. }) => {
                    assert!(file == *path && (64..96).contains(&bit));
                    refused += 1;
                }
                Err(error) => {
                    let WalError::Corrupt { file, offset, .. } = &error else { panic!("{error}") };
                    let byte = bit as u64 / 8;
                    assert!(file == path && *offset <= byte, "{error}; flipped byte {byte}");
                    refused += 1;
                }
            }
        }
    }
    // The log does not read the zeros between and after batches.
    assert!(harmless > 10_000 && refused > 30_000, "{harmless} harmless, {refused} refused");
}

#[test]
fn flipped_bit_in_an_unsealed_last_batch_looks_like_a_torn_write() {
    let history = history();
    let full = history.states.last().expect("a state");
    let before = &history.states[history.states.len() - 2];
    let all = segments(&files(false));
    let begin = last_batch(&all, false);
    let mut trimmed = 0;
    for bit in 0..4096 * 8 {
        let mut content = all[2].1.clone();
        content[bit / 8] ^= 1 << (bit % 8);
        if let Ok(state) = open_with(&all, 2, content) {
            let is_in_last = (begin..begin + 512).contains(&(bit / 8));
            assert!(state == *full || (is_in_last && state == *before), "bit {bit}");
            trimmed += usize::from(state == *before);
        }
    }
    assert!(trimmed > 32 * 8, "{trimmed}");
}

#[test]
fn opening_a_log_replaces_a_torn_tail_with_zeros() {
    let files = SimulatedFiles::new();
    init(&files);
    let (mut wal, _) = open(&files).expect("open");
    wal.append(&[write(0, vec![entry(1, &[3; 1800])], 1, None)]).expect("append");
    drop(wal);
    let content = files.content(&segment(1)).expect("written");
    let begin = 1536;
    assert!(content[begin..].starts_with(b"QBAT") && content[begin + 1536] != 0);
    // Each of the four sectors is lost once.
    for lost in (begin..begin + 2048).step_by(512) {
        let mut torn = content.clone();
        torn[lost..lost + 512].fill(0);
        files.set_content(&segment(1), &torn);
        let (wal, recovered) = open(&files).expect("torn");
        assert_eq!(recovered.notes.trimmed.expect("trimmed").offset, begin as u64);
        drop(wal);
        let left = files.content(&segment(1)).expect("written");
        assert!(
            left[begin + 512..].iter().all(|byte| *byte == 0),
            "a part of the torn write remains"
        );
    }
}

#[test]
fn damage_in_the_middle_is_refused_and_never_truncated() {
    let all = segments(&files(true));
    let (first, second) = (&all[0].1, &all[1].1);
    // Damage to the header, the content, or all of batch 2 in the first segment.
    for damage in [1024..1056, 1056..1100, 1024..1536] {
        let mut content = first.clone();
        content[damage].fill(0xa5);
        let error = open_with(&all, 0, content).expect_err("corrupt");
        let text = error.to_string();
        assert!(text.contains("segment-00000001.wal: offset 1024: no sound batch, but batch "));
        assert!(text.contains("expected batch 2, which was durable"), "{text}");
        assert!(text.contains("quorate log DIR"), "{text}");
    }
    // The first batch of a segment, and then all batches of the first one.
    let mut content = second.clone();
    content[512..1024].fill(0);
    let error = open_with(&all, 1, content).expect_err("corrupt").to_string();
    assert!(error.contains("segment-00000002.wal: offset 512: no sound batch"), "{error}");
    let mut content = first.clone();
    content[512..].fill(0);
    assert!(matches!(open_with(&all, 0, content), Err(WalError::Corrupt { offset: 512, .. })));
}

#[test]
fn damaged_batch_still_proves_the_batches_before() {
    // All contents in the last segment are damaged. The headers are intact, and each proves that
    // the previous batch was durable.
    let all = segments(&files(false));
    let mut content = all[2].1.clone();
    for header in (512..4096).step_by(512) {
        if content[header..].starts_with(b"QBAT") {
            content[header + 32..header + 40].fill(0xa5);
        }
    }
    let error = open_with(&all, 2, content).expect_err("corrupt").to_string();
    assert!(error.contains("segment-00000003.wal: offset 512: no sound batch"), "{error}");
}

#[test]
fn log_without_its_beginning_is_refused() {
    let files = SimulatedFiles::new();
    Wal::<Command, _>::init(files.clone(), &directory(), &owner(), LOG, SMALL).expect("init");
    let all = segments(&files);
    for bit in 0..28 * 8 {
        let mut content = all[0].1.clone();
        content[512 + bit / 8] ^= 1 << (bit % 8);
        let error = open_with(&all, 0, content).expect_err("corrupt").to_string();
        assert!(error.contains("offset 512: no batch; expected batch 1"), "{error}");
    }
}

#[test]
fn misplaced_sector_is_harmless_or_refused() {
    let history = history();
    let full = history.states.last().expect("a state");
    let all = segments(&files(true));
    let (mut harmless, mut refused) = (0, 0);
    for (file, (_, content)) in all.iter().enumerate() {
        for to in (0..4096).step_by(512) {
            for (_, source) in &all {
                for from in (0..4096).step_by(512) {
                    let mut content = content.clone();
                    content[to..to + 512].copy_from_slice(&source[from..from + 512]);
                    match open_with(&all, file, content) {
                        Ok(state) => {
                            assert_eq!(state, *full, "{from} to {to} of segment {}", file + 1);
                            harmless += 1;
                        }
                        Err(_) => refused += 1,
                    }
                }
            }
        }
    }
    assert!(harmless > 24 && refused > 100, "{harmless} harmless, {refused} refused");
}

#[test]
fn copy_of_a_segment_in_a_command_is_not_recovered() {
    let inner = files(true);
    let copy = inner.content(&segment(2)).expect("written");
    // With one of these shifts, the sectors of the copy are aligned.
    for shift in 0..512 {
        let command = [&vec![0; shift], &copy[..]].concat();
        let files = SimulatedFiles::new();
        init(&files);
        let (mut wal, _) = open(&files).expect("open");
        wal.append(&[write(0, vec![], 1, None)]).expect("append");
        wal.append(&[write(0, vec![entry(1, &command)], 1, None)]).expect("append");
        drop(wal);
        // The write is torn: only its first sector is lost.
        let mut content = files.content(&segment(2)).expect("a segment of its own");
        content[1024..1536].fill(0);
        files.set_content(&segment(2), &content);
        let (_, recovered) = open(&files).expect("torn");
        let trimmed = recovered.notes.trimmed.expect("trimmed");
        assert_eq!((trimmed.file, trimmed.offset), (segment(2), 1024), "shift {shift}");
        assert!(recovered.log.entries().is_empty());
    }
}

#[test]
fn garbage_is_refused() {
    let mut random = fastrand::Rng::with_seed(1);
    let all = segments(&files(true));
    for round in 0..300 {
        let length = [0, 1, 511, 512, 4096, 5000][round % 6];
        let garbage: Vec<u8> = std::iter::repeat_with(|| random.u8(..)).take(length).collect();
        for file in 0..3 {
            assert!(open_with(&all, file, garbage.clone()).is_err());
        }
    }
}
