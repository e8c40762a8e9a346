//! Upgrades and downgrades under load, server by server.
//!
//! The previous release bootstraps the cluster. After each restart, the restarted server leads for
//! a while. Then the clients pause, and all servers must have the same data. So both releases lead
//! each other, and apply the same commands alike. The load has transactions, scripts, deadlines
//! and mixed pipelines. Each release must remember the sessions and the replies of the other.

use super::{Torture, setting};
use crate::addresses::commands_check_who_answers;
use crate::backups::assert_equal_data;
use crate::harness::{HARNESS, LONG_REQUESTS};
use crate::membership::complete;
use crate::memory::{large_replies_arrive, limited, reply_limit};
use crate::observe::status;
use crate::readiness::wait_for_check;
use quorate_kv::resp::Value;
use quorate_runtime::{NEWEST_VERSION, OLDEST_VERSION};
use quorate_server_support::{Client, Cluster};
use quorate_support::{TIMEOUT, wait_until};
use std::path::{Path, PathBuf};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::thread;
use std::time::Duration;

/// The errors after which a request is repeated.
const AGAIN: [&str; 2] = ["TRYAGAIN", "INDOUBT"];

#[test]
#[ignore = "needs the program of the previous release: cargo xtask upgrade"]
fn servers_are_upgraded_and_downgraded_under_load() {
    let previous = setting("QUORATE_PREVIOUS");
    let mut torture = Torture::begin(1, Some(Path::new(&previous)));
    torture.upgrade(Path::new(&previous));
    torture.end();
    commands_check_who_answers("who_answered", Some(Path::new(&previous)));
    a_held_version_keeps_the_way_back(Path::new(&previous));
    mixed_releases_serve_under_a_memory_limit(Path::new(&previous));
}

/// Each release forwards large replies for the other, and the log has a limit of kept replies.
fn mixed_releases_serve_under_a_memory_limit(previous: &Path) {
    let mut cluster = HARNESS.with_failover().prepare("mixed_budget", 3, &LONG_REQUESTS);
    cluster.launcher = limited::<1024>;
    cluster.programs.insert(0, previous.to_owned());
    cluster.start_all();
    for leader in 0..2 {
        complete(&cluster, &format!("TRANSFER {}", leader + 1));
        (0..3).for_each(|index| large_replies_arrive(&cluster, index));
    }

    cluster.stop(1);
    // The share has 6 MiB, and carried reads get a quarter more.
    assert_eq!(reply_limit(&cluster, 1), Some((6 << 20) / 4 * 5));
}

/// Upgrades a cluster that release 0.1.8 holds at version 1, while a client writes. The first new
/// leader raises the version, although all servers keep `--hold-version`.
#[test]
#[ignore = "needs the program of release 0.1.8: cargo xtask upgrade"]
fn a_cluster_that_holds_version_1_is_upgraded() {
    let old_program = PathBuf::from(setting("QUORATE_PREVIOUS"));
    let mut cluster = HARNESS.with_failover().prepare("held_version", 3, &["--hold-version"]);
    cluster.programs.extend((0..3).map(|index| (index, old_program.clone())));
    // `start_all` would wait for the version to rise.
    (0..3).for_each(|index| cluster.start_server(index, &["--init"]));
    let mut client = cluster.connect(cluster.leader());
    assert_eq!(ask(&mut client, "SET before kept"), Value::OK);
    assert_eq!(ask(&mut client, "SET lock mine EX 3600"), Value::OK);
    (0..3).for_each(|index| cluster.wait_until_caught_up(index));
    assert_eq!([0, 1, 2].map(|index| version(&cluster, index)), [1; 3]);
    assert_eq!(commits(&mut client), None, "version 1 has no transactions");

    let ports = cluster.client_ports();
    let (acknowledgements, acknowledged) = mpsc::channel();
    let (keep_writing, stop) = mpsc::channel();
    let writer = thread::spawn(move || write_new_keys(&ports, &acknowledgements, &stop));
    let mut keys = Vec::new();
    let mut wait_for_writes = || {
        keys.extend(acknowledged.try_iter());
        let goal = keys.len() + 30;
        wait_until("writes are acknowledged", || {
            keys.extend(acknowledged.try_iter());
            keys.len() >= goal
        });
    };

    for index in 0..3 {
        cluster.stop(index);
        wait_for_writes();
        cluster.programs.remove(&index);
        cluster.start_server(index, &[]);
        cluster.wait_until_caught_up(index);
        wait_for_writes();

        complete(&cluster, &format!("TRANSFER {}", index + 1));
        wait_for_version(&cluster, OLDEST_VERSION);
        wait_for_writes();
    }
    drop(keep_writing);
    writer.join().expect("no panic");
    keys.extend(acknowledged);

    let mut client = cluster.connect(cluster.leader());
    assert_eq!(ask(&mut client, "GET before"), Value::bulk("kept"));
    for key in keys {
        assert_eq!(ask(&mut client, &format!("GET {key}")), Value::bulk("kept"), "{key}");
    }
    check_watch_and_deadlines(&cluster);
    // `cargo xtask upgrade` looks for the last word.
    println!("UPGRADE FROM VERSION 1 PASSED");
}

