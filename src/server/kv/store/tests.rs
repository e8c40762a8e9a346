use super::queries::MAX_RETURNED;
use super::*;
use crate::Query;
use crate::log::command::{MAX_LISTED, MAX_SCANNED};
use proptest::prelude::*;

fn set(condition: Condition, get: bool) -> Command {
    Command::Set { key: "k".into(), value: "new".into(), condition, get }
}

fn with(value: Option<&str>) -> Store {
    let mut store = Store::new();
    if let Some(value) = value {
        store.apply(&Command::SetMany(vec![("k".into(), value.into())]));
    }
    store
}

fn get(store: &Store) -> Option<String> {
    match store.query(&Query::Get("k".into())) {
        Reply::Value(value) => Some(String::from_utf8_lossy(&value).into_owned()),
        Reply::Nothing => None,
        other => panic!("{other:?}"),
    }
}

/// For each condition: whether SET succeeds if the key has no value, another value, and the
/// expected value.
#[test]
fn set_depends_on_its_condition() {
    let cases = [
        (Condition::Always, [true, true, true]),
        (Condition::IfAbsent, [true, false, false]),
        (Condition::IfPresent, [false, true, true]),
        (Condition::IfEqual("old".into()), [false, false, true]),
    ];
    for (condition, expected) in cases {
        for (before, is_set) in [None, Some("other"), Some("old")].into_iter().zip(expected) {
            let mut store = with(before);
            let reply = store.apply(&set(condition.clone(), false));
            assert_eq!(reply, if is_set { Reply::Done } else { Reply::Nothing }, "{condition:?}");
            let after = if is_set { Some("new") } else { before };
            assert_eq!(get(&store).as_deref(), after, "{condition:?} {before:?}");
            // With GET, the reply is the previous value in both cases.
            let mut store = with(before);
            let reply = store.apply(&set(condition.clone(), true));
            assert_eq!(reply, before.map_or(Reply::Nothing, |old| Reply::Value(old.into())));
            assert_eq!(get(&store).as_deref(), after, "{condition:?} {before:?} GET");
        }
    }
    let set = Command::SetIfAbsent { key: "k".into(), value: "new".into() };
    assert_eq!(with(None).apply(&set), Reply::Integer(1));
    let mut store = with(Some("old"));
    assert_eq!(store.apply(&set), Reply::Integer(0));
    assert_eq!(get(&store).as_deref(), Some("old"));
}

#[test]
fn key_is_deleted_only_with_the_expected_value() {
    let delete = Command::DeleteIfEqual { key: "k".into(), value: "old".into() };
    for (before, deleted, after) in
        [(None, 0, None), (Some("other"), 0, Some("other")), (Some("old"), 1, None)]
    {
        let mut store = with(before);
        assert_eq!(store.apply(&delete), Reply::Integer(deleted));
        assert_eq!(get(&store).as_deref(), after);
    }
}

#[test]
fn only_integers_can_be_incremented() {
    let add = |amount| Command::Add { key: "k".into(), amount };
    let (max, min) = (i64::MAX.to_string(), i64::MIN.to_string());
    let cases = [
        (None, 5, Reply::Integer(5), "5"),
        (Some("10"), -15, Reply::Integer(-5), "-5"),
        (Some(&*max), 1, Reply::Failed(Failure::Overflow), &*max),
        (Some(&*min), -1, Reply::Failed(Failure::Overflow), &*min),
        (Some(&*max), i64::MIN, Reply::Integer(-1), "-1"),
        (Some("x"), 1, Reply::Failed(Failure::NotAnInteger), "x"),
        (Some(""), 1, Reply::Failed(Failure::NotAnInteger), ""),
        (Some("01"), 1, Reply::Failed(Failure::NotAnInteger), "01"),
        (Some(" 1"), 1, Reply::Failed(Failure::NotAnInteger), " 1"),
    ];
    for (before, amount, reply, after) in cases {
        let mut store = with(before);
        assert_eq!(store.apply(&add(amount)), reply, "{before:?} {amount}");
        assert_eq!(get(&store).as_deref(), Some(after));
    }
    let failures = [Failure::NotAnInteger, Failure::Overflow].map(|why| why.to_string());
    assert_eq!(failures[0], "ERR value is not an integer or out of range");
    assert_eq!(failures[1], "ERR increment or decrement would overflow");
}

