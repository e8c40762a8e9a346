use crate::{Bytes, Command, Condition, Deadline, DeadlineCondition, Expiry, Query, Reply, Store};
use proptest::prelude::*;
use std::collections::BTreeMap;

fn after(now: u64, time: u64) -> Option<Deadline> {
    Some(Deadline { now, expiry: Expiry::After(time) })
}

fn at(now: u64, time: u64) -> Option<Deadline> {
    Some(Deadline { now, expiry: Expiry::At(time) })
}

fn set(key: &str, deadline: Option<Deadline>) -> Command {
    let (condition, get) = (Condition::Always, false);
    Command::SetExpiring { key: key.into(), value: "1".into(), condition, get, deadline }
}

fn change(key: &str, deadline: Option<Deadline>) -> Command {
    change_if(DeadlineCondition::Always, key, deadline)
}

fn change_if(condition: DeadlineCondition, key: &str, deadline: Option<Deadline>) -> Command {
    Command::SetDeadline { key: key.into(), deadline, get: false, condition }
}

fn left(store: &Store, key: &str, now: u64) -> Reply {
    store.query(&Query::TimeToLive { key: key.into(), now, in_seconds: false })
}

const GONE: Reply = Reply::Integer(-2);
const NEVER: Reply = Reply::Integer(-1);

#[test]
fn key_expires_when_the_time_of_a_command_reaches_its_deadline() {
    let mut store = Store::new();
    store.apply(&set("k", after(1000, 50)));
    assert_eq!(left(&store, "k", 1020), Reply::Integer(30));
    // A clock alone removes nothing.
    assert_eq!(left(&store, "k", 9000), Reply::Integer(0));
    store.apply(&Command::Expire { now: 1049 });
    assert_eq!(store.query(&Query::Get("k".into())), Reply::Value("1".into()));
    assert!(store.has_expired_keys(1050) && !store.has_expired_keys(1049));
    store.apply(&Command::Expire { now: 1050 });
    assert_eq!((left(&store, "k", 0), store.len()), (GONE, 0));
}

#[test]
fn slow_clock_does_not_turn_the_time_back() {
    let mut store = Store::new();
    store.apply(&set("old", after(1000, 50)));
    store.apply(&Command::Expire { now: 2000 });
    store.apply(&set("new", after(1000, 50)));
    assert_eq!((left(&store, "old", 0), left(&store, "new", 0)), (GONE, Reply::Integer(50)));
    store.apply(&set("past", at(1000, 1999)));
    assert_eq!((left(&store, "past", 0), store.len()), (GONE, 1));
}

#[test]
fn only_some_commands_keep_the_deadline() {
    let key = || Bytes::from("k");
    let pairs = vec![(key(), "2".into())];
    let plain = |get| {
        let (value, condition) = ("2".into(), Condition::Always);
        Command::Set { key: key(), value, condition, get }
    };
    let cases = [
        (plain(false), NEVER),
        (plain(true), NEVER),
        (Command::SetMany(pairs), NEVER),
        (change("k", None), NEVER),
        (set("k", None), Reply::Integer(50)),
        (Command::Add { key: key(), amount: 1 }, Reply::Integer(50)),
        (Command::Append { key: key(), value: "2".into(), max_length: 9 }, Reply::Integer(50)),
        (Command::SetIfAbsent { key: key(), value: "2".into() }, Reply::Integer(50)),
        (change("k", after(1000, 70)), Reply::Integer(70)),
        (change("k", after(1000, 0)), GONE),
        (change("k", at(1000, 1000)), GONE),
        (Command::Delete(vec![key()]), GONE),
    ];
    for (command, expected) in cases {
        let mut store = Store::new();
        store.apply(&set("k", after(1000, 50)));
        store.apply(&command);
        assert_eq!(left(&store, "k", 1000), expected, "{command:?}");
        assert_eq!(store.expiring(), usize::from(matches!(expected, Reply::Integer(1..))));
    }
}

