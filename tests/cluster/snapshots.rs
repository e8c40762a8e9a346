//! Snapshots keep the log short, and let a server catch up after a long outage.

use crate::harness::{HARNESS, LONG_REQUESTS};
use crate::observe::status;
use quorate_kv::resp::Value;
use quorate_support::{Client, Cluster, wait_until};
use std::path::PathBuf;
use std::time::{Duration, Instant};
use std::{fs, thread};

const KEYS: usize = 20;

fn value(number: usize) -> String {
    format!("{number:050000}")
}

/// Returns the last index in the snapshot with which the log of a server begins.
fn snapshot_index(cluster: &Cluster, index: usize) -> u64 {
    let status = status(cluster, index);
    assert!(status["snapshot"]["failure"].is_null(), "{status}");
    status["snapshot"]["last_index"].as_u64().expect("a number")
}

fn must_have_all_values(client: &mut Client, writes: usize) {
    for number in writes - KEYS..writes {
        let read = client.request(&["GET", &(number % KEYS).to_string()]).expect("a reply");
        assert_eq!(read, Value::bulk(value(number)));
    }
}

#[test]
fn servers_live_longer_than_their_logs() {
    const WRITES: usize = 500;
    // The writes are three times as long as the limit.
    let options = [["--max-log-bytes", "8M"], LONG_REQUESTS].concat();
    let mut cluster = HARNESS.start_with("snapshots", 3, &options);
    let leader = cluster.leader();
    let away = (leader + 1) % 3;
    cluster.kill(away);
    let mut client = cluster.connect(leader);
    for number in 0..WRITES {
        let (key, value) = ((number % KEYS).to_string(), value(number));
        wait_until("the write succeeds", || {
            client.request(&["SET", &key, &value]).expect("a reply") == Value::OK
        });
    }
    assert!(snapshot_index(&cluster, leader) > 0);
    cluster.start_server(away, &[]);
    cluster.wait_until_caught_up(away);
    assert!(snapshot_index(&cluster, away) > 0, "it got all entries");
    assert!(cluster.lines(away).contains("the log begins after a snapshot at "));
    (0..3).for_each(|index| cluster.kill(index));
    (0..3).for_each(|index| cluster.start_server(index, &[]));
    let leader = cluster.leader();
    must_have_all_values(&mut cluster.connect(leader), WRITES);
    // The server that was away has the same data.
    cluster.wait_until_caught_up(away);
    let mut client = cluster.connect(away);
    assert_eq!(client.request(&["READONLY"]).expect("a reply"), Value::OK);
    must_have_all_values(&mut client, WRITES);
}

/// Returns the length of the file in which a snapshot arrives, if there is one.
fn arrived(cluster: &Cluster, index: usize) -> Option<u64> {
    let files = fs::read_dir(cluster.data(index)).ok()?;
    let mut paths = files.filter_map(|file| Some(file.ok()?.path()));
    let is_unfinished = |path: &PathBuf| path.to_string_lossy().ends_with(".snap.tmp");
    paths.find(is_unfinished).and_then(|path| Some(path.metadata().ok()?.len()))
}

#[test]
fn transfer_resumes_after_a_restart_of_the_follower() {
    const WRITES: usize = 160;
    const PART: u64 = 8 << 20;
    let mut cluster = HARNESS.start_with("transfer", 3, &["--max-log-bytes", "40M"]);
    let leader = cluster.leader();
    let away = (leader + 1) % 3;
    cluster.kill(away);
    let (mut client, value) = (cluster.connect(leader), "x".repeat(500_000));
    for number in 0..WRITES {
        let set = ["SET", &number.to_string(), &value];
        wait_until("the write succeeds", || client.request(&set).expect("a reply") == Value::OK);
    }
    // The leader removes the entries in its snapshot when it has another one.
    wait_until("the leader has its last snapshot", || snapshot_index(&cluster, leader) > 100);
    let wait_for_part = |cluster: &Cluster, least: u64| {
        let begun = Instant::now();
        while arrived(cluster, away).is_none_or(|length| length < least) {
            assert!(begun.elapsed() < Duration::from_secs(30), "the transfer has not begun");
            thread::sleep(Duration::from_micros(200));
        }
    };
    cluster.start_server(away, &[]);
    wait_for_part(&cluster, PART);
    cluster.kill(away);
    let part = arrived(&cluster, away).expect("the snapshot is not complete");
    cluster.start_server(away, &[]);
    // The part only grows until it is the whole snapshot.
    while let Some(length) = arrived(&cluster, away) {
        assert!(length >= part, "{length} bytes are left of {part}");
        thread::sleep(Duration::from_micros(200));
    }
    cluster.wait_until_caught_up(away);
    assert!(snapshot_index(&cluster, away) > 0, "it got all entries");
}
