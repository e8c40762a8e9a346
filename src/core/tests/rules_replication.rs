//! The rules of replication: AppendEntries, flow control and commits.

use crate::common::{
    Effects, Server, WITHOUT_PRE_VOTE, accepted, append, appends_to, at, id, outcomes, proposal,
    refused, rejected, sent_to, stale_term, stepped_down,
};
use quorate_core::{
    AbstractAction, CommitNotice, Event, Flow, Index, Input, Outcome, Parameters, Refusal,
    StepDown, Term,
};

/// AppendEntries of an old term has no effect, and the reply names the current term [Ongaro14
/// §3.5].
#[test]
fn follower_refuses_entries_of_old_term() {
    let mut server = Server::follower(3, 3, &[1]);
    let before = server.state.clone();
    let effects = server.receive(3, 2, append(at(1, 1), &[2], 2));
    assert_eq!(server.state, before);
    assert_eq!(sent_to(&effects, 3), [stale_term(3)]);
    assert_eq!(effects.send.first().map(|envelope| envelope.term), Some(Term(2)));
}

/// A follower learns its leader from AppendEntries [Ongaro14 §3.4].
#[test]
fn follower_learns_leader_from_append_entries() {
    let mut server = Server::restarted(3, 1, Some(3), &[]);
    server.receive(2, 1, append(at(0, 0), &[], 0));
    assert_eq!(server.as_follower().leader, Some(id(2)));
    server.receive(3, 2, append(at(0, 0), &[], 0));
    assert_eq!((server.as_follower().leader, server.term()), (Some(id(3)), 2));
}

/// A follower rejects entries unless its log contains the entry before them, with the same index
/// and term [Ongaro14 §3.5].
#[test]
fn follower_rejects_entries_after_a_mismatch() {
    for (previous, hint) in [
        (at(3, 2), at(2, 2)), // beyond the end
        (at(2, 3), at(2, 2)), // another term
        (at(2, 1), at(1, 1)), // another, older term
    ] {
        let mut server = Server::follower(3, 4, &[1, 2]);
        let effects = server.receive(2, 4, append(previous, &[4], 3));
        assert_eq!(sent_to(&effects, 2), [rejected(previous.index.0, hint, 0)], "{previous}");
        assert_eq!((server.log(), server.commit_index()), (vec![1, 2], 0), "{previous}");
        assert_eq!(effects.write, None);
    }
}

/// A follower removes an entry that conflicts with a new one, and all entries after it [Ongaro14
/// §3.5].
#[test]
fn follower_removes_conflicting_entries() {
    let mut server = Server::follower(3, 4, &[1, 2, 2, 2]);
    let effects = server.receive(2, 4, append(at(1, 1), &[2, 3], 0));
    assert_eq!(server.log(), [1, 2, 3]);
    let (truncate_to, terms) = effects.write.map_or((0, vec![]), |write| {
        (write.truncate_to.0, write.entries.iter().map(|entry| entry.term.0).collect())
    });
    assert_eq!((truncate_to, terms), (2, vec![3]), "the write omits entries that are already held");
}

/// Entries that the follower already holds stay, and so do the entries after them [Ongaro14 §3.5].
#[test]
fn old_request_removes_no_entries() {
    for message in
        [append(at(0, 0), &[], 0), append(at(0, 0), &[1], 0), append(at(1, 1), &[2, 2], 0)]
    {
        let mut server = Server::follower(3, 4, &[1, 2, 2, 3]);
        let effects = server.receive(2, 4, message);
        assert_eq!((server.log(), effects.write), (vec![1, 2, 2, 3], None));
    }
}

/// A follower appends the entries that it does not hold [Ongaro14 §3.5].
#[test]
fn follower_appends_new_entries() {
    let mut server = Server::follower(3, 4, &[1]);
    server.receive(2, 4, append(at(0, 0), &[1, 3, 4], 0));
    assert_eq!(server.log(), [1, 3, 4]);
}

/// A follower adopts the leader's commit index up to the entries that are known to match [Ongaro14
/// §3.5].
#[test]
fn follower_commits_only_verified_entries() {
    let mut server = Server::follower(3, 4, &[1, 2, 2]);
    server.receive(2, 4, append(at(1, 1), &[], 1));
    assert_eq!(server.commit_index(), 1, "the commit index of the leader");
    server.receive(2, 4, append(at(1, 1), &[4, 4], 2));
    assert_eq!(server.commit_index(), 2);
    // The commit index of a message never exceeds its last entry.
    let effects = server.receive(2, 4, append(at(1, 1), &[4], 3));
    assert_eq!((refused(&effects), server.commit_index()), (Some(Refusal::Malformed), 2));
}

