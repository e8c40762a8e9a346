//! The inspection of intact and damaged logs.

use crate::common::{
    self, Command, contents, directory, entry, init, open, segment, with_contents, write,
};
use quorate_core::{Entry, Index, LogPosition, Payload, Snapshot, Term, Write};
use quorate_wal::testing::{SimulatedFiles, alone};
use quorate_wal::{Verdict, WalError, inspect};

fn log() -> SimulatedFiles {
    let files = SimulatedFiles::new();
    init(&files);
    let (mut wal, _) = open(&files).expect("open");
    let no_op = Entry { term: Term(1), payload: Payload::NoOp };
    wal.append(&[write(0, vec![], 1, Some(2))]).expect("append");
    wal.append(&[
        write(0, vec![no_op, entry(1, b"ab")], 1, Some(2)),
        write(1, vec![entry(2, &[1; 1000])], 3, None),
    ])
    .expect("append");
    wal.append(&[write(2, vec![entry(3, &[1; 400])], 3, Some(1))]).expect("append");
    files
}

/// Returns the output and the verdict. Checks that the log is unchanged.
fn printed(files: &SimulatedFiles) -> (String, Verdict) {
    let before = contents(files);
    let mut out = Vec::new();
    let show = |command: &Command| format!("{} bytes", command.len());
    let verdict = inspect(files.clone(), &directory(), &show, &mut out)
        .expect("writing to a vector succeeds");
    assert_eq!(contents(files), before, "the inspection changed the log");
    let text = String::from_utf8(out).expect("text");
    assert!(text.ends_with(&format!("{verdict}\n")), "{text}");
    (text, verdict)
}

#[test]
fn intact_log_is_printed_completely() {
    let (text, verdict) = printed(&log());
    let expected = "\
segment-00000001.wal: 4096 bytes, log 00000000000000000123456789abcdef of server n1 of cluster orders
         512 batch 1: 19 bytes
             founder n1, log 00000000000000000123456789abcdef, peers \"\", clients \"\", http -
        1024 batch 2: 5 bytes
             started
        1536 batch 3: 10 bytes
             keep 0, term 1, vote n2, add []
        2048 batch 4: 1030 bytes
             keep 0, term 1, vote n2, add [1:noop, 1:2 bytes]
             keep 1, term 3, vote -, add [2:1000 bytes]
        3584 batch 5: closes the segment
segment-00000002.wal: 4096 bytes, log 00000000000000000123456789abcdef of server n1 of cluster orders
         512 batch 6: 24 bytes
             base: founders n1, started, term 3, vote -, 2 entries
        1024 batch 7: 414 bytes
             keep 2, term 3, vote n1, add [3:400 bytes]
sound: 7 batches, the last one not sealed: damage to it would look like a torn write
";
    assert_eq!(text, expected);
    assert!(matches!(verdict, Verdict::Sound { batches: 7, is_sealed: false }));
}

#[test]
fn changes_of_the_servers_are_printed() {
    let files = SimulatedFiles::new();
    init(&files);
    let (mut wal, _) = open(&files).expect("open");
    let founders = alone(common::server(1), common::LOG);
    let mut next = founders.membership().expect("few servers");
    next.configuration = next.configuration.with_learner(common::server(4)).expect("few servers");
    let payload = Payload::Membership(Box::new(next));
    wal.append(&[write(0, vec![Entry { term: Term(1), payload }], 1, Some(1))]).expect("append");
    let (text, _) = printed(&files);
    let expected = "add [1:servers n1, learner n4, version 1]
             server n1, log 00000000000000000123456789abcdef, peers \"\", clients \"\", http -
";
    assert!(text.contains(expected), "{text}");
}

#[test]
fn snapshots_are_printed() {
    let files = SimulatedFiles::new();
    init(&files);
    let (mut wal, _) = open(&files).expect("open");
    let last = |index| LogPosition { term: Term(1), index: Index(index) };
    let membership = alone(common::server(1), common::LOG).membership().expect("few servers");
    let entries = (0..3).map(|_| entry(1, b"ab")).collect();
    wal.append(&[write(0, entries, 1, None)]).expect("append");
    wal.record_snapshot(&Snapshot { last: last(2), membership: None }).expect("recorded");
    // The leader's snapshot replaces the log, and the same write continues it.
    let membership = Some((Index(1), Box::new(membership)));
    let snapshot = Some(Snapshot { last: last(9), membership });
    let installed = Write { snapshot, ..write(0, vec![entry(1, b"c")], 1, None) };
    wal.append(&[installed]).expect("append");
    let (text, verdict) = printed(&files);
    for expected in [
        "\n             snapshot up to 2@1; the log ends at index 3\n",
        "\n             snapshot up to 9@1, servers n1 since index 1; the log ends at index 9\n",
        "\n             keep 9, term 1, vote -, add [1:1 bytes]\n",
    ] {
        assert!(text.contains(expected), "{text}");
    }
    assert!(matches!(verdict, Verdict::Sound { .. }), "{verdict}");
}

