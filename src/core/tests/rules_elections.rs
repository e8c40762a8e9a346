//! The rules of elections: terms, votes, and leaders that step down.
#![allow(clippy::unwrap_used, reason = "an invalid value fails the test")]

use crate::common::{
    Server, accepted, append, appends_to, at, id, outcomes, refused, rejected, request_vote,
    sent_to, stepped_down,
};
use quorate_core::{
    Flow, Index, Message, Outcome, Payload, Refusal, Role, ServerSet, StepDown, Term,
};

/// A new server is a follower without leader, vote, log or commit index [Ongaro14 §3.4].
#[test]
fn new_server_is_follower_in_term_zero() {
    let server = Server::new(3);
    assert_eq!((server.term(), server.vote(), server.last_index()), (0, None, 0));
    assert_eq!(server.as_follower().leader, None);
    assert_eq!((server.commit_index(), server.last_applied()), (0, 0));
}

/// Term, vote and log survive a restart. The role, the commit index and the applied index do not
/// [Ongaro14 §3.8].
#[test]
fn only_term_vote_and_log_survive_restart() {
    let server = Server::restarted(3, 4, Some(2), &[1, 4]);
    assert_eq!((server.term(), server.vote(), server.log()), (4, Some(2), vec![1, 4]));
    assert_eq!(server.state.durable.index, Index(2));
    assert_eq!(server.as_follower().leader, None);
    assert_eq!((server.commit_index(), server.last_applied()), (0, 0));
}

/// A follower that hears from no leader becomes a candidate in the next term and votes for itself
/// [Ongaro14 §3.4].
#[test]
fn election_timeout_starts_election() {
    let mut server = Server::restarted(3, 4, Some(2), &[1]);
    let effects = server.timeout();
    assert!(server.is_candidate());
    assert_eq!((server.term(), server.vote()), (5, Some(1)));
    assert!(effects.timers.election);
    let write = effects.write.unwrap();
    assert_eq!((write.term, write.voted_for, write.entries.len()), (Term(5), Some(id(1)), 0));
}

/// A candidate sends the position of its last entry to every peer [Ongaro14 §3.4].
#[test]
fn candidate_requests_votes_from_all_peers() {
    let mut server = Server::restarted(4, 2, None, &[1, 2, 2]);
    server.timeout();
    let effects = server.sync();
    for peer in 2..=4 {
        assert_eq!(sent_to(&effects, peer), [request_vote(at(3, 2))]);
    }
    assert_eq!(effects.send.len(), 3);
    assert!(effects.send.iter().all(|envelope| envelope.term == Term(3)));
}

/// A candidate that does not win in time starts another election in a new term [Ongaro14 §3.4].
#[test]
fn election_timeout_restarts_election() {
    let mut server = Server::candidate(4, &[]);
    server.receive(2, 1, Message::VoteGranted);
    server.timeout();
    let effects = server.sync();
    assert!(server.is_candidate());
    assert_eq!((server.term(), server.vote()), (2, Some(1)));
    assert_eq!(sent_to(&effects, 3), [request_vote(at(0, 0))]);
    // The vote of the first election does not count in the second.
    server.receive(3, 2, Message::VoteGranted);
    assert!(server.is_candidate());
}

/// There is no election after the last representable term [Ongaro14 §3.3].
#[test]
fn last_term_has_no_further_elections() {
    let mut server = Server::restarted(3, u64::MAX, None, &[]);
    let effects = server.timeout();
    assert_eq!((server.term(), server.is_candidate()), (u64::MAX, false));
    assert_eq!(effects.write, None);
}

/// A candidate wins with the votes of a majority, including its own, for 1 to 7 voters [Ongaro14
/// §3.4].
#[test]
fn majority_of_votes_wins_election() {
    for (voters, majority) in [(1, 1), (2, 2), (3, 2), (4, 3), (5, 3), (6, 4), (7, 4)] {
        let mut server = Server::candidate(voters, &[]);
        for votes in 2..=majority {
            assert!(server.is_candidate(), "{voters} voters, fewer than {votes} votes");
            server.receive(votes, 1, Message::VoteGranted);
        }
        assert!(server.is_leader(), "{voters} voters, {majority} votes");
    }
}