#[test]
fn append_has_a_limit() {
    let append =
        |value: &str| Command::Append { key: "k".into(), value: value.into(), max_length: 5 };
    let mut store = Store::new();
    assert_eq!(store.apply(&append("ab")), Reply::Integer(2));
    assert_eq!(store.apply(&append("cde")), Reply::Integer(5));
    assert_eq!(store.apply(&append("f")), Reply::Failed(Failure::TooLong(5)));
    assert_eq!(store.apply(&append("")), Reply::Integer(5));
    assert_eq!(get(&store).as_deref(), Some("abcde"));
}

#[test]
fn repeated_keys_count_repeatedly() {
    let mut store = Store::new();
    let pairs = [("a", "1"), ("b", "2"), ("a", "3")];
    let pairs = pairs.map(|(key, value)| (key.into(), value.into())).to_vec();
    assert_eq!(store.apply(&Command::SetMany(pairs)), Reply::Done);
    let keys: Vec<Bytes> = ["a", "c", "a", "b"].map(Bytes::from).to_vec();
    assert_eq!(store.query(&Query::Exists(keys.clone())), Reply::Integer(3));
    let expected = [Some("3"), None, Some("3"), Some("2")].map(|value| value.map(Bytes::from));
    assert_eq!(store.query(&Query::GetMany(keys.clone())), Reply::Values(expected.to_vec()));
    assert_eq!((store.query(&Query::Size), store.len()), (Reply::Integer(2), 2));
    assert_eq!(store.query(&Query::Length("b".into())), Reply::Integer(1));
    assert_eq!(store.query(&Query::Length("c".into())), Reply::Integer(0));
    assert_eq!(store.apply(&Command::Delete(keys)), Reply::Integer(2));
    assert!(store.is_empty());
}

pub(super) fn expiring(key: Bytes, expiry: Expiry) -> Command {
    let (condition, deadline) = (Condition::Always, Some(Deadline { now: 0, expiry }));
    Command::SetExpiring { key, value: "".into(), condition, get: false, deadline }
}

pub(super) fn key(number: usize) -> Bytes {
    Bytes::from(&*format!("key:{number}"))
}

pub(super) fn store_of(count: usize) -> Store {
    let mut store = Store::new();
    store.apply(&Command::SetMany((0..count).map(|number| (key(number), "".into())).collect()));
    store
}

/// Runs one SCAN over all keys, and returns the next cursor.
fn scan(store: &Store, cursor: u64, count: u64, found: &mut Vec<Bytes>) -> u64 {
    match store.query(&Query::Scan { cursor, pattern: Some("*".into()), count }) {
        Reply::Scanned { cursor, keys } => {
            found.extend(keys);
            cursor
        }
        other => panic!("{other:?}"),
    }
}

#[test]
fn scan_visits_a_limited_number_of_keys() {
    let store = store_of(3 * MAX_SCANNED);
    for (count, expected) in [(1, 1), (7, 7), (u64::MAX, MAX_SCANNED), (0, 1)] {
        let mut found = Vec::new();
        assert_ne!(scan(&store, 0, count, &mut found), 0);
        assert_eq!(found.len(), expected);
    }
    // Large keys end a scan early.
    let mut store = Store::new();
    let large = |number: u8| (Bytes::from(vec![number; 64 * 1024]), "".into());
    store.apply(&Command::SetMany((0..100).map(large).collect()));
    let mut found = Vec::new();
    assert_ne!(scan(&store, 0, 100, &mut found), 0);
    assert_eq!(found.len(), MAX_RETURNED / (64 * 1024));
    // Keys that do not match also count as visited.
    let query = Query::Scan { cursor: 0, pattern: None, count: 10 };
    assert!(matches!(store.query(&query), Reply::Scanned { cursor: 1.., keys } if keys.is_empty()));
}

