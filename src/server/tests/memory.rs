//! The quota of the store, and the budget of clients.

use crate::clients::info;
use crate::common::{Cluster, Connection, encode, wait_until};
use quorate_kv::resp::Value;
use quorate_server::{ClientSettings, KvServer};
use std::time::Duration;

/// Starts a single server that does not disconnect its clients.
fn start(configure: impl FnOnce(&KvServer)) -> Cluster {
    let output_timeout = Duration::from_secs(600);
    let cluster = Cluster::start_with(1, ClientSettings { output_timeout, ..Default::default() });
    let server = cluster.servers[cluster.leader()].as_ref().expect("it runs");
    configure(server);
    cluster
}

fn fails(reply: &Value, part: &str) -> bool {
    matches!(reply, Value::Error(error) if error.contains(part))
}

/// Sends commands one by one, and returns the last reply.
fn last_reply(connection: &mut Connection, lines: &str) -> Value {
    lines.split("; ").fold(Value::Null, |_, line| connection.ask(line))
}

#[test]
fn a_burst_fills_the_quota_exactly_and_only_growth_is_refused() {
    // Each key takes 200 bytes.
    let cluster = start(|server| server.set_max_memory(20_000));
    let mut client = cluster.connect(0);
    let set = |number: usize| format!("SET k{number:04} 1000000000000000000");
    client.send(&(0..500).flat_map(|number| encode(&set(number))).collect::<Vec<u8>>());
    for number in 0..500 {
        let reply = client.receive().expect("a reply");
        assert!(if number < 100 { reply == Value::OK } else { fails(&reply, "OOM ") }, "{number}");
    }
    for field in ["used_memory_dataset", "maxmemory"] {
        assert_eq!(info(&mut client, field), 20_000, "{field}");
    }
    for lines in ["INCR new", "APPEND k0000 1", "MULTI; INCR k0000; SET new 1; EXEC"] {
        assert!(fails(&last_reply(&mut client, lines), "OOM "), "{lines}");
    }
    assert_eq!(client.ask("INCR k0000"), Value::Integer(1_000_000_000_000_000_001));
    assert_eq!(client.ask("EXPIRE k0000 1000"), Value::Integer(1));
    assert_eq!(client.ask(&set(1)), Value::OK);
    let deleted = last_reply(&mut client, "WATCH k0000; MULTI; DEL k0000; EXEC");
    assert_eq!(deleted, Value::Array(vec![Value::Integer(1)]));
    assert_eq!(client.ask(&set(100)), Value::OK);
}

#[test]
fn small_entries_cause_a_snapshot_if_memory_is_short() {
    let cluster = start(|server| server.set_automatic_limits(0, 10_000));
    let mut client = cluster.connect(0);
    (1..100).for_each(|count| assert_eq!(client.ask("INCR n"), Value::Integer(count)));
    let server = cluster.servers[0].as_ref().expect("it runs");
    wait_until("there is a snapshot", || server.client().status().snapshot.last.index.0 > 0);
}

#[test]
fn transactions_share_the_budget_and_return_it() {
    let cluster = start(|server| server.set_max_input(64 << 10));
    let long = "x".repeat(40_000);
    let (queue, watch) = (format!("MULTI; SET k {long}"), format!("WATCH {long}"));
    let mut other = cluster.connect(0);
    for (begin, end) in [
        (&queue, "EXEC"),
        (&queue, "DISCARD"),
        (&queue, "NOSUCH"),
        (&queue, "QUIT"),
        (&watch, "UNWATCH"),
    ] {
        let mut holder = cluster.connect(0);
        assert!(!fails(&last_reply(&mut holder, begin), ""), "{end}");
        for (begin, end) in [(&queue, "INCR n; EXEC"), (&watch, "MULTI; INCR n; EXEC")] {
            assert!(fails(&last_reply(&mut other, begin), "max-input-bytes"), "{end}");
            assert!(fails(&last_reply(&mut other, end), "EXECABORT"), "{end}");
        }
        holder.ask(end);
        wait_until("the budget is free", || info(&mut other, "mem_clients_normal") == 0);
    }
    assert_eq!(other.ask("GET n"), Value::Null);
}

#[test]
fn unread_replies_fill_the_budget_but_small_requests_continue() {
    let cluster = start(|server| server.set_max_input(64 << 10));
    let (mut stalled, mut other) = (cluster.connect(0), cluster.connect(0));
    let value = "v".repeat(500_000);
    assert_eq!(other.ask(&format!("SET k {value}")), Value::OK);
    stalled.send(&encode("GET k").repeat(200));
    wait_until("large replies are refused", || fails(&other.ask("GET k"), "max-input-bytes"));
    assert_eq!(last_reply(&mut other, "MULTI; SET a 1; EXEC"), Value::Array(vec![Value::OK]));
    assert_eq!(other.ask("GET a"), Value::bulk("1"));
    drop(stalled);
    wait_until("the budget is free", || info(&mut other, "mem_clients_normal") == 0);
    assert_eq!(other.ask("GET k"), Value::bulk(value));
}
