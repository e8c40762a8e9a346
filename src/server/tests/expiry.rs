//! Tests key expiry on three servers on loopback.

use crate::common::{Cluster, Connection, wait_until};
use quorate_core::Index;
use quorate_kv::Command;
use quorate_kv::resp::Value;
use quorate_peers::forwarding::SessionCommand;
use quorate_runtime::Operation;
use std::thread;
use std::time::Duration;

fn last_index(cluster: &Cluster, place: usize) -> Index {
    let server = cluster.servers[place].as_ref().expect("it runs");
    server.client().status().last_index
}

/// Returns whether the server itself, which may lag behind, has no such key.
fn is_gone(connection: &mut Connection, key: &str) -> bool {
    assert_eq!(connection.ask("READONLY"), Value::OK);
    connection.ask(&format!("GET {key}")) == Value::Null
}

#[test]
fn keys_expire_on_all_servers_without_further_commands() {
    let cluster = Cluster::start(3);
    let leader = cluster.leader();
    let mut connection = cluster.connect((leader + 1) % 3);
    // A stall or an election spoils one attempt. A wrong deadline spoils all of them.
    wait_until("a key has the requested time to live", || {
        assert_eq!(connection.ask("SET lasting v PX 600000"), Value::OK);
        matches!(connection.ask("PTTL lasting"), Value::Integer(599_500..=600_000))
    });
    assert_eq!(connection.ask("SET k v PX 300"), Value::OK);
    wait_until("the key is gone", || connection.ask("GET k") == Value::Null);
    for place in 0..3 {
        let mut connection = cluster.connect(place);
        let is_freed = |client: &mut Connection| client.ask("DBSIZE") == Value::Integer(1);
        wait_until("it is gone here", || {
            is_gone(&mut connection, "k") && is_freed(&mut connection)
        });
    }
    // Now there is nothing to write.
    let before = last_index(&cluster, leader);
    thread::sleep(Duration::from_millis(500));
    assert_eq!(last_index(&cluster, leader), before);
}

#[test]
fn all_servers_notice_a_clock_that_is_fast() {
    let cluster = Cluster::start(3);
    let leader = cluster.leader();
    let behind = |place: usize| {
        let server = cluster.servers[place].as_ref().expect("it runs");
        server.watcher().report().clock_behind
    };
    assert!((0..3).all(|place| behind(place) < Duration::from_secs(1)));
    // Thousands of years after 1970.
    let command = Operation::Write(SessionCommand::Always(Command::Expire { now: 1 << 50 }).into());
    let server = cluster.servers[leader].as_ref().expect("it runs");
    server.client().request(command).expect("there is room");
    for place in 0..3 {
        wait_until("the clock is behind", || behind(place) > Duration::from_secs(1 << 30));
    }
}

#[test]
fn keys_expire_after_the_end_of_their_leader() {
    let mut cluster = Cluster::start_with_failover(3);
    let leader = cluster.leader();
    let mut connection = cluster.connect(leader);
    assert_eq!(connection.ask("SET lock one NX PX 600000"), Value::OK);
    assert_eq!(connection.ask("SET lock two NX PX 1000"), Value::Null);
    assert_eq!(connection.ask("DELEX lock IFEQ two"), Value::Integer(0));
    // The lifetime becomes short only after the checks that need the lock.
    assert_eq!(connection.ask("PEXPIRE lock 3000"), Value::Integer(1));
    cluster.stop_server(leader);
    let next = cluster.leader();
    wait_until("the key is gone", || is_gone(&mut cluster.connect(next), "lock"));
    // The first server replays the log, and comes to the same result.
    cluster.start_server(leader);
    cluster.leader();
    wait_until("all is applied", || last_index(&cluster, leader) == last_index(&cluster, next));
    let mut connection = cluster.connect(leader);
    wait_until("the key is gone", || is_gone(&mut connection, "lock"));
}
