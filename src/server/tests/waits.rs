//! Tests WAITWATCH on servers on loopback.

use crate::common::{Cluster, Connection, encode, has_prefix, pipeline, wait_until};
use crate::threadless::{SECOND, Threadless};
use quorate_kv::resp::Value;
use std::time::Duration;

fn wait_until_blocked(observer: &mut Connection, count: usize) {
    let field = format!("blocked_clients:{count}\r\n");
    wait_until(
        &field,
        || matches!(observer.ask("INFO clients"), Value::Bulk(info) if info.ends_with(field.as_bytes())),
    );
}

/// Returns a client that waits for the key `k`, for longer than a test.
fn waiter(cluster: &Cluster, place: usize) -> Connection {
    let mut client = cluster.connect(place);
    assert_eq!(client.ask("WATCH k"), Value::OK);
    client.send(&encode("WAITWATCH 60000"));
    wait_until_blocked(&mut cluster.connect(place), 1);
    client
}

/// Sets the key `k` with a short lifetime, and watches it before it expires. If the key expires
/// first, the next attempt doubles the lifetime.
fn watch_expiring_key(client: &mut Connection) {
    let mut lifetime = 300;
    wait_until("the key is watched before it expires", || {
        let set = format!("SET k 1 PX {lifetime}");
        lifetime *= 2;
        let lines = ["UNWATCH", "MULTI", &set, "EXEC", "WATCH k", "EXISTS k"];
        let [.., exists] = pipeline(client, lines);
        exists == Value::Integer(1)
    });
}

#[test]
fn each_kind_of_change_ends_a_wait_on_each_server() {
    let cluster = Cluster::start(3);
    let mut writer = cluster.connect(cluster.leader());
    wait_until("the version has risen", || writer.ask("FLUSHDB") == Value::OK);
    let undone = "EVAL redis.call('SET','k',1)redis.call('DEL','k') 1 k";
    for change in ["SET k 1", "SET k 1", "DEL k", undone, "INCR k", "FLUSHDB"] {
        let waiters = [0, 1, 2].map(|place| waiter(&cluster, place));
        writer.ask(change);
        assert_eq!(waiters.map(|mut one| one.receive()), [1; 3].map(Value::Integer).map(Some));
    }

    watch_expiring_key(&mut writer);
    let replies = pipeline(&mut writer, ["WAITWATCH 60000", "EXISTS k"]);
    assert_eq!(replies, [1, 0].map(Value::Integer), "an expiry is a change");
}

#[test]
fn a_wait_needs_a_watch_and_ends_it() {
    let cluster = Cluster::start(1);
    let mut client = cluster.connect(cluster.leader());
    wait_until("the version has risen", || client.ask("FLUSHDB") == Value::OK);
    let lines = ["WATCH k", "SET other 1", "WAITWATCH 20", "WAITWATCH 20"];
    let [.., unchanged, again] = pipeline(&mut client, lines);
    assert_eq!(unchanged, Value::Integer(0));
    assert!(has_prefix(&again, "ERR WAITWATCH: this connection watches no key"), "{again:?}");
    assert_eq!(pipeline(&mut client, ["WATCH k", "SET k 1", "WAITWATCH 1"])[2], Value::Integer(1));
    let many = (0..1001).fold("WATCH".to_owned(), |line, key| format!("{line} {key}"));
    for lines in [["WATCH k", "WAITWATCH 0"], [&many, "WAITWATCH 1"], ["MULTI", "WAITWATCH 1"]] {
        assert!(has_prefix(&pipeline(&mut client, lines)[1], "ERR "), "{}", lines[1]);
    }
}

#[test]
fn a_wait_outlasts_a_failover_but_not_its_client_or_its_server() {
    let mut cluster = Cluster::start_with_failover(3);
    let leader = cluster.leader();
    let (follower, other) = ((leader + 1) % 3, (leader + 2) % 3);
    wait_until("the version has risen", || cluster.connect(leader).ask("FLUSHDB") == Value::OK);
    drop(waiter(&cluster, other));
    wait_until_blocked(&mut cluster.connect(other), 0);
    let [mut stopped, mut surviving] = [leader, follower].map(|place| waiter(&cluster, place));
    cluster.stop_server(leader);
    assert_eq!(stopped.receive(), Some(Value::Integer(1)));
    cluster.leader();
    wait_until_blocked(&mut cluster.connect(follower), 1);
    assert_eq!(cluster.connect(other).ask("SET k 1"), Value::OK);
    assert_eq!(surviving.receive(), Some(Value::Integer(1)));
}

#[test]
fn two_slow_checks_of_a_wait_share_one_request_timeout() {
    const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
    let mut single = Threadless::start();
    let client = single.connect();
    // While keys keep expiring, each check needs a commit.
    for time_to_live in (500..9_000).step_by(5) {
        client.send(&encode(&format!("SET old:{time_to_live} v PX {time_to_live}")));
    }
    single.ask(&client, "WATCH k");

    let end = single.elapsed + 2 * SECOND + REQUEST_TIMEOUT + SECOND / 10;
    let sync_at = single.elapsed + 5 * SECOND;
    client.send(&encode("WAITWATCH 2000"));
    while single.elapsed < end {
        single.is_disk_hung = single.elapsed != sync_at;
        single.step();
        single.elapsed += SECOND / 50;
    }
    let replies = client.replies();
    assert!(matches!(&replies[..], [reply] if has_prefix(reply, "TRYAGAIN")), "{replies:?}");
}
