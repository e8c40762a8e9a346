//! Compares the replies of this store with those of a real redis-server, byte for byte.
//!
//! Ignored, because it needs the program `redis-server` (7.0 or later): run it with
//! `cargo test -p quorate-kv --test redis -- --ignored`.

use quorate_kv::resp::{self, Requests, Value, decode};
use quorate_kv::{ConnectionState, Host, Info, Limits, Parsed, Store, commands};
use std::collections::BTreeSet;
use std::io::{Read, Write};
use std::os::unix::net::UnixStream;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

struct Alone;

impl Host for Alone {
    fn info(&self) -> Info {
        Info { is_leader: true, ..Info::default() }
    }

    fn other_clients(&self, _: u64) -> Vec<String> {
        Vec::new()
    }

    fn members(&self) -> Vec<String> {
        Vec::new()
    }

    fn settings(&self) -> Vec<(&'static str, String)> {
        vec![("save", String::new())]
    }
}

/// A redis-server, which ends with the test.
struct Redis {
    process: Child,
    socket: PathBuf,
    stream: UnixStream,
}

impl Redis {
    /// Starts a server on its own socket, because two tests could pick the same free port.
    fn start() -> Redis {
        static STARTED: AtomicU32 = AtomicU32::new(0);
        let number = STARTED.fetch_add(1, Ordering::Relaxed);
        let name = format!("quorate-redis-{}-{number}", std::process::id());
        let socket = std::env::temp_dir().join(name);
        let arguments = ["--save", "", "--appendonly", "no", "--port", "0", "--unixsocket"];
        // `cargo xtask install redis` makes this link.
        let link = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../target/redis/redis-server");
        let program = if std::path::Path::new(link).exists() { link } else { "redis-server" };
        let mut process = Command::new(program)
            .args(arguments)
            .arg(&socket)
            .stdout(Stdio::null())
            .spawn()
            .expect("redis-server can be run");
        let until = Instant::now() + Duration::from_secs(20);
        loop {
            match UnixStream::connect(&socket) {
                Ok(stream) => return Redis { process, socket, stream },
                Err(_) if Instant::now() < until => std::thread::sleep(Duration::from_millis(10)),
                Err(error) => {
                    let _ = process.kill();
                    panic!("redis-server does not answer: {error}");
                }
            }
        }
    }

    fn ask(&mut self, request: &[u8]) -> Vec<u8> {
        exchange(&mut self.stream, request)
    }
}

/// Returns the reply of Redis on this connection.
fn exchange(stream: &mut UnixStream, request: &[u8]) -> Vec<u8> {
    stream.set_read_timeout(Some(Duration::from_secs(20))).expect("a timeout");
    stream.write_all(request).expect("it is open");
    let (mut reply, mut piece) = (Vec::new(), [0; 4096]);
    while decode(&reply).expect("it is a reply").is_none() {
        let count = stream.read(&mut piece).expect("it answers");
        assert!(count > 0, "closed after {}", String::from_utf8_lossy(&reply));
        reply.extend_from_slice(&piece[..count]);
    }
    // Redis 8 words this error differently for a command without arguments.
    if reply.starts_with(b"-ERR unknown command") && reply.ends_with(b"'\r\n") {
        reply.splice(reply.len() - 2.., *b", with args beginning with: \r\n");
    }
    reply
}

impl Drop for Redis {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
        let _ = std::fs::remove_file(&self.socket);
    }
}

/// Returns the reply of this store.
fn ask(state: &mut ConnectionState, store: &mut Store, request: &[u8]) -> Vec<u8> {
    let (mut out, now) = (Vec::new(), unix_time());
    let mut requests = Requests::new(resp::Limits::default());
    requests.feed(request);
    match requests.next_request() {
        Ok(Some(request)) => match commands::parse(&request, state, &Alone, now) {
            Parsed::Reply(value) | Parsed::Quit(value) => value.write(state.protocol(), &mut out),
            Parsed::Read(query) => {
                if let Some(command) = store.prerequisite(&query, now) {
                    store.apply(&command);
                }
                let mut reply = store.query(&query);
                query.finish(&mut reply, || &mut *state);
                reply.write(state.protocol(), &mut out);
            }
            Parsed::Write(command) => {
                store.apply(&quorate_kv::Command::Expire { now });
                store.apply(&command).write(state.protocol(), &mut out);
            }
            other => panic!("Redis has no such command: {other:?}"),
        },
        Ok(None) => panic!("not whole: {}", String::from_utf8_lossy(request)),
        Err(error) => resp::write_error(&mut out, &format!("ERR {error}")),
    }
    out
}

