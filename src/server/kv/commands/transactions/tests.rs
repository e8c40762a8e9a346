//! Tests transactions and the other extensions, from the bytes of a request to those of its reply.

use crate::commands::parse;
use crate::log::extension::{Answer, Guard};
use crate::resp::{self, Requests};
use crate::{
    Command, ConnectionState, Failure, Host, Info, Limits, Parsed, Reply, Right, Stamp, Store,
    Transaction,
};

const NOW: u64 = 1 << 40;
const YEAR: u64 = 365 * 86_400_000;

/// A store with two connections, driven as a leader does it.
struct Server {
    store: Store,
    now: u64,
    states: [ConnectionState; 2],
}

/// A host that knows nothing.
struct Alone;

impl Host for Alone {
    fn info(&self) -> Info {
        Info::default()
    }

    fn other_clients(&self, _: u64) -> Vec<String> {
        Vec::new()
    }

    fn members(&self) -> Vec<String> {
        Vec::new()
    }

    fn settings(&self) -> Vec<(&'static str, String)> {
        Vec::new()
    }
}

impl Server {
    fn new() -> Server {
        let states = [1, 2].map(|id| ConnectionState::new(id, String::new(), Limits::default()));
        Server { store: Store::new(), now: NOW, states }
    }

    fn parse(&mut self, client: usize, line: &str) -> Parsed {
        let mut bytes = Vec::new();
        resp::write_array(&mut bytes, line.split(' ').count());
        line.split(' ').for_each(|word| resp::write_bulk(&mut bytes, word.as_bytes()));
        let mut requests = Requests::new(resp::Limits::default());
        requests.feed(&bytes);
        let request = requests.next_request().expect("valid").expect("complete");
        parse(&request, &mut self.states[client], &Alone, self.now)
    }

    /// Sends commands that `; ` separates. Returns the last reply, with spaces for line breaks.
    fn ask_on(&mut self, client: usize, lines: &str) -> String {
        let mut out = Vec::new();
        for line in lines.split("; ") {
            out.clear();
            let (parsed, state) = (self.parse(client, line), &mut self.states[client]);
            match parsed {
                Parsed::Reply(value) => value.write(state.protocol(), &mut out),
                Parsed::Read(query) => {
                    if let Some(first) = self.store.prerequisite(&query, self.now) {
                        self.store.apply(&first);
                    }
                    let mut reply = self.store.query(&query);
                    query.finish(&mut reply, || &mut *state);
                    reply.write(state.protocol(), &mut out);
                }
                Parsed::Write(command) | Parsed::Once { command, .. } => {
                    self.store.apply(&command).write(state.protocol(), &mut out);
                }
                other => panic!("{line}: {other:?}"),
            }
        }
        String::from_utf8_lossy(&out).replace("\r\n", " ").trim_end().to_owned()
    }

    fn ask(&mut self, lines: &str) -> String {
        self.ask_on(0, lines)
    }

    fn snapshot(&self) -> Vec<u8> {
        let mut data = Vec::new();
        self.store.write(&mut data).expect("memory does not fail");
        data
    }
}

#[test]
fn queued_commands_take_effect_together_at_exec() {
    let mut server = Server::new();
    assert_eq!(server.ask("MULTI; SET a 1 PX 50; INCR a; GET a; PTTL a; TYPE a; PING"), "+QUEUED");
    assert_eq!(server.ask_on(1, "GET a"), "$-1");
    server.now += 1000;
    assert_eq!(server.ask("EXEC"), "*6 +OK :2 $1 2 :50 +string +PONG");
    assert_eq!(server.ask("MULTI; DEL a; DISCARD; MULTI; GETDEL a; TYPE a; EXEC"), "*2 $1 2 +none");
    assert_eq!(server.ask("MULTI; SET a 1; FLUSHDB; SET b 1; DBSIZE; EXEC"), "*4 +OK +OK +OK :1");
    assert_eq!(server.ask("MULTI; UNLINK a b; ONCE 1 1 0 EXEC"), "*1 :1");
    assert_eq!(server.ask("MULTI; EXEC"), "*0");
    assert_eq!(server.ask("MULTI; SET a 1; RESET; EXEC"), "-ERR EXEC without MULTI");
    assert_eq!(server.ask("DISCARD"), "-ERR DISCARD without MULTI");
}

