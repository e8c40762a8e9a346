//! Lost majorities, damaged files and disks that went back in time. Each test follows the remedy
//! that a message names.

use crate::harness::{HARNESS, ONE_LEADER, run};
use crate::membership::complete;
use crate::observe::{readiness, status};
use crate::refusals::assert_refused;
use quorate_kv::resp::Value;
use quorate_server_support::{Cluster, Conditions};
use quorate_support::wait_until;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

/// The options for frequent snapshots.
pub(crate) const SHORT_LOG: [&str; 4] = ["--max-log-bytes", "1M", "--segment-bytes", "256K"];

/// Sends a request until it has an effect. A full log refuses writes until its next snapshot.
pub(crate) fn request(cluster: &Cluster, index: usize, words: &[&str]) -> Value {
    cluster.connect(index).request_until_done(words, &["TRYAGAIN", "INDOUBT", "OOM"])
}

pub(crate) fn set(cluster: &Cluster, index: usize, key: &str, value: &str) {
    assert_eq!(request(cluster, index, &["SET", key, value]), Value::OK);
}

/// Returns the content of each file in a directory.
pub(crate) fn files(directory: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let paths = fs::read_dir(directory).expect("a directory").map(|file| file.expect("one").path());
    paths.map(|path| (path.clone(), fs::read(path).expect("readable"))).collect()
}

/// Changes a bit at the first occurrence of a text in each file with this extension.
pub(crate) fn damage(directory: &Path, extension: &str, text: &str) {
    let mut count = 0;
    for (path, mut content) in files(directory) {
        let offset = content.windows(text.len()).position(|bytes| bytes == text.as_bytes());
        if let Some(offset) = offset.filter(|_| path.extension() == Some(extension.as_ref())) {
            content[offset] ^= 1;
            fs::write(path, content).expect("written");
            count += 1;
        }
    }
    assert!(count > 0, "no file has {text}");
}

/// Returns the command that restores some sources for a server of a new cluster.
fn restore(sources: &[&Path], new: &Cluster, index: usize) -> Command {
    let mut command = HARNESS.command();
    command.arg("restore").args(sources).arg("--data").arg(new.data(index));
    command.args(["--id", &(index + 1).to_string(), "--cluster", "test"]);
    command
}

/// Returns the output of a command that must succeed.
fn output(command: &mut Command) -> String {
    let output = command.output().expect("started");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).expect("valid UTF-8")
}

/// Replaces a server, and returns the index of the new one.
pub(crate) fn replace(cluster: &mut Cluster, old: usize) -> usize {
    let new = cluster.join();
    cluster.wait_for_line(new, "serves clients");
    complete(cluster, &format!("MEMBER REPLACE {} {}", old + 1, cluster.server_at(new)));
    new
}

#[test]
fn survivors_begin_a_new_cluster() {
    let mut old = HARNESS.with_failover().start_with("survivors_old", 3, &SHORT_LOG);
    let leader = old.leader();
    let (behind, lost) = ((leader + 1) % 3, (leader + 2) % 3);
    // The logs begin after snapshots.
    let large = "x".repeat(200_000);
    (0..4).for_each(|_| set(&old, leader, "large", &large));
    wait_until("there is a snapshot", || status(&old, leader)["snapshot"]["last_index"] != 0);
    let Value::Integer(session) = request(&old, leader, &["SESSION"]) else { panic!("no id") };
    old.kill(behind);
    set(&old, leader, "order", "paid");
    old.kill(lost);
    let (recent, stale) = (old.data(leader), old.data(behind));

    let mut new = HARNESS.with_failover().concurrent().prepare("survivors_new", 2, &SHORT_LOG);
    assert_refused(restore(&[&stale, &recent], &new, 0), 69, &["stop its server first"]);
    old.kill(leader);
    let before = [files(&recent), files(&stale)];
    let report = output(&mut restore(&[&stale, &recent], &new, 0));
    let line = report.lines().nth(1).unwrap_or_default();
    assert!(
        line.starts_with(&format!("{}: n{} of test", recent.display(), leader + 1)),
        "{report}"
    );
    assert!(line.ends_with("the most recent log"), "{report}");
    assert!(report.contains("\nno acknowledged write is lost: a majority"), "{report}");
    // The same log gives the same data, but it cannot know that it is complete.
    let report = output(&mut restore(&[&recent, &recent], &new, 1));
    let (one, two) = (behind.min(lost) + 1, behind.max(lost) + 1);
    assert!(
        report.contains(&format!("may be lost: all that only n{one}, n{two} stored")),
        "{report}"
    );
    assert!([files(&recent), files(&stale)] == before, "the input has changed");
    let first = fs::metadata(new.data(0).join("segment-00000001.wal")).expect("a segment");
    assert!(first.len() <= 256 << 10, "it is longer than --segment-bytes");

    (0..2).for_each(|index| new.start_server(index, &[]));
    let leader = new.leader();
    assert_eq!(request(&new, 0, &["GET", "order"]), Value::bulk("paid"));
    assert_eq!(request(&new, 1, &["GET", "large"]), Value::bulk(large.as_str()));
    let again = request(&new, 0, &["ONCE", &session.to_string(), "1", "0", "INCR", "count"]);
    assert!(matches!(&again, Value::Error(why) if why.starts_with("NOSESSION")), "{again:?}");
    (0..12).for_each(|_| set(&new, leader, "large", &large));
    wait_until("the log has shrunk", || !new.data(leader).join("segment-00000001.wal").exists());
}

