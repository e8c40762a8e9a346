//! Decides when to save a snapshot, to compact the log, and to install the leader's snapshot.
//!
//! `snapshots` describes the life of a snapshot, and runs the background jobs.

use super::Driver;
use super::memory::Level;
use crate::interface::clock::Clock;
use crate::interface::machine::StateMachine;
use crate::interface::transport::{Delivery, Transport};
use crate::policy::stuck_log::Remedy;
use crate::snapshots::Attempt;
use crate::status::events::ElectionCause;
use crate::threads::inbox::Inbox;
use quorate_core::{Index, Input, LogPosition, Snapshot, Successor};

impl<M: StateMachine, T: Transport<Command = M::Command>, K: Clock> Driver<M, T, K> {
    /// Advances a snapshot whose job or log record has finished, and compacts the log when that is
    /// due.
    pub(super) fn step_snapshots(&mut self, inbox: &mut Inbox<M>) {
        if let Some(finished) = inbox.finished.take()
            && let Some(snapshot) = self.snapshots.finish(finished, self.timers.now())
        {
            debug_assert!(
                snapshot.last.index >= self.state.log.snapshot().last.index,
                "recorded snapshots never go back"
            );
            // A log writer that has failed has reported it.
            let _ = self.log.push(|queue| queue.snapshot = Some(snapshot));
        }
        if let Some(last) = inbox.recorded.take() {
            self.snapshots.note_recorded(last, self.log_bytes);
        }

        let due = if self.has_filled(Level::NearlyFull) {
            self.snapshots.compact_now()
        } else {
            self.snapshots.due_compaction(&self.state, &self.limits)
        };
        if let Some(index) = due {
            // The snapshot comes from the state machine, so it ends before any backlog.
            self.perform();
            let begun = self.timers.now();
            self.step(Input::Compact(index));
            self.snapshots.note_pause(self.timers.now().saturating_sub(begun));
        }
    }

    /// Hands over if the log of this leader is stuck, and a quorum can do better.
    pub(super) fn watch_full_log(&mut self) {
        let is_full = self.has_filled(Level::Full) || self.is_log_full();
        let awaited = if is_full { self.snapshots.due() } else { None };
        let Some(snapshot) = awaited else { return self.stuck_log.on_room() };

        let sync_time = self.slow_disks.best_sync_time();
        let now = self.timers.now();
        match self.stuck_log.on_waiting(snapshot, &self.state, sync_time, now) {
            None => {}
            Some(Remedy::TestDisks) => {
                let unchanged = self.membership().clone();
                self.step(Input::Change(unchanged));
            }
            Some(Remedy::Transfer(successor)) => {
                self.status.publish_election_cause(ElectionCause::LogIsStuck(successor));
                self.step(Input::Transfer(Successor::Server(successor)));
            }
        }
    }

    /// Prepares for a snapshot from the leader: starts to fetch it, or performs the collected
    /// effects once it is loaded. Returns whether the core can process the message now. The leader
    /// repeats the message, so it can be ignored until then.
    pub(super) fn prepare_install(
        &mut self,
        delivery: &Delivery<M::Command>,
        snapshot: &Snapshot,
    ) -> bool {
        let LogPosition { term, index } = snapshot.last;
        let from = delivery.message.from;
        // The core needs no data to refuse a leader of an earlier term, or if it has the entries.
        if delivery.message.term < self.state.current_term || self.state.log.matches(index, term) {
            return true;
        }

        if self.awaits_garbage() {
            return false;
        }
        let is_loaded = self.snapshots.poll_load(from, snapshot, &self.state, self.timers.now());
        if !is_loaded || self.backlog.exists() {
            return false;
        }

        // The snapshot replaces the log, so the state machine must finish its entries first.
        self.perform();
        !self.backlog.exists()
    }

    /// Replaces the state machine with that of the snapshot which the core has installed.
    pub(super) fn restore_machine(&mut self, index: Index) {
        let begun = self.timers.now();
        let machine = self.snapshots.take_loaded(index);
        let machine = machine.expect("the core installs only snapshots that are loaded");
        let old = self.applier.restore(machine, index);

        let old_bytes = old.state_size().map_or(0, |size| size.memory);
        let garbage = self.memory.entries.garbage(old_bytes);
        self.snapshots.discard((old, garbage));
        self.snapshots.note_pause(self.timers.now().saturating_sub(begun));
    }

    /// Saves the state that the state machine has frozen, unless another snapshot is under way.
    /// Freezes it if the log grows too long, the last snapshot is damaged, or one is overdue.
    pub(super) fn save_snapshot(&mut self) {
        let last_applied = self.last_applied();
        let is_overdue = || {
            !self.applier.is_frozen()
                && self.snapshot_index().is_some_and(|index| index <= last_applied)
                && self.snapshots.may_retry(self.has_filled(Level::Full), || self.timers.now())
        };
        if self.snapshots.can_save(last_applied)
            && (self.snapshots.is_urgent(self.log_bytes, &self.limits, || self.timers.now())
                || is_overdue())
        {
            self.applier.freeze(last_applied);
        }

        let Some((index, frozen)) = self.applier.take_frozen() else { return };
        let snapshot = self.state.log.snapshot_at(index);
        let Some(snapshot) = snapshot else { return };
        if !self.snapshots.can_save(index) {
            return;
        }

        let begun = self.timers.now();
        let attempt = Attempt {
            log_bytes: self.log_bytes,
            time: begun,
            is_awaited: self.has_filled(Level::Half),
        };
        self.memory.saved_bytes = self.applier.frozen_size().map_or(0, |size| size.memory);
        self.snapshots.save(snapshot, frozen, &self.state, attempt);
        self.snapshots.note_pause(self.timers.now().saturating_sub(begun));
    }
}