fn new_state() -> ConnectionState {
    ConnectionState::new(1, "127.0.0.1:1".into(), Limits::default())
}

fn unix_time() -> u64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).expect("after 1970");
    since.as_millis() as u64
}

/// Returns whether the age of a key explains the difference between two replies to TTL. They are
/// rounded to seconds, so they must be equal for a key that is younger than half a second.
fn differ_by_age(theirs: &[u8], ours: &[u8], max_age: Duration) -> bool {
    let seconds = |reply| match decode(reply) {
        Ok(Some((Value::Integer(seconds @ 0..), _))) => Some(seconds),
        _ => None,
    };
    let (Some(theirs), Some(ours)) = (seconds(theirs), seconds(ours)) else { return false };
    theirs.abs_diff(ours) <= (max_age + Duration::from_millis(500)).as_secs()
}

/// Inline commands.
const LINES: &[&str] = &[
    "get k",
    "set k v",
    "get k",
    "GET k",
    "set k w nx",
    "set k w xx",
    "set n 1 xx",
    "get n",
    "set k x get",
    "set n 1 nx get",
    "set n 2 nx get",
    "set k v xx nx",
    "set k v foo",
    "set k",
    "set",
    "set k v get get",
    "set k v nx nx",
    "setnx k y",
    "setnx m 10",
    "getset m 11",
    "getset new 1",
    "mget k nosuch m",
    "mget",
    "mset a 1 b 2 a 3",
    "mset a",
    "mset a 1 b",
    "mget a b",
    "exists a a b zz",
    "exists",
    "del a a zz",
    "del",
    "dbsize",
    "dbsize x",
    "strlen k",
    "strlen zz",
    "strlen",
    "keys *",
    "keys [^ab]*",
    "keys",
    "keys a b",
    "scan 0 count 1000",
    "scan 0 match [ab] count 1000",
    "scan 0 count 1000 type string match a",
    "scan 0 count 1000 type hash",
    "scan",
    "scan x",
    "scan -",
    "scan 0 match",
    "scan 0 count 0",
    "scan 0 count x",
    "scan 0 nosuch 1",
    "incr m",
    "incr fresh",
    "incr k",
    "incrby m 5",
    "incrby m x",
    "incrby m 1.5",
    "incrby m 01",
    "incrby m +1",
    "decr m",
    "decrby m 7",
    "decrby m -9223372036854775808",
    "set big 9223372036854775807",
    "incr big",
    "decrby big -1",
    "incrby big -9223372036854775808",
    "set small -9223372036854775808",
    "decr small",
    "incrby small -1",
    "set spaced \" 1\"",
    "incr spaced",
    "set zero -0",
    "incr zero",
    "set empty \"\"",
    "incr empty",
    "append k abc",
    "append created abc",
    "append empty \"\"",
    "get created",
    "strlen k",
    "set bin \"\\x00\\xff\\r\\n\"",
    "get bin",
    "append bin \"\\x01\"",
    "get bin",
    "set t v ex 100",
    "ttl t",
    "set t w keepttl",
    "ttl t",
    "append t w",
    "ttl t",
    "set t v",
    "ttl t",
    "pttl t",
    "expire t 100",
    "ttl t",
    "persist t",
    "persist t",
    "persist zz",
    "ttl zz",
    "expire zz 1",
    "getex t ex 100",
    "getex t",
    "ttl t",
    "getex t persist",
    "ttl t",
    "getex zz persist",
    "getex t ex 0",
    "getex t ex",
    "getex t keepttl",
    "getex t foo 1",
    "getex t ex 100 ex 200",
    "getex t ex 100 px 200",
    "getex t persist persist",
    "getset t v",
    "setex t 100 v",
    "ttl t",
    "set t v nx ex 200",
    "ttl t",
    "set t v get px 200000 xx",
    "ttl t",
    "psetex t 100000 v",
    "ttl t",
    "expire t 0",
    "get t",
    "set t v exat 1",
    "get t",
    "set t v",
    "pexpire t -1",
    "exists t",
    "set t v",
    "getex t pxat 1",
    "get t",
    "dbsize",
    "setex t 0 v",
    "setex t x v",
    "setex t 100",
    "psetex t -1 v",
    "set t v ex 0",
    "set t v ex -1",
    "set t v ex 1.5",
    "set t v ex",
    "set t v ex 1 px 1",
    "set t v ex 1 keepttl",
    "set t v keepttl keepttl",
    "set t v ex 0 foo",
    "set t v ex 100 ex 200",
    "ttl t",
    "set t v persist",
    "set t v ex 9223372036854775807",
    "set t v px 9223372036854775807",
    "set t v pxat 9223372036854775807",
    "set t v exat 9223372036854775807",
    "expire t 9223372036854775807",
    "expire t -9223372036854775808",
    "pexpire t 9223372036854775807",
    "expire t x",
    "expire t 100 foo",
    "expire t",
    "set t v",
    "expire t 100 gt",
    "expire t 100 xx",
    "expire t 100 xx lt",
    "ttl t",
    "expire t 100 lt",
    "expire t 200 nx",
    "expire t 200 lt",
    "ttl t",
    "pexpire t 200000 gt",
    "ttl t",
    "expire t 100 gt xx",
    "expire t 100 lt xx",
    "ttl t",
    "persist t",
    "expire t 100 nx nx",
    "expire t 100 XX",
    "expire t 0 gt",
    "expire t -5 gt",
    "exists t",
    "expire t 100 nx xx",
    "expire t 100 nx gt",
    "expire t 100 lt nx",
    "expire t 100 gt lt",
    "expire t 100 nx gt lt",
    "expire t 100 gt lt foo",
    "expire t x nx xx",
    "expire t x nx",
    "expire zz 100 nx",
    "expireat t 4102444800",
    "expiretime t",
    "pexpiretime t",
    "pexpireat t 4102444800499",
    "expiretime t",
    "pexpireat t 4102444800500 gt",
    "expiretime t",
    "pexpiretime t",
    "pexpireat t 4102444800500 lt",
    "expireat t 4102444800 nx",
    "expireat t 9223372036854775807",
    "expireat t -9223372036854775808",
    "pexpireat t x",
    "pexpireat t",
    "expiretime",
    "pexpiretime a b",
    "expiretime zz",
    "expireat t 1 lt",
    "exists t",
    "set t v",
    "expiretime t",
    "pexpireat t -1",
    "exists t",
    "pexpireat t 9223372036854775807",
    "ttl",
    "persist",
    "pexpire t -9223372036854775808",
    "exists t",
    "type k",
    "type zz",
    "getdel created",
    "getdel created",
    "getdel",
    "unlink b b zz",
    "time x",
    "flushall x",
    "flushall sync async",
    "flushdb x",
    "flushdb sync async",
    "flushdb async",
    "flushall sync",
    "dbsize",
    "ping",
    "ping a",
    "ping a b",
    "echo a",
    "echo",
    "echo \x0b",
    "echo 'a'\x0b",
    "nosuch a b c",
    "nosuch",
    "\"no\\r\\nsuch\" \"a\\r\\nb\"",
    "select 0",
    "select 99",
    "select x",
    "client getname",
    "client setname bob",
    "client getname",
    "client setname \"a b\"",
    "client setname",
    "client nosuch",
    "client no-evict on",
    "client no-evict x",
    "client no-evict",
    "client help x",
    "client list id 99999",
    "client list id x",
    "client list type pubsub",
    "client list type x",
    "client list x",
    "command nosuch",
    "command count x",
    "command list x",
    "command info nosuch",
    "command docs nosuch",
    "command getkeys mset a 1 b 2",
    "command getkeys del a b",
    "command getkeys set a b nx",
    "command getkeys get a b",
    "command getkeys ping a",
    "command getkeys nosuch a",
    "auth p",
    "auth u p",
    "auth u p q",
    "auth",
    "exec",
    "discard",
    "client",
    "config get save",
    "config get",
    "config nosuch",
    "hello 4",
    "hello x",
    "hello 3 foo",
    "hello 2 auth u",
    "hello 3 setname \"a b\"",
    "reset x",
    "reset",
    "client getname",
    "role x",
    "info nosuch",
    "quit",
];

