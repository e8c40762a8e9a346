//! The key-value store as a replicated state machine.

use crate::log_memory::LogMemory;
use quorate_core::Index;
use quorate_kv::{Command, Execution, Query, Reply, Store, Thresholds};
use quorate_peers::forwarding::{SessionCommand, Sessions};
use quorate_runtime::{Frozen, StateMachine};
use std::io::{self, Read};
use std::mem;
use std::sync::{Arc, PoisonError, RwLock, RwLockReadGuard};
use std::thread;

/// The number of keys whose memory a command may free on the thread of the driver.
const MAX_FREED: usize = 10_000;

/// The state machine of a server: the store, and the sessions of its writers.
pub type Machine = Sessions<SharedStore>;

/// A command in the log of a server.
pub type LogCommand = Arc<SessionCommand<Command>>;

/// The store of one server. Clones share it: the driver applies commands, and clients that sent
/// READONLY read from it directly.
#[derive(Clone, Debug, Default)]
pub struct SharedStore {
    store: Arc<RwLock<Store>>,
    /// The index of the last command that this clone has applied since it read a snapshot.
    last_index: Option<Index>,
    /// The next command, while the driver applies it in slices.
    execution: Option<Box<Execution>>,
    /// The work in the current slice.
    slice_work: usize,
    pub(crate) log_memory: Arc<LogMemory>,
}

impl SharedStore {
    /// Creates an empty store with these thresholds. It keeps them when a snapshot replaces it.
    pub fn with_thresholds(thresholds: Thresholds) -> SharedStore {
        SharedStore::of(Store::new().with_thresholds(thresholds))
    }

    fn of(store: Store) -> SharedStore {
        SharedStore { store: Arc::new(RwLock::new(store)), ..SharedStore::default() }
    }

    /// Locks the store for reading. The driver waits meanwhile.
    pub(crate) fn lock(&self) -> RwLockReadGuard<'_, Store> {
        self.store.read().unwrap_or_else(PoisonError::into_inner)
    }

    /// Locks the store for reading, unless that would block or the driver has panicked.
    pub(crate) fn try_lock(&self) -> Option<RwLockReadGuard<'_, Store>> {
        self.store.try_read().ok()
    }

    /// Returns a copy of the store for a new cluster, as in a backup.
    #[must_use]
    pub fn for_new_cluster(&self) -> SharedStore {
        SharedStore::of(self.copy().for_new_cluster())
    }

    /// Returns a copy of the store.
    pub(crate) fn copy(&self) -> Store {
        self.lock().clone()
    }

    /// Returns the number of keys, and the number of those with a deadline.
    pub fn keys(&self) -> (usize, usize) {
        let store = self.lock();
        (store.len(), store.expiring())
    }

    /// Returns the latest timestamp that any command has carried, in milliseconds since 1970.
    pub(crate) fn time(&self) -> u64 {
        self.lock().time()
    }

    /// Returns whether keys have expired at this time, in milliseconds since 1970.
    pub(crate) fn has_expired_keys(&self, now: u64) -> bool {
        self.lock().has_expired_keys(now)
    }

    /// Begins the execution of the next command, unless it is a plain one or has begun.
    fn begin(&mut self, command: &Command) {
        if Self::may_be_long(command) && self.execution.is_none() {
            let execution = self.lock().begin(command);
            self.execution = execution.map(Box::new);
        }
    }
}

impl StateMachine for SharedStore {
    type Command = Command;
    type Query = Query;
    type Reply = Reply;

    fn may_be_long(command: &Command) -> bool {
        Execution::is_needed(command)
    }

    fn work_ahead(&mut self, _: Index, command: &Command) -> bool {
        self.begin(command);
        self.execution.as_mut().is_some_and(|execution| execution.run_slice(&mut self.slice_work))
    }

    fn apply(&mut self, index: Index, command: &Command) -> Reply {
        self.last_index = Some(index);
        self.log_memory.record(command);
        self.begin(command);
        let mut store = self.store.write().unwrap_or_else(PoisonError::into_inner);
        let Some(mut execution) = self.execution.take() else { return store.apply(command) };
        let reply = execution.finish(&mut store);
        drop(store);
        // Freeing the replaced store could take longer than an election timeout.
        if execution.work() > MAX_FREED {
            drop(thread::Builder::new().name("flush".into()).spawn(move || drop(execution)));
        }
        reply
    }

    fn query(&self, query: &Query) -> Reply {
        match self.last_index {
            Some(index) if query.is_last_index() => Reply::Integer(index.0.cast_signed()),
            _ => self.lock().query(query),
        }
    }

    fn wants_snapshot(&self) -> bool {
        let store = self.lock();
        store.wants_snapshot() || self.log_memory.wants_snapshot(store.snapshot_size())
    }

    fn freeze(&self) -> Option<Frozen> {
        let in_progress = self.log_memory.begin_snapshot();
        let store = self.copy();
        Some(Box::new(move |out| {
            let _captured = &in_progress;
            store.write(out)
        }))
    }

    fn read(data: &mut dyn Read) -> io::Result<SharedStore> {
        Ok(SharedStore::of(Store::read(data)?))
    }

    fn replace(&mut self, state: SharedStore) -> SharedStore {
        let mut old = state.copy().with_thresholds(self.copy().thresholds());
        mem::swap(&mut *self.store.write().unwrap_or_else(PoisonError::into_inner), &mut old);
        self.log_memory.clear();
        SharedStore {
            last_index: self.last_index.take(),
            execution: self.execution.take(),
            ..SharedStore::of(old)
        }
    }
}

#[test]
fn the_last_index_is_unknown_after_a_snapshot() {
    let mut store = SharedStore::default();
    store.apply(Index(7), &Command::Expire { now: 1 });
    assert_eq!(store.query(&Query::last_index()), Reply::Integer(7));
    store.replace(SharedStore::default());
    assert!(!matches!(store.query(&Query::last_index()), Reply::Integer(_)));
}

#[test]
fn a_follower_that_installs_a_snapshot_takes_the_next_one_with_its_leader() {
    let command = Command::Delete(vec!["k".into(); 1_000]);
    let (mut leader, mut follower) = (SharedStore::default(), SharedStore::default());
    for index in (1..=10).map(Index) {
        leader.apply(index, &command);
        follower.apply(index, &command);
    }
    leader.apply(Index(11), &command);
    let mut data = Vec::new();
    leader.freeze().expect("a snapshot")(&mut data).expect("memory does not fail");
    follower.replace(SharedStore::read(&mut &data[..]).expect("a valid snapshot"));
    let [first, second] = [leader, follower].map(|mut store| {
        (12..2_000).find(|index| {
            store.apply(Index(*index), &command);
            store.wants_snapshot()
        })
    });
    assert_eq!(Some(first.expect("an early snapshot")), second);
}

#[test]
fn only_apply_publishes_the_work_of_slices() {
    let mut thresholds = Thresholds::default();
    thresholds.slice_steps = 1;
    let mut store = SharedStore::with_thresholds(thresholds);
    let set = Command::SetMany(vec![("k".into(), "v".into())]);
    assert!(!store.work_ahead(Index(1), &set));
    store.apply(Index(1), &set);
    let (before, flush) = (store.copy(), quorate_kv::Extension::Flush.at(9));
    for is_full in [true, false] {
        assert_eq!(store.work_ahead(Index(2), &flush), is_full);
        assert_eq!(store.copy(), before);
    }
    assert_eq!(store.apply(Index(2), &flush), Reply::Done);
    assert_eq!((store.keys(), store.copy().time()), ((0, 0), 9));
}
