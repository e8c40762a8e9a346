//! `quorate backup` and `quorate restore`: a new cluster starts with the data of an old one.

use crate::harness::{HARNESS, run};
use crate::membership::complete;
use quorate_core::Index;
use quorate_kv::resp::Value;
use quorate_kv::{Command, Condition, Deadline, Expiry};
use quorate_peers::forwarding::SessionCommand;
use quorate_runtime::StateMachine;
use quorate_server::{Machine, SharedStore};
use quorate_server_support::Cluster;
use quorate_support::{wait_for, wait_until};
use quorate_wal::{RealFiles, save_snapshot};
use std::collections::BTreeMap;
use std::path::Path;

/// Requests that can be repeated during an election.
const AGAIN: [&str; 2] = ["TRYAGAIN", "INDOUBT"];

fn request(cluster: &Cluster, index: usize, words: &[&str]) -> Value {
    cluster.connect(index).request_until_done(words, &AGAIN)
}

/// Saves the data of a cluster, from any of its servers.
pub(crate) fn backup(cluster: &Cluster, index: usize, file: &Path) -> String {
    let port = cluster.ports[index].clients.to_string();
    let mut command = HARNESS.command();
    command.args(["backup", &port]).arg(file);
    let operator = cluster.directory.join("certificates/operator");
    if operator.exists() {
        command.env("QUORATE_CREDENTIALS", operator);
    }
    let output = command.output().expect("started");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).expect("valid UTF-8")
}

/// All keys and their values.
type Data = BTreeMap<String, Value>;

/// Returns the data of one server, which may be behind the others.
fn data_of(cluster: &Cluster, index: usize) -> Data {
    let (mut client, mut data) = (cluster.connect(index), Data::new());
    assert_eq!(client.request(&["READONLY"]).expect("a reply"), Value::OK);
    let text = |value| match value {
        Value::Bulk(bytes) => String::from_utf8(bytes).expect("valid UTF-8"),
        other => panic!("{other:?}"),
    };
    let mut cursor = "0".to_owned();
    loop {
        let reply = client.request_until_done(&["SCAN", &cursor, "COUNT", "1000"], &["TRYAGAIN"]);
        let Value::Array(reply) = reply else { panic!("{reply:?}") };
        let Ok([next, Value::Array(keys)]) = <[Value; 2]>::try_from(reply) else {
            panic!("no keys")
        };
        let keys: Vec<String> = keys.into_iter().map(text).collect();
        if !keys.is_empty() {
            let words: Vec<&str> =
                ["MGET"].into_iter().chain(keys.iter().map(String::as_str)).collect();
            let Ok(Value::Array(values)) = client.request(&words) else { panic!("no values") };
            data.extend(keys.into_iter().zip(values));
        }
        cursor = text(next);
        if cursor == "0" {
            return data;
        }
    }
}

/// Checks that these servers have the same data, while no client writes. Returns the data.
pub(crate) fn assert_equal_data(cluster: &Cluster, members: &[usize]) -> Data {
    let mut data = Data::new();
    // The last writes may still arrive.
    wait_for(|| {
        data = data_of(cluster, members[0]);
        for index in &members[1..] {
            let other = data_of(cluster, *index);
            let mut keys = data.keys().chain(other.keys());
            if let Some(key) = keys.find(|key| data.get(*key) != other.get(*key)) {
                let (one, value) = (members[0] + 1, data.get(key));
                let (two, found) = (index + 1, other.get(key));
                return Err(format!("{key} is {value:?} on n{one}, and {found:?} on n{two}"));
            }
        }
        Ok(())
    });
    data
}

/// Restores a file for a server that has no log.
pub(crate) fn restore(cluster: &Cluster, index: usize, file: &Path) {
    let (id, data) = ((index + 1).to_string(), cluster.data(index));
    let [file, data] = [file, &data].map(|path| path.to_str().expect("valid UTF-8"));
    let (code, _, stderr) =
        run(&["restore", file, "--id", &id, "--cluster", "test", "--data", data]);
    assert_eq!(code, Some(0), "{stderr}");
}

