//! Answers the reads of READONLY connections from the store of this server.
//!
//! A server starts with its last snapshot, and applies the rest of its log only when a leader says
//! what is committed. Until then the store may be older than one that clients have seen, or empty.

use crate::cluster_clock::ClusterClock;
use crate::state_machine::SharedStore;
use quorate_core::{Index, LogPosition};
use quorate_kv::{Query, Reply};
use quorate_runtime::Status;
use std::sync::atomic::{AtomicBool, Ordering};

/// The reply to a stale read before the store is rebuilt.
pub(crate) const NOT_REBUILT: &str = "TRYAGAIN this server has not rebuilt its store yet; it \
                                      needs a leader for that, so use another server";

/// The access of READONLY connections to a store.
pub(crate) struct StaleReads {
    store: SharedStore,
    clock: ClusterClock,
    /// The end of the log when the server started.
    start: LogPosition,
    is_rebuilt: AtomicBool,
}

impl StaleReads {
    pub(crate) fn new(store: SharedStore, clock: ClusterClock, start: LogPosition) -> StaleReads {
        StaleReads { store, clock, start, is_rebuilt: AtomicBool::new(false) }
    }

    /// Answers a query without the keys that are due, or returns `None` if the store is not
    /// rebuilt.
    pub(crate) fn read(&self, query: &Query, status: impl FnOnce() -> Status) -> Option<Reply> {
        if !self.is_rebuilt.load(Ordering::Acquire) {
            self.has_caught_up(&status()).then_some(())?;
            self.is_rebuilt.store(true, Ordering::Release);
        }
        let store = self.store.lock();
        if store.expiring() == 0 {
            return Some(store.query(query));
        }
        let (mut query, now) = (query.clone(), self.clock.now(store.time()));
        query.set_clock(now);
        Some(store.query_at(&query, now))
    }

    /// Returns whether the server has applied all that it may have applied before its start: its
    /// whole log, or an entry of a later leader, which may have replaced the end of that log.
    fn has_caught_up(&self, status: &Status) -> bool {
        let Status { last_applied, term, log_terms, .. } = status;
        let current = log_terms.last().filter(|last| last.term == *term && *term > self.start.term);
        (self.start.index > Index::ZERO && *last_applied >= self.start.index)
            || current.is_some_and(|current| *last_applied >= current.first_index)
    }
}
