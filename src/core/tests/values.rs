//! The plain values of the core: sets, configurations, memberships and logs.

#![allow(clippy::unwrap_used, reason = "an invalid value fails the test")]

use crate::common::{Server, append, at, cluster, entries, id};
use quorate_core::{
    AbstractAction, Configuration, Entry, Index, InvalidConfiguration, InvalidFounders, Log, LogId,
    Membership, Payload, RequestId, ServerId, ServerSet, Term,
};
use std::borrow::Cow;

fn set(servers: &[u8]) -> ServerSet {
    servers.iter().copied().map(id).collect()
}

#[test]
fn values_have_a_notation() {
    let joint = cluster(3).with_learner(id(5)).unwrap().joint(set(&[1, 2, 4])).unwrap();
    assert_eq!(joint.to_string(), "n1, n2, n4, before n1, n2, n3, learner n5");
    assert_eq!(format!("{:?}", set(&[2, 1])), format!("{{{:?}, {:?}}}", id(1), id(2)));
    assert_eq!(format!("{} {}", at(3, 2), RequestId(7)), "3@2 r7");
    assert_eq!(LogId(0xab).to_string(), "000000000000000000000000000000ab");
    assert!(InvalidFounders.to_string().contains("its own id"));
    assert_eq!(AbstractAction::BumpTerm { server: id(1), term: Term(1) }.name(), "bump_term");
}

/// Returns a log with the terms 1, 2, 3 and 4, whose snapshot has the first two entries.
fn compacted_log() -> Log<u8> {
    let entry = |term| Entry { term: Term(term), payload: Payload::NoOp };
    let mut log: Log<u8> = (1..=4).map(entry).collect();
    log.compact(Index(2));
    log
}

#[test]
fn only_the_last_entry_of_a_snapshot_has_a_term() {
    let log = compacted_log();
    let terms = [0, 1, 2, 3, 4, 5].map(|index| log.term_at(Index(index)));
    assert_eq!(terms, [None, None, Some(Term(2)), Some(Term(3)), Some(Term(4)), None]);
}

#[test]
fn entries_keep_their_indices_after_a_snapshot() {
    let log = compacted_log();
    let positions = || log.indexed_entries().map(|(index, entry)| (index.0, entry.term.0));
    assert_eq!(Vec::from_iter(positions()), [(3, 3), (4, 4)]);
    assert_eq!(Vec::from_iter(positions().rev()), [(4, 4), (3, 3)]);
}

#[test]
fn sets_intersect_and_list_their_subsets() {
    assert_eq!(set(&[1, 2]).intersection(set(&[2, 3])), set(&[2]));
    assert_eq!(set(&[1, 2]).subsets(), [set(&[]), set(&[1]), set(&[2]), set(&[1, 2])]);
    let mut servers = set(&[1, 2, 3]);
    servers.remove(id(2));
    assert_eq!(Vec::<ServerId>::from(servers), [id(1), id(3)]);
    assert_eq!(ServerSet::try_from(vec![id(3), id(1)]), Ok(servers));
    assert!(ServerSet::try_from(vec![id(1), id(1)]).is_err());
}

/// Stored configurations are read this way, so each limit is tested on both sides.
#[test]
fn configuration_has_at_most_seven_voters_and_eight_servers() {
    let new = |voters: &[u8], outgoing: &[u8], learners: &[u8]| {
        Configuration::try_from((set(voters), set(outgoing), set(learners)))
    };
    let (seven, eight) = ([1, 2, 3, 4, 5, 6, 7], [1, 2, 3, 4, 5, 6, 7, 8]);
    let full = new(&[2, 3, 4, 5, 6, 7, 8], &seven, &[]).unwrap();
    assert_eq!((full.outgoing(), full.members()), (set(&seven), set(&eight)));
    assert_eq!(new(&[1], &eight, &[]), Err(InvalidConfiguration::Voters(8)));
    assert_eq!(new(&[8], &seven, &[9]), Err(InvalidConfiguration::Members(9)));
    // A server that votes is no learner.
    let joint = new(&[1], &[2], &[1, 2, 3]).unwrap();
    assert_eq!(joint.learners(), set(&[3]));
    assert_eq!(<(_, _, _)>::from(joint), (set(&[1]), set(&[2]), set(&[3])));
}

#[test]
fn only_a_used_id_counts_as_removed() {
    let configuration = cluster(3).without(id(2)).unwrap();
    let membership = Membership { greatest_id: Some(id(4)), ..configuration.into() };
    let removed = [1, 2, 3, 4, 5].map(|server| membership.has_removed(id(server)));
    assert_eq!(removed, [false, true, false, true, false]);
}

#[test]
fn log_knows_only_the_last_entry_of_its_snapshot() {
    let mut log: Log<u8> = entries(&[1, 2, 3]).into_iter().collect();
    log.compact(Index(2));
    assert!(log.matches(Index(1), Term(9)) && log.matches(Index(2), Term(2)));
    assert!(!log.matches(Index(2), Term(1)));
    let last_at_most = |index, term| log.last_at_most(Index(index), Term(term));
    assert_eq!([last_at_most(1, 3), last_at_most(3, 1)], [at(0, 0); 2]);
    assert_eq!([last_at_most(2, 3), last_at_most(3, 2)], [at(2, 2); 2]);
}

#[test]
fn log_with_a_snapshot_is_well_formed_up_to_the_current_term() {
    let mut log: Log<u8> = entries(&[2, 3]).into_iter().collect();
    assert!(log.is_well_formed(Term(3)) && !log.is_well_formed(Term(2)));
    log.compact(Index(2));
    assert!(log.is_well_formed(Term(3)) && !log.is_well_formed(Term(2)));
}

#[test]
fn snapshot_keeps_the_index_of_the_last_membership() {
    let mut log: Log<u8> = entries(&[1]).into_iter().collect();
    log.push(Entry { term: Term(1), payload: Payload::Membership(Box::new(cluster(2).into())) });
    let snapshot = log.snapshot_at(Index(2)).unwrap();
    assert_eq!(Log::<u8>::from(snapshot).last_membership_index(), Index(2));
}

/// Whole parts are handed back, so that a compaction copies no entries.
#[test]
fn compaction_returns_each_removed_entry_once_and_no_empty_part() {
    let mut log: Log<u8> = entries(&[1; 3000]).into_iter().collect();
    let mut lengths = |index| log.compact(Index(index)).iter().map(Vec::len).collect::<Vec<_>>();
    assert_eq!(lengths(1000), [1000]);
    assert_eq!(lengths(1024), [24]);
    assert_eq!(lengths(3000), [1024, 952]);
}

#[test]
fn short_log_lends_its_entries() {
    let log: Log<u8> = entries(&[1, 1]).into_iter().collect();
    assert!(matches!(log.entries(), Cow::Borrowed([_, _])));
}

#[test]
fn write_names_its_last_index_and_cleared_effects_are_empty() {
    let mut effects = Server::follower(3, 1, &[1]).receive(2, 1, append(at(1, 1), &[1, 1], 1));
    assert_eq!(effects.write.as_ref().unwrap().last_index(), Index(3));
    effects.clear();
    assert!(effects.is_empty());
}
