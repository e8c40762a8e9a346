//! The key-value store as a replicated state machine.

use quorate_core::Index;
use quorate_kv::{Command, Query, Reply, Store, Thresholds};
use quorate_peers::forwarding::{SessionCommand, Sessions};
use quorate_runtime::{Frozen, StateMachine};
use std::io::{self, Read};
use std::mem;
use std::sync::{Arc, PoisonError, RwLock, RwLockReadGuard};
use std::thread;

/// The number of keys whose memory a command may free on the thread of the driver.
const MAX_FREED: usize = 100_000;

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
}

impl SharedStore {
    /// Creates an empty store with these thresholds. It keeps them when a snapshot replaces it.
    pub fn with_thresholds(thresholds: Thresholds) -> SharedStore {
        let shared = SharedStore::default();
        let store = Store::new().with_thresholds(thresholds);
        *shared.store.write().unwrap_or_else(PoisonError::into_inner) = store;
        shared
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
        let shared = SharedStore::default();
        *shared.store.write().unwrap_or_else(PoisonError::into_inner) =
            self.copy().for_new_cluster();
        shared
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
}

impl StateMachine for SharedStore {
    type Command = Command;
    type Query = Query;
    type Reply = Reply;

    fn apply(&mut self, index: Index, command: &Command) -> Reply {
        self.last_index = Some(index);
        let mut store = self.store.write().unwrap_or_else(PoisonError::into_inner);
        let before = (command.is_envelope() && store.len() > MAX_FREED).then(|| store.clone());
        let reply = store.apply(command);
        // Freeing the keys of FLUSHDB could take longer than an election timeout.
        if let Some(before) = before.filter(|before| before.len() > store.len() + MAX_FREED) {
            drop(thread::Builder::new().name("flush".into()).spawn(move || drop(before)));
        }
        reply
    }

    fn query(&self, query: &Query) -> Reply {
        match self.last_index {
            Some(index) if query.is_envelope() && *query == Query::last_index() => {
                Reply::Integer(index.0.cast_signed())
            }
            _ => self.lock().query(query),
        }
    }

    fn wants_snapshot(&self) -> bool {
        self.lock().wants_snapshot()
    }

    fn freeze(&self) -> Option<Frozen> {
        let store = self.copy();
        Some(Box::new(move |out| store.write(out)))
    }

    fn read(data: &mut dyn Read) -> io::Result<SharedStore> {
        Ok(SharedStore { store: Arc::new(RwLock::new(Store::read(data)?)), last_index: None })
    }

    fn replace(&mut self, state: SharedStore) -> SharedStore {
        let mut old = state.copy().with_thresholds(self.copy().thresholds());
        mem::swap(&mut *self.store.write().unwrap_or_else(PoisonError::into_inner), &mut old);
        SharedStore { store: Arc::new(RwLock::new(old)), last_index: self.last_index.take() }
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
