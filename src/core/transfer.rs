//! Leadership transfer: a leader hands over without an outage [Ongaro14 §3.10].
//!
//! A leader that hands over accepts no further reads and writes. As soon as it has answered all
//! earlier ones, it waits for a reply from a successor with the whole log. It sends that server
//! [`Message::TimeoutNow`] and becomes a follower. The successor starts an election at once, and
//! wins it unless another server fails. If no successor replies before the leader's next election
//! timeout, the leader aborts the transfer.

use crate::effects::StepDown;
use crate::message::Message;
use crate::state::Successor;
use crate::step::Step;
use crate::types::ServerId;

impl<C: Clone> Step<'_, C> {
    /// Handles a request to transfer leadership. Only a voter can take over.
    pub(crate) fn on_transfer(&mut self, successor: Successor) {
        if !self.can_succeed(successor) {
            return;
        }
        let Some(leader) = self.state.role.leader_mut() else { return };
        leader.successor = Some(successor);
        // Every server replies, and the first one that can take over does.
        self.notify_followers();
    }

    /// Returns whether the successor is a voter other than this server.
    pub(crate) fn can_succeed(&self, successor: Successor) -> bool {
        let voters = self.state.configuration().all_voters();
        successor.among(voters, self.state.id).next().is_some()
    }

    /// Aborts the transfer if a membership change has removed the successor.
    pub(crate) fn check_successor(&mut self) {
        let successor = self.state.role.leader().and_then(|leader| leader.successor);
        let is_gone = successor.is_some_and(|successor| !self.can_succeed(successor));
        if let Some(leader) = self.state.role.leader_mut().filter(|_| is_gone) {
            leader.successor = None;
        }
    }

    /// Returns whether this server is a leader in the middle of a transfer.
    pub(crate) fn hands_over(&self) -> bool {
        self.state.role.leader().is_some_and(|leader| leader.successor.is_some())
    }

    /// Hands over to a server that has just replied, if it can take over. Returns whether it can.
    pub(crate) fn hand_over_to(&mut self, server: ServerId) -> bool {
        let Some(leader) = self.state.role.leader() else { return false };
        let is_chosen = match leader.successor {
            None => false,
            Some(Successor::Any) => self.state.configuration().has_voter(server),
            Some(Successor::Server(chosen)) => chosen == server,
        };
        let is_idle = leader.writes.is_empty() && leader.reads.is_empty();
        let matches = leader.progress_of(server).map(|progress| progress.match_index);
        if !is_chosen || !is_idle || matches != Some(self.state.log.last_index()) {
            return false;
        }
        self.send(server, Message::TimeoutNow);
        self.effects.timers.election = true;
        self.become_follower(StepDown::HandedOver);
        true
    }

    /// Handles the request of the leader to take over.
    pub(crate) fn on_timeout_now(&mut self, from: ServerId) {
        if self.state.role.follower().is_some_and(|follower| follower.leader == Some(from))
            && self.state.may_lead()
        {
            self.start_election();
        }
    }
}
