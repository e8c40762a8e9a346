//! Reading a log that release 833d06f wrote. `tests/compatibility` migrates whole directories.

use crate::common::{Command, contents, directory, entry, open, segment, server, with_contents};
use quorate_core::{Entry, Payload, Term};
use quorate_wal::{Format1Log, WalError, inspect};

/// One segment with a batch in each sector: a seal, a vote, two writes, an overwrite, and a seal.
const GOLDEN: &[u8] = include_bytes!("golden/format_1.wal");
const TWO_WRITES: usize = 3 * 512;
const OVERWRITE: usize = 4 * 512;
const SEAL: usize = 5 * 512;

/// Reads some segments, and checks that no file changes.
fn read(segments: &[(u64, &[u8])]) -> Result<Format1Log<Command>, WalError> {
    let named = segments.iter().map(|(number, bytes)| (segment(*number), bytes.to_vec()));
    let files = with_contents(&named.collect::<Vec<_>>());
    let before = contents(&files);
    let read = Format1Log::read(files.clone(), &directory());
    assert!(contents(&files) == before, "a file has changed");
    read
}

fn no_op() -> Entry<Command> {
    Entry { term: Term(1), payload: Payload::NoOp }
}

fn before_the_overwrite() -> Vec<Entry<Command>> {
    vec![no_op(), entry(1, b"set x 1"), entry(1, &[0xff; 300])]
}

#[test]
fn all_writes_are_replayed() {
    let read = read(&[(1, GOLDEN)]).expect("readable");
    assert_eq!(*read.log.entries(), [no_op(), entry(300, b"")]);
    assert_eq!(read.candidates, [server(1)].into());
    assert!(read.damage.is_none(), "{:?}", read.damage);
}

#[test]
fn torn_write_is_left_out_and_is_no_damage() {
    // The header of this batch has 32 bytes, and its content fewer.
    for offset in OVERWRITE..OVERWRITE + 36 {
        let mut bytes = GOLDEN.to_vec();
        bytes[SEAL..].fill(0);
        bytes[offset] ^= 1;
        let read = read(&[(1, &bytes)]).expect("readable");
        assert_eq!(*read.log.entries(), before_the_overwrite(), "{offset}");
        assert!(read.damage.is_none(), "{offset}: {:?}", read.damage);
    }
}

#[test]
fn no_changed_byte_silently_changes_the_entries() {
    let mut noticed = 0;
    for offset in 0..SEAL + 512 {
        let mut bytes = GOLDEN.to_vec();
        bytes[offset] ^= 0x40;
        match read(&[(1, &bytes)]) {
            Ok(read) if read.damage.is_none() => {
                assert_eq!(*read.log.entries(), [no_op(), entry(300, b"")], "{offset}");
            }
            _ => noticed += 1,
        }
    }
    assert!(noticed > 52 + 4 * 32 + 300, "only {noticed} bytes have a checksum");
}

#[test]
fn entries_end_before_the_damage() {
    for (batch, entries) in [(OVERWRITE, before_the_overwrite()), (TWO_WRITES, Vec::new())] {
        let mut bytes = GOLDEN.to_vec();
        bytes[batch + 33] ^= 1;
        let read = read(&[(1, &bytes)]).expect("readable");
        assert_eq!(*read.log.entries(), entries);
        let damage = read.damage.expect("damage").fault();
        assert!(damage.contains(&format!("offset {batch}: no intact batch")), "{damage}");
    }
}

#[test]
fn missing_short_and_misnamed_segments_are_noticed() {
    let fault = |segments: &[(u64, &[u8])]| {
        read(segments).map_or_else(Some, |read| read.damage).expect("a fault").fault()
    };
    let mut blank = GOLDEN.to_vec();
    blank[512..].fill(0);
    for (fault, expected) in [
        (fault(&[(2, GOLDEN)]), "segment-00000001.wal: missing"),
        (fault(&[(1, GOLDEN), (3, GOLDEN)]), "segment-00000002.wal: missing"),
        (fault(&[(1, GOLDEN), (2, GOLDEN)]), "segment 1; expected segment 2"),
        (fault(&[(1, &GOLDEN[..4096])]), "4096 bytes; expected 8192 bytes"),
        (fault(&[(1, &blank)]), "expected batch 1"),
    ] {
        assert!(fault.contains(expected), "{fault}");
    }
}

#[test]
fn refusal_names_the_format_and_the_migration() {
    let files = with_contents(&[(segment(1), GOLDEN.to_vec())]);
    let error = open(&files).err().expect("another format").to_string();
    assert!(error.contains("log format 1; expected log format 2; an earlier release"), "{error}");
    assert!(error.contains("`quorate restore OLD-DIR..."), "{error}");

    let mut text = Vec::new();
    inspect::<Command, _>(files, &directory(), &|_| String::new(), &mut text).expect("written");
    let expected = format!("segment-00000001.wal: 8192 bytes, log format 1\nREFUSED: {error}\n");
    assert_eq!(String::from_utf8_lossy(&text), expected);
}