#[test]
fn torn_write_differs_from_damage() {
    let all = contents(&log());
    let mut torn = all.clone();
    let second = torn.iter_mut().find(|(path, _)| *path == segment(2)).expect("there");
    second.1[1200..].fill(0);
    let (text, verdict) = printed(&with_contents(&torn));
    assert!(matches!(verdict, Verdict::Torn { batches: 6 }), "{text}");
    assert!(text.contains("batch 7: DAMAGED") && text.contains("will be trimmed"), "{text}");

    let mut damaged = all.clone();
    let first = damaged.iter_mut().find(|(path, _)| *path == segment(1)).expect("there");
    first.1[2100] ^= 1;
    let (text, verdict) = printed(&with_contents(&damaged));
    let Verdict::Refused(WalError::Corrupt { file, offset: 2048, .. }) = verdict else {
        panic!("{text}")
    };
    assert_eq!(file, segment(1));
    // The view also shows the batches after the damage.
    assert!(text.contains("batch 4: DAMAGED") && text.contains("[3:400 bytes]"), "{text}");
}

#[test]
fn log_without_its_last_segment_is_refused() {
    let mut rest = contents(&log());
    rest.retain(|(path, _)| *path != segment(2));
    let (text, verdict) = printed(&with_contents(&rest));
    let Verdict::Refused(WalError::MissingSegment { file, .. }) = verdict else { panic!("{text}") };
    assert_eq!(file, segment(2));
}

#[test]
fn verdict_matches_the_result_of_opening() {
    let mut random = fastrand::Rng::with_seed(1);
    let all = contents(&log());
    let mut kinds = [0; 3];
    for _ in 0..3000 {
        let mut damaged = all.clone();
        let chosen = segment(random.u64(1..3));
        let (_, file) = damaged.iter_mut().find(|(path, _)| *path == chosen).expect("a segment");
        let at = random.usize(0..3000);
        let end = (at + random.usize(1..200)).min(file.len());
        if random.u8(..) < 200 {
            file[at..end].iter_mut().for_each(|byte| *byte = random.u8(..));
        } else {
            file.truncate(at);
        }
        let files = with_contents(&damaged);
        let (text, verdict) = printed(&files);
        match (verdict, open(&files)) {
            (Verdict::Sound { batches, .. }, Ok((_, recovered))) => {
                let notes = recovered.notes;
                assert!(notes.batches == batches && notes.trimmed.is_none(), "{text}");
                kinds[0] += 1;
            }
            (Verdict::Torn { batches }, Ok((_, recovered))) => {
                let notes = recovered.notes;
                assert!(notes.batches == batches && notes.trimmed.is_some(), "{text}");
                kinds[1] += 1;
            }
            (Verdict::Refused(one), Err(other)) => {
                // A damaged header may hide the owner. The kind of error is still the same.
                assert_eq!(std::mem::discriminant(&one), std::mem::discriminant(&other), "{text}");
                kinds[2] += 1;
            }
            (verdict, opened) => panic!("{verdict}, but opened: {:?}\n{text}", opened.err()),
        }
    }
    assert!(kinds.iter().all(|count| *count > 50), "{kinds:?}");
}

#[test]
fn verdict_names_a_missing_log() {
    let (_, verdict) = printed(&with_contents(&[]));
    assert!(matches!(verdict, Verdict::Refused(WalError::NotInitialised { .. })), "{verdict}");
    let (text, verdict) = printed(&with_contents(&[(segment(2), vec![0; 4096])]));
    assert!(text.contains("segment-00000002.wal: 4096 bytes, DAMAGED"), "{text}");
    assert!(matches!(verdict, Verdict::Refused(WalError::Corrupt { .. })), "{verdict}");
}