#[test]
fn unusable_survivors_are_refused_with_a_remedy() {
    let mut old = HARNESS.start("unusable_old", 1);
    let mut other = HARNESS.concurrent().start("unusable_other", 1);
    ["first", "second", "third"].iter().for_each(|key| set(&old, 0, key, "value"));
    old.kill(0);
    other.kill(0);
    let (data, mut new) = (old.data(0), HARNESS.concurrent().prepare("unusable_new", 1, &[]));
    let refused = |sources: &[&Path], code, part| {
        assert_refused(restore(sources, &new, 0), code, &[part]);
        assert!(!new.data(0).exists());
    };
    refused(&[&data, &other.data(0)], 65, "belongs to another cluster test");
    refused(&[&data, &data.join("lock")], 64, "expected one file, or only directories");
    refused(&[&data, &old.directory], 66, "contains no log");
    refused(&[&new.directory], 64, "expected a new directory outside of");
    assert_refused(restore(&[&data], &other, 0), 73, &["choose another directory"]);

    damage(&data, "wal", "second");
    assert_refused(old.command(0), 65, &["if a majority is lost forever", "`quorate restore`"]);
    refused(&[&data], 65, "add --accept-damage");
    let report = output(restore(&[&data], &new, 0).arg("--accept-damage"));
    assert!(report.starts_with("DAMAGED: ") && report.contains("may be lost"), "{report}");
    new.start_server(0, &[]);
    new.leader();
    assert_eq!(request(&new, 0, &["KEYS", "*"]), Value::Array(vec![Value::bulk("first")]));
}

#[test]
fn a_damaged_server_is_replaced_although_the_snapshot_of_the_leader_is_damaged_too() {
    let options = [&SHORT_LOG[..], &ONE_LEADER].concat();
    let mut cluster = HARNESS.with_failover().start_with("damaged_snapshot", 3, &options);
    let (leader, value) = (cluster.leader(), "value".repeat(20_000));
    // The leader keeps the entries of its last snapshot in memory, but not those of earlier ones.
    let mut snapshots = BTreeSet::new();
    wait_until("the leader has made some snapshots", || {
        set(&cluster, leader, "key", &value);
        snapshots.insert(status(&cluster, leader)["snapshot"]["last_index"].as_u64());
        snapshots.len() > 3
    });
    let broken = (leader + 1) % 3;
    cluster.wait_until_caught_up(broken);
    wait_until("no snapshot is under way", || {
        let idle = |index| status(&cluster, index)["snapshot"]["next_bytes"].is_null();
        idle(leader) && idle(broken)
    });
    cluster.kill(broken);
    damage(&cluster.data(broken), "snap", "value");
    assert_refused(cluster.command(broken), 65, &["damaged data", "`quorate member replace`"]);
    damage(&cluster.data(leader), "snap", "value");

    let new = replace(&mut cluster, broken);
    cluster.wait_for_line(leader, "a leader saves a new snapshot");
    cluster.wait_until_caught_up(new);
    let mut client = cluster.connect(new);
    assert_eq!(client.request(&["READONLY"]).expect("a reply"), Value::OK);
    assert_eq!(client.request(&["GET", "key"]).expect("a reply"), Value::bulk(value.as_str()));
}