/// Writes new keys through one server after another, and reports those that are acknowledged. Ends
/// when the sender of `stop` is dropped.
fn write_new_keys(ports: &[u16], acknowledged: &Sender<String>, stop: &Receiver<()>) {
    for (number, port) in ports.iter().cycle().enumerate() {
        if stop.recv_timeout(Duration::from_millis(5)) == Err(RecvTimeoutError::Disconnected) {
            return;
        }

        // The server may be down, or stop before it replies.
        let Ok(mut client) = Client::connect(*port, TIMEOUT) else { continue };
        let key = format!("during{number}");
        if client.request(&["SET", &key, "kept"]).is_ok_and(|reply| reply == Value::OK) {
            acknowledged.send(key).expect("the test is running");
        }
    }
}

/// Upgrades and downgrades a cluster with watched keys and deadlines, at the newest version of the
/// previous release. Each release starts from snapshots of the other, and fetches them. Then the
/// version rises, if this release has a newer one.
fn a_held_version_keeps_the_way_back(previous: &Path) {
    let mut cluster = HARNESS.with_failover().prepare("way_back", 3, &["--max-log-bytes", "4M"]);
    cluster.programs.extend((0..3).map(|index| (index, previous.to_owned())));
    cluster.start_all();
    let before = version(&cluster, 0);
    assert_eq!(ask(&mut cluster.connect(0), "SET lock mine EX 3600"), Value::OK);
    check_watch_and_deadlines(&cluster);
    for index in (0..3).chain(0..3) {
        cluster.stop(index);
        outrun_the_log(&cluster);
        if cluster.programs.remove(&index).is_none() {
            cluster.programs.insert(index, previous.to_owned());
        }
        cluster.start_server(index, &["--hold-version"]);
        cluster.wait_until_caught_up(index);
        assert!(status(&cluster, index)["snapshot"]["fetched"].as_u64() > Some(0));
        complete(&cluster, &format!("TRANSFER {}", index + 1));
        check_watch_and_deadlines(&cluster);
        assert_eq!([0, 1, 2].map(|index| version(&cluster, index)), [before; 3]);
    }
    cluster.programs.clear();
    let restart = |cluster: &mut Cluster, index| {
        cluster.stop(index);
        cluster.start_server(index, &[]);
        cluster.wait_until_caught_up(index);
        check_watch_and_deadlines(cluster);
    };
    (0..2).for_each(|index| restart(&mut cluster, index));
    // This WATCH straddles the last restart, and any rise of the version.
    let mut watcher = cluster.connect(0);
    wait_until("the key is watched", || watch(&mut watcher, "straddled"));
    assert_eq!(version(&cluster, 0), before);
    restart(&mut cluster, 2);
    wait_for_version(&cluster, NEWEST_VERSION);
    check_watch_and_deadlines(&cluster);
    assert_eq!(ask(&mut cluster.connect(1), "SET straddled 1"), Value::OK);
    assert_ne!(commits(&mut watcher), Some(true));
    outrun_the_log(&cluster);
    restart(&mut cluster, 0);
}

/// Returns the version of records and commands that a server uses.
fn version(cluster: &Cluster, index: usize) -> u64 {
    status(cluster, index)["cluster"]["version"].as_u64().expect("a number")
}

/// Waits until all servers use at least this version.
fn wait_for_version(cluster: &Cluster, least: u16) {
    let has_it = |index| version(cluster, index) >= u64::from(least);
    wait_until(&format!("all servers use version {least}"), || (0..3).all(has_it));
}

/// Repeats a command until there is a leader, and room in its log.
fn ask(client: &mut Client, line: &str) -> Value {
    let words: Vec<&str> = line.split(' ').collect();
    client.request_until_done(&words, &["TRYAGAIN", "INDOUBT", "OOM"])
}

/// Writes twelve times the limit of the log, so that an absent server needs a snapshot.
fn outrun_the_log(cluster: &Cluster) {
    let mut client = cluster.connect(cluster.leader());
    let line = format!("SET filler {}", "x".repeat(100_000));
    (0..500).for_each(|_| assert_eq!(ask(&mut client, &line), Value::OK));
}

/// Watches only this key. Returns whether a leader has answered.
fn watch(client: &mut Client, key: &str) -> bool {
    assert_eq!(ask(client, "UNWATCH"), Value::OK);
    client.request(&["WATCH", key]).expect("a reply") == Value::OK
}

