//! Handles the timers that have fired, and the timeouts that an early election brings forward.
//!
//! The election and heartbeat timers become inputs of the core. The other two belong to the
//! runtime: one expires requests, and one tells the storage that it is idle.

use super::Driver;
use crate::interface::clock::{Clock, Timer};
use crate::interface::machine::StateMachine;
use crate::interface::transport::Transport;
use crate::status::events::ElectionCause;
use quorate_core::{Input, ServerId};
use std::mem;

impl<M: StateMachine, T: Transport<Command = M::Command>, K: Clock> Driver<M, T, K> {
    /// Steps the core with the timers that have fired, except for those that were set again
    /// meanwhile, for example by this batch.
    pub(super) fn step_timers(&mut self, fired: &mut [Option<u64>; Timer::COUNT]) {
        self.timers.restart(mem::take(&mut self.batch.timers), &self.state);

        for timer in Timer::ALL {
            let Some(epoch) = fired[timer as usize].take() else { continue };
            if !self.timers.take_expired(timer, epoch) {
                continue;
            }

            match timer {
                // The log of a removed server may lack the entry that removes it, so the core would
                // keep starting elections.
                Timer::Election
                    if self.members.removed.is_some() && !self.state.role.is_leader() => {}
                Timer::Election if self.early_election.postpones_timeout() => {
                    self.batch.timers.election = true;
                }
                Timer::Election => self.step_election_timeout(),
                Timer::Heartbeat => self.step_heartbeat(),
                Timer::Requests => self.expire_requests(),
                Timer::Idle => self.check_idle(),
            }
        }

        // The timeouts themselves restart timers too.
        self.timers.restart(mem::take(&mut self.batch.timers), &self.state);
    }

    /// Steps the core with the timeouts of an early election, given the peers that have exited.
    pub(super) fn step_early_election(&mut self, exited: &mut Vec<ServerId>) {
        // A removed server gets no election timeouts.
        if self.members.removed.is_some() {
            return exited.clear();
        }

        for peer in exited.drain(..) {
            if self.early_election.on_exit(peer, self.slow_disks.sync_time(), &self.state) {
                self.status.publish_election_cause(ElectionCause::LeaderExited(peer));
                self.step_election_timeout();
            }
        }
        if self.early_election.take_turn(&self.state) {
            self.step_election_timeout();
        }
        if let Some(request) = self.early_election.take_unanswered(&self.state) {
            self.step_message(request);
        }
    }

    /// Completes expired requests. Those that the core has not seen are refused first. Otherwise, a
    /// write could enter the log after its client was told that it is in doubt.
    fn expire_requests(&mut self) {
        let now = self.timers.now();
        if self.applier.pending().next_deadline().is_some_and(|deadline| deadline <= now) {
            self.refuse_writes(self.timing.request_timeout, now);
            self.applier.answer(&mut self.batch.refuse_reads().collect());
            self.applier.expire(now);
        }
    }

    /// Steps the core with an election timeout, unless that must wait for the disk.
    fn step_election_timeout(&mut self) {
        if self.slow_disks.on_timeout(&self.state, self.parameters.pre_vote) {
            self.snapshots.note_heard(&self.state);
            self.step(Input::ElectionTimeout);
        } else {
            self.batch.timers.election = true;
        }
    }

    /// Steps the core with a heartbeat timeout, and does the periodic work of a leader.
    fn step_heartbeat(&mut self) {
        self.step(Input::HeartbeatTimeout);
        self.step_version();

        self.operator.note_heartbeat(&self.state);
        self.version.note_heartbeat(&self.state);
        self.detector.note_heartbeat(&self.state, || self.timers.now());
        self.snapshots.note_unreadable(&self.state);
        self.watch_full_log();
    }

    /// Tells the storage that it is idle, or sets the timer again if there were writes.
    fn check_idle(&mut self) {
        let has_written = mem::take(&mut self.has_written);
        if has_written || !self.state.pending_writes.is_empty() {
            self.timers.start_idle();
        } else {
            // A log writer that has failed has reported it.
            let _ = self.log.push(|queue| queue.is_idle = true);
        }
    }
}