#[test]
fn an_error_while_queueing_aborts_all_and_one_while_executing_nothing() {
    let (mut server, large) = (Server::new(), format!("SET b {}", "x".repeat((1 << 20) + 1)));
    let refused =
        ["NOSUCH", "GET", "MULTI x", "CLIENT NOSUCH", "CLIENT ID x", "KEYS *", "SCAN 0", "SESSION"];
    let local = ["HELLO", "AUTH p", "READONLY", "CLIENT SETNAME n", "MEMBER LIST", "TRANSFER"];
    for line in refused.iter().chain(&local).chain(&["ONCE 1 1 0 DEL a", "RESETTIME", &large]) {
        assert!(server.ask(&format!("MULTI; SET a 1; {line}")).starts_with("-ERR"), "{line:.20}");
        assert!(server.ask("SET c 1; EXEC").starts_with("-EXECABORT"), "{line:.20}");
    }
    assert!(server.ask("MULTI; SET a 1; EXEC x").starts_with("-EXECABORT"));
    server.ask("MULTI; SET a 1");
    server.states[0].on_refused_command(Some(b"SET"));
    assert!(server.ask("EXEC").starts_with("-EXECABORT"));
    assert_eq!(server.ask("DBSIZE"), ":0");
    assert_eq!(
        server.ask("MULTI; SET a x; MULTI; WATCH a; INCR a; SET a 1 BAD; APPEND a y; EXEC"),
        "*4 +OK -ERR value is not an integer or out of range -ERR syntax error :2"
    );
}

#[test]
fn a_user_who_may_only_read_has_transactions_without_writes() {
    let mut server = Server::new();
    server.states[0].access.right = Right::Read;
    assert_eq!(server.ask("WATCH a; MULTI; GET a; TTL a; EXEC"), "*2 $-1 :-2");
    assert!(server.ask("MULTI; SET a 1").starts_with("-NOPERM"));
    assert!(server.ask("EXEC").starts_with("-EXECABORT"));
}

#[test]
fn transactions_and_their_replies_are_bounded() {
    let (mut server, set) = (Server::new(), format!("SET large {}", "x".repeat(1 << 20)));
    let full = server.ask(&format!("MULTI; {set}; {set}; {set}; {set}"));
    assert!(full.starts_with("-ERR a transaction of"), "{full}");
    assert!(server.ask("EXEC").starts_with("-EXECABORT"));
    server.ask(&set);
    let reply = server.ask("MULTI; INCR n; MGET large large; MGET large large; EXEC");
    assert!(reply.starts_with("-EXECABORT Transaction discarded because its reply"), "{reply:.99}");
    assert_eq!(server.ask("EXISTS n"), ":0");
    let mut append = |count| {
        let appends = "APPEND large ; ".repeat(count);
        server.ask(&format!("MULTI; INCR n; {appends}EXEC"))
    };
    assert!(append(257).starts_with("-EXECABORT Transaction discarded because its APPENDs"));
    assert!(append(256).starts_with("*257 :1 "), "the aborted transaction had no effect");
}

#[test]
fn watch_sees_every_change_of_its_keys_and_no_other() {
    let changes = ["SET a 1", "SET a 2; SET a 1", "DEL a", "PERSIST a", "EXPIRE a 9", "FLUSHDB"];
    let changes = changes.into_iter().chain(["SET none 1; DEL none", "MULTI; INCR a; EXEC"]);
    let others = ["SET b 1", "GET a", "SET a 2 NX", "DEL none", "MULTI; INCR a; DISCARD"];
    let all = changes.map(|line| (line, "*-1")).chain(others.map(|line| (line, "*1 +OK")));
    for (line, expected) in all {
        let mut server = Server::new();
        assert_eq!(server.ask("SET a 1 PX 50; WATCH a none"), "+OK");
        server.ask_on(1, line);
        // A second WATCH does not forget the first one, and neither does a snapshot.
        server.ask("WATCH a");
        let restored = Store::read(&mut &server.snapshot()[..]).expect("whole");
        assert_eq!(restored, server.store);
        server.store = restored;
        assert_eq!(server.ask("MULTI; SET c 1; EXEC"), expected, "{line}");
        assert_eq!(server.ask("SET a 3; MULTI; SET c 1; EXEC"), "*1 +OK", "EXEC ends the WATCH");
    }
    let mut server = Server::new();
    assert_eq!(server.ask("WATCH a; SET a 1; UNWATCH; MULTI; EXEC"), "*0");
    assert_eq!(server.ask("WATCH a; SET a 1; MULTI; DISCARD; MULTI; EXEC"), "*0");
    assert_eq!(server.ask("HELLO 3; WATCH a; SET a 1; MULTI; UNWATCH; EXEC"), "_");
}

