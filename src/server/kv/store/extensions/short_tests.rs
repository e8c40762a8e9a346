//! Tests which transactions are short, and that applying them in place changes no result.

use super::{KEY_REPLY, MAX_SHORT_KEYS};
use crate::log::extension::{Answer, Guard, MAX_STORE_REPLY, Step};
use crate::store::Place;
use crate::store::tests::{expiring, key, store_of};
use crate::{
    Bytes, Command, Condition, Deadline, DeadlineCondition, Expiry, Extension, Failure, Query,
    Reply, Stamp, Store, Thresholds, Transaction,
};
use fastrand::Rng;
use std::ptr;

/// The number of keys in random transactions. They fill several leaves of the tree.
const KEYS: usize = 60;

fn exec(steps: Vec<Step>) -> Extension {
    Extension::Transaction(Transaction { watched: Vec::new(), steps })
}

fn set(number: usize, get: bool) -> Step {
    Step::Write(Command::Set {
        key: key(number),
        value: "v".into(),
        condition: Condition::Always,
        get,
    })
}

fn is_short(store: &Store, extension: &Extension) -> bool {
    store.begin(&extension.at(0)).expect("an extension").copy.is_none()
}

fn snapshot(store: &Store) -> Vec<u8> {
    let mut bytes = Vec::new();
    store.write(&mut bytes).expect("memory does not fail");
    bytes
}

fn random_step(random: &mut Rng) -> Step {
    let other = key(random.usize(..KEYS));
    let key = key(random.usize(..KEYS));
    let value = Bytes::from(["1", "2", "text"][random.usize(..3)]);
    let get = random.u8(..10) == 0;
    let condition = match random.u8(..6) {
        0 => Condition::IfAbsent,
        1 => Condition::IfPresent,
        2 => Condition::IfEqual("1".into()),
        _ => Condition::Always,
    };
    let deadline = match random.u8(..4) {
        0 => None,
        1 => Some(Deadline { now: 0, expiry: Expiry::At(random.u64(..200)) }),
        _ => Some(Deadline { now: 0, expiry: Expiry::After(random.u64(..20)) }),
    };

    Step::Write(match random.u8(..100) {
        0..15 => Command::Set { key, value, condition, get },
        15..40 => Command::SetExpiring { key, value, condition, get, deadline },
        40..50 => Command::SetDeadline { key, deadline, get, condition: DeadlineCondition::Always },
        50..55 => Command::SetIfAbsent { key, value },
        55..65 => Command::SetMany(vec![(key, value.clone()), (other, value)]),
        65..75 => Command::Delete(vec![key, other]),
        75..80 => Command::DeleteIfEqual { key, value },
        80..93 => Command::Add { key, amount: random.i64(..) },
        93..96 => Command::Append { key, value, max_length: 6 },
        96..99 => return Step::Read(Query::Get(key)),
        _ => return Step::Flush,
    })
}

/// Returns a transaction that may have watched a key in an earlier state of the store.
fn random_transaction(random: &mut Rng, earlier: &Store) -> Extension {
    let count = random.usize(..5);
    let steps = (0..count).map(|_| random_step(random)).collect();
    if random.bool() {
        return exec(steps);
    }

    let number = random.usize(..KEYS);
    match earlier.watch(&[key(number)]) {
        Answer::Watched(buckets, since) => {
            Extension::Transaction(Transaction { watched: vec![(buckets[0], since)], steps })
        }
        Answer::Marks(marks) => {
            let guard = Guard::Key { key: key(number), existed: marks.keys[0].0 };
            Transaction { watched: Vec::new(), steps }.into_write(vec![(guard, marks.since)])
        }
        _ => exec(steps),
    }
}

/// Applies a command to a private copy, even if it is short.
fn apply_on_copy(store: &mut Store, command: &Command) -> Reply {
    let mut execution = store.begin(command).expect("an extension");
    execution.copy = Some(store.clone());
    execution.finish(store)
}

/// Applies random transactions in both ways. Returns whether each short one has committed.
fn compare_with_copying(seed: u64) -> Vec<bool> {
    let mut random = Rng::with_seed(seed);
    let thresholds = Thresholds {
        slice_steps: [1, 3, 1000][random.usize(..3)],
        removed_keys: 4,
        min_snapshot_interval: 1000,
        ..Thresholds::default()
    };
    // The two stores share no nodes.
    let mut store = store_of(KEYS).with_thresholds(thresholds);
    let mut copying = store_of(KEYS).with_thresholds(thresholds);
    let mut frozen = store.clone();
    let mut frozen_bytes = snapshot(&frozen);
    let mut used = 0;
    let mut outcomes = Vec::new();

    for time in 1..=200 {
        let extension = match time {
            20 => Extension::TrackChanges,
            50 => Extension::TrackKeys,
            _ => random_transaction(&mut random, &frozen),
        };
        let mut command = extension.at(0);
        command.prepare(Stamp { earliest: time, latest: time + random.u64(..3) });

        let mut execution = store.begin(&command).expect("an extension");
        while execution.run_slice(&mut used) {}
        let reply = execution.finish(&mut store);
        assert_eq!(reply, apply_on_copy(&mut copying, &command), "seed {seed}: {extension:?}");
        assert_eq!(store, copying, "seed {seed}: {extension:?}");
        if execution.copy.is_none() {
            outcomes.push(reply.has_committed().expect("a short transaction reaches no limit"));
        }

        if matches!(time, 20 | 50 | 75 | 100 | 150 | 200) {
            assert_eq!(snapshot(&frozen), frozen_bytes, "seed {seed}: a clone has changed");
            frozen = store.clone();
            frozen_bytes = snapshot(&frozen);
            assert_eq!(frozen_bytes, snapshot(&copying), "seed {seed} at {time}");
        }
    }
    outcomes
}