#[test]
#[ignore = "needs the program redis-server"]
fn replies_are_the_same_as_in_redis() {
    let mut redis = Redis::start();
    let (mut state, mut store) = (new_state(), Store::new());
    let (mut differences, mut same) = (Vec::new(), 0);
    let begun = Instant::now();
    for line in LINES {
        let request = format!("{line}\r\n");
        let theirs = redis.ask(request.as_bytes());
        let ours = ask(&mut state, &mut store, request.as_bytes());
        let has_aged = line.starts_with("ttl ") && differ_by_age(&theirs, &ours, begun.elapsed());
        if has_aged || comparable(line, &theirs) == comparable(line, &ours) {
            same += 1;
        } else {
            let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
            differences.push(format!(
                "{line}\n  redis {:?}\n  ours  {:?}",
                text(&theirs),
                text(&ours)
            ));
        }
    }
    assert!(differences.is_empty(), "{}", differences.join("\n"));
    assert_eq!(same, LINES.len());
}

/// Compares the arity and the key positions of each command that Redis has, and whether it writes.
#[test]
#[ignore = "needs the program redis-server"]
fn commands_are_described_as_in_redis() {
    let facts = |reply: Vec<u8>| {
        let Ok(Some((Value::Array(found), _))) = decode(&reply) else { panic!("no array") };
        let [Value::Array(fields)] = &found[..] else { return None };
        let Value::Array(flags) = &fields[2] else { panic!("no flags") };
        let has = ["write", "readonly"].map(|flag| flags.contains(&Value::Simple(flag.into())));
        Some((fields.len(), fields[..2].to_vec(), has, fields[3..6].to_vec()))
    };
    let mut redis = Redis::start();
    let (mut state, mut store, mut compared) = (new_state(), Store::new(), 0);
    for command in commands::COMMANDS {
        let request = format!("command info {}\r\n", command.name);
        let Some(theirs) = facts(redis.ask(request.as_bytes())) else { continue };
        assert_eq!(facts(ask(&mut state, &mut store, request.as_bytes())), Some(theirs));
        let request = format!("command docs {}\r\n", command.name).into_bytes();
        let replies = [redis.ask(&request), ask(&mut state, &mut store, &request)];
        let [theirs, ours] = replies.map(|reply| {
            let text = String::from_utf8(reply).expect("UTF-8");
            text.lines().skip_while(|line| *line != "since").take(7).collect::<String>()
        });
        assert_eq!(ours, theirs, "the version and the group of {}", command.name);
        compared += 1;
    }
    assert!(compared >= 50, "only {compared} commands");
}