/// Keys that expire together are all invisible at once, and their memory is freed incrementally.
#[test]
fn expired_keys_are_freed_in_steps() {
    let mut store = Store::new();
    let key = |number| format!("key:{number}");
    (0..2500).for_each(|number| _ = store.apply(&set(&key(number), after(1000, 50))));
    store.apply(&Command::SetMany(vec![("lasting".into(), "".into())]));
    for left in [1501, 501, 1] {
        store.apply(&Command::Expire { now: 1050 });
        assert_eq!(store.len(), left);
        let all = Reply::Values(vec![Some("lasting".into())]);
        assert_eq!(store.query(&Query::Keys("*".into())), all);
        let scan = Query::Scan { cursor: 0, pattern: Some("*".into()), count: 9000 };
        let keys = vec!["lasting".into()];
        assert_eq!(store.query(&scan), Reply::Scanned { cursor: 0, keys });
        assert_eq!(store.query(&Query::Exists(vec![key(2499).as_str().into()])), Reply::Integer(0));
        assert_eq!(store.has_expired_keys(0), left > 1);
    }
    // New keys free old ones, so that the store does not grow without limit.
    for number in 0..1000 {
        store.apply(&set(&key(number), after(2000 + number, 1)));
    }
    assert!(store.len() <= 3, "{}", store.len());
}

#[test]
fn seconds_are_rounded() {
    let mut store = Store::new();
    store.apply(&set("k", after(1000, 10_000)));
    for (now, expected) in [(0, 10), (1500, 10), (1501, 9), (10_500, 1), (10_501, 0), (u64::MAX, 0)]
    {
        let query = Query::TimeToLive { key: "k".into(), now, in_seconds: true };
        assert_eq!(store.query(&query), Reply::Integer(expected), "{now}");
    }
}

/// A key that never expires counts as having an infinite deadline.
#[test]
fn conditions_compare_deadlines() {
    // Whether the deadlines 40, 50 and 60 replace none, and whether they replace 50.
    let cases = [
        (DeadlineCondition::Always, [true; 3], [true; 3]),
        (DeadlineCondition::IfNone, [true; 3], [false; 3]),
        (DeadlineCondition::IfSome, [false; 3], [true; 3]),
        (DeadlineCondition::IfLater, [false; 3], [false, false, true]),
        (DeadlineCondition::IfEarlier, [true; 3], [true, false, false]),
        (DeadlineCondition::IfSomeAndEarlier, [false; 3], [true, false, false]),
    ];
    for (condition, after_none, after_50) in cases {
        for (before, expected) in [(None, after_none), (after(1000, 50), after_50)] {
            for (time, is_replaced) in [40, 50, 60].into_iter().zip(expected) {
                let mut store = Store::new();
                store.apply(&set("k", before));
                let old = left(&store, "k", 1000);
                let reply = store.apply(&change_if(condition, "k", after(1000, time)));
                assert_eq!(reply, Reply::Integer(i64::from(is_replaced)), "{condition:?} {time}");
                let new = if is_replaced { Reply::Integer(time as i64) } else { old };
                assert_eq!(left(&store, "k", 1000), new, "{condition:?} {time}");
            }
        }
        let mut empty = Store::new();
        let missing = change_if(condition, "k", after(1000, 50));
        assert_eq!((empty.apply(&missing), empty.len()), (Reply::Integer(0), 0));
    }
}

#[test]
fn expiry_time_is_absolute() {
    let mut store = Store::new();
    let mut time = |deadline, in_seconds| {
        store.apply(&set("k", deadline));
        store.query(&Query::ExpiryTime { key: "k".into(), in_seconds })
    };
    assert_eq!(time(after(1000, 1499), false), Reply::Integer(2499));
    assert_eq!(time(after(1000, 1499), true), Reply::Integer(2));
    assert_eq!(time(after(1000, 1500), true), Reply::Integer(3));
    assert_eq!(
        [time(at(1000, 9000), false), time(at(1000, 1), false)],
        [Reply::Integer(9000), GONE]
    );
    assert_eq!(store.apply(&set("k", None)), Reply::Done);
    assert_eq!(store.query(&Query::ExpiryTime { key: "k".into(), in_seconds: true }), NEVER);
}

/// A store that removes expired keys at once.
#[derive(Default)]
struct Model {
    now: u64,
    keys: BTreeMap<Bytes, (Bytes, Option<u64>)>,
}

impl Model {
    fn advance(&mut self, now: u64) {
        self.now = self.now.max(now);
        let now = self.now;
        self.keys.retain(|_, (_, deadline)| deadline.is_none_or(|deadline| deadline > now));
    }

