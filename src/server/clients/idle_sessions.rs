//! Removes values from the sessions that no thread uses any more.
//!
//! A session keeps the replies to its last writes, and so does every snapshot. A thread confirms them
//! with its next write, or [when it stops](super::kept_values). One that is idle, or whose server has
//! crashed, does neither. So the leader does it for them.
//!
//! **The promise: the session of a server keeps a value for two to four request timeouts after its
//! last use, if the cluster can commit.** A server repeats a write only within one timeout, unless
//! its batch waits for a slow client. A [`KeepAlive`] then uses the session meanwhile. A retry that is
//! late all the same finds its number confirmed, so it ends in doubt, and is not executed again.
//!
//! Sessions without values are left alone, and so are those of clients, who may retry at any time.

use super::kept_values::UNUSED;
use crate::state_machine::{Machine, SharedStore};
use quorate_kv::Reply;
use quorate_peers::forwarding::{Router, SessionCommand, Unconfirmed};
use quorate_runtime::{Client, Operation, RoleName};
use std::collections::BTreeSet;
use std::time::{Duration, Instant};

/// The most confirmations at once. More could fill the queue that the leader's clients need.
const PORTION: usize = 256;

/// The pause before the next portion, which repeats the confirmations that have had no effect yet.
const PAUSE: Duration = Duration::from_millis(100);

/// Compares the sessions at regular intervals. Followers do that too, so a new leader loses no time.
pub(super) struct IdleSessions {
    interval: Duration,
    next_comparison: Instant,
    next_check: Instant,
    /// The sessions with replies at the last comparison.
    previous: BTreeSet<Unconfirmed>,
    /// The sessions with values that are unchanged since the comparison before that.
    idle: Vec<Unconfirmed>,
}

impl IdleSessions {
    pub(super) fn new(request_timeout: Duration, now: Instant) -> IdleSessions {
        IdleSessions {
            interval: 2 * request_timeout,
            next_comparison: now,
            next_check: now,
            previous: BTreeSet::new(),
            idle: Vec::new(),
        }
    }

    /// Confirms a portion of the idle sessions, if a check is due and this server leads.
    pub(super) fn check(&mut self, client: &Client<Machine>, now: Instant) {
        if now < self.next_check {
            return;
        }
        // This thread serves clients, so it tries again later rather than wait for the driver.
        if client.try_read_machine(|machine| self.update(machine, now)).is_none() {
            return;
        }
        if self.idle.is_empty() {
            self.next_check = self.next_comparison;
            return;
        }

        self.next_check = now + PAUSE;
        if client.status().role == RoleName::Leader {
            for session in self.idle.iter().take(PORTION) {
                let command = SessionCommand::Once(session.confirmation, UNUSED);
                let _ = client.request(Operation::Write(command.into()));
            }
        }
    }

    /// Forgets the idle sessions that were confirmed or used, and finds new ones if that is due.
    fn update(&mut self, machine: &Machine, now: Instant) {
        let current: BTreeSet<Unconfirmed> = machine.unconfirmed().collect();
        if now < self.next_comparison {
            self.idle.retain(|session| current.contains(session));
            return;
        }

        let has_values = |session: &&Unconfirmed| {
            machine.kept_replies(session.confirmation.session).any(may_have_values)
        };
        self.idle = current.intersection(&self.previous).filter(has_values).copied().collect();
        self.previous = current;
        self.next_comparison = now + self.interval;
    }
}

/// Returns whether a kept reply may contain values or keys. It is `None` if it does not decode.
fn may_have_values(reply: Option<&Reply>) -> bool {
    match reply {
        Some(Reply::Done | Reply::Nothing | Reply::Integer(_) | Reply::Failed(_)) => false,
        Some(Reply::Value(_) | Reply::Values(_) | Reply::Scanned { .. }) | None => true,
    }
}

/// The timer by which a thread shows that a batch still needs its numbers in a retired session.
#[derive(Default)]
pub(super) struct KeepAlive {
    /// `None` while the thread has no such session.
    due_at: Option<Instant>,
}

impl KeepAlive {
    pub(super) fn due_at(&self) -> Option<Instant> {
        self.due_at
    }

    /// Uses the retired sessions twice in each request timeout, so that an entry may be lost.
    pub(super) fn check(&mut self, router: &mut Router<SharedStore>, now: Instant) {
        if !router.has_retired() {
            self.due_at = None;
            return;
        }

        let next = now + router.timeout() / 2;
        if now >= *self.due_at.get_or_insert(next) {
            router.keep_retired_alive(&UNUSED);
            self.due_at = Some(next);
        }
    }
}
