//! Faults that do no harm until a restart or a failover. The check must fail while they are harmless.

use crate::addresses::{backup, must_succeed, quorate, set};
use crate::harness::{HARNESS, ONE_LEADER};
use crate::membership::complete;
use crate::observe::{readiness, status};
use crate::repairs::{damage, replace};
use quorate_kv::resp::Value;
use quorate_server_support::Cluster;
use quorate_support::shell::quoted;
use quorate_support::{Ports, wait_for, wait_until};
use quorate_wal::{RealFiles, SnapshotReader, save_snapshot, snapshots_in};
use std::fs;
use std::io::Read;

/// Waits until the check through a server ends with a code, and prints a text. Returns its last line.
fn wait_for_check(cluster: &Cluster, index: usize, code: i32, text: &str) -> String {
    wait_for(|| match quorate(&format!("status --check {}", cluster.ports[index].clients)) {
        (found, output) if found == Some(code) && output.contains(text) => {
            Ok(output.lines().last().unwrap_or_default().to_owned())
        }
        (_, output) => Err(output),
    })
}

fn wait_until_healthy(cluster: &Cluster, index: usize) {
    wait_for_check(cluster, index, 0, "healthy: any one server may be stopped");
}

#[test]
fn deleted_directories_are_reported_while_a_backup_still_works() {
    let cluster = HARNESS.concurrent().start_with("deleted_directories", 3, &ONE_LEADER);
    set(&cluster, 0, "precious");
    wait_until_healthy(&cluster, 0);
    (0..3).for_each(|index| fs::remove_dir_all(cluster.data(index)).expect("it exists"));
    let why = wait_for_check(&cluster, 0, 1, "not healthy: n1 reports: the data directory");
    assert!(
        why.contains("was replaced; save a backup now") && why.ends_with("do not restart it"),
        "{why}"
    );
    assert!((0..3).all(|index| readiness(&cluster, index).0 == 200));
    assert!(backup(&cluster, 0).expect("the data are in memory").contains("precious"));
}

#[test]
fn the_remedy_of_a_leader_without_its_directory_works() {
    let options = [&ONE_LEADER[..], &["--max-log-bytes", "1M", "--segment-bytes", "256K"]].concat();
    let mut cluster = HARNESS.concurrent().start_with("leader_without_files", 3, &options);
    let leader = cluster.leader();
    let other = (leader + 1) % 3;
    // A new server will need the snapshot, which this leader can no longer send.
    wait_until("the log begins after a snapshot", || {
        let words = ["SET", "key", &"x".repeat(100_000)];
        cluster.connect(leader).request_until_done(&words, &["TRYAGAIN", "INDOUBT", "OOM"]);
        status(&cluster, leader)["snapshot"]["last_index"].as_u64() > Some(20)
    });
    fs::remove_dir_all(cluster.data(leader)).expect("it exists");

    let remedy = wait_for_check(&cluster, other, 1, "reports: the data directory");
    let commands: Vec<&str> = remedy.split('`').skip(1).step_by(2).collect();
    assert_eq!(
        commands,
        ["quorate backup", "quorate restore", "quorate transfer", "quorate member replace"]
    );
    backup(&cluster, other).expect("the data are in memory");
    must_succeed(&format!("transfer {} --at {}", other + 1, cluster.ports[other].clients));
    let new = replace(&mut cluster, leader);
    wait_until_healthy(&cluster, new);
}

#[test]
fn a_damaged_segment_is_reported_and_its_server_replaced_while_it_runs() {
    let options = [&ONE_LEADER[..], &["--scrub-interval", "1s", "--segment-bytes", "64K"]].concat();
    let mut cluster = HARNESS.concurrent().start_with("scrubbed", 3, &options);
    let follower = (cluster.leader() + 1) % 3;
    set(&cluster, follower, "precious");
    // Otherwise, the follower may write both entries as one batch, into the second segment.
    cluster.wait_until_caught_up(follower);
    set(&cluster, follower, &"x".repeat(70_000));
    cluster.wait_until_caught_up(follower);
    // Only the closed segment has this text, so the server writes no byte of it meanwhile.
    damage(&cluster.data(follower), "wal", "precious");
    wait_for_check(&cluster, follower, 1, "segment 1 of the log is damaged");
    cluster.wait_for_line(follower, "segment 1 of the log is damaged");
    assert_eq!(readiness(&cluster, follower).0, 200);
    let new = replace(&mut cluster, follower);
    wait_until_healthy(&cluster, new);
}

#[test]
fn a_wrong_peer_is_reported_until_it_is_corrected() {
    let mut cluster = HARNESS.with_failover().start("wrong_peer", 3);
    let mut restart = |address: String| {
        cluster.stop(0);
        let mut command = HARNESS.command();
        let usual = cluster.command(0);
        let words = usual
            .get_args()
            .map(|word| word.to_string_lossy().replace(&cluster.server_at(1), &address));
        command.args(words.collect::<Vec<_>>()).current_dir(&cluster.directory);
        cluster.try_start(0, &mut command).expect("started");
    };
    restart(format!("2=127.0.0.1:{}", Ports::free().peers));
    wait_for_check(&cluster, 0, 1, "n1 reports: n2 does not answer at its address in --peer");
    wait_until("it is ready nevertheless", || readiness(&cluster, 0).0 == 200);
    cluster.stop(0);
    cluster.start_server(0, &[]);
    wait_until_healthy(&cluster, 0);
}

