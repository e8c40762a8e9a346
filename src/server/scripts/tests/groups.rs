//! Tests the calls that share a commit.

use super::{Mishap, Moment, NOW, OrderKind, Server, TIMEOUT, eval, eval_on, has_prefix};
use quorate_kv::resp::Value;
use quorate_kv::scripts::ScriptCommand;

pub(super) const INCREMENT: &str = "return redis.call('INCR', KEYS[1])";
const READ: &str = "return redis.call('GET', KEYS[1])";

/// Lets a plain writer change the key `hot` before each transaction.
pub(super) fn heat(server: &mut Server) {
    server.mishaps = vec![Mishap::Intruder(&["INCR", "hot"]); 1000].into();
}

#[test]
fn calls_on_one_key_share_a_commit_in_the_order_of_their_pipelines() {
    let mut server = Server::new();
    let replies =
        server.run([vec![eval(INCREMENT, "n"); 2], vec![eval(READ, "n"), eval(INCREMENT, "n")]]);
    assert_eq!(replies[0], [1, 2].map(Value::Integer));
    assert_eq!(replies[1], [Value::bulk("2"), Value::Integer(3)]);
    assert_eq!(server.transactions, 1);
}

#[test]
fn a_long_pipeline_needs_few_commits() {
    let mut server = Server::new();
    let [replies] =
        server.run([Vec::from_iter((0..1000).map(|key| eval(INCREMENT, &key.to_string())))]);
    assert_eq!(replies, vec![Value::Integer(1); 1000]);
    assert_eq!(server.transactions, 4);
}

#[test]
fn a_failed_call_leaves_the_value_and_the_deadline_of_an_earlier_one() {
    // A lifetime counts from the commit, so it differs from the deadline that this server computes.
    let mut server = Server::new();
    server.bounds.latest = NOW + 500;
    let lock = eval("return redis.call('SET', KEYS[1], 'mine', 'PX', 9000)", "lock");
    for change in [
        "'PEXPIREAT', KEYS[1], 2e6",
        "'PERSIST', KEYS[1]",
        "'PTTL', KEYS[1]",
        "'SET', KEYS[1], 'x'",
    ] {
        let failing = eval(&format!("redis.call({change}) error('stop')"), "lock");
        let [first, second] = server.run([vec![lock.clone()], vec![failing]]);
        assert!(first == [Value::OK] && has_prefix(&second[0], "ERR "), "{second:?}");
        assert_eq!(server.ask(&["GET", "lock"]), Value::bulk("mine"), "{change}");
        assert_eq!(server.ask(&["PTTL", "lock"]), Value::Integer(9000), "{change}");
    }
}

#[test]
fn a_call_reaches_no_key_of_another_call_in_its_group() {
    let [_, other] = Server::new()
        .run([vec![eval(READ, "a")], vec![eval("return redis.call('GET', 'a')", "b")]]);
    assert!(has_prefix(&other[0], "ERR the script uses the key 'a'"), "{other:?}");
}

#[test]
fn a_reader_never_sees_a_write_that_does_not_commit() {
    let mut server = Server::new();
    server.mishaps = vec![Mishap::OutOfMemory; 2].into();
    let [writer, reader] = server.run([vec![eval(INCREMENT, "n")], vec![eval(READ, "n")]]);
    assert!(has_prefix(&writer[0], "OOM "), "{writer:?}");
    assert_eq!(reader, [Value::Null]);
}

#[test]
fn a_release_works_beside_a_call_that_the_quota_refuses() {
    let mut server = Server::new();
    server.ask(&["SET", "lock", "mine"]);
    server.mishaps = vec![Mishap::OutOfMemory; 2].into();
    let release = eval("return redis.call('DEL', KEYS[1])", "lock");
    let [replies] = server.run([vec![eval(INCREMENT, "n"), release]]);
    assert!(has_prefix(&replies[0], "OOM "), "{replies:?}");
    assert_eq!(replies[1], Value::Integer(1));
}

#[test]
fn only_the_calls_that_wrote_are_in_doubt_and_none_runs_again() {
    let mut server = Server::new();
    server.mishaps.push_back(Mishap::InDoubt);
    let [writer, reader] = server.run([vec![eval(INCREMENT, "n")], vec![eval(READ, "n")]]);
    assert!(has_prefix(&writer[0], "INDOUBT "), "{writer:?}");
    assert!(has_prefix(&reader[0], "TRYAGAIN "), "{reader:?}");
    assert_eq!(server.ask(&["GET", "n"]), Value::bulk("1"));
}