#[test]
fn expiry_is_a_change_but_freeing_the_memory_is_none() {
    for step in ["GET b", "SET b 1"] {
        let mut server = Server::new();
        server.store = Store::new()
            .with_thresholds(crate::Thresholds { freed_keys: 0, ..crate::Thresholds::default() });
        server.ask("SET a 1 PX 50; WATCH a");
        server.now += 50;
        assert_eq!(server.ask_on(1, "WATCH a; DBSIZE"), ":0");
        assert_eq!(server.ask(&format!("MULTI; {step}; EXEC")), "*-1");
        assert_eq!(server.ask_on(1, "MULTI; SET c 1; EXEC"), "*1 +OK");
    }
}

#[test]
fn one_exec_gets_an_error_after_a_failed_watch() {
    let failures: [fn(&mut Server); 3] = [
        |server| _ = server.parse(0, "WATCH a"),
        |server| _ = server.ask(&format!("WATCH {}", "a".repeat(70_000))),
        |server| server.states[0].on_refused_command(None),
    ];
    for fail in failures {
        for between in ["PING", "WATCH b", "GET a; WATCH a; WATCH a"] {
            let mut server = Server::new();
            fail(&mut server);
            let reply = server.ask(&format!("{between}; MULTI; INCR a; EXEC"));
            assert!(reply.starts_with("-EXECABORT") && reply.contains("WATCH"), "{reply}");
            assert_eq!(server.ask("MULTI; INCR a; EXEC"), "*1 :1");
            fail(&mut server);
            assert_eq!(server.ask("UNWATCH; MULTI; INCR a; EXEC"), "*1 :2");
        }
    }
}

#[test]
fn a_failed_watch_can_be_repeated() {
    for (line, expected) in [("GET a", "*1 :1"), ("SET a 5", "*-1")] {
        let mut server = Server::new();
        (0..3).for_each(|_| _ = server.parse(0, "WATCH a"));
        assert_eq!(server.ask(&format!("PING; WATCH a; {line}; MULTI; INCR a; EXEC")), expected);
    }
}

#[test]
fn queued_commands_and_watched_keys_are_counted_and_bounded() {
    let (mut server, key) = (Server::new(), "k".repeat(60_000));
    server.ask(&format!("WATCH {key} {key}; WATCH {key}; MULTI; SET {key} 1"));
    assert!((120_000..121_000).contains(&server.states[0].transaction_bytes()));
    server.states[0].drop_transaction();
    server.ask("SET a 1; TIME");
    assert_eq!(server.states[0].transaction_bytes(), 0);
    assert!(server.ask("EXEC").starts_with("-EXECABORT"));
}

#[test]
fn watched_keys_may_be_larger_than_a_log_entry() {
    let (mut server, key) = (Server::new(), "k".repeat(60_000));
    (0..120).for_each(|number| _ = server.ask(&format!("WATCH {number}{key}")));
    assert!(server.states[0].transaction_bytes() < 1_100_000);
    let (first, last) = (format!("SET 0{key} 1"), format!("SET 119{key} 1"));
    for (line, expected) in [("SET b 1", "*1 +OK"), (&first[..], "*-1"), (&last[..], "*-1")] {
        let (store, states) = (server.store.clone(), server.states.clone());
        let mut copy = Server { store, states, ..Server::new() };
        copy.ask_on(1, line);
        assert_eq!(copy.ask("MULTI; SET a 1; EXEC"), expected, "{line:.9}");
    }
}

