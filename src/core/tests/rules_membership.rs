//! The rules for membership changes, including joint consensus [Ongaro14 §4].

#![allow(clippy::unwrap_used, reason = "an invalid configuration fails the test")]

use crate::common::{
    Effects, Server, WITHOUT_PRE_VOTE, accepted, append, appends_to, at, id, request_vote, sent_to,
    stepped_down,
};
use quorate_core::{
    AbstractAction, ChangeRefusal, Configuration, Entry, Envelope, Event, Index, Input,
    LogPosition, Message, Parameters, Payload, ServerSet, State, StepDown, Successor, Term,
};

/// Settings in which a leader accepts every safe change.
const ANY_SAFE_CHANGE: Parameters = Parameters { careful_changes: false, ..WITHOUT_PRE_VOTE };

fn set(servers: &[u8]) -> ServerSet {
    servers.iter().copied().map(id).collect()
}

fn voters(servers: &[u8]) -> Configuration {
    Configuration::new(set(servers)).unwrap()
}

/// Returns a leader of `count` servers with a committed no-op, which accepts every safe change.
fn leader(count: u8) -> Server {
    Server::settled_within(ANY_SAFE_CHANGE, count, &[])
}

fn change(server: &mut Server, next: Configuration) -> Effects {
    server.step(Input::Change(next.into()))
}

/// Makes the log of a leader durable on its own disk, and then on each of these servers. Returns
/// the commit index after each of them.
fn replicate<const N: usize>(leader: &mut Server, peers: [u8; N]) -> [u64; N] {
    leader.sync();
    let last = leader.last_index();
    peers.map(|peer| {
        leader.receive(peer, 1, accepted(last, 0));
        leader.commit_index()
    })
}

fn refusal(effects: &Effects) -> Option<ChangeRefusal> {
    effects.events.iter().find_map(|event| match event {
        Event::ChangeRefused(why) => Some(*why),
        Event::Performed(_) | Event::SteppedDown(_) | Event::Refused { .. } => None,
    })
}

/// Returns AppendEntries with one entry that holds a configuration.
fn append_configuration(previous: LogPosition, term: u64, next: Configuration) -> Message<u8> {
    let payload = Payload::Membership(Box::new(next.into()));
    let Message::AppendEntries { previous, commit_index, round, .. } = append(previous, &[], 0)
    else {
        unreachable!("append returns AppendEntries")
    };
    let entries = vec![Entry { term: Term(term), payload }];
    Message::AppendEntries { previous, entries, commit_index, round }
}

/// A configuration takes effect as soon as its entry is appended [Ongaro14 §4.1].
#[test]
fn configuration_takes_effect_when_it_is_appended() {
    let mut leader = leader(3);
    let effects = change(&mut leader, voters(&[1, 2, 3, 4]));
    assert_eq!(leader.state.configuration().voters(), set(&[1, 2, 3, 4]));
    assert_eq!(leader.commit_index(), 1);
    assert_eq!(appends_to(&effects, 4), [(at(1, 1), vec![1], 1)]);

    // Three of four servers are a majority, and two are not.
    assert_eq!(replicate(&mut leader, [2, 4]), [1, 2]);
}

/// A configuration is rolled back with its entry. Then the one before it is in force
/// [Ongaro14 §4.1].
#[test]
fn truncated_configuration_has_no_effect() {
    let mut follower = Server::follower(3, 1, &[1]);
    follower.receive(2, 1, append_configuration(at(1, 1), 1, voters(&[1, 2])));
    follower.receive(2, 1, append_configuration(at(2, 1), 1, voters(&[1])));
    assert_eq!(follower.state.configuration().voters(), set(&[1]));
    follower.receive(3, 2, append(at(2, 1), &[2], 0));
    assert_eq!(follower.state.configuration().voters(), set(&[1, 2]));
    follower.receive(2, 3, append(at(1, 1), &[3], 0));
    assert_eq!(follower.state.configuration().voters(), set(&[1, 2, 3]));
}