/// A voter counts once, even if its vote arrives repeatedly [Ongaro14 §3.4].
#[test]
fn repeated_vote_counts_once() {
    let mut server = Server::candidate(4, &[]);
    server.receive(2, 1, Message::VoteGranted);
    server.receive(2, 1, Message::VoteGranted);
    assert!(server.is_candidate());
    server.receive(3, 1, Message::VoteGranted);
    assert!(server.is_leader());
}

/// A vote counts only in its own term [Ongaro14 §3.4].
#[test]
fn candidate_ignores_votes_of_old_terms() {
    let mut server = Server::candidate(3, &[]);
    server.timeout();
    server.sync();
    let effects = server.receive(2, 1, Message::VoteGranted);
    assert!(server.is_candidate());
    assert_eq!((server.term(), refused(&effects)), (2, None));
}

/// Only a candidate counts votes [Ongaro14 §3.4].
#[test]
fn followers_and_leaders_ignore_votes() {
    let mut follower = Server::restarted(3, 1, Some(1), &[]);
    let before = follower.state.clone();
    follower.receive(2, 1, Message::VoteGranted);
    follower.receive(3, 1, Message::VoteGranted);
    assert_eq!(follower.state, before);

    let mut leader = Server::elected(3, &[]);
    let before = leader.state.clone();
    leader.receive(3, 1, Message::VoteGranted);
    assert_eq!(leader.state, before);
}

/// A candidate that hears from the leader of its own term becomes a follower [Ongaro14 §3.4].
#[test]
fn candidate_follows_leader_of_its_term() {
    let mut server = Server::candidate(3, &[]);
    let effects = server.receive(2, 1, append(at(0, 0), &[1], 0));
    assert_eq!(server.as_follower().leader, Some(id(2)));
    assert_eq!((server.term(), server.vote(), server.log()), (1, Some(1), vec![1]));
    assert_eq!(stepped_down(&effects), None);
}

/// A server that receives a request of a later term becomes a follower in that term, without a vote
/// [Ongaro14 §3.3].
#[test]
fn later_term_makes_any_server_a_follower() {
    let log_is_older = request_vote(at(0, 0));
    for mut server in [
        Server::restarted(3, 1, Some(2), &[1]),
        Server::candidate(3, &[1]),
        Server::elected(3, &[1]),
    ] {
        let was_leader = server.is_leader();
        let effects = server.receive(3, 9, log_is_older.clone());
        assert_eq!((server.term(), server.vote()), (9, None));
        assert_eq!(server.as_follower().leader, None);
        assert_eq!(stepped_down(&effects), was_leader.then_some(StepDown::HigherTerm));
        let write = effects.write.unwrap();
        assert_eq!((write.term, write.voted_for), (Term(9), None));
    }
}

/// A vote request of an old term has no effect [Ongaro14 §3.4].
#[test]
fn voter_ignores_candidates_of_old_terms() {
    let mut server = Server::restarted(3, 4, None, &[]);
    let before = server.state.clone();
    let effects = server.receive(2, 3, request_vote(at(9, 2)));
    assert_eq!(server.state, before);
    assert_eq!(effects, Default::default());
}

/// A server votes for at most one candidate in a term, the first one that asks [Ongaro14 §3.4].
#[test]
fn server_votes_once_per_term() {
    let mut server = Server::new(3);
    let effects = server.receive(2, 1, request_vote(at(0, 0)));
    assert_eq!(server.vote(), Some(2));
    // Term and vote are one atomic write.
    let write = effects.write.unwrap();
    assert_eq!((write.term, write.voted_for), (Term(1), Some(id(2))));
    assert_eq!(server.state.pending_writes.len(), 1);

    server.receive(3, 1, request_vote(at(0, 0)));
    let effects = server.sync();
    assert_eq!(server.vote(), Some(2));
    assert_eq!(sent_to(&effects, 2), [Message::VoteGranted]);
    assert_eq!(sent_to(&effects, 3), []);
    let effects = server.receive(3, 1, request_vote(at(0, 0)));
    assert_eq!((server.vote(), effects.send.len()), (Some(2), 0));
}

