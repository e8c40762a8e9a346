//! Snapshots keep the log short, and let a server catch up after a long outage.

use crate::harness::{HARNESS, LONG_REQUESTS};
use crate::observe::status;
use quorate_kv::resp::Value;
use quorate_server_support::{Client, Cluster};
use quorate_support::{Signal, piped, wait_until};
use std::fs;
use std::os::unix::process::ExitStatusExt;
use std::path::PathBuf;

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
    let mut cluster = HARNESS.with_failover().start_with("snapshots", 3, &options);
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
    let line = "the log begins after a snapshot at ";
    cluster.wait_for_line(away, line);
    (0..3).for_each(|index| cluster.kill(index));
    // Without a leader, the server takes no new snapshot. It logs the one that it starts with.
    cluster.start_server(away, &[]);
    wait_until("the snapshot is logged", || cluster.lines_since_start(away).contains(line));
    (0..3).filter(|index| *index != away).for_each(|index| cluster.start_server(index, &[]));
    let leader = cluster.leader();
    must_have_all_values(&mut cluster.connect(leader), WRITES);
    // The server that was away has the same data.
    cluster.wait_until_caught_up(away);
    let mut client = cluster.connect(away);
    assert_eq!(client.request(&["READONLY"]).expect("a reply"), Value::OK);
    must_have_all_values(&mut client, WRITES);
}

/// Runs a server until it writes beyond this offset of a file, which kills it. Returns the file in
/// which a snapshot arrives, and its length.
fn receive_until(cluster: &mut Cluster, index: usize, offset: u64) -> (PathBuf, u64) {
    let (server, mut shell) = (cluster.command(index), piped("sh".as_ref()));
    // The parent of the test may ignore the signal. Not every `env` can undo that.
    let script = format!(
        "reset='env --default-signal=XFSZ'; $reset true || reset=
         ulimit -c 0 && ulimit -f {} && exec $reset \"$0\" \"$@\"",
        offset / 512
    );
    shell.args(["-c", &script]).arg(server.get_program()).args(server.get_args());
    cluster.try_start(index, &mut shell).expect("the system has a shell");
    let end = cluster.servers[index].take().expect("it was started").wait();
    assert_eq!(end.signal(), Some(Signal::XFSZ.as_raw()), "{}", cluster.lines(index));
    let files = fs::read_dir(cluster.data(index)).expect("a directory");
    let mut paths = files.map(|file| file.expect("a file").path());
    let path = paths.find(|path| path.to_string_lossy().ends_with(".snap.tmp"));
    let path = path.expect("a part of a snapshot");
    let length = path.metadata().expect("it exists").len();
    (path, length)
}

#[test]
fn transfer_resumes_after_a_restart_of_the_follower() {
    const WRITES: usize = 160;
    const PART: u64 = 8 << 20;
    let mut cluster =
        HARNESS.with_failover().start_with("transfer", 3, &["--max-log-bytes", "40M"]);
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
    // After an election or another snapshot, the transfer begins again with another file.
    wait_until("the follower asks twice for the same snapshot", || {
        let (file, part) = receive_until(&mut cluster, away, PART);
        assert_eq!(part, PART);
        // A transfer from the start would empty the file, and then end at this lower limit.
        let (next, left) = receive_until(&mut cluster, away, PART / 2);
        assert!(next != file || left == part, "{left} bytes are left of {part}");
        next == file
    });
    cluster.start_server(away, &[]);
    cluster.wait_until_caught_up(away);
    assert!(snapshot_index(&cluster, away) > 0, "it got all entries");
}
