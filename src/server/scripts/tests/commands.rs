//! Tests the commands inside scripts, and their errors.

use super::Server;
use quorate_kv::resp::Value;
use std::fmt::Write;

/// Draws a command on the keys `a`, `b` and `c`.
pub(super) fn draw(random: &mut fastrand::Rng) -> String {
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
    let mut random = fastrand::Rng::with_seed(1);
    let mut scripted = Server::new();
    let mut plain = Server::new();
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
    assert!((200..450).contains(&scripted.transactions), "{}", scripted.transactions);
}

#[test]
fn rename_moves_a_value_with_its_deadline() {
    let mut server = Server::new();
    server.ask(&["SET", "current", "7", "PX", "9000"]);
    server.ask(&["SET", "previous", "1"]);
    let rename =
        ["EVAL", "return redis.pcall('RENAME', KEYS[1], KEYS[2])", "2", "current", "previous"];
    assert_eq!(server.ask(&rename), Value::OK);
    assert_eq!(
        server.ask(&["MGET", "current", "previous"]),
        Value::Array(vec![Value::Null, Value::bulk("7")])
    );
    assert_eq!(server.ask(&["PTTL", "previous"]), Value::Integer(9000));
    assert_eq!(server.ask(&rename), Value::Error("ERR no such key".into()));
}

#[test]
fn an_error_names_the_line_of_the_script() {
    for failure in [
        "redis.call('INCR', 'k', 'x')",
        "return redis.call('INCRBY', 'k', 'x')",
        "return math.max('x')",
        "error('mine')",
        "redis.pcall('GET', 'other')",
        "return nil + 1",
    ] {
        let why = Server::new().error(&format!("\n\n{failure}"));
        assert!(why.ends_with(" on @user_script:3."), "{failure}: {why}");
    }
}

#[test]
fn a_script_cannot_catch_an_error_that_redis_would_not_raise() {
    for (attempt, cause) in [
        ("redis.pcall('SET', 'other', 1)", "not among its KEYS"),
        ("pcall(redis.call, 'GET', 'other')", "not among its KEYS"),
        ("redis.pcall('SET', string.rep('k', 70000), 1)", "over the limit"),
        ("redis.pcall('SET', 'k', 1, 'IFNE', 2)", "not supported"),
        ("redis.pcall('LPUSH', 'k', 1)", "unknown command"),
        ("pcall(string.format, '%d', 3.7)", "no integer representation"),
        ("pcall(function() return cjson.encode(1) end)", "'cjson' does not exist"),
        ("return { map = { a = 1 } }", "cannot return {map=...}"),
        ("return redis.error_reply(429)", "wrong number or type of arguments"),
    ] {
        let why = Server::new().error(&format!("do {attempt} end return 1"));
        assert!(why.contains(cause), "{attempt}: {why}");
    }
}

#[test]
fn strings_count_as_numbers_and_rep_has_no_separator() {
    let script = "return { math.max('10', '9'), math.min('10', '9'), (''):rep(1 << 60) }";
    let expected = vec![Value::Integer(10), Value::Integer(9), Value::bulk("")];
    assert_eq!(Server::new().ask(&["EVAL", script, "0"]), Value::Array(expected));
    assert!(Server::new().error("return ('a'):rep(3, ',')").contains("would differ from Redis"));
}