/// The commit index never decreases, even if an old message arrives late [Ongaro14 §3.5].
#[test]
fn commit_index_never_decreases() {
    let mut server = Server::follower(3, 4, &[]);
    server.receive(2, 4, append(at(0, 0), &[4, 4], 2));
    server.receive(2, 4, append(at(0, 0), &[4], 1));
    server.receive(3, 5, append(at(0, 0), &[], 0));
    assert_eq!(server.commit_index(), 2);
}

/// An acknowledgement names the last entry that matches the leader's log, not the last entry of the
/// follower [Ongaro14 §3.5].
#[test]
fn follower_acknowledges_only_verified_entries() {
    let mut server = Server::follower(3, 4, &[1, 2, 2]);
    let effects = server.receive(2, 4, append(at(1, 1), &[], 0));
    assert_eq!(sent_to(&effects, 2), [accepted(1, 0)]);
    let effects = server.receive(2, 4, append(at(0, 0), &[1, 2], 0));
    assert_eq!(sent_to(&effects, 2), [accepted(2, 0)]);
    // Verified entries stay verified for the whole term.
    let effects = server.receive(2, 4, append(at(1, 1), &[], 0));
    assert_eq!(sent_to(&effects, 2), [accepted(2, 0)]);
}

/// Entries that match the log of one leader may differ from the log of the next [Ongaro14 §3.5].
#[test]
fn new_term_resets_verified_index() {
    let mut server = Server::follower(3, 4, &[1, 2]);
    server.receive(2, 4, append(at(2, 2), &[], 0));
    assert_eq!(server.as_follower().verified, Index(2));
    server.receive(3, 5, append(at(1, 1), &[], 0));
    assert_eq!(server.as_follower().verified, Index(1));
    assert_eq!(sent_to(&server.sync(), 3), [accepted(1, 0)]);
}

/// A leader appends commands to its log and sends them to its followers [Ongaro14 §3.5].
#[test]
fn leader_appends_and_replicates_commands() {
    let mut server = Server::settled(3, &[]);
    let effects = server.step(Input::Propose(vec![proposal(1), proposal(2)]));
    assert_eq!(server.log(), [1, 1, 1]);
    for peer in [2, 3] {
        assert_eq!(appends_to(&effects, peer), [(at(1, 1), vec![1, 1], 1)]);
    }
    // All commands of one step are one write.
    assert_eq!(effects.write.map(|write| write.entries.len()), Some(2));
    assert_eq!(server.state.pending_writes.len(), 1);
}

/// An acknowledgement increases next_index and match_index, and never decreases them [Ongaro14
/// §3.5].
#[test]
fn acknowledgements_never_decrease_progress() {
    let mut server = Server::elected(3, &[1, 1]);
    for (match_index, matched) in [(2, 2), (3, 3), (1, 3), (0, 3)] {
        server.receive(2, 2, accepted(match_index, 0));
        assert_eq!(server.progress(2).match_index, Index(matched));
        assert_eq!(server.progress(2).next_index, Index(4));
    }
    assert_eq!(server.progress(3).match_index, Index(0), "each follower has its own progress");
}

/// After a rejection, the leader skips the terms that cannot match and tries again [Ongaro14 §3.5].
#[test]
fn leader_skips_conflicting_terms() {
    let mut server = Server::elected(3, &[1, 1, 1, 4, 4, 5, 5, 5]);
    // The follower's log is [1 1 1 2 2 2 2 3]. The leader has no entries of terms 2 and 3.
    let effects = server.receive(2, 6, rejected(8, at(8, 3), 0));
    assert_eq!(appends_to(&effects, 2), [(at(3, 1), vec![4, 4, 5, 5, 5, 6], 0)]);
    assert!(server.is_probing(2));

    // The follower's log is [1 1].
    let effects = server.receive(3, 6, rejected(8, at(2, 1), 0));
    assert_eq!(appends_to(&effects, 3), [(at(2, 1), vec![1, 4, 4, 5, 5, 5, 6], 0)]);
}