#[test]
fn keys_has_a_limit() {
    let mut store = store_of(MAX_LISTED);
    let Reply::Values(found) = store.query(&Query::Keys("key:9999?".into())) else {
        panic!("no keys")
    };
    let mut found: Vec<Bytes> = found.into_iter().flatten().collect();
    found.sort();
    assert_eq!(found, (99_990..100_000).map(key).collect::<Vec<Bytes>>());
    store.apply(&Command::SetMany(vec![("more".into(), "".into())]));
    let failure = Failure::TooManyKeys(100_000);
    assert_eq!(store.query(&Query::Keys("key:9999?".into())), Reply::Failed(failure));
    let expected = "ERR KEYS is not possible with more than 100000 keys; use SCAN";
    assert_eq!(failure.to_string(), expected);
    // An expired key does not count, even before its memory is free.
    store.apply(&expiring("more".into(), Expiry::At(5)));
    let query = Query::Keys("more".into());
    assert_eq!(store.query_at(&query, 4), Reply::Failed(failure));
    assert_eq!(store.query_at(&query, 5), Reply::Values(Vec::new()));
}

#[test]
fn slow_patterns_end_scan_early_and_fail_keys() {
    let mut store = Store::new();
    let large =
        |number: u8| (Bytes::from([vec![number], vec![b'a'; 64 * 1024]].concat()), "".into());
    store.apply(&Command::SetMany((0..10).map(large).collect()));
    // Each key is compared with the pattern from each of its bytes on.
    let pattern = Bytes::from([&b"*"[..], &[b'a'; 200], b"b"].concat());
    let mut cursor = 0;
    for seen in 1..=10 {
        let query = Query::Scan { cursor, pattern: Some(pattern.clone()), count: 10 };
        let Reply::Scanned { cursor: next, keys } = store.query(&query) else { panic!("no scan") };
        assert!(keys.is_empty() && (next == 0) == (seen == 10), "{seen}");
        cursor = next;
    }
    let refused = Reply::Failed(Failure::TooMuchToCompare);
    assert_eq!(store.query(&Query::Keys(pattern)), refused);
}

/// The encoding is part of the log format. A change needs a new format version.
#[test]
fn encoding_of_commands_is_stable() {
    let condition = Condition::IfEqual("o".into());
    let set = Command::Set { key: "k".into(), value: "new".into(), condition, get: true };
    let deadline = |expiry| Some(Deadline { now: 300, expiry });
    let (key, value, condition) = (Bytes::from("k"), Bytes::from("v"), Condition::IfAbsent);
    let (later, fixed) = (deadline(Expiry::After(1)), deadline(Expiry::At(2)));
    let change = |deadline, get, condition| Command::SetDeadline {
        key: "k".into(),
        deadline,
        get,
        condition,
    };
    let cases: [(Command, &[u8]); 12] = [
        (set, b"\x00\x01k\x03new\x03\x01o\x01"),
        (self::set(Condition::Always, false), b"\x00\x01k\x03new\x00\x00"),
        (Command::SetIfAbsent { key: "k".into(), value: "v".into() }, b"\x01\x01k\x01v"),
        (Command::SetMany(vec![("k".into(), "v".into())]), b"\x02\x01\x01k\x01v"),
        (Command::Delete(vec!["k".into(), "".into()]), b"\x03\x02\x01k\x00"),
        // The amount is zigzag-encoded: -3 is 5.
        (Command::Add { key: "k".into(), amount: -3 }, b"\x04\x01k\x05"),
        (
            Command::Append { key: "k".into(), value: "v".into(), max_length: 300 },
            b"\x05\x01k\x01v\xac\x02",
        ),
        (
            Command::SetExpiring { key, value, condition, get: false, deadline: later },
            b"\x06\x01k\x01v\x01\x00\x01\xac\x02\x00\x01",
        ),
        (
            change(fixed, true, DeadlineCondition::IfSomeAndEarlier),
            b"\x07\x01k\x01\xac\x02\x01\x02\x01\x05",
        ),
        (change(None, false, DeadlineCondition::Always), b"\x07\x01k\x00\x00\x00"),
        (Command::Expire { now: 300 }, b"\x08\xac\x02"),
        (Command::DeleteIfEqual { key: "k".into(), value: "v".into() }, b"\x09\x01k\x01v"),
    ];
    for (command, bytes) in cases {
        assert_eq!(postcard::to_allocvec(&command).as_deref(), Ok(bytes), "{command:?}");
        assert_eq!(postcard::from_bytes(bytes), Ok(command));
    }
}

