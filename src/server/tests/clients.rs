//! Tests clients against three servers on loopback. Any server accepts any command.

use crate::common::{Cluster, Connection, encode, wait_until};
use quorate_kv::resp::Value;
use quorate_server::ClientSettings;
use std::io::Write;
use std::net::Shutdown;
use std::time::{Duration, Instant};

fn text(value: &str) -> Value {
    Value::bulk(value)
}

/// Returns whether a reply says that the command had no effect.
fn is_try_again(value: &Value) -> bool {
    matches!(value, Value::Error(error) if error.starts_with("TRYAGAIN "))
}

#[test]
fn each_server_takes_each_command() {
    let cluster = Cluster::start(3);
    cluster.leader();
    for place in 0..3 {
        let mut connection = cluster.connect(place);
        let key = format!("key{place}");
        assert_eq!(connection.ask(&format!("SET {key} a")), Value::OK);
        assert_eq!(connection.ask(&format!("GET {key}")), text("a"));
        assert_eq!(connection.ask(&format!("APPEND {key} bc")), Value::Integer(3));
        assert_eq!(connection.ask(&format!("STRLEN {key}")), Value::Integer(3));
        assert_eq!(connection.ask("INCR counter"), Value::Integer(place as i64 + 1));
        let error = Value::Error("ERR value is not an integer or out of range".into());
        assert_eq!(connection.ask(&format!("INCR {key}")), error);
        assert_eq!(connection.ask("PING"), Value::Simple("PONG".into()));
        // Each server sees the write at once.
        for other in 0..3 {
            assert_eq!(cluster.connect(other).ask(&format!("GET {key}")), text("abc"));
        }
    }
    assert_eq!(cluster.connect(0).ask("DBSIZE"), Value::Integer(4));
}

#[test]
fn pipelined_commands_are_answered_in_order() {
    let cluster = Cluster::start(3);
    cluster.leader();
    for place in 0..3 {
        let mut connection = cluster.connect(place);
        let (mut bytes, mut expected) = (Vec::new(), Vec::new());
        for number in 0..3000 {
            let key = format!("{place}:{}", number % 7);
            bytes.extend(encode(&format!("SET {key} {number}")));
            expected.push(Value::OK);
            if number % 3 == 0 {
                bytes.extend(encode(&format!("GET {key}")));
                bytes.extend(encode("ECHO x"));
                expected.extend([text(&number.to_string()), text("x")]);
            }
        }
        // HELLO changes the protocol version of later replies only.
        bytes.extend([encode("GET none"), encode("HELLO 3"), encode("CLIENT GETNAME")].concat());
        connection.send(&bytes);
        for (number, expected) in expected.iter().enumerate() {
            assert_eq!(connection.receive().as_ref(), Some(expected), "reply {number}");
        }
        assert_eq!(connection.receive(), Some(Value::Null));
        assert!(matches!(connection.receive(), Some(Value::Map(_))));
        assert_eq!(connection.receive(), Some(Value::Null));
    }
}

/// Increments the counter until a reply acknowledges it. Returns the new value, which may include
/// earlier attempts that were in doubt.
fn increment(connection: &mut Connection, count: i64) -> i64 {
    let begun = Instant::now();
    let mut in_doubt = 0;
    loop {
        match connection.ask("INCR counter") {
            Value::Integer(new) => {
                let possible = count + 1..=count + 1 + in_doubt;
                assert!(possible.contains(&new), "{new}; expected one of {possible:?}");
                return new;
            }
            Value::Error(error) if error.starts_with("INDOUBT ") => in_doubt += 1,
            value => assert!(is_try_again(&value), "{value:?}"),
        }
        assert!(begun.elapsed() < Duration::from_secs(20), "no leader");
    }
}

#[test]
fn acknowledged_writes_survive_the_end_of_their_leader() {
    let mut cluster = Cluster::start_with_failover(3);
    let mut count = 0;
    for _ in 0..4 {
        let leader = cluster.leader();
        let other = (leader + 1) % 3;
        let mut connection = cluster.connect(other);
        for _ in 0..50 {
            count = increment(&mut connection, count);
        }
        cluster.stop_server(leader);
        count = increment(&mut connection, count);
        cluster.start_server(leader);
    }
    cluster.leader();
    for place in 0..3 {
        let mut connection = cluster.connect(place);
        let begun = Instant::now();
        // The leader may change during a read.
        let value = loop {
            let value = connection.ask("GET counter");
            if !is_try_again(&value) {
                break value;
            }
            assert!(begun.elapsed() < Duration::from_secs(20), "server {place} answers {value:?}");
        };
        assert_eq!(value, text(&count.to_string()));
    }
}

