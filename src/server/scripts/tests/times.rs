//! Tests scripts on a server whose bounds of the clock are wider than those of the leader.

use super::{NOW, Server, TIMEOUT, has_prefix};
use quorate_kv::Stamp;
use quorate_kv::resp::Value;

/// Returns a server with a lock of 10 s, and with bounds this far before and after the true time.
fn server_with_lock(before: u64, after: u64) -> Server {
    let mut server = Server::new();
    server.ask(&["SET", "lock", "mine", "PX", "10000"]);
    server.bounds = Stamp { earliest: NOW - before, latest: NOW.saturating_add(after) };
    server
}

#[test]
fn an_extension_never_shortens_a_lock() {
    let extend = "return redis.call('PEXPIRE', KEYS[1], redis.call('PTTL', KEYS[1]) + 1000)";
    for (before, after) in [(0, 0), (9000, 0), (0, 9000), (0, 10_000)] {
        let mut server = server_with_lock(before, after);
        assert_eq!(server.ask(&["EVAL", extend, "1", "lock"]), Value::Integer(1));
        let rest = server.ask(&["PTTL", "lock"]);
        assert!(matches!(rest, Value::Integer(11_000..=11_001)), "{before}, {after}: {rest:?}");
    }
}

#[test]
fn a_computed_lifetime_of_zero_ends_no_lock_early() {
    let shorten = "redis.call('PEXPIRE', KEYS[1], redis.call('PTTL', KEYS[1]) - 5000)";
    for (after, rest) in [(0, 5000), (9000, 9000)] {
        let mut server = server_with_lock(0, after);
        server.ask(&["EVAL", shorten, "1", "lock"]);
        assert_eq!(server.ask(&["PTTL", "lock"]), Value::Integer(rest));
    }

    let mut server = server_with_lock(0, 9000);
    server.ask(&["EVAL", "redis.call('PEXPIRE', KEYS[1], 0)", "1", "lock"]);
    assert_eq!(server.ask(&["GET", "lock"]), Value::Null, "this script has seen no time");
}

#[test]
fn a_lifetime_counts_from_the_commit_however_uncertain_the_time_is() {
    for after in [9000, 60_000, u64::MAX] {
        let mut server = server_with_lock(0, after);
        server.ask(&["EVAL", "redis.call('PEXPIRE', KEYS[1], 20000)", "1", "lock"]);
        assert_eq!(server.ask(&["PTTL", "lock"]), Value::Integer(20_000), "{after}");
    }
}

#[test]
fn time_is_the_later_bound() {
    let reply = server_with_lock(500, 500).ask(&["EVAL", "return redis.call('TIME')", "0"]);
    assert_eq!(reply, Value::Array(["1000", "500000"].map(Value::bulk).into()));
}

#[test]
fn a_script_that_reads_an_uncertain_time_waits_briefly_and_has_no_effect() {
    for (read, after) in [("'TIME'", 1001), ("'PTTL', KEYS[1]", 10_001)] {
        let mut server = server_with_lock(0, after);
        let begun = server.now;
        let script = format!("redis.call('APPEND', KEYS[1], '!') return redis.pcall({read})");
        let reply = server.ask(&["EVAL", &script, "1", "lock"]);
        assert!(has_prefix(&reply, "CLOCKSKEW "), "{reply:?}");
        assert!((TIMEOUT / 10..TIMEOUT / 5).contains(&(server.now - begun)));
        assert_eq!(server.ask(&["GET", "lock"]), Value::bulk("mine"));
    }
}

#[test]
fn a_deadline_that_may_not_have_come_deletes_no_key() {
    let mut server = server_with_lock(2000, 0);
    let expire = "redis.call('PEXPIREAT', KEYS[1], ARGV[1]) return redis.call('EXISTS', KEYS[1])";
    for (deadline, exists) in [(NOW - 1999, 1), (NOW - 2000, 0)] {
        server.ask(&["SET", "lock", "mine"]);
        let reply = server.ask(&["EVAL", expire, "1", "lock", &deadline.to_string()]);
        assert_eq!(reply, Value::Integer(exists));
    }
}