/// The same candidate may ask again, because the reply may have been lost [Ongaro14 §3.4].
#[test]
fn voter_repeats_its_vote_for_the_same_candidate() {
    let mut server = Server::restarted(3, 1, Some(2), &[]);
    let effects = server.receive(2, 1, request_vote(at(0, 0)));
    assert_eq!(sent_to(&effects, 2), [Message::VoteGranted]);
    assert_eq!(effects.write, None);
}

/// A candidate or leader has voted for itself, so it votes for no other server [Ongaro14 §3.4].
#[test]
fn candidates_and_leaders_vote_only_for_themselves() {
    for mut server in [Server::candidate(3, &[]), Server::elected(3, &[])] {
        let before = server.state.clone();
        let effects = server.receive(2, 1, request_vote(at(0, 0)));
        assert_eq!(server.state, before);
        assert_eq!((effects.send.len(), effects.write), (0, None));
    }
}

/// Elections compare logs by the term of the last entry, then by length [Ongaro14 §3.6.1].
#[test]
fn voter_requires_up_to_date_log() {
    let voter = Server::restarted(3, 3, None, &[1, 3, 3]);
    for (last, is_up_to_date) in [
        (at(0, 0), false),
        (at(2, 3), false), // same term, shorter
        (at(9, 2), false), // longer, but of an older term
        (at(3, 3), true),  // equal
        (at(4, 3), true),  // same term, longer
        (at(1, 4), true),  // shorter, but of a newer term
    ] {
        let mut server = voter.clone();
        let effects = server.receive(2, 5, request_vote(last));
        assert_eq!(server.vote(), is_up_to_date.then_some(2), "{last}");
        assert_eq!(effects.timers.election, is_up_to_date, "{last}");
        assert_eq!(server.term(), 5, "the server enters the term even if it does not vote");
    }
}

/// A follower that knows the leader of the term does not vote in it [Ongaro14 §3.4].
#[test]
fn voter_with_known_leader_grants_no_vote() {
    let mut server = Server::restarted(3, 1, None, &[]);
    server.receive(2, 1, append(at(0, 0), &[], 0));
    server.receive(3, 1, request_vote(at(0, 0)));
    assert_eq!(server.vote(), None);
}

/// The election timer restarts when the server votes or hears from the leader [Ongaro14 §3.4].
#[test]
fn votes_and_leader_restart_election_timer() {
    let mut server = Server::restarted(3, 1, None, &[1]);
    assert!(server.receive(2, 2, append(at(0, 0), &[], 0)).timers.election);
    assert!(!server.receive(2, 1, append(at(0, 0), &[], 0)).timers.election);
    assert!(!server.receive(3, 3, request_vote(at(0, 0))).timers.election);
    assert!(server.receive(3, 4, request_vote(at(1, 1))).timers.election);
    assert!(server.timeout().timers.election);
}

/// A new leader begins its term with a no-op [Ongaro14 §6.4].
#[test]
fn new_leader_replicates_a_no_op() {
    let mut server = Server::candidate(3, &[1, 1]);
    let effects = server.receive(2, 2, Message::VoteGranted);
    assert_eq!(server.log(), [1, 1, 2]);
    assert_eq!(server.state.log.entries().last().unwrap().payload, Payload::NoOp);
    assert_eq!(server.as_leader().first_index, Index(3));
    assert!(effects.timers.heartbeat);
    for peer in [2, 3] {
        assert_eq!(appends_to(&effects, peer), [(at(2, 1), vec![2], 0)]);
        assert_eq!(server.progress(peer).match_index, Index(0));
        assert_eq!(server.progress(peer).next_index, Index(4));
    }
    assert_eq!(effects.write.unwrap().entries.len(), 1);
}

/// A leader sends heartbeats when its heartbeat timer expires [Ongaro14 §3.4].
#[test]
fn only_leaders_send_heartbeats() {
    let mut leader = Server::settled(3, &[]);
    let effects = leader.heartbeat();
    assert!(effects.timers.heartbeat);
    for peer in [2, 3] {
        assert_eq!(appends_to(&effects, peer), [(at(1, 1), vec![], 1)]);
    }
    for mut other in [Server::new(3), Server::candidate(3, &[])] {
        let before = other.state.clone();
        assert_eq!(other.heartbeat(), Default::default());
        assert_eq!(other.state, before);
    }
}

