//! The quota of the store, and the budgets of clients and of the server.

use crate::clients::info;
use crate::common::{Cluster, Connection, encode, pipeline, server, wait_until};
use crate::threadless::{SECOND, Threadless};
use nix::sys::resource::{Resource, getrlimit, setrlimit};
use quorate_core::Successor;
use quorate_kv::resp::Value;
use quorate_runtime::Budget;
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
    let cluster =
        start(|server| server.set_budget(Budget { store: 0, log: 10_000, ..Budget::of(0, None) }));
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

/// Returns a budget in which each large request needs the turn.
fn tiny_budget(store: u64) -> Budget {
    Budget { store, requests: 64 << 10, ..Budget::of(0, None) }
}

#[test]
fn requests_above_their_share_take_turns_on_each_server() {
    let cluster = Cluster::start(3);
    cluster.servers.iter().flatten().for_each(|server| server.set_budget(tiny_budget(8 << 20)));
    let value = |client: usize, round: usize| format!("{client}{round}").repeat(50_000);
    let mut clients = Vec::from_iter((0..6).map(|client| cluster.connect(client % 3)));
    std::thread::scope(|scope| {
        for (key, client) in clients.iter_mut().enumerate() {
            scope.spawn(move || {
                assert_eq!(client.ask(&format!("SET {key} {}", value(key, 0))), Value::OK);
                for round in 1..3 {
                    let swap = encode(&format!("GETSET {key} {}", value(key, round)));
                    client.send(&[swap, encode(&format!("GET {key}")).repeat(3)].concat());
                    for expected in [round - 1, round, round, round] {
                        assert!(client.receive() == Some(Value::bulk(value(key, expected))));
                    }
                }
            });
        }
    });
}

#[test]
fn an_unfinished_command_loses_its_turn_only_to_a_waiting_one() {
    let output_timeout = Duration::from_millis(300);
    let cluster = Cluster::start_with(1, ClientSettings { output_timeout, ..Default::default() });
    cluster.servers[cluster.leader()].as_ref().expect("it runs").set_budget(tiny_budget(8 << 20));
    let (line, mut other) = (format!("SET k {}", "v".repeat(60_000)), cluster.connect(0));
    let mut stalled = [(); 2].map(|()| cluster.connect(0));
    stalled.iter_mut().for_each(|client| client.send(&encode(&line)[..59_000]));
    assert_eq!(other.ask("SET lock 1 NX PX 1000"), Value::OK);
    wait_until("the first has lost its turn", || info(&mut other, "connected_clients") == 2);
    assert_eq!(other.ask(&line), Value::OK);
    assert_eq!(stalled.map(|mut client| client.receive()), [None, None]);
}

#[test]
fn commands_without_memory_are_refused_in_time_and_have_no_effect() {
    let cluster = start(|server| server.set_budget(tiny_budget(8 << 20)));
    let (mut stalled, mut client) = (cluster.connect(0), cluster.connect(0));
    let set = format!("SET k {}", "v".repeat(100_000));
    assert_eq!(client.ask(&set), Value::OK);
    assert!(!fails(&last_reply(&mut client, &format!("MULTI; {set}1")), ""));
    let mut probe = cluster.connect(0);
    assert!(!fails(&probe.ask("GET k"), ""));
    stalled.send(&encode(&set)[..99_000]);
    wait_until("the turn is taken", || fails(&probe.ask("GET k"), "TRYAGAIN"));
    // This connection expects large replies now, but falls back to the smallest allowance.
    assert_eq!(probe.ask("GET missing"), Value::Null);
    // An EXEC, a command that is still arriving, and the write behind it.
    client.send(&["EXEC", &format!("{set}2"), "SET k 3"].map(encode).concat());
    (0..3).for_each(|_| assert!(fails(&client.receive().expect("a reply"), "TRYAGAIN")));
    assert_eq!(client.ask("STRLEN k"), Value::Integer(100_000));
    drop(stalled);
    assert_eq!(client.ask(&set), Value::OK);
}

#[test]
fn a_long_inline_command_keeps_waiting_for_memory() {
    let mut single = Threadless::start();
    single.server.set_budget(Budget { requests: 8 << 10, ..tiny_budget(8 << 20) });
    let stalled = single.connect();
    let client = single.connect();
    let text = "v".repeat(30_000);
    stalled.send(&encode(&format!("ECHO {text}"))[..29_000]);
    single.settle();

    // A command that can be skipped is refused after 2.5 s.
    client.send(format!("ECHO {text}\r\n").as_bytes());
    single.settle();
    single.pass(3 * SECOND);
    assert!(client.replies().is_empty());

    stalled.end();
    single.settle();
    assert_eq!(client.replies(), [Value::bulk(text)]);
}

