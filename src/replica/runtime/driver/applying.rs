//! Lets the state machine apply committed entries, and then answer reads.
//!
//! Both have a time limit in each call of `perform`. The remaining work is the backlog.

use super::Driver;
use crate::interface::clock::Clock;
use crate::interface::machine::StateMachine;
use crate::interface::transport::Transport;
use quorate_core::{Index, Outcome};
use std::time::Duration;

impl<M: StateMachine, T: Transport<Command = M::Command>, K: Clock> Driver<M, T, K> {
    /// Applies entries, and completes the requests that need no later ones.
    pub(super) fn apply(&mut self) {
        let before = self.last_applied();
        let has_requests = !self.batch.replies.is_empty() || self.applier.has_reads();
        let is_idle = !has_requests && self.batch.applied.is_none();
        // A batch without work for the state machine saves a reading of the clock.
        let now = if is_idle { Duration::ZERO } else { self.timers.now() };

        // Unfinished reads of an earlier batch need the state to stay as it is.
        if self.batch.applied.is_some() && !self.applier.has_reads() && !self.awaits_snapshot() {
            let snapshot_at = self.snapshot_index();
            let must_pause = self.timers.work_limit(now);
            self.batch.applied = self.applier.apply(
                &self.state.log,
                self.batch.applied,
                &self.batch.replies,
                snapshot_at,
                now,
                must_pause,
            );
        }

        // Replies that depend on unapplied entries are set aside for a later batch.
        let early = self.batch.take_early_replies();
        self.counters.metrics.entries_applied += self.last_applied().beyond(before);
        self.delay_reads();
        self.applier.answer(&mut self.batch.replies);
        self.applier.answer_reads(now, self.timers.work_limit(now));

        let has_work = self.batch.applied.is_some() || self.applier.has_reads();
        self.backlog.update(has_work, || self.timers.now());
        self.batch.replies.extend(early);
    }

    /// Returns the last index that the state machine has applied. The core is ahead of it during a
    /// batch, and while there is a backlog.
    pub(super) fn last_applied(&self) -> Index {
        self.batch.applied.map_or(self.state.last_applied, |rest| rest.first.previous())
    }

    /// Lets the proposer delay reads, after the entries of the batch were applied.
    fn delay_reads(&mut self) {
        let leadership = self.leadership_now();
        let Some(proposals) = &mut self.proposals else { return };
        let replies = &mut self.batch.replies;

        match leadership {
            _ if replies.is_empty() => return,
            Some(leadership) => proposals.proposer.begin(&leadership),
            // This server does not lead, so it could commit no barrier.
            None => {
                for reply in replies.iter_mut() {
                    if let Outcome::Readable(_) = reply.outcome {
                        reply.outcome = Outcome::ReadFailed(self.state.leader_hint());
                    }
                }
            }
        }

        if let Some(barrier) = proposals.delay_reads(replies, &mut self.applier) {
            self.writes.push(barrier, self.timers.now());
            self.has_new_barrier = true;
        }
    }
}
