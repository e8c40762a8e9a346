//! Rules that identify dead messages, which can never have an effect again.
//!
//! A message is dead if, in any future, its arrival changes no server and sends only dead
//! messages. Two states that differ only in dead messages have the same future, so the search drops
//! these messages.
//!
//! The rules rest on four facts of the protocol:
//!
//! - A term never decreases, except in a crash, which returns to the durable term or a later one.
//! - A vote never changes within its term, except that a crash forgets a vote that is not durable.
//! - A server is candidate or leader of a term at most once, without interruption. It becomes
//!   candidate by entering a new term, and a crash makes it a follower.
//! - A follower that knows the leader of its term votes for no other server in that term.
//!
//! Once no crash can follow, the rules read the memory of the receiver. Before that they read only
//! its durable term and vote, because a crash can undo everything else.
//!
//! The argument is about the protocol, but the checked core may violate it. The search therefore
//! drops a message only if its arrival at that core would change nothing now. `dropped_messages`
//! tests that this stays so.
//!
//! One dropped arrival can add to the ghost state. A crash can keep a vote that was never sent. A
//! repeated request of the same candidate would send it, and `history.votes` would record it. The
//! request is dropped once its sender is no longer candidate. The same state is also reached by the
//! run in which the write of the vote finishes before the crash. Only the step that adds the vote
//! differs, and no check of steps reads votes
//! ([`Check::Votes`](quorate_specification::Check)).
//!
//! If disks can lose everything, no message is dropped: a wiped server may enter an old term again.

use super::summary::{MessageKind, MessageSummary, RoleKind, ServerSummary, place_of};
use quorate_core::ServerId;

/// The events that can still happen.
#[derive(Clone, Copy, Debug)]
pub(super) struct Future {
    /// Whether a server can still crash.
    pub(super) can_crash: bool,
    /// Whether a leader needs even the replies whose content it knows: as a sign of life if its
    /// election timer expires, or as the reply of the target of a leadership transfer.
    pub(super) every_reply_counts: bool,
}

/// A rule that decides from a message, its sender and its receiver whether the message is dead.
pub(super) type DeadRule = fn(&MessageSummary, &ServerSummary, &ServerSummary, Future) -> bool;

/// Returns whether a message is dead.
pub(super) fn is_dead(
    message: &MessageSummary,
    sender: &ServerSummary,
    receiver: &ServerSummary,
    future: Future,
) -> bool {
    let term = message.term;
    let can_crash = future.can_crash;
    let lasting_term = if can_crash { receiver.durable_term } else { receiver.term };
    match message.kind {
        // The receiver may yet enter the term.
        _ if term > lasting_term => false,
        // Only the candidate that requested a vote counts it, once. Its term was durable when it
        // sent the request, so if it is not that candidate now, it never will be.
        MessageKind::VoteGranted => {
            !receiver.is(RoleKind::Candidate, term) || receiver.votes.contains(message.from)
        }
        // Only the leader of the term reacts to these, and it was leader when it sent the request.
        // If it is not that leader now, it never will be. Other servers ignore them in any term.
        MessageKind::ToLeader => {
            let is_repeated = is_known(message, receiver) && !future.every_reply_counts;
            let may_lead = receiver.term == term && receiver.role != RoleKind::Follower;
            !may_lead || (receiver.role == RoleKind::Leader && is_repeated)
        }
        // A receiver always ignores a vote request of an older term.
        MessageKind::RequestVote if term < lasting_term => true,
        MessageKind::RequestVote => {
            let vote = if can_crash { receiver.durable_vote } else { receiver.vote };
            is_always_refused(message, receiver, can_crash) || gains_no_vote(message, vote, sender)
        }
        // AppendEntries of an older term is answered with the newer term. Only the leader of the
        // older term reacts to that answer.
        MessageKind::AppendEntries => term < lasting_term && !sender.is(RoleKind::Leader, term),
        // A server answers a request for a pre-vote in any term, as soon as it knows no leader.
        MessageKind::Other => false,
        // A server ignores the pre-votes for its requests of older terms, and the successor of a
        // leader ignores it in later terms.
        MessageKind::PreVoteGranted | MessageKind::TimeoutNow => term < lasting_term,
    }
}

impl ServerSummary {
    /// Returns whether [`is_dead`] decides the same for both servers, because they differ at most
    /// in fields that it does not read.
    pub(super) fn is_equivalent(&self, other: &ServerSummary, future: Future) -> bool {
        let always = |server: &ServerSummary| (server.role, server.term, server.votes);
        let durable = |server: &ServerSummary| (server.durable_term, server.durable_vote);
        let volatile = |server: &ServerSummary| (server.vote, server.knows_leader, server.last);
        always(self) == always(other)
            && (future.every_reply_counts || self.acknowledged == other.acknowledged)
            && if future.can_crash {
                durable(self) == durable(other)
            } else {
                volatile(self) == volatile(other)
            }
    }
}

/// Returns whether a lasting vote leaves a vote request of its term without effect. A vote for
/// another candidate refuses the request. A vote for the same candidate is sent again, and that
/// answer is dead if the candidate has counted the vote or is no longer candidate.
fn gains_no_vote(message: &MessageSummary, vote: Option<ServerId>, sender: &ServerSummary) -> bool {
    match vote {
        None => false,
        Some(voted_for) if voted_for == message.from => {
            let is_counted = sender.votes.contains(message.to);
            !sender.is(RoleKind::Candidate, message.term) || is_counted
        }
        Some(_) => true,
    }
}

/// Returns whether the receiver refuses a vote request of its term in any future. It does if it
/// knows the leader of the term, or if the candidate's log ends before its own: only that leader
/// could truncate its log.
fn is_always_refused(message: &MessageSummary, receiver: &ServerSummary, can_crash: bool) -> bool {
    !can_crash && (receiver.knows_leader || message.last < Some(receiver.last))
}

/// Returns whether a leader already knows the content of an acknowledgement. Without membership
/// changes, its knowledge never shrinks while it leads. So the only remaining effect is that it has
/// heard from the sender.
fn is_known(message: &MessageSummary, leader: &ServerSummary) -> bool {
    message.acknowledges.is_some_and(|(match_index, round)| {
        let (known_index, known_round) = leader.acknowledged[place_of(message.from)];
        match_index <= known_index && round <= known_round
    })
}