/// A restarted server uses the last configuration in its log, committed or not [Ongaro14 §4.1].
#[test]
fn restarted_server_uses_the_last_configuration() {
    let mut follower = Server::follower(3, 1, &[1]);
    follower.receive(2, 1, append_configuration(at(1, 1), 1, voters(&[1, 2])));
    let State { id, first_configuration, current_term, log, .. } = follower.state;
    let restarted = State::recover(id, first_configuration, current_term, None, log);
    assert_eq!(restarted.configuration().voters(), set(&[1, 2]));
}

/// A leader first commits an entry of its own term [Ongaro15]. Otherwise two changes of different
/// leaders could have majorities without a common server.
#[test]
fn new_leader_commits_an_entry_before_a_change() {
    let mut leader = Server::elected_within(ANY_SAFE_CHANGE, 4, &[1]);
    let effects = change(&mut leader, voters(&[1, 2, 3]));
    assert_eq!(refusal(&effects), Some(ChangeRefusal::Pending));
    assert_eq!(leader.log(), [1, 2]);
}

/// There is one change at a time [Ongaro14 §4.1].
#[test]
fn second_change_waits_until_the_first_is_committed() {
    let mut leader = leader(3);
    change(&mut leader, voters(&[1, 2, 3, 4]));
    let second = voters(&[1, 2, 3, 4, 5]);
    assert_eq!(refusal(&change(&mut leader, second)), Some(ChangeRefusal::Pending));
    assert_eq!(replicate(&mut leader, [2, 3]), [1, 2]);
    assert_eq!(refusal(&change(&mut leader, second)), None);
}

/// Majorities of the old and the new servers must share a server [Ongaro14 §4.1].
#[test]
fn two_voters_cannot_change_at_once() {
    let mut leader = leader(3);
    for next in [voters(&[1]), voters(&[1, 2, 4]), voters(&[1, 2, 3, 4, 5])] {
        assert_eq!(refusal(&change(&mut leader, next)), Some(ChangeRefusal::TooDifferent));
    }
    assert_eq!(leader.log(), [1]);
}

/// An entry from before a change is committed with the change, and not by counting its replicas.
#[test]
fn entries_before_a_change_are_committed_with_it() {
    let mut leader = leader(3);
    leader.propose(1);
    change(&mut leader, voters(&[1, 2]));
    leader.sync();
    leader.receive(2, 1, accepted(2, 0));
    assert_eq!(leader.commit_index(), 1);
    leader.receive(2, 1, accepted(3, 0));
    assert_eq!(leader.commit_index(), 3);
}

/// Joint consensus: a joint configuration needs the majorities of both sets of voters, and the
/// leader leaves it as soon as it is committed [Ongaro14 §4.3].
#[test]
fn joint_configuration_needs_two_majorities() {
    let mut leader = leader(3);
    let joint = voters(&[1, 2, 3]).joint(set(&[1, 4, 5])).unwrap();
    assert_eq!(refusal(&change(&mut leader, joint)), None);
    assert_eq!(replicate(&mut leader, [2, 3, 4]), [1, 1, 2]);
    assert_eq!(leader.state.configuration(), &voters(&[1, 4, 5]));
    assert_eq!(leader.log(), [1, 1, 1]);

    // The removed servers are told, but no longer counted.
    assert_eq!(replicate(&mut leader, [2, 3]), [2, 2]);
    let effects = leader.receive(5, 1, accepted(3, 0));
    assert_eq!(leader.commit_index(), 3);
    assert_eq!(appends_to(&effects, 2), [(at(3, 1), vec![], 3)]);
}

/// Learners receive the log and do not count towards any majority [Ongaro14 §4.2.1].
#[test]
fn learner_counts_for_no_majority() {
    let mut leader = leader(3);
    let effects = change(&mut leader, voters(&[1, 2, 3]).with_learner(id(4)).unwrap());
    assert_eq!(appends_to(&effects, 4).len(), 1);
    assert_eq!(replicate(&mut leader, [4, 2]), [1, 2]);
}

