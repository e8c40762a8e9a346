//! Tests of the store with transactions: known anomalies, and a comparison with brute force.

use crate::brute_force::is_linearizable;
use crate::generate::{Recorded, recorded};
use quorate_linearizability::key_value::{self as basic, Bytes, bytes};
use quorate_linearizability::transactions::{
    Deadline, Request, Response, State, Step, Transactions, Watch,
};
use quorate_linearizability::{BUDGET, Object, Verdict, check};

type Operation = Recorded<Request, Response>;

const DONE: basic::Response = basic::Response::Done;

fn holds(operations: impl IntoIterator<Item = Operation>) -> bool {
    match check::<Transactions>(&recorded(operations), BUDGET) {
        Verdict::Linearizable { .. } => true,
        Verdict::NotLinearizable(_) => false,
        incomplete => panic!("{incomplete}"),
    }
}

fn get(key: &str) -> Step {
    Step::Basic(basic::Request::Get(bytes(key)))
}

fn set(key: &str, value: &str) -> Step {
    Step::Basic(basic::Request::Set(bytes(key), bytes(value)))
}

fn delete(key: &str) -> Step {
    Step::Basic(basic::Request::Delete(vec![bytes(key)]))
}

fn increment(key: &str) -> Step {
    Step::Basic(basic::Request::Increment(bytes(key), 1))
}

fn value(value: Option<&str>) -> basic::Response {
    basic::Response::Value(value.map(bytes))
}

/// Returns a transaction that runs from one time to another, given each step and its response.
fn committed<const N: usize>(times: [u64; 2], steps: [(Step, basic::Response); N]) -> Operation {
    let (steps, responses) = steps.into_iter().unzip();
    (0, Request::Execute(None, steps), times[0], Some((times[1], Response::Committed(responses))))
}

/// Returns a watch of "x" at time 20, and a transaction that commits under it at time 200.
fn watched() -> [Operation; 2] {
    let watch = Watch::new(vec![bytes("x")], 1);
    let execute = Request::Execute(Some(watch.clone()), vec![set("y", "1")]);
    [
        (0, Request::Watch(watch), 20, Some((21, Response::Done))),
        (0, execute, 200, Some((201, Response::Committed(vec![DONE])))),
    ]
}

/// Returns the operations that set "x" to 7 at time 0, with a deadline from 100 to 110.
fn expiring() -> [Operation; 3] {
    let deadline = Deadline::new(bytes("x"), 1);
    [
        committed([0, 10], [(Step::SetExpiring(deadline.clone(), bytes("7")), DONE)]),
        (0, Request::Expire(deadline.clone()), 100, None),
        (0, Request::IsPending(deadline), 110, Some((110, Response::Pending(false)))),
    ]
}

#[test]
fn transaction_is_seen_whole_or_not_at_all() {
    let seen = |x, y| {
        let write = (0, Request::Execute(None, vec![set("x", "1"), set("y", "1")]), 0, None);
        holds([write, committed([1, 2], [(get("x"), value(x)), (get("y"), value(y))])])
    };
    assert!(seen(None, None) && seen(Some("1"), Some("1")));
    assert!(!seen(Some("1"), None) && !seen(None, Some("1")));
}

#[test]
fn write_skew_and_stale_serial_orders_are_refuted() {
    let first = committed([0, 5], [(get("x"), value(None)), (set("y", "1"), DONE)]);
    let second = |times, y| committed(times, [(get("y"), value(y)), (set("x", "1"), DONE)]);
    assert!(holds([first.clone(), second([1, 6], Some("1"))]));
    assert!(!holds([first.clone(), second([1, 6], None)]));
    // This history is serializable, but not in the order of time.
    assert!(!holds([first, committed([6, 7], [(get("y"), value(None))])]));
}