#[test]
fn guards_that_do_not_fit_become_one_for_the_store_at_the_first_watch() {
    for (line, is_aborted) in [("GET a", false), ("SET a 2", true), ("DEL a", true)] {
        let mut server = Server::new();
        server.ask(&format!("SET a 1; WATCH a; {line}; WATCH b"));
        let guards = server.states[0].transaction.watches.clone().into_watched(9).keys;
        assert!(matches!(guards[..], [(Guard::Store { living: 1 }, _)]), "{guards:?}");
        let exec = Transaction { watched: Vec::new(), steps: Vec::new() }.into_write(guards);
        let answer = server.store.apply(&exec.at(NOW)).open();
        assert_eq!(answer == Some(Answer::Aborted), is_aborted, "{line}");
    }
}

#[test]
fn a_long_transaction_without_writes_goes_through_the_log() {
    let mut server = Server::new();
    server.states[0].access.right = Right::Read;
    server.ask(&format!("MULTI{}", "; GET a".repeat(super::MAX_QUERY_KEYS + 1)));
    assert!(matches!(server.parse(0, "EXEC"), Parsed::Write(_)));
}

#[test]
fn lifetimes_count_from_the_latest_time_and_keys_expire_by_the_earliest() {
    let cases = [
        ("SET a 1 PX 50".to_owned(), true, format!(":{}", NOW + 80)),
        ("GETEX a PX 50".into(), true, format!(":{}", NOW + 80)),
        (format!("PEXPIREAT a {}", NOW + 5), false, format!(":{}", NOW + 5)),
        ("SET a 2 KEEPTTL".into(), false, format!(":{}", NOW + 1)),
        ("PEXPIRE a 0".into(), false, ":-2".into()),
        ("GETDEL a".into(), false, ":-2".into()),
    ];
    for (line, needs_latest, deadline) in cases {
        for (before, last) in [("PING".into(), &line[..]), (format!("MULTI; {line}"), "EXEC")] {
            let mut server = Server::new();
            server.ask(&format!("SET a 1 PX 1; {before}"));
            let Parsed::Write(mut command) = server.parse(0, last) else { panic!("no write") };
            assert_eq!(command.needs_latest_time(), needs_latest, "{line}");
            command.prepare(Stamp { earliest: NOW, latest: NOW + 30 });
            server.store.apply(&command);
            assert_eq!(server.ask("PEXPIRETIME a"), deadline, "{before}; {last}");
        }
    }
}

#[test]
fn flushall_is_a_write_and_time_is_that_of_exec() {
    let mut server = Server { now: 7005, ..Server::new() };
    assert_eq!(server.ask("SET a 1; FLUSHALL ASYNC; DBSIZE"), ":0");
    server.ask("MULTI; SET a 1; FLUSHALL; TIME; DBSIZE");
    server.now = 9000;
    assert_eq!(server.ask("EXEC"), "*4 +OK +OK *2 $1 9 $1 0 :0");
    server.now = 9005;
    server.states[0].access.right = Right::Read;
    assert_eq!(server.ask("TIME"), "*2 $1 9 $4 5000");
    assert_eq!(server.ask("MULTI; TIME; EXEC"), "*1 *2 $1 9 $4 5000");
    for lines in ["FLUSHALL", "ONCE 1 1 0 FLUSHALL", "MULTI; FLUSHALL"] {
        assert!(server.ask(lines).starts_with("-NOPERM"), "{lines}");
    }
    server.states[0].access.right = Right::Login;
    assert!(server.ask("TIME").starts_with("-NOAUTH"));
}

#[test]
fn readonly_applies_neither_to_watched_reads_nor_to_exec() {
    let mut server = Server::new();
    let lines = ["READONLY", "WATCH a", "GET a", "MULTI; GET a; EXEC", "GET a"];
    let is_stale = lines.map(|line| {
        server.ask(line);
        server.states[0].is_readonly()
    });
    assert_eq!(is_stale, [true, false, false, false, true]);
}

