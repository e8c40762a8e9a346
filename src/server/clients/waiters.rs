//! Tells the connections in `WAITWATCH` when to ask the leader whether their keys have changed.
//!
//! **The promise.** A wait ends with 1 only if `EXEC` would abort, and with 0 only if it would not at
//! a moment after the timeout. So no change is missed.
//!
//! Only a linearizable read decides, exactly like an empty `EXEC`. This file merely chooses its time:
//! when the store of this server shows a change, and in any case once a second. So a failover, a
//! snapshot or a server that lags can delay a reply, but never falsify it.
//!
//! The driver does no work for waiters. Their thread looks at a bounded number of keys in each tick.

use crate::clients::registry::Server;
use quorate_core::Index;
use quorate_kv::Watched;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The time between two looks at the store.
const TICK: Duration = Duration::from_millis(5);

/// The number of keys after which a look ends.
const KEYS_PER_TICK: usize = 400;

/// Waiters ask in common rounds, so that the leader confirms their reads together. Each joins the
/// first round after it has waited for `PATIENCE`.
const ROUND: Duration = Duration::from_millis(250);
const PATIENCE: Duration = Duration::from_millis(750);

struct Waiter {
    watched: Arc<Watched>,
    since: Instant,
    /// The last applied index at which the store was looked at for it.
    seen: Index,
}

/// The waiting connections of one thread, by slot.
pub(crate) struct Waiters {
    waiting: BTreeMap<usize, Waiter>,
    /// The slot at which the next look begins.
    cursor: usize,
    /// The last applied index at the last tick.
    applied: Index,
    next_tick: Instant,
    next_round: Instant,
}

impl Waiters {
    pub(crate) fn new(now: Instant) -> Waiters {
        Waiters {
            waiting: BTreeMap::new(),
            cursor: 0,
            applied: Index::ZERO,
            next_tick: now,
            next_round: now,
        }
    }

    /// Adds a connection. It stays until [`Waiters::take_due`] returns it.
    pub(crate) fn add(&mut self, slot: usize, watched: Arc<Watched>, now: Instant) {
        self.waiting.insert(slot, Waiter { watched, since: now, seen: Index::ZERO });
    }

    pub(crate) fn has(&self, slot: usize) -> bool {
        self.waiting.contains_key(&slot)
    }

    pub(crate) fn remove(&mut self, slot: usize) {
        self.waiting.remove(&slot);
    }

    pub(crate) fn next_deadline(&self) -> Option<Instant> {
        (!self.waiting.is_empty()).then_some(self.next_tick)
    }

    /// Removes and returns the connections that should ask the leader now.
    pub(crate) fn take_due(&mut self, server: &Server, now: Instant) -> Vec<usize> {
        if self.waiting.is_empty() || now < self.next_tick {
            return Vec::new();
        }
        self.next_tick = now + TICK;
        let status = server.client.status();
        let mut due = self.look(server, status.last_applied);
        // A follower of an idle leader learns of a commit only with the next heartbeat. A read causes one.
        let is_stalled =
            std::mem::replace(&mut self.applied, status.last_applied) == status.last_applied;
        if is_stalled && status.durable_index > status.last_applied && !status.leads() {
            due.extend(self.waiting.keys().next());
        }
        if now >= self.next_round {
            self.next_round = now + ROUND;
            let patient = self.waiting.iter().filter(|(_, waiter)| now >= waiter.since + PATIENCE);
            due.extend(patient.map(|(slot, _)| slot));
        }
        due.iter().for_each(|slot| self.remove(*slot));
        due
    }

    /// Returns the next few waiters for which the store of this server shows a change.
    fn look(&mut self, server: &Server, applied: Index) -> Vec<usize> {
        // A poisoned store shows nothing. The waiters still ask in the next rounds.
        let Ok(store) = server.store.lock_intact() else { return Vec::new() };
        let mut keys = 0;
        let mut changed = Vec::new();
        let start = std::mem::take(&mut self.cursor);
        for (slot, waiter) in
            self.waiting.range_mut(start..).filter(|(_, waiter)| waiter.seen != applied)
        {
            if keys >= KEYS_PER_TICK {
                self.cursor = *slot;
                break;
            }
            (keys, waiter.seen) = (keys + waiter.watched.len(), applied);
            changed.extend(store.has_changed_since(&waiter.watched).then_some(*slot));
        }
        changed
    }
}
