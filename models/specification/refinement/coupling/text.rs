//! Formats parts of servers and of the abstract state in the notation of clusters.

use core::fmt::Debug;
use quorate_cluster::notation::Notation;
use quorate_cluster::{Entry, Log};
use quorate_core::{ServerId, Term};

/// Formats the entries of a log: `[1:noop,1:c1]`.
pub(super) fn entries(log: &[Entry]) -> String {
    log.to_vec().to_notation()
}

/// Formats two logs that differ, so that their texts differ too. The notation omits the index of the
/// last membership, and all of a membership but its configuration.
pub(super) fn different_logs(logs: [&Log; 2]) -> [String; 2] {
    let [one, other] = logs.map(Log::last_membership_index);
    let texts = logs.map(|log| match log.last_membership_index() {
        index if one != other => {
            format!("{} (last membership at index {index})", log.to_notation())
        }
        _ => log.to_notation(),
    });
    unless_equal(texts, logs)
}

/// Does the same for the entries of two logs.
pub(super) fn different_entries(logs: [&[Entry]; 2]) -> [String; 2] {
    unless_equal(logs.map(entries), logs)
}

/// Returns the texts of two values, or all their fields if the texts are equal.
fn unless_equal<T: Debug>(texts: [String; 2], values: [T; 2]) -> [String; 2] {
    if texts[0] != texts[1] {
        return texts;
    }
    values.map(|value| format!("{value:?}"))
}

/// Formats a log, a term and a vote as those of a disk: `[1:noop]@1/n1`.
pub(super) fn as_disk(log: &[Entry], term: Term, vote: Option<ServerId>) -> String {
    format!("{}@{term}/{}", entries(log), vote.to_notation())
}

#[test]
fn different_logs_have_different_texts() {
    use quorate_core::{Configuration, Index, Membership, Payload, ServerSet, Snapshot};

    let server = ServerId::new(1).expect("a server");
    let membership =
        Membership::from(Configuration::new(ServerSet::only(server)).expect("a voter"));
    let log_with = |membership: Membership| {
        let payload = Payload::Membership(Box::new(membership));
        Log::from_iter([Entry { term: Term(1), payload }])
    };
    let upgraded = Membership { version: membership.version + 1, ..membership.clone() };
    let [one, other] = different_logs([&log_with(membership.clone()), &log_with(upgraded)]);
    assert_ne!(one, other);

    let snapshot_with = |index| {
        let membership = Some((Index(index), Box::new(membership.clone())));
        Log::from(Snapshot { membership, ..Snapshot::default() })
    };
    let [one, other] = different_logs([&snapshot_with(1), &snapshot_with(2)]);
    assert!(one.ends_with("(last membership at index 1)"), "{one}");
    assert!(other.ends_with("(last membership at index 2)"), "{other}");
}