#[test]
fn no_query_finds_a_key_at_its_deadline() {
    let queries = ["GET a", "MGET b a", "EXISTS a", "STRLEN a", "TYPE a", "PTTL a", "EXPIRETIME a"];
    for line in queries.into_iter().chain(["DBSIZE", "KEYS *", "SCAN 0", "MULTI; GET a; EXEC"]) {
        let (mut server, missing) = (Server::new(), Server::new().ask(line));
        server.ask("SET a 1 PX 50");
        server.now += 49;
        assert_ne!(server.ask(line), missing, "{line}");
        assert_eq!(server.store.time(), NOW, "{line} needs no entry before the deadline");
        server.now += 1;
        assert_eq!(server.ask(line), missing, "{line}");
    }
}

#[test]
fn a_reset_of_the_time_frees_expired_keys_and_keeps_lifetimes() {
    let mut server = Server::new();
    (0..2000).for_each(|number| _ = server.ask(&format!("SET expired{number} 1 EX 60")));
    server.now += YEAR;
    server.ask("SET lock 1 PX 500; SET lasting 1");
    server.now = NOW + 7;
    assert_eq!(server.ask("RESETTIME"), format!(":{}", YEAR - 7));
    assert_eq!((server.store.len(), server.store.time()), (2, NOW + 7));
    assert_eq!([server.ask("PTTL lock"), server.ask("PTTL lasting")], [":500", ":-1"]);
    server.now += 500;
    assert_eq!(server.ask("RESETTIME; GET lock"), "$-1");
    assert_eq!(server.ask("RESETTIME"), ":0");
}

#[test]
fn an_envelope_without_a_stamp_fails_as_on_an_old_server() {
    let mut server = Server::new();
    server.ask("SET a 1");
    let flush = Command::Append { key: "".into(), value: "\x01".into(), max_length: 0 };
    let mut reply = server.store.apply(&flush);
    assert_eq!((&reply, server.store.len()), (&Reply::Failed(Failure::TooLong(0)), 1));
    flush.finish(&mut reply);
    assert_eq!(reply.open(), Some(Answer::OldVersion));
    // No client can send an envelope, whatever the limits are.
    server.states[0].limits.value = 0;
    assert!(matches!(server.parse(0, "APPEND 12345678 x"), Parsed::Reply(_)));
    let Parsed::Write(append) = server.parse(0, "APPEND 12345678 ") else { panic!("no write") };
    assert!(append.version() == crate::versions::PLAIN);
}

#[test]
fn only_watch_changes_the_format_of_a_snapshot() {
    let mut server = Server::new();
    server.ask("MULTI; SET a 1; EXEC");
    let length = server.snapshot().len();
    assert_eq!(length, 4 * 8 + 3 * 8 + 2);
    server.store.apply(&crate::Extension::TrackChanges.at(NOW));
    server.ask("SET a 2");
    let data = server.snapshot();
    assert_eq!(data.len(), length + 1 + 2 * 8 + 10);
    (length + 1..data.len()).for_each(|end| _ = Store::read(&mut &data[..end]).expect_err("cut"));
    server.store = server.store.for_new_cluster();
    assert_eq!(server.snapshot().len(), length);
}

#[test]
fn the_encoding_of_a_transaction_is_stable() {
    let mut server = Server::new();
    server.ask("MULTI; DEL a; GET b; TYPE c; FLUSHDB; SELECT 0");
    let key = NOW.to_le_bytes()[..].into();
    let value = b"\0\0\x05\0\x03\x01\x01a\x01\0\x01b\x02\x01c\x03\x04\x05+OK\r\n"[..].into();
    let expected = Command::Append { key, value, max_length: 0 };
    assert_eq!(server.parse(0, "EXEC"), Parsed::Write(expected));
}

#[test]
fn cursors_fit_into_a_double() {
    let mut server = Server::new();
    (0..100).for_each(|number| _ = server.ask(&format!("SET {number} 1")));
    let (mut cursor, mut pages) = (0, 0);
    while pages == 0 || cursor > 0 {
        let page = server.ask(&format!("SCAN {cursor} COUNT 1"));
        cursor = page.split(' ').nth(2).and_then(|text| text.parse().ok()).expect("a cursor");
        assert!(cursor < 1_u64 << 53, "{cursor}");
        pages += 1;
    }
    assert_eq!(pages, 100);
}