/// CheckQuorum: a leader steps down if no majority replies between two election timeouts
/// [Ongaro14 §6.2].
#[test]
fn leader_without_majority_steps_down() {
    for (voters, enough) in [(2_u8, 1), (3, 1), (4, 2), (5, 2), (6, 3), (7, 3)] {
        for replies in 0..=enough {
            let mut server = Server::settled(voters, &[]);
            assert_eq!(stepped_down(&server.timeout()), None, "all peers have replied");
            for peer in 2..2 + replies {
                server.receive(peer, 1, accepted(1, 0));
            }
            let effects = server.timeout();
            assert!(effects.timers.election);
            let silent = (replies < enough).then_some(StepDown::MajoritySilent);
            assert_eq!(stepped_down(&effects), silent, "{voters} voters, {replies} replies");
            assert_eq!((server.term(), server.is_leader()), (1, replies == enough));
        }
    }
}

/// A new leader has just heard from the servers that voted for it [Ongaro14 §6.2].
#[test]
fn votes_count_as_replies_to_new_leader() {
    let mut server = Server::elected(3, &[]);
    server.sync();
    assert_eq!(stepped_down(&server.timeout()), None);
    assert_eq!(stepped_down(&server.timeout()), Some(StepDown::MajoritySilent));
}

/// A rejection shows that a follower is alive, like an acknowledgement [Ongaro14 §6.2].
#[test]
fn rejection_counts_as_reply() {
    let mut server = Server::settled(3, &[]);
    server.timeout();
    server.receive(3, 1, rejected(1, at(0, 0), 0));
    assert_eq!(stepped_down(&server.timeout()), None);
}

/// Each election timeout looks only at replies since the last one [Ongaro14 §6.2].
#[test]
fn reply_counts_for_one_election_timeout() {
    let mut server = Server::settled(3, &[]);
    server.timeout();
    server.receive(2, 1, accepted(1, 0));
    server.timeout();
    assert_eq!(server.as_leader().recently_heard, ServerSet::EMPTY);
    assert_eq!(stepped_down(&server.timeout()), Some(StepDown::MajoritySilent));
}

/// A single server is a majority by itself [Ongaro14 §6.2].
#[test]
fn single_server_remains_leader() {
    let mut server = Server::settled(1, &[]);
    for _ in 0..4 {
        let effects = server.timeout();
        assert_eq!((stepped_down(&effects), effects.write), (None, None));
        assert_eq!((server.is_leader(), server.term()), (true, 1));
    }
}

/// A leader that steps down without a majority remains in its term and keeps its vote [Ongaro14
/// §3.4].
#[test]
fn former_leader_keeps_its_vote() {
    let mut server = Server::settled(3, &[]);
    server.timeout();
    server.propose(1);
    let effects = server.timeout();
    assert_eq!(outcomes(&effects), [(1, Outcome::Unknown)]);
    server.receive(2, 1, request_vote(at(0, 0)));
    assert_eq!((server.term(), server.vote()), (1, Some(1)));
    server.sync();
    server.timeout();
    assert_eq!((server.term(), server.is_candidate()), (2, true));
}

/// A term has one leader, so a leader refuses entries from another one [Ongaro14 §3.2].
#[test]
fn leader_refuses_second_leader_of_its_term() {
    let mut server = Server::elected(3, &[]);
    let effects = server.receive(2, 1, append(at(0, 0), &[1, 1], 0));
    assert_eq!(refused(&effects), Some(Refusal::SecondLeader));
    assert!(matches!(server.state.role, Role::Leader(_)));
    assert_eq!(server.log(), [1], "a leader only appends to its own log");
    assert!(matches!(server.progress(2).flow, Flow::Streaming { .. }));
}

#[test]
fn candidate_that_has_yielded_sends_no_vote_to_itself() {
    let mut server = Server::new(3);
    server.timeout();
    server.receive(2, 1, append(at(0, 0), &[], 0));
    assert_eq!(sent_to(&server.sync(), 1), []);
}
