//! The rules for snapshots [Ongaro14 §5].

#![allow(clippy::unwrap_used, reason = "an invalid configuration fails the test")]

use crate::common::{
    Effects, Server, accepted, append, appends_to, applied, at, cluster, entries, id, refused,
    rejected, request_vote, sent_to,
};
use quorate_core::{
    Configuration, Entry, Index, Input, LogPosition, Membership, Message, Payload, Refusal,
    Snapshot, State, Term,
};

/// Returns the message with a snapshot that ends at `last`.
fn install(last: LogPosition) -> Message<u8> {
    Message::InstallSnapshot(Snapshot { last, membership: None })
}

/// Returns a leader of term 1 that has compacted three entries. Server 2 has them, server 3 does
/// not.
fn compacted() -> Server {
    let mut leader = Server::settled(3, &[]);
    leader.propose(1);
    leader.propose(2);
    leader.sync();
    leader.receive(2, 1, accepted(3, 0));
    leader.step(Input::Compact(Index(3)));
    assert_eq!((leader.log(), leader.last_index()), (vec![], 3));
    leader
}

/// Returns whether a step sends a snapshot to a server.
fn sends_snapshot(effects: &Effects, to: u8) -> bool {
    sent_to(effects, to).iter().any(|message| matches!(message, Message::InstallSnapshot(_)))
}

/// The log keeps its end, and compaction has no effects. Older reports change nothing.
#[test]
fn compaction_removes_applied_entries() {
    let mut leader = Server::settled(1, &[]);
    (1..=3).for_each(|request| {
        leader.propose(request);
    });
    leader.sync();
    for (index, left) in [(2, 2), (4, 0), (3, 0)] {
        assert!(leader.step(Input::Compact(Index(index))).is_empty());
        assert_eq!((leader.log().len(), leader.last_index()), (left, 4));
        assert_eq!(leader.state.log.last_position(), at(4, 1));
    }
    leader.propose(9);
    assert_eq!((leader.log(), leader.last_index()), (vec![1], 5));
}

/// A follower that needs removed entries gets the snapshot, and then the entries after it.
#[test]
fn leader_sends_its_snapshot_in_place_of_missing_entries() {
    let mut leader = compacted();
    leader.propose(3);
    // The heartbeat begins at the end of the snapshot, so the follower rejects it.
    let effects = leader.receive(3, 1, rejected(3, at(0, 0), 0));
    assert_eq!(sent_to(&effects, 3), [install(at(3, 1))]);
    let effects = leader.receive(3, 1, accepted(3, 0));
    assert_eq!(appends_to(&effects, 3), [(at(3, 1), vec![1], 3)]);
}

/// The leader compacts entries of which it has sent a full window, and all of that is lost.
#[test]
fn rejection_at_the_end_of_the_snapshot_is_never_an_old_one() {
    let mut leader = Server::elected(3, &[]);
    leader.parameters.window = 1;
    leader.propose(1);
    leader.sync();
    leader.receive(2, 1, accepted(2, 0));
    leader.step(Input::Compact(Index(2)));
    assert_eq!(leader.progress(3).next_index, Index(2));
    assert_eq!(appends_to(&leader.heartbeat(), 3), [(at(2, 1), vec![], 2)]);
    let effects = leader.receive(3, 1, rejected(2, at(0, 0), 0));
    assert!(sends_snapshot(&effects, 3), "{effects:?}");
}

/// The transfer of a snapshot takes long. In the meantime, the follower hears from its leader and
/// learns of new commits and read rounds.
#[test]
fn heartbeats_go_on_beside_a_snapshot() {
    let mut leader = compacted();
    leader.receive(3, 1, rejected(3, at(0, 0), 0));
    let effects = leader.heartbeat();
    assert!(sends_snapshot(&effects, 3));
    assert_eq!(appends_to(&effects, 3), [(at(3, 1), vec![], 3)]);

    // The round of a read arrives with the next heartbeat at the latest.
    let has_round = |effects: &Effects| {
        let is_of_a_read =
            |message| matches!(message, Message::AppendEntries { round, .. } if round.0 > 0);
        sent_to(effects, 3).into_iter().any(is_of_a_read)
    };
    assert!(!has_round(&effects));
    leader.read(7);
    assert!(has_round(&leader.heartbeat()));
}

/// One write replaces the log. Until it is durable, nothing is acknowledged, and a crash leaves the
/// old log.
#[test]
fn follower_installs_a_snapshot_in_one_write() {
    let mut follower = Server::follower(3, 2, &[1, 1]);
    follower.receive(2, 2, append(at(1, 1), &[], 1));
    let effects = follower.receive(2, 2, install(at(4, 2)));
    let write = effects.write.unwrap();
    assert_eq!(write.snapshot.unwrap().last, at(4, 2));
    assert_eq!(
        (write.truncate_to, write.entries, write.voted_for),
        (Index(1), vec![], Some(id(2)))
    );
    assert_eq!((effects.send, effects.restore), (vec![], None));
    let effects = follower.sync();
    assert_eq!(sent_to(&effects, 2), [accepted(4, 0)]);
    assert_eq!((effects.restore, applied(&effects)), (Some(Index(4)), None));
    let effects = follower.receive(2, 2, append(at(4, 2), &[2], 5));
    assert_eq!((effects.restore, applied(&effects)), (None, None));
    assert_eq!(applied(&follower.sync()), Some((5, 5)));
}