#[test]
fn a_follower_whose_disk_went_back_in_time_is_reported_and_replaced() {
    let mut cluster = HARNESS.start("rolled_back", 3);
    let leader = cluster.leader();
    let (follower, name) = ((leader + 1) % 3, format!("n{}", (leader + 1) % 3 + 1));
    cluster.kill(follower);
    let image = files(&cluster.data(follower));
    cluster.start_server(follower, &[]);
    set(&cluster, leader, "order", "paid");
    wait_until("the follower has acknowledged the write", || {
        let status = status(&cluster, leader);
        let mut peers = status["peers"].as_array().expect("a list").iter();
        peers.all(|peer| peer["progress"]["match_index"] == status["last_index"])
    });
    cluster.kill(follower);
    image.iter().for_each(|(path, content)| fs::write(path, content).expect("written"));
    cluster.start_server(follower, &[]);

    let report = format!("the disk of {name} went back in time");
    cluster.wait_for_line(leader, &report);
    let problem = status(&cluster, leader)["problems"][0].to_string();
    assert!(problem.contains(&report) && problem.contains("`quorate member replace`"), "{problem}");
    wait_until(
        "the follower is not ready",
        || matches!(readiness(&cluster, follower), (503, why) if why.contains("cannot catch up")),
    );
    assert_eq!(readiness(&cluster, leader).0, 200);

    cluster.kill(follower);
    let new = replace(&mut cluster, follower);
    wait_until("the problem is gone", || status(&cluster, leader)["problems"][0].is_null());
    wait_until("the new server is ready", || readiness(&cluster, new).0 == 200);
}

#[test]
fn a_follower_that_cannot_reach_its_leader_is_not_ready() {
    let mut cluster = HARNESS.prepare("one_way", 3, &[]);
    cluster.use_proxies(1);
    cluster.start_all();
    let leader = cluster.leader();
    let follower = (leader + 1) % 3;
    let links = cluster.links.as_ref().expect("proxies");
    let link = links.each(|from, to| (from, to) == (follower, leader)).next().expect("a proxy");
    link.set(Conditions::CUT);
    link.reset();
    wait_until(
        "the follower is not ready",
        || matches!(readiness(&cluster, follower), (503, why) if why.contains("cannot send requests")),
    );
    link.set(Conditions::default());
    link.reset();
    wait_until("the follower is ready", || readiness(&cluster, follower).0 == 200);
    set(&cluster, follower, "order", "paid");
}

/// A limit on the size of files cuts a write short, and the next one ends the process.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs prlimit")]
fn a_torn_write_is_trimmed() {
    let mut cluster = HARNESS.start("torn_write", 1);
    set(&cluster, 0, "order", "paid");
    cluster.process(0).limit_file_size(100_000);
    let reply = cluster.connect(0).request(&["SET", "torn", &"x".repeat(200_000)]);
    assert!(!matches!(reply, Ok(Value::Simple(_))), "{reply:?}");
    assert!(!cluster.servers[0].take().expect("a server").wait().success());
    let (code, printed, _) = run(&["log", cluster.data(0).to_str().expect("valid UTF-8")]);
    assert!(code == Some(0) && printed.contains("a torn write that will be trimmed"), "{printed}");

    for _ in 0..2 {
        cluster.start_server(0, &[]);
        assert_eq!(request(&cluster, 0, &["GET", "order"]), Value::bulk("paid"));
        assert_eq!(request(&cluster, 0, &["EXISTS", "torn"]), Value::Integer(0));
        set(&cluster, 0, "next", "1");
        cluster.wait_for_line(0, "trimmed a torn write");
        cluster.kill(0);
    }
    assert_eq!(cluster.lines(0).matches("trimmed a torn write").count(), 1);
}