#[test]
fn commands_without_a_majority_end_with_an_error() {
    let mut cluster = Cluster::start_with_failover(3);
    let leader = cluster.leader();
    assert_eq!(cluster.connect(leader).ask("SET k v"), Value::OK);
    for place in (0..3).filter(|place| *place != leader) {
        cluster.stop_server(place);
    }
    let mut connection = cluster.connect(leader);
    connection.send(&[encode("SET k w"), encode("SET k x"), encode("GET k")].concat());
    let replies: Vec<Value> = (0..3).map(|_| connection.receive().expect("it answers")).collect();
    for write in &replies[..2] {
        let Value::Error(error) = write else { panic!("{write:?}") };
        assert!(error.starts_with("INDOUBT ") || is_try_again(write), "{error}");
    }
    // A command behind a failed write is not executed.
    assert!(is_try_again(&replies[2]), "{replies:?}");
    assert!(is_try_again(&connection.ask("GET k")));
    // These commands need no leader.
    assert_eq!(connection.ask("PING"), Value::Simple("PONG".into()));
    assert_eq!(connection.ask("READONLY"), Value::OK);
    assert_eq!(connection.ask("GET k"), text("v"));
}

#[test]
fn large_commands_and_replies_have_limits() {
    let cluster = Cluster::start(3);
    let leader = cluster.leader();
    let value = "v".repeat(1024 * 1024);
    // Together, they are too large for a frame.
    for place in 0..3 {
        let mut connection = cluster.connect(place);
        let sets = (0..20).flat_map(|number| encode(&format!("SET k{number} {value}")));
        let gets = (0..20).flat_map(|number| encode(&format!("GET k{number}")));
        let (sets, gets): (Vec<u8>, Vec<u8>) = (sets.collect(), gets.collect());
        connection.send(&sets);
        for _ in 0..20 {
            assert_eq!(connection.receive(), Some(Value::OK));
        }
        connection.send(&gets);
        for _ in 0..20 {
            assert_eq!(connection.receive(), Some(text(&value)));
        }
        let Value::Error(error) = connection.ask("MGET k0 k1 k2 k3 k4") else { panic!("it fits") };
        assert_eq!(
            error,
            "ERR a reply of 5242880 bytes is over the limit of 4194304 bytes; ask for fewer keys"
        );
        let error = connection.ask(&format!("SET k {value}v"));
        let expected = "ERR a value of 1048577 bytes is over the limit of 1048576 bytes";
        assert_eq!(error, Value::Error(expected.into()));
    }
    assert_eq!(cluster.leader(), leader, "large commands cost no election");
}

#[test]
fn readonly_connections_read_local_state() {
    let cluster = Cluster::start(3);
    let leader = cluster.leader();
    assert_eq!(cluster.connect(leader).ask("SET k v"), Value::OK);
    for place in 0..3 {
        let mut connection = cluster.connect(place);
        assert_eq!(connection.ask("READONLY"), Value::OK);
        wait_until("it is applied here", || connection.ask("GET k") == text("v"));
        assert_eq!(connection.ask("READWRITE"), Value::OK);
        assert_eq!(connection.ask("GET k"), text("v"));
    }
}

#[test]
fn protocol_error_ends_the_connection() {
    let cluster = Cluster::start(1);
    cluster.leader();
    let mut connection = cluster.connect(0);
    connection.send(&[encode("SET k v"), b"*1\r\n:1\r\n".to_vec(), encode("SET k w")].concat());
    assert_eq!(connection.receive(), Some(Value::OK));
    let error = "ERR Protocol error: expected '$', got ':'";
    assert_eq!(connection.receive(), Some(Value::Error(error.into())));
    assert_eq!(connection.receive(), None);
    // A client that leaves in the middle of a command.
    let mut connection = cluster.connect(0);
    connection.send(b"*2\r\n$3\r\nDEL\r\n$1\r\n");
    drop(connection);
    let mut connection = cluster.connect(0);
    assert_eq!(connection.ask("GET k"), text("v"));
    assert_eq!(connection.ask("QUIT"), Value::OK);
    assert_eq!(connection.receive(), None);
}

#[test]
fn clients_beyond_the_limit_are_refused() {
    let settings = ClientSettings { max_clients: 2, ..ClientSettings::default() };
    let cluster = Cluster::start_with(1, settings);
    cluster.leader();
    let mut both = [cluster.connect(0), cluster.connect(0)];
    for connection in &mut both {
        assert_eq!(connection.ask("PING"), Value::Simple("PONG".into()));
    }
    let Value::Text(list) = ({
        both[0].ask("HELLO 3");
        both[0].ask("CLIENT LIST")
    }) else {
        panic!("no list")
    };
    assert_eq!(list.lines().count(), 2, "{list}");
    let refused = "ERR max number of clients reached";
    assert_eq!(cluster.connect(0).receive(), Some(Value::Error(refused.into())));
    drop(both);
    wait_until("there is room again", || {
        let mut connection = cluster.connect(0);
        let _ = connection.stream.write_all(&encode("PING"));
        connection.receive() == Some(Value::Simple("PONG".into()))
    });
}

#[test]
fn client_that_never_reads_is_disconnected() {
    let output_timeout = Duration::from_millis(300);
    let settings = ClientSettings { output_timeout, ..ClientSettings::default() };
    let cluster = Cluster::start_with(1, settings);
    cluster.leader();
    let mut stalled = cluster.connect(0);
    let value = "v".repeat(500_000);
    assert_eq!(stalled.ask(&format!("SET large {value}")), Value::OK);
    for _ in 0..100 {
        stalled.send(&encode("GET large"));
    }
    let mut connection: Connection = cluster.connect(0);
    assert_eq!(connection.ask("STRLEN large"), Value::Integer(500_000));
    wait_until("the server disconnects the client", || {
        info(&mut connection, "connected_clients") == 1
    });
}