#[test]
fn short_transactions_have_the_replies_and_snapshots_of_the_copying_path() {
    let outcomes: Vec<bool> = (0..40).flat_map(compare_with_copying).collect();
    let committed = outcomes.iter().filter(|has_committed| **has_committed).count();
    let aborted = outcomes.len() - committed;
    assert!(committed > 1000 && aborted > 100, "{committed} committed, {aborted} aborted");
}

#[test]
fn only_a_transaction_that_is_not_short_copies_its_leaf() {
    let address = |store: &Store| {
        ptr::from_ref(store.values.get(&Place::of(&key(7))).expect("the key exists")).addr()
    };
    for returns_value in [false, true] {
        let mut store = store_of(1000);
        let before = address(&store);
        store.apply(&exec(vec![set(7, returns_value)]).at(0));
        assert_eq!(store.query(&Query::Get(key(7))), Reply::Value("v".into()));
        assert_eq!(address(&store) != before, returns_value);
    }
}

#[test]
fn a_short_transaction_has_only_blind_writes_and_fits_into_a_slice() {
    let store =
        Store::new().with_thresholds(Thresholds { slice_steps: 3, ..Thresholds::default() });
    let delete = |count: usize| Step::Write(Command::Delete((0..count).map(key).collect()));
    assert!(is_short(&store, &exec(vec![set(0, false), delete(2)])));
    assert!(!is_short(&store, &exec(vec![delete(0); 4])));
    assert!(!is_short(&store, &Extension::Flush));

    for step in [
        delete(3),
        set(0, true),
        Step::Write(Command::Append { key: key(0), value: "v".into(), max_length: 9 }),
        Step::Read(Query::Get(key(0))),
        Step::Answered("+OK\r\n".into()),
        Step::Flush,
    ] {
        let transaction = exec(vec![step, set(0, false)]);
        assert!(!is_short(&store, &transaction), "{transaction:?}");
    }

    for (count, expected) in [(2, true), (3, false)] {
        let watched = vec![(Guard::Key { key: key(0), existed: false }, 0); count];
        let transaction = Transaction { watched: Vec::new(), steps: vec![set(0, false)] };
        assert_eq!(is_short(&store, &transaction.into_write(watched)), expected);
    }
}

#[test]
fn the_longest_short_transaction_reaches_no_limit() {
    // No blind write has a longer reply than this one.
    let add = |number: usize| Step::Write(Command::Add { key: key(number), amount: i64::MIN });
    let thresholds = Thresholds { slice_steps: 2 * MAX_SHORT_KEYS, ..Thresholds::default() };
    let mut store = Store::new().with_thresholds(thresholds);
    let longest = exec((0..MAX_SHORT_KEYS).map(add).collect());
    assert!(is_short(&store, &longest));
    assert!(!is_short(&store, &exec((0..=MAX_SHORT_KEYS).map(add).collect())));

    let reply = store.apply(&longest.at(0));
    assert_eq!(reply.has_committed(), Ok(true));
    assert!(reply.size() <= MAX_SHORT_KEYS * KEY_REPLY, "{}", reply.size());
}

#[test]
fn a_transaction_over_a_limit_only_moves_the_time() {
    let mut store = Store::new();
    for number in 0..3 {
        store.apply(&expiring(key(number), Expiry::At(5)));
    }

    let too_large = Step::Answered(vec![0_u8; MAX_STORE_REPLY].into());
    let reply = store.apply(&exec(vec![set(7, false), too_large]).at(9));
    assert_eq!(reply, Reply::from(Answer::TooLarge));
    assert_eq!(store.query(&Query::Get(key(7))), Reply::Nothing);
    assert_eq!(store.time(), 9);
    assert_eq!(store.len(), 1, "like any command, it frees two expired keys");
}

#[test]
fn no_step_runs_if_a_later_one_does_not_decode() {
    let mut command = exec(vec![set(0, false), set(1, false)]).at(9);
    let Command::Append { value, .. } = &mut command else { panic!("no envelope") };
    *value = Bytes::from(&value[..value.len() - 1]);

    let mut store = Store::new();
    assert_eq!(store.apply(&command), Reply::Failed(Failure::TooLong(0)));
    assert_eq!((store.len(), store.time()), (0, 0));
}