/// The hint is the follower's last entry with a term no later than the leader's [Ongaro14 §3.5].
#[test]
fn rejection_hint_skips_conflicting_terms() {
    let mut server = Server::follower(3, 6, &[1, 1, 1, 3, 3, 3]);
    let effects = server.receive(2, 6, append(at(6, 2), &[], 0));
    assert_eq!(sent_to(&effects, 2), [rejected(6, at(3, 1), 0)]);
    let effects = server.receive(2, 6, append(at(9, 5), &[], 0));
    assert_eq!(sent_to(&effects, 2), [rejected(9, at(6, 3), 0)]);
}

/// A rejection decreases next_index, but never to an acknowledged entry [Ongaro14 §3.5].
#[test]
fn next_index_stays_above_match_index() {
    let mut server = Server::elected(3, &[1, 1, 1]);
    server.receive(2, 2, accepted(1, 0));
    server.receive(2, 2, rejected(3, at(0, 0), 0));
    assert_eq!(server.progress(2).next_index, Index(2));
    // A rejection at match_index must be older than the acknowledgement.
    let before = server.progress(2).clone();
    let effects = server.receive(2, 2, rejected(1, at(0, 0), 0));
    assert_eq!((server.progress(2), effects.send.len()), (&before, 0));
}

/// A rejection decreases next_index by at least one, even if the hint would not [Ongaro14 §3.5].
#[test]
fn rejection_always_decreases_next_index() {
    let mut server = Server::elected(3, &[1, 1, 1]);
    for next_index in [3, 2, 1] {
        server.receive(2, 2, rejected(next_index, at(next_index, 1), 0));
        assert_eq!(server.progress(2).next_index, Index(next_index));
    }
}

/// A probing leader reacts only to the reply to its latest probe [Ongaro14 §10.2.2].
#[test]
fn leader_ignores_late_rejections() {
    let mut server = Server::elected(3, &[1, 1, 1]);
    server.receive(2, 2, rejected(3, at(1, 1), 0));
    let before = server.progress(2).clone();
    let effects = server.receive(2, 2, rejected(3, at(1, 1), 0));
    assert_eq!((server.progress(2), effects.send.len()), (&before, 0));
}

/// A rejection advances neither match_index nor commit_index [Ongaro14 §3.5].
#[test]
fn rejection_acknowledges_nothing() {
    let mut server = Server::elected(3, &[1]);
    server.sync();
    server.receive(2, 2, rejected(1, at(1, 1), 0));
    assert_eq!((server.progress(2).match_index, server.commit_index()), (Index(0), 0));
}

/// After a mismatch, the leader sends one batch at a time until one is accepted [Ongaro14 §10.2.2].
#[test]
fn leader_probes_with_one_batch_at_a_time() {
    let parameters = Parameters { batch: 1, ..Parameters::default() };
    let mut server = Server::elected_within(parameters, 3, &[1, 1, 1]);
    let effects = server.receive(2, 2, rejected(3, at(1, 1), 0));
    assert_eq!(appends_to(&effects, 2), [(at(1, 1), vec![1], 0)]);
    assert_eq!(appends_to(&server.propose(1), 2), []);
    let effects = server.receive(2, 2, accepted(2, 0));
    assert!(!server.is_probing(2));
    assert_eq!(appends_to(&effects, 2).len(), 3, "the rest follows in batches");
}

/// A probe may be lost, so the heartbeat repeats it [Ongaro14 §3.5].
#[test]
fn heartbeat_repeats_the_probe() {
    let mut leader = Server::elected(3, &[]);
    let effects = leader.receive(2, 1, rejected(1, at(0, 0), 0));
    assert_eq!(appends_to(&effects, 2), [(at(0, 0), vec![1], 0)]);
    let effects = leader.heartbeat();
    assert_eq!(appends_to(&effects, 2), [(at(0, 0), vec![1], 0)]);
    assert_eq!(appends_to(&effects, 3), [(at(1, 1), vec![], 0)]);
}

/// An acknowledgement of earlier entries may be an old one, so it does not end probing [Ongaro14
/// §3.5].
#[test]
fn old_acknowledgement_does_not_end_probing() {
    let mut leader = Server::elected(3, &[]);
    leader.receive(2, 1, rejected(1, at(0, 0), 0));
    let effects = leader.receive(2, 1, accepted(0, 0));
    assert_eq!(appends_to(&effects, 2), []);
    assert!(matches!(leader.progress(2).flow, Flow::Probing { waiting: true }));
    leader.receive(2, 1, accepted(1, 0));
    assert!(matches!(leader.progress(2).flow, Flow::Streaming { .. }));
}

