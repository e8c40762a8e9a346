//! Runs scripts against one store, with the steps that a connection takes.

use super::{ScriptStep, Scripts, Times};
use quorate_kv::resp::{self, Protocol, Requests, Value};
use quorate_kv::{
    ClientRequest, ConnectionState, Host, Info, Limits, Parsed, Query, Reply, Store, Task, commands,
};
use std::fmt::Write;

const NOW: u64 = 1_000_000;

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

struct Server {
    store: Store,
    scripts: Scripts,
    /// The commands of another client, one before each transaction of a script.
    intruders: Vec<Vec<&'static str>>,
    /// The number of those transactions, and the most memory that a script has asked for.
    transactions: usize,
    memory: u64,
    /// The earlier bound of the true time.
    earliest: u64,
}

impl Server {
    fn new() -> Server {
        Server {
            store: Store::new(),
            scripts: Scripts::new(true),
            intruders: Vec::new(),
            transactions: 0,
            memory: 0,
            earliest: NOW,
        }
    }

    fn read(&mut self, query: &Query) -> Reply {
        self.store
            .prerequisite_in(3, query, NOW)
            .iter()
            .for_each(|command| drop(self.store.apply(command)));
        self.store.query(query)
    }

    fn ask(&mut self, words: &[&str]) -> Value {
        let (mut bytes, mut requests) = (Vec::new(), Requests::new(resp::Limits::default()));
        Value::Array(words.iter().map(|word| Value::bulk(*word)).collect())
            .write(Protocol::Resp2, &mut bytes);
        requests.feed(&bytes);
        let request = requests.next_request().expect("valid").expect("whole");
        let mut state = ConnectionState::new(1, String::new(), Limits::default());
        let reply = match commands::parse_request(&request, &mut state, &Alone, NOW) {
            ClientRequest::Task(Task::Script(command)) => {
                return self
                    .scripts
                    .start(command)
                    .map_or_else(|reply| reply, |call| self.complete(call));
            }
            ClientRequest::Plain(Parsed::Reply(reply)) => return reply,
            ClientRequest::Plain(Parsed::Read(query)) => self.read(&query),
            ClientRequest::Plain(Parsed::Write(command)) => self.store.apply(&command),
            other => panic!("{other:?}"),
        };
        bytes.clear();
        reply.write(Protocol::Resp2, &mut bytes);
        resp::decode(&bytes).expect("valid").expect("whole").0
    }

    fn complete(&mut self, mut call: super::Call) -> Value {
        let mut replies = Vec::new();
        loop {
            self.memory = self.memory.max(call.memory().unwrap_or(0));
            let times = Times {
                earliest: self.earliest,
                clock: NOW,
                is_real: false,
                may_retry: self.transactions < 5,
            };
            match call.step(&replies, times) {
                ScriptStep::Refused(error) => return Value::Error(error.into()),
                ScriptStep::Done(reply) => return reply,
                ScriptStep::Again => {}
                ScriptStep::Read(queries) => {
                    replies = queries.iter().map(|query| self.read(query)).collect()
                }
                ScriptStep::Write(mut command) => {
                    self.intruders.pop().iter().for_each(|words| drop(self.ask(words)));
                    assert_eq!(call.memory(), None, "no gate may hide the outcome");
                    self.transactions += 1;
                    command.set_clock(NOW);
                    replies = vec![self.store.apply(&command)];
                }
            }
        }
    }

    /// Returns the error of a script with the key `k`, which it has set first.
    fn error(&mut self, script: &str) -> String {
        let reply = self.ask(&["EVAL", &format!("redis.call('SET', 'k', 1) {script}"), "1", "k"]);
        assert_eq!(self.ask(&["GET", "k"]), Value::Null, "{script}");
        let Value::Error(why) = reply else { panic!("{script}: {reply:?}") };
        why.into()
    }
}