#[test]
fn a_call_that_only_removes_a_key_is_in_doubt_too() {
    for removal in ["'DEL', KEYS[1]", "'GETDEL', KEYS[1]", "'PEXPIREAT', KEYS[1], 1"] {
        let mut server = Server::new();
        server.ask(&["SET", "n", "1"]);
        server.mishaps.push_back(Mishap::InDoubt);
        let [replies] = server.run([vec![eval(&format!("return redis.call({removal})"), "n")]]);
        assert_eq!(server.ask(&["GET", "n"]), Value::Null, "{removal}");
        assert!(has_prefix(&replies[0], "INDOUBT "), "{removal}: {replies:?}");
    }
}

#[test]
fn a_conflict_repeats_the_script() {
    let mut server = Server::new();
    server.mishaps = vec![Mishap::Intruder(&["INCR", "n"]); 2].into();
    assert_eq!(server.run([vec![eval(INCREMENT, "n")]]), [[Value::Integer(3)]]);
}

#[test]
fn a_hot_key_starves_only_its_own_calls() {
    let mut server = Server::new();
    heat(&mut server);
    let [first, hot, last] = server.run(["a", "hot", "b"].map(|key| vec![eval(INCREMENT, key)]));
    assert!(has_prefix(&hot[0], "TRYAGAIN other clients keep changing"), "{hot:?}");
    assert_eq!([first, last], [[Value::Integer(1)], [Value::Integer(1)]]);
}

/// Returns the call of a tenant, which reads a common setting.
fn count(key: &str) -> Vec<ScriptCommand> {
    let script = "return redis.call('INCRBY', KEYS[2], redis.call('GET', KEYS[1]) or 1)";
    vec![eval_on(script, &["setting", key])]
}

#[test]
fn a_key_that_is_only_read_ties_no_call_to_a_hot_key() {
    let mut server = Server::new();
    heat(&mut server);
    let change = vec![eval(INCREMENT, "setting")];
    let [hot, quiet @ ..] = server.run([count("hot"), count("a"), change, count("b")]);
    assert!(has_prefix(&hot[0], "TRYAGAIN other clients keep changing"), "{hot:?}");
    assert_eq!(quiet.concat(), [1, 1, 1].map(Value::Integer));
}

#[test]
fn a_new_call_joins_no_part_through_a_key_that_is_only_read() {
    let mut server = Server::new();
    heat(&mut server);
    let _hot = server.connect(count("hot"));
    server.turn();
    let mut quiet = server.connect(count("a"));
    server.turn();
    server.turn();
    server.collect(&mut quiet);
    assert_eq!(quiet.replies, [Value::Integer(1)]);
}

#[test]
fn a_hot_key_starves_no_earlier_call_of_its_pipeline() {
    let mut server = Server::new();
    heat(&mut server);
    let [replies] = server.run([["a", "b", "hot", "c"].map(|key| eval(INCREMENT, key)).into()]);
    assert_eq!(replies[..2], [1, 1].map(Value::Integer));
    assert!(replies.len() == 3 && has_prefix(&replies[2], "TRYAGAIN "), "{replies:?}");
    assert_eq!(server.ask(&["GET", "c"]), Value::Null);
}

#[test]
fn a_call_that_has_waited_long_still_gets_away_from_a_hot_key() {
    let mut server = Server::new();
    heat(&mut server);
    let mut clients = ["hot", "lock"].map(|key| server.connect(vec![eval(INCREMENT, key)]));
    server.now += TIMEOUT / 2;
    server.serve(&mut clients);
    assert_eq!(clients[1].replies, [Value::Integer(1)]);
}

#[test]
fn keys_that_arrive_after_the_timeout_lead_to_no_commit() {
    let mut server = Server::new();
    let mut client = server.connect(vec![eval(INCREMENT, "n")]);
    let order = server.scheduler.begin(server.now).expect("a group begins");
    let OrderKind::Read(queries) = order.kind else { panic!("it reads first") };
    let replies = queries.iter().map(|query| server.read(query)).collect();

    let late = Moment { now: server.now + TIMEOUT, bounds: server.bounds };
    assert!(server.scheduler.on_results(Ok(replies), late).is_none());
    server.collect(&mut client);
    assert!(has_prefix(&client.replies[0], "TRYAGAIN "), "{:?}", client.replies);
}
