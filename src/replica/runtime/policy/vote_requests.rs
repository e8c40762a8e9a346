//! Repeats a vote request that may have been lost.
//!
//! The core asks for each vote once, and a candidate can wait for seconds if disks were slow: see
//! `timers`. If its log is the most recent one, no other server can win meanwhile. So a lost request,
//! or a lost vote, would leave a healthy quorum without a leader for that long.
//!
//! A voter that asks for a pre-vote is not writing a vote, so the request or the vote may have been
//! lost. If its log is older, the candidate refuses the pre-vote, and answers with a copy of its
//! request. To the protocol, that is a duplicate message. The audit applies the same rule, so it
//! expects exactly these copies.

use quorate_core::{Envelope, Message, Role, ServerId, State};
use std::collections::BTreeMap;

/// The last vote request to each peer.
#[derive(Debug)]
pub struct VoteRequests<C>(BTreeMap<ServerId, Envelope<C>>);

impl<C> Default for VoteRequests<C> {
    fn default() -> VoteRequests<C> {
        VoteRequests(BTreeMap::new())
    }
}

impl<C: Clone> VoteRequests<C> {
    /// Keeps copies of the vote requests among the messages that this server sends.
    pub fn note_sent(&mut self, state: &State<C>, messages: &[Envelope<C>]) {
        if !matches!(state.role, Role::Candidate(_)) {
            return;
        }
        for sent in messages {
            if matches!(sent.message, Message::RequestVote { .. }) {
                self.0.insert(sent.to, sent.clone());
            }
        }
    }

    /// Returns the request with which a candidate answers this message, if any.
    pub fn answer_to(&self, asked: &Envelope<C>, state: &State<C>) -> Option<Envelope<C>> {
        let Message::RequestPreVote { last } = asked.message else { return None };
        let Role::Candidate(candidate) = &state.role else { return None };
        if candidate.votes.contains(asked.from) || last >= state.log.last_position() {
            return None;
        }
        self.0.get(&asked.from).filter(|request| request.term == state.current_term).cloned()
    }
}