/// A leader sends batches without waiting for replies, up to the window [Ongaro14 §10.2.2].
#[test]
fn window_limits_batches_in_flight() {
    let parameters = Parameters { batch: 2, window: 2, ..Parameters::default() };
    let mut server = Server::settled_within(parameters, 3, &[]);
    let effects = server.step(Input::Propose((1..=5).map(proposal).collect()));
    let both = [(at(1, 1), vec![1, 1], 1), (at(3, 1), vec![1, 1], 1)];
    assert_eq!(appends_to(&effects, 2), both);
    // An acknowledgement of the first batch makes room for a third one.
    let effects = server.receive(2, 1, accepted(3, 0));
    assert_eq!(appends_to(&effects, 2), [(at(5, 1), vec![1], 1)]);
    let Flow::Streaming { in_flight } = &server.progress(2).flow else { panic!("probing") };
    assert_eq!(in_flight, &[Index(5), Index(6)]);
}

/// A window or batch of zero would stop replication, so both count as one [Ongaro14 §10.2.2].
#[test]
fn window_and_batch_are_at_least_one() {
    let parameters = Parameters { batch: 0, window: 0, ..Parameters::default() };
    let mut server = Server::settled_within(parameters, 3, &[]);
    let effects = server.step(Input::Propose(vec![proposal(1), proposal(2)]));
    assert_eq!(appends_to(&effects, 2), [(at(1, 1), vec![1], 1)]);
}

/// An entry is committed when a majority holds it, for 1 to 7 voters [Ongaro14 §3.5].
#[test]
fn majority_commits_an_entry() {
    for (voters, others) in [(1_u8, 0), (2, 1), (3, 1), (4, 2), (5, 2), (6, 3), (7, 3)] {
        let mut server = Server::settled(voters, &[]);
        server.propose(1);
        for peer in 2..2 + others {
            server.receive(peer, 1, accepted(2, 0));
        }
        assert_eq!(server.commit_index(), 1, "{voters} voters: the leader is missing");
        let effects = server.sync();
        assert_eq!(server.commit_index(), 2, "{voters} voters");
        assert_eq!(committed(&effects), Some((2, usize::from(others) + 1)));
    }
}

/// Entries of older terms are committed only together with an entry of the current term [Ongaro14
/// §3.6.2].
#[test]
fn old_entries_commit_only_with_a_new_one() {
    let mut server = Server::elected(5, &[1, 2]);
    server.sync();
    for peer in 2..=5 {
        server.receive(peer, 3, accepted(2, 0));
    }
    assert_eq!(server.commit_index(), 0, "all five servers hold entry 2, which has term 2");
    server.receive(2, 3, accepted(3, 0));
    server.receive(3, 3, accepted(3, 0));
    assert_eq!(server.commit_index(), 3);
}

/// Followers learn a new commit index in the same step or with the next message [Ongaro14 §3.5].
#[test]
fn followers_learn_the_commit_index() {
    for (commit_notice, at_once) in
        [(CommitNotice::Immediate, true), (CommitNotice::Piggybacked, false)]
    {
        let parameters = Parameters { commit_notice, ..Parameters::default() };
        let mut server = Server::settled_within(parameters, 3, &[]);
        server.propose(1);
        server.sync();
        let effects = server.receive(2, 1, accepted(2, 0));
        let told = if at_once { vec![(at(2, 1), vec![], 2)] } else { vec![] };
        assert_eq!(appends_to(&effects, 3), told);
        assert_eq!(appends_to(&server.heartbeat(), 3), [(at(2, 1), vec![], 2)]);
    }
}

/// AppendEntries carries the commit index only up to the last entry that it identifies [Ongaro14
/// §3.5].
#[test]
fn commit_index_never_exceeds_sent_entries() {
    let mut server = Server::settled(3, &[1, 1, 1]);
    server.propose(1);
    server.sync();
    server.receive(2, 2, accepted(5, 0));
    assert_eq!(server.commit_index(), 5);
    let mut other = Server::elected(3, &[1, 1, 1]);
    other.sync();
    other.receive(2, 2, accepted(4, 0));
    let effects = other.receive(3, 2, rejected(3, at(0, 0), 0));
    assert_eq!(appends_to(&effects, 3), [(at(0, 0), vec![1, 1, 1, 2], 4)]);
    other.parameters.batch = 1;
    let mut third = Server::elected_within(other.parameters, 3, &[1, 1, 1]);
    third.sync();
    third.receive(2, 2, accepted(4, 0));
    let effects = third.receive(3, 2, rejected(3, at(0, 0), 0));
    assert_eq!(appends_to(&effects, 3), [(at(0, 0), vec![1], 1)]);
}

