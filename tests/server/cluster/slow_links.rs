//! The largest write on links of 10 Mbit/s. It takes several election timeouts.

use crate::harness::HARNESS;
use crate::observe::status;
use crate::recordings::audit;
use quorate_kv::resp::Value;
use quorate_server_support::{Client, Cluster};
use quorate_support::wait_until;

/// The rate of each link in bytes per second.
const RATE: u32 = 10_000_000 / 8;

/// Sends an `MSET` with values of almost 1 MiB, which take 0.8 s each on a link.
fn write(cluster: &Cluster, index: usize, values: usize) -> Client {
    let value = "x".repeat((1 << 20) - 64);
    let pairs = ["a", "b", "c", "d"].into_iter().take(values).flat_map(|key| [key, &value]);
    let words: Vec<&str> = ["MSET"].into_iter().chain(pairs).collect();
    let mut client = cluster.connect(index);
    client.send(&words).expect("an open connection");
    client
}

/// Reads the value from before the large write, through each running server.
fn read_everywhere(cluster: &Cluster) {
    for index in cluster.running() {
        let reply = cluster.connect(index).request(&["GET", "a"]).expect("a reply");
        assert!(reply == Value::bulk("1"), "the read on n{} has waited for the write", index + 1);
    }
}

#[test]
fn a_large_write_causes_no_election_and_delays_no_read() {
    // On a busy machine, a debug build needs longer for 4 MiB than the usual election timeout.
    let options =
        ["--election-min", "700ms", "--election-max", "800ms", "--request-timeout", "20s"];
    let mut cluster = HARNESS.with_failover().prepare("slow_links", 3, &options);
    cluster.is_recorded = true;
    cluster.use_proxies(1);
    cluster.start_all();
    let links = cluster.links.as_ref().expect("proxies");
    links.each(|_, _| true).for_each(|link| link.limit_rate(RATE));
    for index in 0..3 {
        // The first write of a server registers its session.
        assert_eq!(cluster.connect(index).request(&["SET", "a", "1"]).expect("a reply"), Value::OK);
    }
    let (leader, term) = cluster.leader_after(0);
    let last_index = |cluster: &Cluster| status(cluster, leader)["last_index"].as_u64();
    let is_written = || status(&cluster, leader)["disk"]["log_bytes"].as_u64() > Some(4_000_000);
    let mut writer = write(&cluster, leader, 4);
    wait_until("the leader has the write", is_written);
    read_everywhere(&cluster);
    let lacks_write = |index| status(&cluster, index)["last_index"].as_u64() < last_index(&cluster);
    assert!(lacks_write((leader + 1) % 3), "the reads have waited for the write");
    assert_eq!(writer.receive().expect("a reply"), Value::OK);
    assert_eq!(cluster.connect(leader).request(&["SET", "a", "1"]).expect("a reply"), Value::OK);
    assert_eq!(cluster.leader_after(0), (leader, term));

    // The acknowledgements that the leader needs for CheckQuorum wait behind a forwarded write.
    let (follower, dead) = ((leader + 1) % 3, (leader + 2) % 3);
    (0..3).for_each(|index| cluster.wait_until_caught_up(index));
    cluster.kill(dead);
    let before = last_index(&cluster).expect("a reply");
    let forwarded = || status(&cluster, follower)["clients"]["forwarded"].as_u64();
    let (earlier, mut writer) = (forwarded(), write(&cluster, follower, 2));
    wait_until("the follower has sent the write", || forwarded() > earlier);
    read_everywhere(&cluster);
    assert_eq!(last_index(&cluster), Some(before), "the reads have waited for the write");
    assert_eq!(writer.receive().expect("a reply"), Value::OK);
    assert_eq!(cluster.leader_after(0), (leader, term));
    assert_eq!(last_index(&cluster), Some(before + 1), "the write was forwarded once");

    // The next leader repairs the log of the other server with long probes instead of heartbeats.
    cluster.kill(leader);
    cluster.start_server(dead, &[]);
    let next = cluster.leader_after(term);
    let is_committed = || cluster.try_commit_index(follower).is_ok_and(|index| index > before + 1);
    wait_until("the next leader commits an entry", is_committed);
    assert_eq!(cluster.leader_after(term), next);

    [follower, dead].into_iter().for_each(|index| cluster.kill(index));
    let (code, report) = audit(&cluster);
    assert!(matches!(code, Some(0 | 2)) && !report.contains("MessagesWereSent"), "{report}");
}
