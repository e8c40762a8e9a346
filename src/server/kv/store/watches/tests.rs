//! Tests WATCH at cluster version 3, also against a model that notifies each watcher.

use super::{MAX_RECORDED, Tracking, hash_of};
use crate::log::extension::{Answer, Guard, Question};
use crate::store::tests::{expiring, key};
use crate::{
    Bytes, Command, DeadlineCondition, Expiry, Extension, Query, Store, Thresholds, Transaction,
};
use proptest::prelude::*;
use std::collections::BTreeMap;

const EMPTY: Transaction = Transaction { watched: Vec::new(), steps: Vec::new() };

fn remembering(removed_keys: usize) -> Store {
    let thresholds = Thresholds { removed_keys, freed_keys: 1, ..Thresholds::default() };
    Store::new().with_thresholds(thresholds)
}

/// Answers a question as a leader does.
fn ask(store: &mut Store, question: Question) -> Answer {
    let query = Query::from(question);
    if let Some(command) = store.prerequisite(&query, 0) {
        store.apply(&command);
    }
    store.query(&query).open().expect("an answer")
}

fn watch(store: &mut Store, keys: impl IntoIterator<Item = Bytes>) -> Vec<(Guard, u64)> {
    let keys: Vec<Bytes> = keys.into_iter().collect();
    let Answer::Marks(marks) = ask(store, Question::Watch(keys.clone())) else {
        panic!("no marks")
    };
    let found = keys.into_iter().zip(marks.keys);
    found.map(|(key, (existed, _))| (Guard::Key { key, existed }, marks.since)).collect()
}

/// Watches a key by its hash, and by the whole store.
fn watch_coarsely(store: &mut Store, key: &Bytes) -> [(Guard, u64); 2] {
    let Answer::Marks(marks) = ask(store, Question::Watch(vec![key.clone()])) else {
        panic!("no marks")
    };
    let (hash, (existed, living)) = (hash_of(key).to_le_bytes(), marks.keys[0]);
    let guards = [Guard::Hash { hash, existed, living }, Guard::Store { living: marks.living }];
    guards.map(|guard| (guard, marks.since))
}

fn commits(store: &mut Store, watched: &[(Guard, u64)]) -> bool {
    store.apply(&Extension::Guarded(watched.to_vec(), EMPTY).at(0)).open() != Some(Answer::Aborted)
}

fn commits_as_query(store: &mut Store, watched: &[(Guard, u64)]) -> bool {
    ask(store, Question::Guarded(watched.to_vec(), EMPTY)) != Answer::Aborted
}

fn set(store: &mut Store, keys: impl IntoIterator<Item = Bytes>) {
    store.apply(&Command::SetMany(keys.into_iter().map(|key| (key, "".into())).collect()));
}

/// Creates and removes keys. The even ones are deleted, and the odd ones expire.
fn churn(store: &mut Store, numbers: impl IntoIterator<Item = usize>) {
    for number in numbers {
        store.apply(&expiring(key(number), Expiry::After(1)));
        let removal = match number % 2 {
            0 => Command::Delete(vec![key(number)]),
            _ => Command::Expire { now: store.time() + 1 },
        };
        store.apply(&removal);
    }
}

fn written(store: &Store) -> Vec<u8> {
    let mut data = Vec::new();
    store.write(&mut data).expect("memory does not fail");
    data
}

fn restart(store: &mut Store) {
    let read = Store::read(&mut &written(store)[..]).expect("whole");
    let read = read.with_thresholds(store.thresholds());
    assert_eq!(read, *store);
    *store = read;
}

/// Watches a key at version 2, and returns the EXEC.
fn watch_bucket(store: &mut Store, key: Bytes) -> Command {
    store.apply(&Extension::TrackChanges.at(0));
    let Answer::Watched(buckets, since) = store.watch(&[key]) else { panic!("no buckets") };
    let watched = vec![(buckets[0], since)];
    Extension::Transaction(Transaction { watched, steps: Vec::new() }).at(0)
}

#[test]
fn keys_in_one_bucket_conflict_only_at_version_2() {
    let draw = Command::Add { key: "next-order".into(), amount: 1 };
    for account in ["account:2670", "account:68472", "account:150163", "account:171821"] {
        let (mut store, account) = (Store::new(), Bytes::from(account));
        let exec = watch_bucket(&mut store, account.clone());
        store.apply(&draw);
        assert_eq!(store.apply(&exec).open(), Some(Answer::Aborted));
        for state in ["missing", "existing"] {
            let watched = watch(&mut store, [account.clone()]);
            store.apply(&draw);
            store.apply(&Command::Delete(vec!["next-order".into()]));
            assert!(commits(&mut store, &watched), "{state} {account:?}");
            set(&mut store, [account.clone()]);
        }
    }
}

#[test]
fn no_change_is_lost_when_tracking_starts_again() {
    let mut store = Store::new();
    let exec = watch_bucket(&mut store, key(0));
    let (changed, unchanged) = (watch(&mut store, [key(0)]), watch(&mut store, [key(1)]));
    churn(&mut store, [0]);
    for late in [Extension::TrackChanges, Extension::TrackKeys] {
        store.apply(&late.at(0));
        assert_eq!(store.apply(&exec).open(), Some(Answer::Aborted));
        assert!(!commits(&mut store, &changed) && commits(&mut store, &unchanged));
    }
}

#[test]
fn missing_keys_commit_beside_many_removals_and_a_hot_lock() {
    let mut store = Store::new();
    let watched = watch(&mut store, (0..100).map(key));
    churn(&mut store, 100..10_100);
    assert!(commits(&mut store, &watched));
    let mut store = remembering(4);
    let watched = watch(&mut store, (0..100).map(key));
    churn(&mut store, [100, 101].repeat(100));
    assert!(commits(&mut store, &watched));
}