/// The write of a new term can still be pending when the snapshot arrives. The state machine is
/// restored only when the snapshot itself is durable.
#[test]
fn state_machine_is_restored_after_the_snapshot_is_durable() {
    let mut follower = Server::restarted(3, 1, None, &[1]);
    follower.receive(2, 2, append(at(1, 1), &[2], 1));
    follower.receive(2, 2, install(at(3, 2)));
    assert_eq!(follower.sync_one().restore, None);
    assert_eq!(follower.sync_one().restore, Some(Index(3)));
}

/// A snapshot at which the log matches is a heartbeat. It removes nothing, even if the log extends
/// beyond it.
#[test]
fn stale_snapshot_changes_nothing() {
    let mut follower = Server::follower(3, 1, &[1, 1, 1]);
    follower.receive(2, 1, append(at(3, 1), &[], 3));
    follower.step(Input::Compact(Index(2)));
    for last in [at(1, 1), at(2, 1), at(3, 1)] {
        let effects = follower.receive(2, 1, install(last));
        assert_eq!(sent_to(&effects, 2), [accepted(3, 0)]);
        assert_eq!((effects.write, follower.last_index()), (None, 3));
    }
    let effects = follower.receive(2, 1, install(at(2, 0)));
    assert_eq!(refused(&effects), Some(Refusal::Malformed));
}

/// Entries from before the end of the snapshot match, because they are committed.
#[test]
fn append_entries_may_begin_before_the_snapshot() {
    let mut follower = Server::follower(3, 2, &[1, 1, 2]);
    follower.receive(2, 2, append(at(3, 2), &[], 3));
    follower.step(Input::Compact(Index(3)));
    let effects = follower.receive(2, 2, append(at(1, 1), &[1, 2, 2], 3));
    assert_eq!((follower.log(), follower.last_index()), (vec![2], 4));
    assert_eq!(effects.write.unwrap().truncate_to, Index(3));
    // The last entry of the snapshot is known. A message with another one is wrong.
    let effects = follower.receive(2, 2, append(at(1, 1), &[1, 1], 3));
    assert_eq!(refused(&effects), Some(Refusal::ReplacesCommitted));
}

/// A server restarts with its snapshot. It knows that these entries are committed, and the end of
/// the snapshot counts in elections.
#[test]
fn restart_begins_at_the_snapshot() {
    let mut server = Server::new(3);
    let log = quorate_core::Log::from(Snapshot { last: at(5, 2), membership: None });
    server.state = State::recover(id(1), cluster(3), Term(2), None, log);
    assert_eq!((server.commit_index(), server.last_applied()), (5, 5));
    let effects = server.receive(2, 3, request_vote(at(4, 2)));
    assert_eq!(effects.write.unwrap().voted_for, None);
    let effects = server.receive(3, 4, request_vote(at(5, 2)));
    assert_eq!(effects.write.unwrap().voted_for, Some(id(3)));
}

/// An uncommitted membership change is rolled back to a configuration that only the snapshot holds.
#[test]
fn configuration_is_rolled_back_to_that_of_the_snapshot() {
    let change = |voters| {
        let membership = Membership::from(cluster(voters));
        Entry { term: Term(1), payload: Payload::Membership(Box::new(membership)) }
    };
    let append_changes = |previous, entries, commit| Message::AppendEntries {
        previous,
        entries,
        commit_index: Index(commit),
        round: quorate_core::Round::ZERO,
    };
    let mut follower = Server::follower(2, 1, &[]);
    follower.receive(2, 1, append_changes(at(0, 0), vec![change(3), change(4)], 1));
    follower.sync();
    follower.step(Input::Compact(Index(1)));
    let voters = |server: &Server| server.state.configuration().voters().len();
    assert_eq!(voters(&follower), 4);
    follower.receive(3, 2, append_changes(at(1, 1), entries(&[2]), 1));
    assert_eq!(voters(&follower), 3);
    // Without the snapshot, it would be that of the initial members.
    let founders: &Configuration = &follower.state.first_configuration;
    assert_eq!(founders.voters().len(), 2);
}

/// A snapshot is large, so new entries do not cause another one.
#[test]
fn leader_sends_its_snapshot_once_until_the_follower_replies() {
    let mut leader = compacted();
    assert!(sends_snapshot(&leader.receive(3, 1, rejected(3, at(0, 0), 0)), 3));
    assert!(!sends_snapshot(&leader.propose(3), 3));
    assert!(!leader.state.is_installing_snapshot());
}

#[test]
fn needless_snapshot_is_not_acknowledged_before_the_term_is_durable() {
    let mut follower = Server::restarted(3, 1, None, &[1]);
    assert_eq!(sent_to(&follower.receive(2, 2, install(at(1, 1))), 2), []);
}

#[test]
fn snapshot_has_an_entry_and_contains_its_membership() {
    assert!(refused(&Server::follower(3, 1, &[]).receive(2, 1, install(at(0, 0)))).is_some());
    let is_refused = |index| {
        let membership = Some((Index(index), Box::new(cluster(3).into())));
        let message = Message::InstallSnapshot(Snapshot { last: at(2, 1), membership });
        refused(&Server::follower(3, 1, &[]).receive(2, 1, message)).is_some()
    };
    assert_eq!([2, 3].map(is_refused), [false, true]);
}