/// The parts of transactions. `other` marks the commands of a second connection.
const STEPS: &[&str] = &[
    "multi",
    "exec",
    "discard",
    "watch a",
    "watch b a",
    "unwatch",
    "reset",
    "incr a",
    "get a",
    "set b x",
    "incr b",
    "del a",
    "flushdb",
    "ping",
    "set a 1 nx xx",
    "get",
    "nosuch",
    "multi x",
    "exec x",
    "watch",
    "other incr a",
    "other set a 1",
    "other set a 1 nx",
    "other del a",
    "other del b",
    "other expire a 1000",
    "other persist a",
    "other set c 1",
    "other flushdb",
];

/// Compares transactions with every pair of steps before MULTI, inside, and on both sides of it.
#[test]
#[ignore = "needs the program redis-server"]
fn transactions_have_the_same_replies_as_in_redis() {
    let mut redis = Redis::start();
    let mut other = UnixStream::connect(&redis.socket).expect("it listens");
    let (mut states, mut store) = ([new_state(), new_state()], Store::new());
    let (mut differences, mut outcomes) = (Vec::new(), BTreeSet::new());
    let pairs = STEPS.iter().flat_map(|one| STEPS.iter().map(move |two| (*one, *two)));
    for (number, (one, two)) in pairs.enumerate() {
        for steps in [[one, two, "multi"], [one, "multi", two], ["multi", one, two]] {
            let first = ["set a 5", "set b 5", "set a 5 ex 500"][number % 3];
            let begin = ["reset", "flushdb", first, "watch a"];
            let lines = [&begin[..], &steps, &["incr n", "exec", "mget a b n"]].concat();
            for line in &lines {
                let request = format!("{}\r\n", line.trim_start_matches("other "));
                let is_other = line.starts_with("other ");
                let stream = if is_other { &mut other } else { &mut redis.stream };
                let theirs = exchange(stream, request.as_bytes());
                let ours = ask(&mut states[usize::from(is_other)], &mut store, request.as_bytes());
                if ours != theirs {
                    let (theirs, ours) = (theirs.escape_ascii(), ours.escape_ascii());
                    differences
                        .push(format!("{lines:?}: {line}\n  redis {theirs}\n  ours  {ours}"));
                }
                outcomes.extend((*line == "exec").then(|| theirs[..3].to_vec()));
            }
        }
    }
    assert!(differences.is_empty(), "{}", differences[..differences.len().min(10)].join("\n"));
    for outcome in ["*1\r", "*3\r", "*-1", "-EX", "-ER"] {
        assert!(outcomes.contains(outcome.as_bytes()), "no EXEC has replied {outcome:?}");
    }
}