#[test]
fn watch_notices_each_change_whatever_the_value() {
    let number = basic::Response::Number;
    let commits = |between: &[Operation]| holds(watched().into_iter().chain(between.to_vec()));
    assert!(commits(&[committed([30, 31], [(delete("x"), number(0)), (set("z", "1"), DONE)])]));
    assert!(!commits(&[committed([30, 31], [(set("x", "1"), DONE), (delete("x"), number(1))])]));
    let write = |times| committed(times, [(set("x", "1"), DONE)]);
    assert!(!commits(&[write([0, 1]), write([30, 31])]), "the same value again");
    assert!(commits(&[write([21, 31])]) && commits(&[write([30, 200])]), "concurrent writes");
    assert!(!commits(&expiring()), "an expiry");
}

#[test]
fn key_expires_within_its_interval_and_is_not_revived() {
    let number = basic::Response::Number;
    let at = |time, step| holds(expiring().into_iter().chain([committed([time, time], [step])]));
    let reads = |time| [Some("7"), None].map(|found| at(time, (get("x"), value(found))));
    assert_eq!([99, 105, 111].map(reads), [[true, false], [true, true], [false, true]]);
    assert!(at(111, (increment("x"), number(1))) && !at(111, (increment("x"), number(8))));
    assert!(!at(111, (Step::Persist(bytes("x")), number(1))));
    let lock = Step::Lock(Deadline::new(bytes("x"), 2), bytes("9"));
    assert!(!at(99, (lock.clone(), DONE)) && !at(111, (lock, basic::Response::NotDone)));
    let survives = |step, found| {
        let read = committed([120, 121], [(get("x"), value(Some(found)))]);
        holds(expiring().into_iter().chain([committed([50, 51], [step]), read]))
    };
    assert!(survives((Step::Persist(bytes("x")), number(1)), "7"));
    assert!(survives((set("x", "7"), DONE), "7") && !survives((increment("x"), number(8)), "8"));
}

fn random_key(random: &mut fastrand::Rng) -> Bytes {
    bytes(if random.u8(..3) == 0 { "y" } else { "x" })
}

fn random_step(random: &mut fastrand::Rng) -> Step {
    let (key, value) = (random_key(random), bytes(&random.u8(1..9).to_string()));
    match random.u8(..10) {
        0..3 => Step::Basic(basic::Request::Get(key)),
        3 => Step::Basic(basic::Request::Set(key, value)),
        4 => Step::Basic(basic::Request::Delete(vec![key, random_key(random)])),
        5 => Step::Basic(basic::Request::Increment(key, 1)),
        6 => Step::Basic(basic::Request::SetIfEqual { key, expected: bytes("1"), value }),
        7 => Step::SetExpiring(Deadline::new(key, 1), value),
        8 => Step::Lock(Deadline::new(key, 1), value),
        _ => Step::Persist(key),
    }
}

fn random_request(random: &mut fastrand::Rng) -> Request {
    let watch = Watch::new(vec![bytes("x")], 1);
    match random.u8(..10) {
        0 | 1 => Request::Watch(watch),
        2 => Request::Expire(Deadline::new(random_key(random), 1)),
        3 => Request::IsPending(Deadline::new(random_key(random), 1)),
        kind => {
            let steps = (0..random.u8(1..4)).map(|_| random_step(random)).collect();
            Request::Execute((kind < 6).then_some(watch), steps)
        }
    }
}

/// Executes random requests in order. Their times may contradict this order.
fn random_history(random: &mut fastrand::Rng) -> Vec<Operation> {
    let mut state = State::default();
    let operation = |client: u64| {
        let request = random_request(random);
        let (next, response) = Transactions::apply(&state, &request);
        let is_known = random.u8(..5) > 0;
        if let Some(next) = next.filter(|_| is_known || random.bool()) {
            state = next;
        }
        let invoked = client + random.u64(..7);
        (client, request, invoked, is_known.then(|| (invoked + random.u64(..4), response)))
    };
    (0..7).map(operation).collect()
}

#[test]
fn hints_of_transactions_change_no_verdict() {
    let mut verdicts = [0, 0];
    for seed in 0..5_000 {
        let operations = random_history(&mut fastrand::Rng::with_seed(seed));
        let expected = is_linearizable::<Transactions>(&recorded(operations.clone()));
        assert_eq!(holds(operations), expected, "seed {seed}");
        verdicts[usize::from(expected)] += 1;
    }
    assert!(verdicts.iter().all(|count| *count > 500), "{verdicts:?}");
}