#[test]
fn a_slow_client_aborts_falsely_only_once() {
    let flush = |store: &mut Store| {
        set(store, (100..=100 + MAX_RECORDED).map(key));
        store.apply(&Extension::Flush.at(0));
    };
    let loads: [fn(&mut Store); 2] = [|store| churn(store, 100..200), flush];
    for load in loads {
        for exec in [commits, commits_as_query] {
            let mut store = remembering(4);
            let outcomes = [None, None, Some(7), None].map(|changed| {
                let watched = watch(&mut store, (0..100).map(key));
                set(&mut store, changed.map(key));
                load(&mut store);
                store.apply(&Command::Delete(vec![key(7)]));
                restart(&mut store);
                exec(&mut store, &watched)
            });
            assert_eq!(outcomes, [false, true, false, true]);
        }
    }
}

#[test]
fn the_record_of_removals_is_bounded() {
    let mut store = remembering(4);
    for number in 0..50 {
        let watched = watch(&mut store, [key(number)]);
        churn(&mut store, 100..120);
        assert!(!commits(&mut store, &watched));
    }
    let Tracking::Keys(removals) = store.tracking else { panic!("no record") };
    for table in [removals.recent, removals.pinned] {
        assert!(table.young.len() <= 4 && table.old.len() == 4, "{table:?}");
    }
}

#[test]
fn snapshots_of_version_3_are_stable_and_backups_keep_version_1() {
    let mut store = Store::new();
    watch(&mut store, [key(0)]);
    set(&mut store, [key(0), key(0)]);
    let (data, backup) = (written(&store), written(&store.clone().for_new_cluster()));
    let numbers = [2, 0, 0, 0, 0, 0, 2].map(u64::to_le_bytes).concat();
    assert_eq!(data, [&backup[..], &[3], &numbers[..]].concat());
    assert!(matches!(Store::read(&mut &backup[..]).expect("whole").tracking, super::Tracking::Off));
    for end in backup.len() + 1..data.len() {
        Store::read(&mut &data[..end]).expect_err("cut off");
    }
    set(&mut store, (0..2500).map(key));
    restart(&mut store);
}

#[derive(Clone, Copy, Debug)]
enum Action {
    Watch,
    Set,
    SetFor(u64),
    Persist,
    Delete,
    Tick,
    Flush,
    Restart,
}

struct Watcher {
    number: usize,
    watched: Vec<(Guard, u64)>,
    existed: bool,
    is_notified: bool,
}

/// The naive model: the living keys with their deadlines, and all watchers.
#[derive(Default)]
struct Model {
    keys: BTreeMap<usize, Option<u64>>,
    watchers: Vec<Watcher>,
}

impl Model {
    /// Applies an action to the model and to the store.
    fn apply(&mut self, store: &mut Store, action: Action, number: usize) {
        let (before, key, now) = (self.keys.clone(), key(number), store.time());
        match action {
            Action::Watch => {
                let [by_hash, by_store] = watch_coarsely(store, &key);
                let existed = before.contains_key(&number);
                for watched in [watch(store, [key]), vec![by_hash], vec![by_store]] {
                    self.watchers.push(Watcher { number, watched, existed, is_notified: false });
                }
            }
            Action::Set => {
                self.keys.insert(number, None);
                set(store, [key]);
            }
            Action::SetFor(time) => {
                self.keys.insert(number, Some(now + time));
                store.apply(&expiring(key, Expiry::After(time)));
            }
            Action::Persist => {
                self.keys.entry(number).and_modify(|deadline| *deadline = None);
                let condition = DeadlineCondition::Always;
                store.apply(&Command::SetDeadline { key, deadline: None, get: false, condition });
            }
            Action::Delete => {
                self.keys.remove(&number);
                store.apply(&Command::Delete(vec![key]));
            }
            Action::Tick => _ = store.apply(&Command::Expire { now: now + 1 }),
            Action::Flush => {
                self.keys.clear();
                store.apply(&Extension::Flush.at(0));
            }
            Action::Restart => restart(store),
        }
        self.keys.retain(|_, deadline| deadline.is_none_or(|deadline| deadline > store.time()));
        let is_set = matches!(action, Action::Set | Action::SetFor(_));
        for watcher in &mut self.watchers {
            watcher.is_notified |= (is_set && watcher.number == number)
                || before.get(&watcher.number) != self.keys.get(&watcher.number);
        }
    }
}

fn any_action() -> impl Strategy<Value = Action> {
    prop_oneof![
        4 => prop::sample::select(vec![Action::Watch, Action::Set, Action::Delete, Action::Tick]),
        2 => (0..3_u64).prop_map(Action::SetFor),
        1 => prop::sample::select(vec![Action::Persist, Action::Flush, Action::Restart]),
    ]
}

proptest! {
    #![proptest_config(crate::fixed())]

    #[test]
    fn watch_agrees_with_a_naive_model(
        capacity in prop::sample::select(vec![1_usize, 2, 100]),
        actions in prop::collection::vec((any_action(), 0..6_usize), 0..50),
    ) {
        let (mut store, mut model) = (remembering(capacity), Model::default());
        for (action, number) in actions {
            model.apply(&mut store, action, number);
            for watcher in &model.watchers {
                let has_committed = commits_as_query(&mut store, &watcher.watched);
                let is_exact = !matches!(watcher.watched[0].0, Guard::Store { .. });
                if watcher.is_notified || (is_exact && (watcher.existed || capacity == 100)) {
                    prop_assert_eq!(has_committed, !watcher.is_notified);
                }
            }
        }
    }
}