/// A server without a vote starts no election, but votes for others: they may know a newer
/// configuration, in which it is a voter [Ongaro14 §4.1].
#[test]
fn server_without_a_vote_votes_but_does_not_stand() {
    let mut newcomer = Server::new(3);
    newcomer.state = State::new(id(4), voters(&[1, 2, 3]));
    assert_eq!((newcomer.timeout().write, newcomer.term()), (None, 0));
    let message = request_vote(at(1, 1));
    let (from, to, term) = (id(1), id(4), Term(2));
    newcomer.step(Input::Receive(Envelope { from, to, term, message }));
    assert_eq!(newcomer.vote(), Some(1));
    assert_eq!(sent_to(&newcomer.sync(), 1), [Message::VoteGranted]);
}

/// A removed server may stand for election until its removal is committed. The cluster may need its
/// log [Ongaro14 §4.2.2].
#[test]
fn removed_server_stands_until_its_removal_is_committed() {
    let mut removed = Server::follower(3, 1, &[1]);
    removed.receive(2, 1, append_configuration(at(1, 1), 1, voters(&[2, 3])));
    let mut committed = removed.clone();
    removed.timeout();
    assert!(removed.is_candidate());

    committed.receive(2, 1, append(at(2, 1), &[], 2));
    committed.timeout();
    assert_eq!((committed.is_candidate(), committed.term()), (false, 1));
}

/// Only the votes of voters count [Ongaro14 §4.1].
#[test]
fn votes_of_other_servers_do_not_count() {
    let mut candidate = Server::candidate(3, &[]);
    (4..=8).for_each(|other| drop(candidate.receive(other, 1, Message::VoteGranted)));
    assert!(candidate.is_candidate());
    candidate.receive(2, 1, Message::VoteGranted);
    assert!(candidate.is_leader());
}

/// A leader that removes itself leads until its removal is committed, without counting itself. Then
/// it hands over [Ongaro14 §4.2.2].
#[test]
fn leader_can_remove_itself() {
    let mut leader = leader(3);
    change(&mut leader, voters(&[2, 3]));
    assert_eq!(replicate(&mut leader, [2, 3]), [1, 2]);
    assert!(leader.is_leader());
    let effects = leader.receive(2, 1, accepted(2, 0));
    assert_eq!(sent_to(&effects, 2), [Message::TimeoutNow]);
    assert_eq!(stepped_down(&effects), Some(StepDown::HandedOver));
    leader.timeout();
    assert!(!leader.is_candidate());
}

/// A removed server gets entries until the next change, so that it learns of its removal.
#[test]
fn removed_server_learns_of_its_removal() {
    let mut leader = leader(4);
    change(&mut leader, voters(&[1, 2, 3]));
    leader.sync();
    let effects = leader.receive(2, 1, accepted(2, 0));
    assert_eq!(appends_to(&effects, 4), [(at(2, 1), vec![], 2)]);
    assert_eq!(appends_to(&leader.heartbeat(), 4).len(), 1);
    change(&mut leader, voters(&[1, 2]));
    assert_eq!(leader.as_leader().progress_of(id(4)), None);
}

/// New voters count as heard until the next election timeout. Otherwise, a change could depose a
/// healthy leader [Ongaro14 §6.2].
#[test]
fn new_voters_count_as_heard_at_first() {
    let mut leader = leader(1);
    change(&mut leader, voters(&[1, 2]));
    leader.sync();
    leader.timeout();
    assert!(leader.is_leader());
    assert_eq!(stepped_down(&leader.timeout()), Some(StepDown::MajoritySilent));
}

/// A change is an abstract action of its own.
#[test]
fn change_is_reported_as_abstract_action() {
    let mut leader = leader(3);
    let effects = change(&mut leader, voters(&[1, 2]));
    let action = AbstractAction::ChangeConfiguration { term: Term(1), index: Index(2) };
    assert_eq!(effects.events, [Event::Performed(action)]);
}

/// A careful leader refuses a change after which the cluster would depend on a server that has not
/// caught up.
mod careful_changes {
    use super::*;

    /// Returns a leader of `count` servers that has just heard from all except the last one.
    fn without_last(count: u8) -> Server {
        let mut leader = Server::settled(count, &[]);
        leader.timeout();
        (2..count).for_each(|peer| drop(leader.receive(peer, 1, accepted(1, 0))));
        leader
    }