/// Returns a number of INFO.
pub(crate) fn info(connection: &mut Connection, field: &str) -> u64 {
    let Value::Bulk(text) = connection.ask("INFO") else { panic!("no text") };
    let text = String::from_utf8(text).expect("UTF-8");
    let value = text.lines().find_map(|line| line.strip_prefix(field)?.strip_prefix(':'));
    value.and_then(|value| value.parse().ok()).expect("a number")
}

/// The number of rounds in a pipeline that exceeds the buffers of the sockets in both directions.
const ROUNDS: i64 = 200;

/// Sends a long pipeline without reading. Each round increments `rounds`, and gets a large reply.
fn send_long_pipeline(cluster: &Cluster) -> Connection {
    let mut connection = cluster.connect(0);
    connection.stream.set_write_timeout(Some(Duration::from_secs(30))).expect("a timeout");
    let set = format!("SET large {} GET", "v".repeat(200_000));
    let round = [encode("INCR rounds"), encode(&set)].concat();
    (0..ROUNDS).for_each(|_| connection.send(&round));
    connection
}

#[test]
fn long_pipeline_is_buffered_until_the_client_reads() {
    let cluster = Cluster::start(1);
    cluster.leader();
    let mut connection = send_long_pipeline(&cluster);
    assert!(info(&mut cluster.connect(0), "buffered_input_bytes") > 0);
    connection.stream.shutdown(Shutdown::Write).expect("it is open");
    for round in 1..=ROUNDS {
        assert_eq!(connection.receive(), Some(Value::Integer(round)));
        assert!(matches!(connection.receive(), Some(Value::Bulk(_) | Value::Null)));
    }
    assert_eq!(connection.receive(), None);
    let mut connection = cluster.connect(0);
    assert_eq!(info(&mut connection, "buffered_input_bytes"), 0);
    assert_eq!(info(&mut connection, "total_commands_processed"), 2 * ROUNDS as u64 + 2);
}

#[test]
fn pipeline_beyond_the_input_limit_gets_errors_without_effect() {
    let cluster = Cluster::start(1);
    cluster.leader();
    cluster.servers[0].as_ref().expect("it runs").set_max_input(1 << 20);
    let mut connection = send_long_pipeline(&cluster);
    // The end of the pipeline arrives after all other replies have left.
    let last = encode("INCR rounds");
    connection.send(&last[..9]);
    let mut replies: Vec<Value> = (0..2 * ROUNDS).map_while(|_| connection.receive()).collect();
    connection.send(&last[9..]);
    replies.extend(std::iter::from_fn(|| connection.receive()));
    assert_eq!(replies.len() as i64, 2 * ROUNDS + 1);
    let is_refused =
        |reply: &Value| matches!(reply, Value::Error(error) if error.contains("max-input-bytes"));
    let executed = replies.iter().position(is_refused).expect("a refused command");
    assert!(replies[executed..].iter().all(is_refused));
    let mut connection = cluster.connect(0);
    assert_eq!(connection.ask("GET rounds"), text(&executed.div_ceil(2).to_string()));
    assert_eq!(info(&mut connection, "buffered_input_bytes"), 0);
}

#[test]
fn oversized_command_keeps_the_connection_open() {
    let cluster = Cluster::start(1);
    cluster.leader();
    let mut connection = cluster.connect(0);
    let set = encode(&format!("SET k {}", "v".repeat(5_000_000)));
    connection.send(&[encode("INCR n"), set.clone(), encode("INCR n")].concat());
    let error = Value::Error("ERR the command is over the limit of 4194304 bytes".into());
    for expected in [Value::Integer(1), error.clone(), Value::Integer(2)] {
        assert_eq!(connection.receive(), Some(expected));
    }
    // A transaction must not run without one of its commands.
    assert_eq!(connection.ask("MULTI"), Value::OK);
    connection.send(&set);
    assert_eq!(connection.receive(), Some(error));
    connection.ask("INCR n");
    assert!(
        matches!(connection.ask("EXEC"), Value::Error(error) if error.starts_with("EXECABORT"))
    );
    assert_eq!(connection.ask("GET n"), text("2"));
}

#[test]
fn http_request_closes_the_connection_without_effect() {
    let cluster = Cluster::start(1);
    cluster.leader();
    for head in ["POST / HTTP/1.1\r\nHost: a", "PUT / HTTP/1.0", "OTHER / HTTP/1.1\r\nHost: a"] {
        let mut connection = cluster.connect(0);
        connection.send(format!("{head}\r\n\r\nSET web written\r\n").as_bytes());
        let replies = std::iter::from_fn(|| connection.receive()).count();
        assert_eq!(replies, usize::from(head.starts_with("OTHER")), "{head}");
        assert_eq!(cluster.connect(0).ask("GET web"), Value::Null, "{head}");
    }
}