/// `StaleTerm` affects only the leader of the term that it replies to [Ongaro14 §3.3].
#[test]
fn stale_term_affects_only_its_leader() {
    let mut leader = Server::elected(3, &[]);
    let mut later = Server::elected(3, &[1]);
    let mut candidate = Server::candidate(3, &[]);
    let mut follower = Server::follower(3, 1, &[]);
    let effects = leader.receive(2, 1, stale_term(8));
    assert_eq!(stepped_down(&effects), Some(StepDown::HigherTerm));
    assert_eq!((leader.term(), leader.vote()), (8, None));
    for server in [&mut later, &mut candidate, &mut follower] {
        let before = server.state.clone();
        let effects = server.receive(2, 1, stale_term(8));
        assert_eq!((&server.state, effects), (&before, Effects::default()));
    }
}

/// A leader refuses writes beyond its limit as busy, and accepts writes again when entries are
/// applied [Ongaro14 §10.2.2].
#[test]
fn writes_beyond_limit_are_busy() {
    let parameters = Parameters { max_uncommitted: 2, ..Parameters::default() };
    let mut server = Server::settled_within(parameters, 3, &[]);
    let effects = server.step(Input::Propose((1..=4).map(proposal).collect()));
    assert_eq!(outcomes(&effects), [(3, Outcome::Busy), (4, Outcome::Busy)]);
    assert_eq!(server.log(), [1, 1, 1], "refused writes have no effect");
    assert_eq!(outcomes(&server.propose(5)), [(5, Outcome::Busy)]);
    server.sync();
    server.receive(2, 1, accepted(2, 0));
    assert_eq!(outcomes(&server.propose(6)), []);
}

/// Committed entries still count towards the limit until the leader's own disk has them [Ongaro14
/// §10.2.1].
#[test]
fn limit_counts_committed_entries_until_applied() {
    let parameters = Parameters { max_uncommitted: 2, ..Parameters::default() };
    let mut server = Server::settled_within(parameters, 3, &[]);
    server.propose(1);
    server.propose(2);
    server.receive(2, 1, accepted(3, 0));
    server.receive(3, 1, accepted(3, 0));
    assert_eq!((server.commit_index(), server.last_applied()), (3, 1));
    assert_eq!(outcomes(&server.propose(3)), [(3, Outcome::Busy)]);
    server.sync();
    assert_eq!(outcomes(&server.propose(4)), []);
}

/// Returns the index that a step commits, and the number of servers that acknowledged it.
fn committed(effects: &Effects) -> Option<(u64, usize)> {
    effects.events.iter().find_map(|event| match event {
        Event::Performed(AbstractAction::Commit { index, acknowledged, .. }) => {
            Some((index.0, acknowledged.len()))
        }
        Event::Performed(_)
        | Event::SteppedDown(_)
        | Event::ChangeRefused(_)
        | Event::Refused { .. } => None,
    })
}

#[test]
fn new_entries_get_one_acknowledgement_when_they_are_durable() {
    let mut follower = Server::follower(3, 1, &[1]);
    assert_eq!(sent_to(&follower.receive(2, 1, append(at(1, 1), &[1], 0)), 2), []);
    assert_eq!(sent_to(&follower.sync(), 2), [accepted(2, 0)]);
    // A write of the term alone acknowledges nothing.
    follower.receive(3, 2, append(at(9, 1), &[], 0));
    assert_eq!(sent_to(&follower.sync(), 3), []);
}

/// The entries may come from an earlier leader, so no write has performed the action in this term.
#[test]
fn acknowledgement_performs_the_abstract_action() {
    let effects = Server::follower(3, 2, &[1]).receive(2, 2, append(at(1, 1), &[], 0));
    let (server, term, previous, last) = (id(1), Term(2), Index(1), Index(1));
    let action = AbstractAction::Replicate { server, term, previous, last };
    assert_eq!(effects.events, [Event::Performed(action)]);
}

#[test]
fn rejection_of_an_unsent_entry_or_of_none_changes_nothing() {
    let mut leader = Server::settled_within(Parameters { window: 1, ..WITHOUT_PRE_VOTE }, 3, &[]);
    leader.propose(1);
    leader.propose(2);
    leader.receive(2, 1, rejected(3, at(1, 1), 0));
    assert!(!leader.is_probing(2));
    assert!(refused(&leader.receive(2, 1, rejected(0, at(0, 0), 0))).is_some());
}