#[test]
fn a_command_on_which_later_ones_rely_is_never_refused() {
    // There is room to read a command, but not to answer it beside the rest of its pipeline.
    let cluster =
        start(|server| server.set_budget(Budget { requests: 2500, ..tiny_budget(8 << 20) }));
    let [mut stalled, mut client] = [(); 2].map(|()| cluster.connect(0));
    let echo = format!("ECHO {}", "v".repeat(950));
    stalled.send(&encode(&echo.replace('v', "vvvvvvvv"))[..5000]);
    wait_until("the turn is taken", || fails(&client.ask(&echo), "TRYAGAIN"));
    assert_eq!(pipeline(&mut client, ["READWRITE", &echo])[0], Value::OK);
}

/// Raises the limit on open files to the default of Linux. That of macOS is 256, and this process
/// holds both ends of each connection.
fn allow_many_connections() {
    let (soft, hard) = getrlimit(Resource::RLIMIT_NOFILE).expect("Unix reports it");
    setrlimit(Resource::RLIMIT_NOFILE, soft.max(1024).min(hard), hard).expect("it is allowed");
}

#[test]
fn small_requests_succeed_beside_slow_and_large_ones_whichever_server_has_a_limit() {
    allow_many_connections();
    let output_timeout = Duration::from_secs(600);
    let cluster = Cluster::start_with(3, ClientSettings { output_timeout, ..Default::default() });
    let leader = cluster.leader();
    for limited in [leader, (leader + 1) % 3] {
        let budget = Budget { requests: 256 << 10, ..tiny_budget(8 << 20) };
        cluster.servers[limited].as_ref().expect("it runs").set_budget(budget);
    }
    let set = format!("SET k {}", "v".repeat(100_000));
    let mut bystanders = [0, 1, 2].map(|server| cluster.connect(server));
    assert!(bystanders.iter_mut().all(|client| client.ask(&set) == Value::OK));

    // The first bytes of the uploads alone exceed the reserve.
    let mut greedy = Vec::from_iter((0..180).map(|number| cluster.connect(number % 3)));
    greedy.iter_mut().for_each(|client| client.send(&encode(&set)[..30_000]));
    for count in 1..=60 {
        let client = &mut bystanders[count % 3];
        assert_eq!(client.ask("INCR n"), Value::Integer(count as i64));
        assert_eq!(client.ask("GET n"), Value::bulk(count.to_string()));
    }
}

#[test]
fn a_transaction_borrows_the_memory_that_a_small_quota_leaves_free() {
    let budget = Budget { requests: 64 << 10, ..Budget::with_peers(1 << 30, Some(1 << 20), 0) };
    let cluster = start(|server| server.set_budget(budget));
    let mut client = cluster.connect(0);
    assert_eq!(client.ask("SET k 1"), Value::OK);
    assert_eq!(client.ask("MULTI"), Value::OK);
    for _ in 0..6 {
        assert!(!fails(&client.ask(&format!("SET k {}", "v".repeat(500_000))), ""));
    }
}

#[test]
fn a_transaction_borrows_the_room_of_a_second_store_and_must_return_it() {
    let cluster = start(|server| server.set_budget(tiny_budget(8 << 20)));
    let (mut client, mut other) = (cluster.connect(0), cluster.connect(0));
    assert_eq!(client.ask("SET k 1"), Value::OK);
    let queue = format!("MULTI{}", format!("; SET k {}", "v".repeat(500_000)).repeat(4));
    assert!(!fails(&last_reply(&mut client, &queue), ""));
    cluster.servers[0].as_ref().expect("it runs").set_budget(tiny_budget(1));
    wait_until("the memory is free", || info(&mut other, "mem_clients_normal") == 0);
    assert!(fails(&client.ask("EXEC"), "EXECABORT"));
}

#[test]
fn a_smaller_server_that_has_led_before_has_room_for_locks() {
    let cluster = Cluster::start(3);
    let (small, lock) = (cluster.leader(), "SET lock 1 PX 9000");
    cluster.servers[small].as_ref().expect("it runs").set_budget(tiny_budget(10_000));
    let mut client = cluster.connect(0);
    for (leader, line) in [
        (small, "SET k 1"),
        ((small + 1) % 3, &format!("SET k {}", "v".repeat(50_000))),
        (small, lock),
    ] {
        let successor = Successor::Server(server(leader));
        wait_until("the server leads", || {
            let current = cluster.leader();
            let _ =
                cluster.servers[current].as_ref().expect("it runs").client().transfer(successor);
            current == leader
        });
        assert_eq!(client.ask(line), Value::OK);
    }
}