    /// Adds server 4 as a learner that has the whole log.
    fn add_learner(leader: &mut Server) {
        change(leader, leader.state.configuration().with_learner(id(4)).unwrap());
        assert_eq!(replicate(leader, [2, 4]), [leader.last_index(); 2]);
    }

    #[test]
    fn learner_must_be_in_step_before_it_votes() {
        let mut leader = Server::settled(3, &[]);
        let next = voters(&[1, 2, 3, 4]);
        let late = Some(ChangeRefusal::NotInStep(id(4)));
        assert_eq!(refusal(&change(&mut leader, next)), late, "an unknown server");
        add_learner(&mut leader);
        assert_eq!(refusal(&change(&mut leader, next)), None);
    }

    #[test]
    fn dead_server_can_be_replaced_but_not_outvoted() {
        let mut leader = without_last(3);
        add_learner(&mut leader);
        // With four voters, server 4 would be needed for a majority as long as server 3 is dead.
        let late = Some(ChangeRefusal::NotInStep(id(3)));
        assert_eq!(refusal(&change(&mut leader, voters(&[1, 2, 3, 4]))), late);
        let joint = leader.state.configuration().joint(set(&[1, 2, 4])).unwrap();
        assert_eq!(refusal(&change(&mut leader, joint)), None);
    }

    #[test]
    fn refusal_names_the_dead_server_and_not_the_new_one() {
        let mut leader = without_last(4);
        change(&mut leader, voters(&[1, 2, 4]));
        replicate(&mut leader, [2]);
        change(&mut leader, voters(&[1, 2, 4]).with_learner(id(3)).unwrap());
        replicate(&mut leader, [2, 3]);
        let late = Some(ChangeRefusal::NotInStep(id(4)));
        assert_eq!(refusal(&change(&mut leader, voters(&[1, 2, 3, 4]))), late);
    }

    #[test]
    fn living_server_beside_a_dead_one_stays() {
        let mut leader = without_last(3);
        let late = Some(ChangeRefusal::NotInStep(id(3)));
        assert_eq!(refusal(&change(&mut leader, voters(&[1, 3]))), late);
        assert_eq!(refusal(&change(&mut leader, voters(&[1, 2]))), None);
    }

    #[test]
    fn single_server_can_get_a_second_one() {
        let mut leader = Server::settled(1, &[]);
        change(&mut leader, voters(&[1]).with_learner(id(4)).unwrap());
        leader.sync();
        let late = Some(ChangeRefusal::NotInStep(id(4)));
        assert_eq!(refusal(&change(&mut leader, voters(&[1, 4]))), late, "it may not run");
        leader.receive(4, 1, accepted(2, 0));
        assert_eq!(refusal(&change(&mut leader, voters(&[1, 4]))), None);
    }
}

/// Returns a server that was not an initial member. Its log makes it a voter, removes it, and then
/// changes the membership once more.
fn added_and_removed(commit_index: u64) -> State<u8> {
    let entry = |servers: &[u8]| Entry {
        term: Term(1),
        payload: Payload::Membership(Box::new(voters(servers).into())),
    };
    let log = [entry(&[1, 2, 3]), entry(&[2, 3]), entry(&[2, 3, 4])].into_iter().collect();
    let state = State::recover(id(1), voters(&[2, 3]), Term(1), None, log);
    State { commit_index: Index(commit_index), ..state }
}

#[test]
fn server_may_lead_until_its_removal_is_committed() {
    let states = [0, 1, 2, 3].map(added_and_removed);
    assert_eq!(states.each_ref().map(State::may_lead), [true, true, false, false]);
    assert_eq!(states.each_ref().map(State::membership_is_committed), [false, false, false, true]);
}

/// All servers have caught up, but the old voters alone would have no majority.
#[test]
fn refusal_names_a_new_voter_on_which_the_cluster_would_depend() {
    let mut leader = Server::settled(3, &[]);
    for learner in [4, 5] {
        let next = leader.state.configuration().with_learner(id(learner)).unwrap();
        change(&mut leader, next);
        replicate(&mut leader, [2, 3, 4, learner]);
    }
    let next = leader.state.configuration().joint(set(&[1, 4, 5])).unwrap();
    assert_eq!(refusal(&change(&mut leader, next)), Some(ChangeRefusal::NotInStep(id(4))));
}

