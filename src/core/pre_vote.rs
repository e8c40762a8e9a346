//! PreVote: a server asks whether it can win before it starts an election [Ongaro14 §9.6].
//!
//! The election timer of a server that is cut off expires again and again. If it entered a new term
//! each time, it would depose the leader on its return. So it first asks its peers for *pre-votes*,
//! and enters the next term only with a majority of them. A server grants a pre-vote if two
//! conditions hold:
//!
//! 1. It has not heard from a leader since its last election timeout [Ongaro14 §4.2.3].
//! 2. The log of the other server is at least as up to date as its own.
//!
//! Terms do not matter. Otherwise, servers in different terms could ignore each other forever. But
//! a candidate gets no votes in a term that has passed elsewhere. So a pre-vote names the term of
//! its sender, and a server in an older term enters that term and asks again.
//!
//! A follower asks only at the second timeout in a row. After the first one, it grants pre-votes to
//! others. So the first can be short and the second random, and the first server that asks usually
//! gets a majority.
//!
//! A pre-vote promises nothing. It changes no vote, and does not wait for the disk.

use crate::message::{Envelope, Message};
use crate::state::{Follower, Role};
use crate::step::Step;
use crate::types::{LogPosition, ServerId, ServerSet, Term};

impl<C: Clone> Step<'_, C> {
    /// Handles the election timeout of a follower or candidate. A follower first stops relying on
    /// its leader.
    pub(crate) fn on_silence(&mut self, disk_hung: bool) {
        if let Role::Follower(follower) = &mut self.state.role
            && follower.hears_leader()
        {
            follower.note_timeout();
        } else if !disk_hung && self.state.may_lead() {
            self.request_pre_votes();
        }
    }

    /// Asks all voters for pre-votes. A candidate gives up its election.
    fn request_pre_votes(&mut self) {
        let pre_votes = Some(ServerSet::EMPTY);
        self.state.role = Role::Follower(match &self.state.role {
            Role::Follower(follower) => Follower { pre_votes, ..*follower },
            Role::Candidate(_) | Role::Leader(_) => Follower { pre_votes, ..Follower::default() },
        });
        let last = self.state.log.last_position();
        for peer in self.state.configuration().peers_of(self.state.id) {
            self.send(peer, Message::RequestPreVote { last });
        }
        self.count_pre_vote(self.state.id);
    }

    /// Handles a request for a pre-vote.
    pub(crate) fn on_request_pre_vote(&mut self, from: ServerId, term: Term, last: LogPosition) {
        let has_timed_out = match &self.state.role {
            // Leader stickiness: no server can disrupt a working leader [Ongaro14 §4.2.3].
            Role::Follower(follower) if follower.hears_leader() => return,
            Role::Follower(follower) => follower.has_timed_out(),
            Role::Candidate(_) => false,
            // A leader knows a leader: itself.
            Role::Leader(_) => return,
        };
        if last >= self.state.log.last_position() {
            let (me, current) = (self.state.id, self.state.current_term);
            let message = Message::PreVoteGranted { current };
            self.effects.send.push(Envelope { from: me, to: from, term, message });
        } else if (has_timed_out && self.state.may_lead()) || self.blocks_as_learner(last) {
            // The other server has not heard from a leader either, but it cannot win. Without this
            // rule, both would wait for the next timeout. Each such request comes from a longer log
            // than the one before, so the exchange terminates.
            self.request_pre_votes();
        }
    }

    /// Handles a pre-vote for a request of `term`. `current` is the term of the voter.
    pub(crate) fn on_pre_vote_granted(&mut self, voter: ServerId, term: Term, current: Term) {
        let has_asked = self.state.role.follower().is_some_and(Follower::has_asked);
        if term != self.state.current_term || !has_asked {
            return;
        }
        if current > term {
            self.enter_if_newer(current);
            self.request_pre_votes();
        } else if self.state.configuration().has_voter(voter) {
            self.count_pre_vote(voter);
        }
    }

    /// Counts a pre-vote. With a majority of them, the server starts an election.
    fn count_pre_vote(&mut self, voter: ServerId) {
        let Role::Follower(Follower { pre_votes: Some(pre_votes), .. }) = &mut self.state.role
        else {
            return;
        };
        pre_votes.insert(voter);
        let pre_votes = *pre_votes;
        if self.state.configuration().is_quorum(pre_votes) {
            self.start_election();
        }
    }
}