#[test]
fn a_server_with_another_value_is_named_whatever_its_settings_are() {
    let mut cluster = HARNESS.concurrent().start_with("other_value", 3, &ONE_LEADER);
    let leader = cluster.leader();
    let odd = (leader + 1) % 3;
    cluster.stop(odd);
    cluster.start_server(odd, &["--max-log-bytes", "1G", "--max-memory", "1G"]);
    set(&cluster, leader, "balance 1000");
    let (mut client, value) = (cluster.connect(leader), "x".repeat(1 << 20));
    for _ in 0..64 {
        assert_eq!(client.request_until_done(&["SET", "other", &value], &["TRYAGAIN"]), Value::OK);
    }
    wait_until("all have saved the same snapshot", || {
        let snapshots = [0, 1, 2].map(|index| status(&cluster, index)["snapshot"].clone());
        snapshots.iter().all(|own| {
            own["last_index"] == own["checksum_index"]
                && own["checksum"] == snapshots[0]["checksum"]
        })
    });
    wait_until_healthy(&cluster, leader);

    // This is the snapshot of a server in whose memory a bit has flipped.
    cluster.stop(odd);
    let path = snapshots_in(&RealFiles, &cluster.data(odd)).expect("readable").pop().expect("one");
    let mut data = Vec::new();
    SnapshotReader::open(RealFiles, path.clone())
        .and_then(|mut file| file.read_to_end(&mut data))
        .expect("intact");
    let digit = data.windows(12).position(|bytes| bytes == b"balance 1000").expect("the value") + 8;
    data[digit] = b'9';
    save_snapshot(&RealFiles, &path, &mut |out| out.write_all(&data)).expect("writable");
    cluster.start_server(odd, &[]);
    let why =
        wait_for_check(&cluster, leader, 1, "not healthy: the data of the servers differ at index");
    let checksum =
        status(&cluster, odd)["snapshot"]["checksum"].as_str().expect("a text").to_owned();
    assert!(
        why.matches(&checksum).count() == 1
            && why.contains(&format!("n{} has {checksum}", odd + 1)),
        "{why}"
    );

    // A later snapshot has no checksum, and the server restarts from that.
    cluster.stop(odd);
    cluster.start_server(odd, &["--max-log-bytes", "32M"]);
    wait_until("it has saved another snapshot", || {
        assert_eq!(client.request_until_done(&["SET", "other", &value], &["TRYAGAIN"]), Value::OK);
        let snapshot = &status(&cluster, odd)["snapshot"];
        snapshot["last_index"].as_u64() > snapshot["checksum_index"].as_u64()
    });
    cluster.kill(odd);
    cluster.start_server(odd, &[]);
    wait_for_check(&cluster, leader, 1, &format!("n{} has {checksum}", odd + 1));
    let file = fs::read_to_string(cluster.data(odd).join("checksums")).expect("a file");
    assert!(file.starts_with("quorate checksums 1\nlog ") && file.contains(&checksum), "{file}");

    let new = replace(&mut cluster, odd);
    wait_until_healthy(&cluster, new);
}

#[test]
fn the_leader_itself_refuses_to_remove_a_voter_as_a_learner() {
    let mut cluster = HARNESS.concurrent().start_with("if_learner", 1, &ONE_LEADER);
    for _ in 0..2 {
        let new = cluster.join();
        cluster.wait_for_line(new, "serves clients");
        complete(&cluster, &format!("MEMBER ADD {}", cluster.server_at(new)));
    }
    complete(&cluster, "MEMBER PROMOTE 2");
    let reply =
        cluster.connect(0).request(&["MEMBER", "REMOVE", "2", "IFLEARNER"]).expect("a reply");
    assert!(
        matches!(&reply, Value::Error(why) if why.starts_with("ERR n2 has a vote")),
        "{reply:?}"
    );
    let output =
        must_succeed(&format!("member remove 3 --if-learner --at {}", cluster.ports[0].clients));
    assert!(output.contains("n3 has been removed") && !output.contains("warning"), "{output}");
}

#[test]
fn a_new_server_gets_the_users_of_the_others_if_those_agree() {
    let cluster = HARNESS.prepare("users_of_new_servers", 1, &[]);
    let folder = cluster.directory.join("issued");
    let issue = |servers: &str| {
        must_succeed(&format!("certificates {} --cluster test {servers}", quoted(&folder)))
    };
    let users = |id: u8| folder.join(format!("n{id}/users"));
    let read = |id| fs::read_to_string(users(id)).expect("a file");
    assert!(!issue("1=a 2=b").contains("warning"));
    let (first, with_app) = (read(1), format!("{}app write {}\n", read(1), "0".repeat(64)));
    fs::write(users(1), &with_app).expect("writable");
    assert!(issue("3=c").contains("has only the operator, because") && read(3) == first);
    [2, 3].into_iter().for_each(|id| fs::write(users(id), &with_app).expect("writable"));
    assert!(issue("4=d").contains("n4/users is a copy of") && read(4) == with_app);
}