#[test]
fn backup_of_a_cluster_starts_a_new_one() {
    let folder = HARNESS.directory("backup_files");
    let file = folder.join("orders.backup");
    let old = HARNESS.with_failover().start("backup_old", 3);
    for number in 0..100 {
        // The next backup has every write that was acknowledged, also if a follower is asked.
        let words = ["SET", &format!("key {number}"), "paid"];
        assert_eq!(request(&old, number % 3, &words), Value::OK);
        if number % 10 == 9 {
            let line = backup(&old, number % 3, &file);
            assert!(line.contains(&format!(": {} keys, ", number + 1)), "{line}");
        }
    }
    request(&old, 0, &["SET", "key 0", "after the backup"]);
    drop(old);

    let mut new = HARNESS.with_failover().prepare("backup_new", 3, &[]);
    (0..3).for_each(|index| restore(&new, index, &file));
    (0..3).for_each(|index| new.start_server(index, &[]));
    new.leader();
    assert_eq!(request(&new, 0, &["DBSIZE"]), Value::Integer(100));
    assert_eq!(request(&new, 1, &["GET", "key 0"]), Value::bulk("paid"));
    assert_eq!(request(&new, 2, &["SET", "key 0", "sent"]), Value::OK);
    // Servers that restart or join later have the same data.
    (0..3).for_each(|index| new.kill(index));
    (0..3).for_each(|index| new.start_server(index, &[]));
    new.leader();
    let joined = new.join();
    new.wait_for_line(joined, "serves clients");
    complete(&new, &format!("MEMBER REPLACE 1 {}", new.server_at(joined)));
    new.kill(0);
    assert_eq!(request(&new, joined, &["GET", "key 0"]), Value::bulk("sent"));
    assert_eq!(request(&new, joined, &["DBSIZE"]), Value::Integer(100));
}

#[test]
fn each_restore_has_its_own_session_ids_and_can_reset_its_time() {
    // A snapshot of a store whose clocks were thousands of years ahead.
    let deadline = Some(Deadline { now: 1 << 50, expiry: Expiry::After(60_000) });
    let (key, value, condition) = ("lock".into(), "mine".into(), Condition::Always);
    let set = Command::SetExpiring { key, value, condition, get: false, deadline };
    let mut state = Machine::new(SharedStore::default());
    state.apply(Index(1), &SessionCommand::with_secret([1, 2], set.clone()).into());
    state.apply(Index(2), &SessionCommand::Always(set).into());
    let file = HARNESS.directory("ahead_file").join("snapshot");
    save_snapshot(&RealFiles, &file, &mut state.freeze().expect("a snapshot")).expect("saved");

    let sessions = ["ahead_first", "ahead_second"].map(|name| {
        let mut cluster = HARNESS.prepare(name, 1, &[]);
        restore(&cluster, 0, &file);
        cluster.start_server(0, &[]);
        cluster.leader();
        let session = request(&cluster, 0, &["SESSION"]);
        assert_eq!(request(&cluster, 0, &["PTTL", "lock"]), Value::Integer(60_000));
        for expected in ["went back by 1,12", "is not ahead"] {
            let (code, stdout, stderr) =
                run(&["reset-time", &cluster.ports[0].clients.to_string()]);
            assert!(code == Some(0) && stdout.contains(expected), "{stdout}{stderr}");
        }
        let left = || request(&cluster, 0, &["PTTL", "lock"]);
        wait_until("the lock ages", || matches!(left(), Value::Integer(1..60_000)));
        session
    });
    assert_ne!(sessions[0], sessions[1]);
}

#[test]
fn initial_members_with_different_backups_do_not_start() {
    let folder = HARNESS.directory("different_files");
    let files = ["first", "second"].map(|name| folder.join(name));
    let old = HARNESS.start("different_old", 1);
    for file in &files {
        request(&old, 0, &["INCR", "count"]);
        backup(&old, 0, file);
    }
    drop(old);

    let mut new = HARNESS.concurrent().prepare("different_new", 3, &[]);
    restore(&new, 0, &files[0]);
    restore(&new, 1, &files[1]);
    (0..3).for_each(|index| new.start_server(index, if index == 2 { &["--init"] } else { &[] }));
    let says = |new: &Cluster, index, text: &str| new.lines(index).contains(text);
    wait_until("the initial members refuse each other", || {
        says(&new, 0, "n2 begins with the backup ")
            && says(&new, 0, "n3 begins with an empty log, this server with the backup ")
            && says(&new, 2, "restore the same file on all initial members")
    });
    assert!((0..3).all(|index| !says(&new, index, "serves clients")));
    // The bootstrap resumes when the wrong logs are replaced.
    for index in [1, 2] {
        new.kill(index);
        std::fs::remove_dir_all(new.data(index)).expect("removed");
        restore(&new, index, &files[0]);
        new.start_server(index, &[]);
    }
    new.leader();
    assert_eq!(request(&new, 2, &["GET", "count"]), Value::bulk("1"));
}