#[test]
fn removed_leader_keeps_the_successor_that_was_named() {
    let mut leader = leader(3);
    change(&mut leader, voters(&[2, 3]));
    replicate(&mut leader, [3]);
    leader.step(Input::Transfer(Successor::Server(id(3))));
    assert_eq!(replicate(&mut leader, [2]), [2]);
    assert_eq!(leader.state.leader_hint(), Some(id(3)));
}

/// Returns a server with entries of the terms 1 and 2, of which the first is this configuration. It
/// has restarted, and was no initial member.
fn newcomer(configuration: Configuration, pre_vote: bool) -> Server {
    let payloads = [(1, Payload::Membership(Box::new(configuration.into()))), (2, Payload::NoOp)];
    let log = payloads.map(|(term, payload)| Entry { term: Term(term), payload });
    let state = State::recover(id(1), voters(&[2, 3, 4]), Term(2), None, log.into_iter().collect());
    Server { state, parameters: Parameters { pre_vote, ..WITHOUT_PRE_VOTE } }
}

fn learner(pre_vote: bool) -> Server {
    newcomer(voters(&[2, 3, 4]).with_learner(id(1)).unwrap(), pre_vote)
}

/// Returns whether a server stands after the first request of a candidate.
fn stands(mut server: Server, term: u64, last: LogPosition) -> bool {
    let pre_vote = server.parameters.pre_vote;
    let request = if pre_vote { Message::RequestPreVote { last } } else { request_vote(last) };
    !sent_to(&server.receive(2, term, request), 3).is_empty() || server.is_candidate()
}

#[test]
fn learner_stands_only_for_an_older_log_that_can_hold_its_promotion() {
    for pre_vote in [false, true] {
        let ends = [at(2, 1), at(3, 1), at(1, 1), at(2, 2), at(3, 2)];
        let stood = ends.map(|last| stands(learner(pre_vote), 3, last));
        assert_eq!(stood, [true, true, false, false, false]);
        assert!(!stands(newcomer(voters(&[2, 3, 4]), pre_vote), 3, at(2, 1)), "no member");
        assert!(!stands(newcomer(voters(&[1, 2, 3, 4]), pre_vote), 3, at(2, 1)), "a voter");
    }
    assert!(!stands(learner(false), 2, at(2, 1)), "no new term");
}

#[test]
fn learner_stands_neither_beside_a_leader_nor_at_a_timeout() {
    for pre_vote in [false, true] {
        let mut learner = learner(pre_vote);
        learner.receive(4, 2, append(at(2, 2), &[], 0));
        assert!(!stands(learner.clone(), 2, at(2, 1)));
        let effects =
            [learner.receive(4, 2, Message::TimeoutNow), learner.timeout(), learner.timeout()];
        assert!(effects.iter().all(|effects| effects.send.is_empty()) && learner.term() == 2);
        assert!(!stands(learner.clone(), 3, at(1, 1)));
        learner.receive(2, 3, request_vote(at(2, 1)));
        assert_eq!(learner.is_candidate(), !pre_vote, "it never skips the pre-votes");
    }
}

#[test]
fn learner_wins_without_its_own_vote_and_hands_over() {
    let mut learner = learner(false);
    learner.receive(2, 3, request_vote(at(2, 1)));
    assert_eq!((learner.term(), learner.state.pending_writes.len()), (4, 1));
    assert_eq!(sent_to(&learner.sync(), 2), [request_vote(at(2, 2))]);
    for voter in [2, 3] {
        assert!(learner.is_candidate());
        learner.receive(voter, 4, Message::VoteGranted);
    }
    learner.sync();
    for voter in [2, 3] {
        assert_eq!(learner.commit_index(), 0);
        learner.receive(voter, 4, accepted(3, 0));
    }
    assert_eq!(sent_to(&learner.receive(2, 4, accepted(3, 0)), 2), [Message::TimeoutNow]);
}
