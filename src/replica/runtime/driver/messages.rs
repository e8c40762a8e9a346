//! Steps the core with messages from peers.
//!
//! The driver may drop or delay a message, or step the core with a copy that has no entries.

use super::Driver;
use crate::interface::clock::Clock;
use crate::interface::machine::StateMachine;
use crate::interface::transport::{Delivery, Transport};
use crate::policy::slow_disks::{Handling, extends_probe};
use crate::threads::inbox::Inbox;
use quorate_core::{Envelope, Input, Message};

impl<M: StateMachine, T: Transport<Command = M::Command>, K: Clock> Driver<M, T, K> {
    /// Steps the core with messages from peers. Peers control how many writes their messages cause,
    /// so a server that does not lead drops messages while its disk lags.
    ///
    /// The membership may have changed since the sender connected. So the driver checks the
    /// identity of the sender before each step.
    pub(super) fn step_messages(&mut self, messages: &mut Vec<Delivery<M::Command>>) {
        for delivery in messages.drain(..) {
            let is_lagging = self.state.pending_writes.len() >= self.limits.pending_writes;
            // The writes of a leader come from clients. It needs replies to commit or hand over.
            if is_lagging && !self.state.role.is_leader() {
                self.counters.messages_lost += 1;
            } else if !self.admit(&delivery) {
                self.counters.messages_refused += 1;
            } else if let Message::InstallSnapshot(snapshot) = &delivery.message.message {
                if self.prepare_install(&delivery, snapshot) {
                    self.step(Input::Receive(delivery.message));
                } else {
                    self.detector.note_postponed_snapshot(&self.state);
                }
            } else if let Some(envelope) = self.trim_to_room(delivery.message) {
                self.step_message(envelope);
            } else {
                self.counters.messages_lost += 1;
            }
        }
    }

    /// Steps the core with a message other than a snapshot.
    pub(super) fn step_message(&mut self, envelope: Envelope<M::Command>) {
        match self.slow_disks.on_message(&envelope, &self.state) {
            Handling::Step => {}
            Handling::Ignore => return self.early_election.postpone(envelope, &self.state),
            Handling::StepAfterTimeout => self.step(Input::ElectionTimeout),
        }
        let Some(envelope) = self.early_election.admit(envelope, &self.state) else { return };

        if matches!(envelope.message, Message::VoteGranted) {
            self.timers.note_vote();
        }
        self.batch.messages.extend(self.vote_requests.answer_to(&envelope, &self.state));
        if extends_probe(&envelope, &self.state)
            && let Some(heartbeat) = T::without_entries(&envelope)
        {
            self.step(Input::Receive(heartbeat));
        }

        self.detector.note_received(&self.state, &envelope, || self.timers.now());
        self.split_probes.note_received(&envelope);
        let repeats_round = self.counters.leader_view.note(&self.state, &envelope);
        let last_index = self.state.log.last_index();
        let sent = self.batch.messages.len();
        self.step(Input::Receive(envelope));

        // After one read, such as a readiness probe, the core would answer new entries twice for
        // the rest of the term: at once to echo the round, and when they are durable. The repeated
        // echo is dropped, as a network may do. Each heartbeat still gets one.
        if repeats_round && self.state.log.last_index() > last_index {
            self.batch.messages.truncate(sent);
        }
    }

    /// Notes that a peer has reported this server's removal, or has sent an undecodable message.
    pub(super) fn note_peer_reports(&mut self, inbox: &mut Inbox<M>) {
        self.members.removed = self.members.removed.or(inbox.removed.take());
        self.detector.note_undecodable(inbox.undecodable.take(), || self.timers.now());
    }
}