    fn resolve(&mut self, deadline: Deadline) -> u64 {
        self.advance(deadline.now);
        match deadline.expiry {
            Expiry::After(time) => self.now + time,
            Expiry::At(time) => time,
        }
    }

    fn apply(&mut self, command: &Command) -> Reply {
        let reply = match command {
            Command::SetExpiring { key, value, condition, deadline, .. } => {
                let deadline = deadline.map(|deadline| self.resolve(deadline));
                let before = self.keys.get(key);
                if *condition == Condition::IfAbsent && before.is_some() {
                    return Reply::Nothing;
                }
                let deadline = deadline.or_else(|| before?.1);
                self.keys.insert(key.clone(), (value.clone(), deadline));
                Reply::Done
            }
            Command::SetDeadline { key, deadline, condition, .. } => {
                let deadline = deadline.map(|deadline| self.resolve(deadline));
                let Some((_, old)) = self.keys.get_mut(key) else { return Reply::Integer(0) };
                let is_changed = match deadline {
                    Some(new) => condition.holds(*old, new),
                    None => old.is_some(),
                };
                if is_changed {
                    *old = deadline;
                }
                Reply::Integer(i64::from(is_changed))
            }
            Command::Append { key, value, .. } => {
                let (text, _) = self.keys.entry(key.clone()).or_insert_with(|| ("".into(), None));
                *text = [&**text, value].concat().into();
                Reply::Integer(text.len() as i64)
            }
            Command::SetMany(pairs) => {
                let pairs = pairs.iter().cloned();
                self.keys.extend(pairs.map(|(key, value)| (key, (value, None))));
                Reply::Done
            }
            Command::Expire { now } => {
                self.advance(*now);
                Reply::Done
            }
            other => panic!("{other:?}"),
        };
        self.advance(0);
        reply
    }
}

const KEYS: [&str; 3] = ["a", "b", "c"];

fn any_command() -> impl Strategy<Value = Command> {
    let key = || prop::sample::select(&KEYS[..]).prop_map(Bytes::from);
    let expiry = prop_oneof![(0..20_u64).prop_map(Expiry::After), (0..60_u64).prop_map(Expiry::At)];
    let deadline = (0..50_u64, expiry).prop_map(|(now, expiry)| Deadline { now, expiry });
    let deadline = || prop::option::of(deadline.clone());
    let condition = prop::sample::select(vec![Condition::Always, Condition::IfAbsent]);
    let change = prop::sample::select(vec![
        DeadlineCondition::Always,
        DeadlineCondition::IfNone,
        DeadlineCondition::IfLater,
        DeadlineCondition::IfSomeAndEarlier,
    ]);
    let value = || Bytes::from("x");
    prop_oneof![
        (key(), condition, deadline()).prop_map(move |(key, condition, deadline)| {
            Command::SetExpiring { key, value: value(), condition, get: false, deadline }
        }),
        (key(), deadline(), change).prop_map(|(key, deadline, condition)| {
            Command::SetDeadline { key, deadline, get: false, condition }
        }),
        key().prop_map(move |key| Command::Append { key, value: value(), max_length: 99 }),
        key().prop_map(move |key| Command::SetMany(vec![(key, value())])),
        (0..50_u64).prop_map(|now| Command::Expire { now }),
    ]
}

proptest! {
    #![proptest_config(crate::fixed())]

    #[test]
    fn store_behaves_like_its_model(commands in prop::collection::vec(any_command(), 0..40)) {
        let (mut store, mut model) = (Store::new(), Model::default());
        for command in commands {
            prop_assert_eq!(store.apply(&command), model.apply(&command), "{:?}", command);
            for key in KEYS {
                let known = model.keys.get(&Bytes::from(key));
                let value = known.map_or(Reply::Nothing, |(value, _)| Reply::Value(value.clone()));
                prop_assert_eq!(store.query(&Query::Get(key.into())), value, "{:?}", command);
                let time = match known {
                    None => GONE,
                    Some((_, None)) => NEVER,
                    Some((_, Some(deadline))) => Reply::Integer((deadline - model.now) as i64),
                };
                prop_assert_eq!(left(&store, key, 0), time, "{:?}", command);
            }
            let mut snapshot = Vec::new();
            store.write(&mut snapshot).expect("memory does not fail");
            prop_assert_eq!(&Store::read(&mut &snapshot[..]).expect("whole"), &store);
        }
    }
}
