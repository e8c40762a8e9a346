//! Counts what happens in a batch, and publishes the status of the server at its end.

use super::Driver;
use crate::interface::clock::Clock;
use crate::interface::cluster_status::{ClusterStatus, has_joined};
use crate::interface::machine::StateMachine;
use crate::interface::transport::Transport;
use crate::status::LogState;
use crate::status::leader_view::LeaderView;
use crate::status::metrics::Metrics;
use crate::threads::inbox::Inbox;
use quorate_core::{ChangeRefusal, Effects, Event, StepDown};
use std::mem;
use std::sync::Arc;

/// The counters that the driver publishes, and the latest reasons for refusals and step-downs.
#[derive(Default)]
pub(crate) struct Counters {
    pub(super) metrics: Metrics,
    pub(super) leader_view: LeaderView,
    has_joined: bool,
    pub(super) messages_lost: u64,
    pub(super) messages_refused: u64,
    stepped_down: Option<StepDown>,
    /// The reason why the core refused the last membership change.
    pub(super) change_refused: Option<ChangeRefusal>,
}

impl Counters {
    /// Counts the events of one step.
    pub(super) fn count<C>(&mut self, effects: &Effects<C>) {
        self.metrics.count(effects);
        for event in &effects.events {
            match event {
                Event::Performed(_) => {}
                Event::ChangeRefused(reason) => self.change_refused = Some(*reason),
                Event::SteppedDown(reason) => self.stepped_down = Some(*reason),
                Event::Refused { .. } => self.messages_refused += 1,
            }
        }
    }
}

impl<M: StateMachine, T: Transport<Command = M::Command>, K: Clock> Driver<M, T, K> {
    /// Counts the messages and requests in the inbox, and those for which it had no room.
    pub(super) fn count_arrivals(&mut self, inbox: &mut Inbox<M>) {
        let Counters { metrics, messages_lost, .. } = &mut self.counters;
        let messages = inbox.messages.len();
        let requests = inbox.requests.len();
        if messages + requests > 0 {
            metrics.arrivals_per_batch.record((messages + requests) as u64);
        }
        metrics.messages_received += messages as u64;
        metrics.requests_refused += mem::take(&mut inbox.requests_refused);
        *messages_lost += mem::take(&mut inbox.messages_lost);
    }

    /// Reports a new term or a new leader to the transport. The status follows later, because a
    /// server that hands over stops as soon as its status names the next leader.
    pub(super) fn report_leader(&mut self) {
        let leader = self.state.leader_hint();
        let leadership = (self.state.current_term, leader);
        if mem::replace(&mut self.leadership, leadership) != leadership {
            self.transport.leader_changed(leader);
        }
    }

    /// Publishes the use of memory, the problems, and whether this server has joined.
    pub(super) fn publish_health(&mut self) {
        self.publish_memory();
        self.publish_problems();
        if !self.counters.has_joined && !self.backlog.exists() && has_joined(&self.state) {
            self.counters.has_joined = true;
            self.status.publish_joined();
        }
    }

    /// Publishes the status and the events.
    pub(super) fn publish_status(&mut self, new_cluster: Option<Arc<ClusterStatus>>) {
        self.counters.metrics.requests = *self.applier.metrics();
        self.counters.leader_view.batches += 1;

        // These are computed first, because the closure runs under the lock of the status.
        let last_applied = self.last_applied();
        let waiting_requests = self.applier.pending().count();
        let refuses_writes = self.refuses_writes();
        let snapshot = self.snapshots.status();
        let log_state = LogState::of(self.log_bytes, self.limits.max_log_bytes);

        let counters = &self.counters;
        self.status.publish(&mut self.events.events, counters.leader_view, |status| {
            if let Some(cluster) = new_cluster {
                status.cluster = cluster;
            }
            status.update(&self.state);
            status.last_applied = last_applied;
            status.removed = self.members.removed;
            status.metrics = counters.metrics;
            status.log_bytes = self.log_bytes;
            status.log_state = log_state;
            status.refuses_writes = refuses_writes;
            status.snapshot = snapshot;
            status.waiting_requests = waiting_requests;
            status.messages_lost = counters.messages_lost;
            status.messages_refused = counters.messages_refused;
            status.stepped_down = counters.stepped_down;
        });
    }

    /// Publishes the problems, if they have changed.
    fn publish_problems(&mut self) {
        self.detector.note_disk(self.slow_disks.problem());
        self.detector.note_snapshots(self.snapshots.problem(|| self.timers.now()));
        if let Some(problems) = self.detector.new_problems(&self.state) {
            self.status.publish_problems(problems);
        }
    }
}