/// Draws a command on the keys `a`, `b` and `c`.
fn draw(random: &mut fastrand::Rng) -> String {
    const COMMANDS: &str = "GET $,GET $,SET $ #,SET $ x,SET $ # NX,SET $ # XX GET,SET $ # PX 5#,SET $ # PXAT 100000#,\
        SET $ # KEEPTTL,SET $ # IFEQ #,SETNX $ #,INCR $,INCRBY $ #,APPEND $ #,DEL $,DEL $ $,MSET $ # $ #,MGET $ $,\
        EXISTS $ $,STRLEN $,PEXPIRE $ #,PEXPIRE $ 5# GT,PEXPIRE $ 5# NX,PEXPIREAT $ 100000#,PERSIST $,PTTL $,\
        PEXPIRETIME $,GETDEL $,GETEX $ PX 5#,DELEX $ IFEQ #,TYPE $";
    let pattern = random.choice(Vec::from_iter(COMMANDS.split(','))).expect("commands");
    let fill = |letter| match letter {
        '$' => random.char('a'..='c'),
        '#' => random.char('0'..='3'),
        other => other,
    };
    pattern.chars().map(fill).collect()
}

#[test]
fn a_script_has_the_replies_and_the_effect_of_its_commands() {
    let (mut random, mut scripted, mut plain) =
        (fastrand::Rng::with_seed(1), Server::new(), Server::new());
    for _ in 0..500 {
        let commands: Vec<String> = (0..random.usize(1..5)).map(|_| draw(&mut random)).collect();
        let mut script = "return {".to_owned();
        commands.iter().for_each(|command| {
            _ = write!(script, "redis.pcall('{}'),", command.replace(' ', "','"))
        });
        let replies = commands.iter().map(|command| plain.ask(&Vec::from_iter(command.split(' '))));
        let expected = Value::Array(replies.collect());
        assert_eq!(
            scripted.ask(&["EVAL", &(script + "}"), "4", "a", "b", "c", "a"]),
            expected,
            "{commands:?}"
        );
        for words in
            ["a", "b", "c"].into_iter().flat_map(|key| [["GET", key], ["PEXPIRETIME", key]])
        {
            assert_eq!(scripted.ask(&words), plain.ask(&words), "{words:?} after {commands:?}");
        }
    }
    assert!(
        (200..450).contains(&scripted.transactions) && scripted.memory == 0,
        "{}",
        scripted.transactions
    );
}

#[test]
fn a_conflict_repeats_the_script_until_its_time_is_over() {
    let double =
        ["EVAL", "return redis.call('INCRBY', KEYS[1], redis.call('GET', KEYS[1]))", "1", "n"];
    for (conflicts, expected) in [(2, "6"), (5, "6")] {
        let mut server = Server::new();
        server.ask(&["SET", "n", "1"]);
        server.intruders = vec![vec!["INCR", "n"]; conflicts];
        match server.ask(&double) {
            Value::Integer(sum) => assert_eq!((sum, conflicts), (6, 2)),
            other => assert!(
                matches!(other, Value::Error(why) if why.starts_with("TRYAGAIN "))
                    && conflicts == 5
            ),
        }
        assert_eq!(server.ask(&["GET", "n"]), Value::bulk(expected));
    }
}

#[test]
fn a_script_over_a_limit_fails_even_if_it_catches_the_error() {
    let (time, memory) =
        ("over the limit of 100000 instructions", "over the limit of 4194304 bytes");
    for (script, cause) in [
        ("while true do end", time),
        ("local function f() return f() end f()", time),
        ("while true do pcall(function() while true do end end) end", time),
        ("local s = 'x' while true do s = s .. s end", memory),
        ("return string.rep('x', 1 << 30)", memory),
        ("local s = string.rep('x', 1e6) return { s, s, s, s, s }", memory),
        ("local s = string.rep('x', 1e6) for i = 1, 9 do redis.pcall('SET', 'k', s) end", memory),
        (
            "redis.call('SET', 'k', string.rep('x', 1e6)) return redis.pcall('MGET', 'k', 'k', 'k', 'k', 'k')",
            memory,
        ),
        ("return unpack({}, 1, 9e5)", "ERR "),
        ("local function f() return 1 + f() end f()", "ERR "),
        ("local function f() pcall(f) error('deep') end f()", "ERR "),
        ("local t = {} t[1] = t return t", "nests more than 16 tables"),
        (
            "local t = {} for i = 0, 62 do t[1 << (62 - i)] = 1 end table.insert(t, 1, 1) error('too long')",
            "too long",
        ),
    ] {
        for script in [
            script.to_owned(),
            format!("local ok, r = pcall(function() {script} end) return assert(ok, r) and r"),
        ] {
            let why = Server::new().error(&script);
            assert!(why.contains(cause), "{script}: {why}");
        }
    }
    assert!(Server::new().error("pcall(string.rep, 'x', 1 << 30) return 1").contains(memory));
    assert!(
        Server::new()
            .error(&format!("return {}1{}", "(".repeat(5000), ")".repeat(5000)))
            .contains("compiling")
    );
    assert!(Server::new().error(&" ".repeat(16 << 10)).contains("over the limit of 16384 bytes"));
}

