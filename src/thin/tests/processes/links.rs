//! Connections between servers that are slow, silent or refused.

use crate::cluster::{Cluster, Connection, others};
use crate::network;
use crate::relay::Relay;
use quorate_support::wait_until;
use std::io::Write;
use std::time::{Duration, Instant};
use std::{env, fs};

/// Returns a cluster in which all connections to the last server pass through a relay.
fn with_relay(name: &str, count: usize) -> (Cluster, Relay) {
    let relay = Relay::default();
    let cluster = Cluster::init_with_routes(name, count, |[server, peer], port| {
        let is_relayed = peer == count - 1 && server != peer;
        if is_relayed { relay.to(port) } else { format!("127.0.0.1:{port}") }
    });
    (cluster, relay)
}

/// Returns the lines in which a server reports on its peers, without addresses and reasons.
pub(crate) fn reports(cluster: &Cluster, server: usize) -> Vec<String> {
    let log = cluster.log(server);
    let lines = log.lines().filter(|line| line.contains(" reach"));
    lines.map(|line| line.split(" at ").next().unwrap().to_owned()).collect()
}

/// After a long cut, TCP treats the old connections like this for minutes.
#[test]
fn connection_that_accepts_writes_but_delivers_nothing_is_replaced() {
    let (mut cluster, relay) = with_relay("silent", 2);
    cluster.start_all();
    cluster.execute("set k before");

    relay.lose_open_connections();
    assert_eq!(cluster.execute("set k after").answer, "ok");
    for server in cluster.servers() {
        assert_eq!(reports(&cluster, server), [""; 0], "silence is no loss");
    }
}

#[test]
fn follower_catches_up_over_a_link_on_which_a_batch_takes_seconds() {
    let (mut cluster, relay) = with_relay("slow", 3);
    cluster.start(0);
    cluster.start(1);
    // JSON turns each of these characters into six, so this batch takes almost three seconds.
    relay.limit_rate(128 << 10);
    let value = "\u{1}".repeat(1000);
    for _ in 0..56 {
        cluster.execute(&format!("set k {value}"));
    }
    cluster.execute("set k last");

    cluster.start(2);
    wait_until("the follower has the last entry", || {
        fs::read_to_string(cluster.file(2)).unwrap().contains("last")
    });
}

/// Otherwise, a sender would give up a slow link within its first long message.
#[test]
fn receiver_confirms_a_message_that_is_not_complete() {
    let cluster = Cluster::running("confirmations", 1);
    let mut sender = Connection::open(cluster.ports[0].peers).unwrap();
    for part in [r#"{"from""#, ":2,"] {
        sender.stream().write_all(part.as_bytes()).unwrap();
        assert_eq!(sender.receive().unwrap(), "");
    }
}

#[test]
fn server_logs_once_that_it_has_lost_a_peer_and_once_that_it_is_back() {
    let mut cluster = Cluster::init("reports", 2);
    cluster.start(0);
    wait_until("n1 has asked the missing n2 for pre-votes", || {
        let trace = fs::read_to_string(cluster.trace(0)).unwrap_or_default();
        trace.matches(r#""event":"state""#).count() >= 3
    });
    cluster.start(1);
    cluster.execute("set k v");
    assert_eq!([reports(&cluster, 0), reports(&cluster, 1)].concat(), [""; 0]);

    cluster.kill(1);
    wait_until("n1 reports the loss", || !reports(&cluster, 0).is_empty());
    cluster.start(1);
    cluster.execute("set k w");
    assert_eq!(reports(&cluster, 0), ["n1 cannot reach n2", "n1 reaches n2 again"]);
}

#[test]
#[ignore = "needs nft; run cargo xtask test thin"]
fn peer_port_that_is_blocked_from_the_start_is_reported_once() {
    network::in_own_network(
        "links::peer_port_that_is_blocked_from_the_start_is_reported_once",
        || {
            let mut cluster = Cluster::init("blocked", 2);
            let port = cluster.ports[1].peers;
            network::drop_port(port);
            cluster.start_all();
            let report = format!("n1 cannot reach n2 at 127.0.0.1:{port}: ");
            wait_until("n1 reports the port", || cluster.log(0).contains(&report));

            network::repair();
            cluster.execute("set k v");
            assert_eq!(reports(&cluster, 0), ["n1 cannot reach n2", "n1 reaches n2 now"]);
        },
    );
}

/// To measure the limit in the README, set `ROUND_TRIP_MS` and pass `--nocapture`.
#[test]
fn elections_finish_over_links_with_a_long_round_trip() {
    let milliseconds = env::var("ROUND_TRIP_MS").map_or(100, |text| text.parse().unwrap());
    let relay = Relay::with_round_trip(Duration::from_millis(milliseconds));
    let mut cluster = Cluster::init_with_routes("round trip", 3, |[server, peer], port| {
        if server == peer { format!("127.0.0.1:{port}") } else { relay.to(port) }
    });
    cluster.start_all();

    for _ in 0..3 {
        let leader = cluster.execute("set k before").leader;
        cluster.kill(leader);
        let killed = Instant::now();
        cluster.execute_at(&others(leader), "set k after");
        println!("the failover took {:?}", killed.elapsed());
        cluster.start(leader);
    }
}