fn any_command() -> impl Strategy<Value = Command> {
    let key = || prop::sample::select(vec!["a", "b", "c"]).prop_map(Bytes::from);
    let value = || prop::collection::vec(any::<u8>(), 0..5).prop_map(Bytes::from);
    let number = || (-3..3_i64).prop_map(|n| Bytes::from(&*n.to_string()));
    let condition = prop_oneof![
        Just(Condition::Always),
        Just(Condition::IfAbsent),
        Just(Condition::IfPresent),
        number().prop_map(Condition::IfEqual),
    ];
    prop_oneof![
        (key(), number(), condition, any::<bool>())
            .prop_map(|(key, value, condition, get)| Command::Set { key, value, condition, get }),
        (key(), value()).prop_map(|(key, value)| Command::SetIfAbsent { key, value }),
        prop::collection::vec((key(), value()), 0..4).prop_map(Command::SetMany),
        prop::collection::vec(key(), 0..4).prop_map(Command::Delete),
        (key(), any::<i64>()).prop_map(|(key, amount)| Command::Add { key, amount }),
        (key(), value()).prop_map(|(key, value)| Command::Append { key, value, max_length: 8 }),
    ]
}

proptest! {
    #![proptest_config(crate::fixed())]

    #[test]
    fn scan_returns_each_lasting_key_once(
        steps in prop::collection::vec((1..9_u64, 50..80_usize, any::<bool>()), 60),
    ) {
        let mut store = store_of(50);
        let (mut found, mut cursor) = (Vec::new(), 0);
        for (count, other, is_set) in steps {
            cursor = scan(&store, cursor, count, &mut found);
            if cursor == 0 {
                break;
            }
            store.apply(&match is_set {
                true => Command::SetMany(vec![(key(other), "".into())]),
                false => Command::Delete(vec![key(other)]),
            });
        }
        prop_assert_eq!(cursor, 0, "the scan does not end");
        for number in 0..50 {
            let times = found.iter().filter(|found| **found == key(number)).count();
            prop_assert_eq!(times, 1, "{:?}", key(number));
        }
    }

    #[test]
    fn failed_command_changes_nothing(
        commands in prop::collection::vec(any_command(), 0..40),
    ) {
        let mut store = Store::new();
        for command in commands {
            let bytes = postcard::to_allocvec(&command).expect("it can be encoded");
            prop_assert_eq!(postcard::from_bytes::<Command>(&bytes), Ok(command.clone()));
            let before = store.clone();
            let reply = store.apply(&command);
            if let Reply::Failed(_) = reply {
                prop_assert_eq!(&store.values, &before.values);
            }
            // Commands are deterministic.
            let mut again = before;
            prop_assert_eq!(again.apply(&command), reply);
            prop_assert_eq!(&again, &store);
        }
    }
}