#[test]
fn a_deadline_that_may_not_have_come_deletes_no_key() {
    let mut server = Server { earliest: NOW - 2000, ..Server::new() };
    server.ask(&["SET", "k", "1", "PX", "9000"]);
    let expire = "redis.call('PEXPIREAT', 'k', ARGV[1]) return redis.call('EXISTS', 'k')";
    for (deadline, exists) in [(NOW - 1999, 1), (NOW - 2000, 0)] {
        assert_eq!(
            server.ask(&["EVAL", expire, "1", "k", &deadline.to_string()]),
            Value::Integer(exists)
        );
    }
}

#[test]
fn the_guarded_rep_keeps_its_separator() {
    let script = "return { ('a'):rep(3, ','), (''):rep(2, ','), (''):rep(1 << 60) }";
    let expected = ["a,a,a", ",", ""].map(Value::bulk).to_vec();
    assert_eq!(Server::new().ask(&["EVAL", script, "0"]), Value::Array(expected));
}

#[test]
fn a_slow_instruction_counts_by_its_time() {
    let meter = super::Meter::start(0, true);
    while meter.count(0).is_ok() {}
    assert_eq!(meter.verdict(), Err(super::Exceeded::Time));
}

#[test]
fn only_a_large_script_asks_for_memory() {
    let mut server = Server::new();
    let large = ["EVAL", "return redis.call('APPEND', 'k', string.rep('x', 3e5))", "1", "k"];
    assert_eq!(
        (server.ask(&large), server.memory, server.transactions),
        (Value::Integer(300_000), 16 << 20, 1)
    );
}

#[test]
fn a_script_reaches_only_its_keys_and_the_functions_of_the_prelude() {
    let mut server = Server::new();
    for (script, cause) in [
        ("redis.call('GET', 'other')", "the key 'other', which is not among its KEYS"),
        ("redis.call('MSET', 'k', 1, 'other', 2)", "not among its KEYS"),
        ("redis.call('FLUSHALL')", "'FLUSHALL' is not allowed"),
        ("redis.call('KEYS', '*')", "'KEYS' is not allowed"),
        ("redis.call('MEMBER', 'REMOVE', 1)", "'member' is not allowed"),
        ("redis.call('EVAL', '', 0)", "'eval' is not allowed"),
        ("redis.call('LPUSH', 'k', 1)", "unknown command 'LPUSH'"),
        ("return redis.error_reply('MINE failed')", "MINE failed"),
        ("leak = 1", "the global variable 'leak' does not exist"),
        ("return ('a'):find('a')", "(method 'find')"),
    ] {
        let why = server.error(script);
        assert!(why.contains(cause), "{script}: {why}");
    }
    for name in [
        "os",
        "io",
        "load",
        "dofile",
        "require",
        "debug",
        "coroutine",
        "setmetatable",
        "rawset",
        "collectgarbage",
        "_G",
        "print",
    ] {
        assert!(server.error(&format!("return {name}")).contains("does not exist"), "{name}");
    }
    let Value::Error(why) = server.ask(&["EVAL", "\x1bLua", "0"]) else { panic!("bytecode") };
    assert!(why.contains("attempt to load a binary chunk"), "{why}");
    server.ask(&["EVAL", "string.upper = nil", "0"]);
    assert_eq!(server.ask(&["EVAL", "return ('a'):upper()", "0"]), Value::bulk("A"));
}