/// Returns a reply in a form that can be compared. Keys may have another order.
fn comparable(line: &str, reply: &[u8]) -> Vec<u8> {
    let text = reply.escape_ascii().to_string();
    if line.starts_with("keys") || line.starts_with("scan") {
        let mut lines: Vec<&str> = text.split("\\r\\n").collect();
        lines.sort_unstable();
        return lines.concat().into_bytes();
    }
    text.into_bytes()
}

/// Returns all words of up to `most` letters.
fn words(letters: &[&str], most: usize) -> BTreeSet<String> {
    (0..most).fold(BTreeSet::from([String::new()]), |words, _| {
        let longer =
            |word: &String| letters.iter().map(|letter| format!("{word}{letter}")).collect();
        let longer: Vec<Vec<String>> = words.iter().map(longer).collect();
        words.into_iter().chain(longer.into_iter().flatten()).collect()
    })
}

/// Compares all patterns of up to four special characters on all keys of up to two.
#[test]
#[ignore = "needs the program redis-server"]
fn patterns_match_the_same_keys_as_in_redis() {
    let encode = |words: &[&str]| {
        let mut request = Vec::new();
        resp::write_array(&mut request, words.len());
        words.iter().for_each(|word| resp::write_bulk(&mut request, word.as_bytes()));
        request
    };
    let mut redis = Redis::start();
    let (mut state, mut store) = (new_state(), Store::new());
    // In Redis, two stars do not match the empty key.
    for key in words(&["a", "b", "c", "-", "]", "*"], 2).iter().filter(|key| !key.is_empty()) {
        let request = encode(&["set", key, ""]);
        assert_eq!(redis.ask(&request), ask(&mut state, &mut store, &request));
    }
    for pattern in words(&["a", "c", "*", "?", "[", "]", "^", "-", "\\"], 4) {
        let request = encode(&["keys", &pattern]);
        let theirs = comparable("keys", &redis.ask(&request));
        let ours = comparable("keys", &ask(&mut state, &mut store, &request));
        assert_eq!(ours.escape_ascii().to_string(), theirs.escape_ascii().to_string(), "{pattern}");
    }
}

#[test]
#[ignore = "needs the program redis-server"]
fn protocol_errors_are_the_same_as_in_redis() {
    // A line with these letters is one byte too long. Redis reads all of it before it answers. With
    // more, it could close the connection too early, and its answer would be lost.
    let long = "x".repeat(64 * 1024);
    let cases = [
        "*x\r\n".to_string(),
        "*01\r\n".into(),
        "*2147483648\r\n".into(),
        "*1\r\n$-1\r\n".into(),
        "*1\r\n$x\r\n".into(),
        "*1\r\n$\r\n".into(),
        "*1\r\n$9999999999\r\n".into(),
        "*1\r\n:1\r\n".into(),
        "*1\r\n$3\r\nfoox\r\n".into(),
        format!("*{long}"),
        format!("*1\r\n${long}"),
        format!("x{long}"),
        "get \"a\r\n".into(),
        "*0\r\n*-1\r\n\r\n  \r\nPING\r\n".into(),
    ];
    for case in cases {
        let mut redis = Redis::start();
        let theirs = redis.ask(case.as_bytes());
        let (mut state, mut store) = (new_state(), Store::new());
        let ours = ask(&mut state, &mut store, case.as_bytes());
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        assert_eq!(text(&ours), text(&theirs), "{}", &case[..case.len().min(40)]);
    }
}
