//! Pins the bytes that logs, snapshots and other servers hold.

use super::*;
use crate::Transaction;
use crate::log::extension::{Guard, Marks, Step, StepReply};

fn transaction() -> Transaction {
    Transaction { watched: vec![(300, 7)], steps: vec![Step::Type("k".into())] }
}

#[track_caller]
fn assert_write(extension: Extension, version: u16, content: &[u8]) {
    let key = "\x02\x01\0\0\0\0\0\0".into();
    let command = Command::Append { key, value: content.into(), max_length: 0 };
    assert_eq!(extension.at(258), command);
    assert_eq!((command.extension(), command.version()), (Some(extension), version));
}

#[track_caller]
fn assert_read(question: Question, content: &[u8]) {
    let query = Query::Scan { cursor: u64::MAX, pattern: Some(content.into()), count: 0 };
    assert_eq!(query.open().as_ref(), Some(&question));
    assert_eq!(query.is_last_index(), question == Question::LastIndex);
    assert_eq!(Query::from(question), query);
}

#[track_caller]
fn assert_answer(answer: Answer, content: &[u8]) {
    let reply = Reply::Scanned { cursor: u64::MAX, keys: vec![content.into()] };
    assert_eq!(reply.open().as_ref(), Some(&answer));
    assert_eq!(Reply::from(answer), reply);
}

#[test]
fn the_bytes_of_version_2_are_stable() {
    assert_write(Extension::Transaction(transaction()), 2, b"\0\x01\xac\x02\x07\x01\x02\x01k");
    assert_write(Extension::Flush, 2, b"\x01");
    assert_write(Extension::ResetTime, 2, b"\x02");
    assert_write(Extension::TrackChanges, 2, b"\x03");
    assert_read(Question::Type("k".into()), b"\0\x01k");
    assert_read(Question::Watch(vec!["k".into()]), b"\x01\x01\x01k");
    assert_read(Question::Transaction(transaction()), b"\x02\x01\xac\x02\x07\x01\x02\x01k");
    assert_read(Question::LastIndex, b"\x03");
    assert_answer(Answer::Single(StepReply::Encoded("+".into())), b"\0\x01\x01+");
    assert_answer(Answer::Watched(vec![300], 7), b"\x01\x01\xac\x02\x07");
    assert_answer(Answer::Executed(vec![StepReply::Plain(Reply::Nothing)]), b"\x02\x01\0\x01");
    assert_answer(Answer::Aborted, b"\x03");
    assert_answer(Answer::TooLarge, b"\x04");
    assert_answer(Answer::OldVersion, b"\x05");
    assert_answer(Answer::TooCostly, b"\x06");
}

#[test]
fn the_bytes_of_version_3_are_stable() {
    let keys = || {
        vec![
            (Guard::Key { key: "w".into(), existed: true }, 9),
            (Guard::Hash { hash: *b"abcdefgh", existed: false, living: 2 }, 9),
            (Guard::Store { living: 4 }, 9),
        ]
    };
    let guards = b"\x03\0\x01w\x01\x09\x01abcdefgh\0\x02\x09\x02\x04\x09";
    let guarded = |kind: u8| [&[kind][..], &guards[..], &encode(&transaction())[..]].concat();
    assert_write(Extension::TrackKeys, 3, b"\x04");
    assert_write(transaction().into_write(keys()), 3, &guarded(5));
    assert_write(Extension::Refusal("no".into()), 3, b"\x06\x02no");
    assert_read(transaction().into_read(keys()), &guarded(4));
    let marks = Marks { since: 9, living: 4, keys: vec![(false, 2)] };
    assert_answer(Answer::Marks(marks), b"\x07\x09\x04\x01\0\x02");
}

#[test]
fn a_stamp_has_one_time_or_two() {
    let prepared = |stamp| {
        let mut command = Extension::Flush.at(9);
        command.prepare(stamp);
        command
    };
    let stamp = Stamp { earliest: 1, latest: 3 };
    assert_eq!(prepared(Stamp::at(1)), Extension::Flush.at(1));
    let key = "\x01\0\0\0\0\0\0\0\x03\0\0\0\0\0\0\0".into();
    let flush = Command::Append { key, value: "\x01".into(), max_length: 0 };
    assert_eq!(prepared(stamp), flush);
    assert_eq!(
        (flush.extension().zip(flush.stamp()), flush.version()),
        (Some((Extension::Flush, stamp)), 3)
    );
}
