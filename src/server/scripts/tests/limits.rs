//! Tests what a script can reach, and how much it may use.

use super::{Server, eval};
use quorate_kv::resp::Value;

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
fn large_values_wait_for_the_turn_of_the_share_and_then_run() {
    let mut server = Server::new();
    server.share.set_limit(64 * 1024);
    let append = |key| vec![eval("return redis.call('APPEND', KEYS[1], ('x'):rep(3e5))", key); 2];
    for replies in server.run([append("a"), append("b")]) {
        assert_eq!(replies, [300_000, 600_000].map(Value::Integer));
    }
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
    assert!(why.starts_with("ERR Error compiling script"), "{why}");
    server.ask(&["EVAL", "string.upper = nil", "0"]);
    assert_eq!(server.ask(&["EVAL", "return ('a'):upper()", "0"]), Value::bulk("A"));
}