/// Sets a short deadline in a transaction. Returns whether it commits, or `None` after an error.
fn commits(client: &mut Client) -> Option<bool> {
    let commands = [&["MULTI"][..], &["SET", "brief", "1", "PX", "50"], &["EXEC"]];
    match commands.map(|words| client.request(words).expect("a reply")) {
        [.., Value::Error(_)] => None,
        [.., reply] => Some(reply == Value::Array(vec![Value::OK])),
    }
}

/// Checks through each server that only a change aborts a watcher, and only due keys expire.
fn check_watch_and_deadlines(cluster: &Cluster) {
    for through in 0..3 {
        let mut client = cluster.connect(through);
        for is_changed in [true, false] {
            let mut outcome = None;
            wait_until("a leader answers the transaction", || {
                if watch(&mut client, "key") {
                    if is_changed {
                        let mut other = cluster.connect((through + 1) % 3);
                        assert_eq!(ask(&mut other, "SET key changed"), Value::OK);
                    }
                    outcome = commits(&mut client);
                }
                outcome.is_some()
            });
            assert_eq!(outcome, Some(!is_changed), "through n{}", through + 1);
        }
        wait_until("the key expires", || ask(&mut client, "EXISTS brief") == Value::Integer(0));
        let left = ask(&mut client, "TTL lock");
        assert!(matches!(left, Value::Integer(1800..=3600)), "{left:?}");
    }
    assert_equal_data(cluster, &[0, 1, 2]);
}

impl Torture {
    /// Upgrades all servers, returns to the previous release, and upgrades again. The version of
    /// the cluster rises only when no server can return. From then on, the servers are recorded.
    pub(super) fn upgrade(&mut self, previous: &Path) {
        let before = version(&self.cluster, 0);
        let sessions = &mut Vec::new();
        self.add_session(sessions);
        self.restart_all("upgrade", None, &["--hold-version"], sessions);
        self.restart_all("downgrade", Some(previous), &[], sessions);
        assert!(
            (0..3).all(|index| version(&self.cluster, index) == before),
            "the version has changed"
        );
        self.cluster.is_recorded = true;
        self.restart_all("upgrade for good", None, &[], sessions);
        wait_for_version(&self.cluster, NEWEST_VERSION);
        self.add_session(sessions);
        println!("the version of the cluster was {before}, and is {NEWEST_VERSION}");
        // On a busy machine, a server may stop before it knows the result of a write.
        self.in_doubt = self.load().in_doubt();
    }

    /// Opens a session, and sends the one transaction of each session through each server. Only
    /// the first copy may take effect, so the n-th session always gets the count n.
    fn add_session(&self, sessions: &mut Vec<i64>) {
        let session = self.cluster.connect(0).request_until_done(&["SESSION"], &AGAIN);
        let Value::Integer(session) = session else { panic!("{session:?}") };
        sessions.push(session);
        for (count, session) in (1..).zip(sessions.iter()) {
            for through in 0..3 {
                let expected = Value::Array(vec![Value::Integer(count)]);
                let reply = self.count_once(through, *session);
                assert_eq!(reply, expected, "session {count} through n{}", through + 1);
            }
        }
    }

    /// Increments a counter in a transaction, as the first write of a session. Returns the reply.
    fn count_once(&self, index: usize, session: i64) -> Value {
        let (mut client, session) = (self.cluster.connect(index), session.to_string());
        let exec = ["ONCE", &session, "1", "0", "EXEC"];
        let mut reply = Value::Null;
        wait_until("a leader answers the transaction", || {
            for words in [&["MULTI"][..], &["INCR", "transactions"], &exec] {
                reply = client.request(words).expect("a reply");
            }
            !matches!(&reply, Value::Error(why) if AGAIN.iter().any(|word| why.starts_with(word)))
        });
        reply
    }

    /// Restarts one server after another, with another release or this one.
    fn restart_all(
        &mut self,
        what: &str,
        program: Option<&Path>,
        options: &[&str],
        sessions: &mut Vec<i64>,
    ) {
        for index in 0..3 {
            self.say(&format!("{what} n{}", index + 1));
            self.cluster.stop(index);
            match program {
                Some(program) => self.cluster.programs.insert(index, program.to_owned()),
                None => self.cluster.programs.remove(&index),
            };
            self.cluster.start_server(index, options);
            self.recover();
            wait_for_check(&self.cluster, index, 0, "any one server may be stopped");
            complete(&self.cluster, &format!("TRANSFER {}", index + 1));
            self.load().wait_for(30);
            self.load().wait_for_pipelined_reads(20);
            self.add_session(sessions);
            self.load().pause(true);
            assert_equal_data(&self.cluster, &self.members);
            self.load().pause(false);
        }
    }
}
