//! The replies to a pipeline do not depend on where a command is split, for gaps of less than a
//! request timeout.

use crate::common::{encode, has_prefix};
use crate::threadless::{Pipe, SECOND, Threadless, encode_all};
use quorate_kv::resp::Value;
use quorate_runtime::Budget;
use std::time::Duration;

/// A time between the wait for memory and the request timeout.
const GAP: Duration = Duration::from_secs(3);

/// A write in a session that does not exist.
const FAILING_WRITE: &str = "ONCE 999999 1 0 INCR k";

/// Each leaves its connection in the usual mode. `$ID` stands for the arguments of `ONCE`.
const PIPELINES: [&str; 5] = [
    "SET k 5; GET k; PING; INCR k",
    "MULTI; INCR k; EXEC; GET k",
    "MULTI; INCR k; ONCE $ID EXEC; INCR k",
    "MULTI; INCR k; DISCARD; INCR k",
    "READONLY; GET k; READWRITE; INCR k",
];

#[derive(Clone, Copy, PartialEq)]
enum Condition {
    FreeMemory,
    FullShare,
    FailedWrite,
}

/// Leaves no memory for any request. Returns the stalled upload that has the turn of the share.
fn fill_share(single: &mut Threadless) -> Pipe {
    single.server.set_budget(Budget { requests: 1, ..Budget::of(1 << 30, None) });
    let upload = single.connect();
    upload.send(&encode(&format!("SET upload {}", "x".repeat(20_000)))[..10_000]);
    single.settle();
    assert!(single.server.client_memory().0.is_turn_taken());
    upload
}

fn free_share(single: &mut Threadless, upload: &Pipe) {
    single.server.set_budget(Budget::of(1 << 30, None));
    upload.end();
    single.settle();
}

/// Sends a pipeline in two pieces. Returns its replies, and then that to a later `GET`.
fn deliver(single: &mut Threadless, condition: Condition, lines: &str, split: usize) -> Vec<Value> {
    let client = single.connect();
    assert_eq!(single.ask(&client, "SET k 0"), [Value::OK]);
    let upload = (condition == Condition::FullShare).then(|| fill_share(single));

    let bytes = encode_all(lines);
    for piece in [&bytes[..split], &bytes[split..]] {
        client.send(piece);
        single.pass(GAP);
    }
    let mut replies = client.replies();
    assert_eq!(replies.len(), lines.split("; ").count(), "{lines}, split at {split}");

    if let Some(upload) = upload {
        free_share(single, &upload);
    }
    replies.extend(single.ask(&client, "GET k"));
    let info = single.ask(&client, "CLIENT INFO");
    let is_usual = match &info[..] {
        [Value::Bulk(text)] => String::from_utf8_lossy(text).contains(" flags=N "),
        _ => false,
    };
    assert!(is_usual, "{lines}, split at {split}: {info:?}");
    client.end();
    replies
}

/// Compares each pipeline with its splits at each byte inside a command.
fn check_all_splits(condition: Condition) {
    let mut single = Threadless::start();
    let client = single.connect();
    let [Value::Integer(session)] = single.ask(&client, "SESSION")[..] else {
        panic!("no session")
    };

    // All numbers have five digits, so a pipeline keeps its length.
    let mut number = 10_000;
    let mut instantiate = |pipeline: &str| {
        number += 1;
        let lines = pipeline.replace("$ID", &format!("{session} {number} 0"));
        match condition {
            Condition::FailedWrite => format!("{FAILING_WRITE}; {lines}"),
            Condition::FreeMemory | Condition::FullShare => lines,
        }
    };

    for pipeline in PIPELINES {
        let lines = instantiate(pipeline);
        let whole = deliver(&mut single, condition, &lines, 0);
        let is_refused = condition != Condition::FreeMemory;
        assert_eq!(
            whole.iter().any(|reply| has_prefix(reply, "TRYAGAIN")),
            is_refused,
            "{whole:?}"
        );
        assert_eq!(whole.last() == Some(&Value::bulk("0")), is_refused, "{whole:?}");

        let mut start = 0;
        for command in lines.split("; ") {
            let end = start + encode(command).len();
            for split in start + 1..end {
                let replies = deliver(&mut single, condition, &instantiate(pipeline), split);
                assert_eq!(replies, whole, "{lines}, split at {split} in {command}");
            }
            start = end;
        }
    }
}

#[test]
fn a_split_changes_no_reply_with_free_memory() {
    check_all_splits(Condition::FreeMemory);
}

#[test]
fn a_split_changes_no_reply_with_a_full_share() {
    check_all_splits(Condition::FullShare);
}

#[test]
fn a_split_changes_no_reply_behind_a_failed_write() {
    check_all_splits(Condition::FailedWrite);
}

#[test]
fn no_write_runs_behind_a_refused_upload_however_long_that_takes() {
    let mut single = Threadless::start();
    let client = single.connect();
    assert_eq!(single.ask(&client, "MSET old copy current old"), [Value::OK]);
    let bytes = encode_all(&format!("SET new {}; SET current new; DEL old", "x".repeat(950_000)));

    let upload = fill_share(&mut single);
    client.send(&bytes[..100_000]);
    single.pass(GAP);
    free_share(&mut single, &upload);
    for piece in bytes[100_000..].chunks(100_000) {
        client.send(piece);
        single.pass(SECOND);
    }

    let replies = client.replies();
    assert_eq!(replies.iter().filter(|reply| has_prefix(reply, "TRYAGAIN")).count(), 3);
    let values = single.ask(&client, "GET new; GET current; GET old");
    assert_eq!(values, [Value::Null, Value::bulk("old"), Value::bulk("copy")]);
}

#[test]
fn a_refused_exec_ends_its_transaction_wherever_a_read_of_the_server_ends() {
    let mut single = Threadless::start();
    // With a full share, the server reads 1 KiB at a time.
    for length in 960..990 {
        let lines = format!("MULTI; SET k {}; EXEC", "x".repeat(length));
        let replies = deliver(&mut single, Condition::FullShare, &lines, 0);
        assert!(matches!(replies[2], Value::Error(_)), "{length}: {replies:?}");
        assert_eq!(replies[3], Value::bulk("0"), "{length}");
    }
}

#[test]
fn a_connection_that_is_always_within_a_command_recovers_after_a_request_timeout() {
    let mut single = Threadless::start();
    let client = single.connect();
    let increment = encode("INCR k");
    client.send(&encode(FAILING_WRITE));
    for _ in 0..7 {
        client.send(&increment[..10]);
        single.pass(SECOND);
        client.send(&increment[10..]);
    }
    single.settle();

    let replies = client.replies();
    assert!(replies[1..5].iter().all(|reply| has_prefix(reply, "TRYAGAIN")), "{replies:?}");
    assert!(matches!(replies[6..], [Value::Integer(_), Value::Integer(_)]), "{replies:?}");
}
