//! The leader removes the values from sessions that are no longer used.

use crate::threadless::{SECOND, Threadless};
use quorate_kv::resp::Value;
use quorate_kv::{Command, Condition};
use quorate_peers::forwarding::{RequestId, SessionCommand};
use quorate_runtime::{Operation, StateMachine};
use quorate_server::Machine;

const SECRET: &str = "a-value-that-must-disappear";

/// The request timeout of a [`Threadless`] server, in seconds.
const TIMEOUT: u32 = 5;

fn snapshot_has_secret(single: &Threadless) -> bool {
    let frozen = single.server.client().read_machine(Machine::freeze).flatten();
    let mut snapshot = Vec::new();
    frozen.expect("a snapshot")(&mut snapshot).expect("memory does not fail");
    snapshot.windows(SECRET.len()).any(|bytes| bytes == SECRET.as_bytes())
}

/// Lets seconds pass. Returns the number of entries that the server has written meanwhile.
fn idle(single: &mut Threadless, seconds: u32) -> u64 {
    let before = single.server.client().status().last_index.0;
    for _ in 0..seconds {
        single.pass(SECOND);
    }
    single.server.client().status().last_index.0 - before
}

#[test]
fn an_idle_session_keeps_a_value_for_two_to_four_timeouts_and_costs_one_entry() {
    let ways =
        ["GETDEL k", "GETSET k other", "MULTI; GET k; DEL k; EXEC", "INCR n; MGET k k; DEL k"];
    for lines in ways {
        for start in [0, 1, 2 * TIMEOUT - 1] {
            let mut single = Threadless::start();
            let client = single.connect();
            idle(&mut single, start);
            single.ask(&client, &format!("SET k {SECRET}"));
            single.ask(&client, lines);

            assert_eq!(idle(&mut single, 2 * TIMEOUT - 1), 0);
            assert!(snapshot_has_secret(&single), "a retry still needs the reply to {lines}");
            assert_eq!(idle(&mut single, 2 * TIMEOUT + 1), 1, "{lines} after {start} s");
            assert!(!snapshot_has_secret(&single), "{lines} after {start} s");
            assert_eq!(idle(&mut single, 10 * TIMEOUT), 0);

            assert_eq!(single.ask(&client, "INCR later"), [Value::Integer(1)]);
            assert_eq!(idle(&mut single, 10 * TIMEOUT), 0, "a number is no value");
        }
    }
}

#[test]
fn a_confirmation_of_no_reply_keeps_a_session_in_use() {
    let mut single = Threadless::start();
    let client = single.connect();
    single.ask(&client, &format!("SET k {SECRET}; GETDEL k"));
    let kept = single.server.client().read_machine(|machine| machine.unconfirmed().next());
    let session = kept.flatten().expect("it keeps the reply").confirmation.session;

    for _ in 0..10 {
        let id = RequestId { session, number: 0, received: 0 };
        let keep_alive = SessionCommand::Once(id, Command::Expire { now: 0 });
        single.server.client().request(Operation::Write(keep_alive.into())).expect("accepted");
        assert_eq!(idle(&mut single, TIMEOUT), 1);
    }
    assert!(snapshot_has_secret(&single));
}

#[test]
fn the_session_of_a_client_keeps_its_value() {
    let mut single = Threadless::start();
    let client = single.connect();
    single.ask(&client, &format!("SET k {SECRET}"));
    let [Value::Integer(session)] = single.ask(&client, "SESSION")[..] else { panic!("no id") };
    let write = format!("ONCE {session} 1 0 GETDEL k");
    assert_eq!(single.ask(&client, &write), [Value::bulk(SECRET)]);

    assert_eq!(idle(&mut single, 10 * TIMEOUT), 0);
    assert_eq!(single.ask(&client, &write), [Value::bulk(SECRET)]);
}

#[test]
fn more_sessions_than_one_portion_lose_their_values_in_time() {
    let mut single = Threadless::start();
    let client = single.connect();
    single.ask(&client, "SET k other");
    let kept = single.server.client().read_machine(|machine| machine.unconfirmed().next());
    let first = kept.flatten().expect("it keeps the reply").confirmation.session;

    for session in (first + 2..).step_by(2).take(600) {
        let (key, value) = ("k".into(), SECRET.into());
        let set = Command::Set { key, value, condition: Condition::Always, get: true };
        let id = RequestId { session, number: 1, received: 0 };
        for command in [SessionCommand::Register, SessionCommand::Once(id, set)] {
            single.server.client().request(Operation::Write(command.into())).expect("accepted");
        }
        single.settle();
    }
    single.ask(&client, "DEL k");
    assert!(snapshot_has_secret(&single));

    assert_eq!(idle(&mut single, 4 * TIMEOUT + 2), 600);
    assert!(!snapshot_has_secret(&single));
}
