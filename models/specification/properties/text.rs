//! Helpers that format violations and compare logs.

use crate::rules;
use quorate_cluster::{Committed, Entry, Log};
use quorate_core::{Index, LogPosition, Payload, ServerId, ServerSet, Snapshot, Term};

/// Formats servers as a list: `n1`, `n1 and n3`, `n1, n2 and n3`.
pub(super) fn names(servers: ServerSet) -> String {
    let mut names: Vec<String> = servers.iter().map(|server| server.to_string()).collect();
    match (names.pop(), names.is_empty()) {
        (None, _) => "no server".to_owned(),
        (Some(only), true) => only,
        (Some(last), false) => format!("{} and {last}", names.join(", ")),
    }
}

/// Formats a server that may be missing.
pub(super) fn name(server: Option<ServerId>) -> String {
    server.map_or("no server".to_owned(), |server| server.to_string())
}

/// Formats an entry that may be missing.
pub(super) fn entry(entry: Option<&Entry>) -> String {
    match entry {
        None => "no entry".to_owned(),
        Some(Entry { term, payload: Payload::NoOp }) => format!("the no-op of term {term}"),
        Some(Entry { term, payload: Payload::Command(command) }) => {
            format!("command {} of term {term}", command.0)
        }
        Some(Entry { term, payload: Payload::Membership(membership) }) => {
            let voters = names(membership.configuration.voters());
            format!("the configuration with {voters} of term {term}")
        }
    }
}

/// Formats the entry of a log at an index, which can be missing or in a snapshot.
pub(super) fn entry_at(log: &Log, index: Index) -> String {
    let is_in_snapshot = index <= log.snapshot().last.index;
    if is_in_snapshot { "an entry in a snapshot".to_owned() } else { entry(log.get(index)) }
}

/// Returns the committed entry at an index.
pub(super) fn committed_entry(committed: &[Committed], index: Index) -> Option<&Entry> {
    committed.get(usize::try_from(index.0.checked_sub(1)?).ok()?).map(|known| &known.entry)
}

/// Returns whether a log begins with committed entries in a snapshot, or with none.
pub(super) fn snapshot_is_committed(log: &Log, committed: &[Committed]) -> bool {
    let Snapshot { last, membership } = log.snapshot();
    let committed = committed.get(..last.index.0 as usize);
    let Some((newest, _)) = committed.and_then(|known| known.split_last()) else {
        // Either there is no snapshot, or it ends after the committed entries.
        return last.index == Index::ZERO;
    };

    let changes = committed.into_iter().flatten().zip((1..).map(Index));
    let changes =
        changes.filter_map(|(known, index)| Some((index, known.entry.payload.membership()?)));
    newest.entry.term == last.term
        && changes.last() == membership.as_ref().map(|(index, change)| (*index, &**change))
}

/// Returns the length of the prefix of a log that is committed. All entries in a snapshot count if
/// the last one does.
pub fn committed_prefix(log: &Log, committed: &[Committed]) -> Index {
    let LogPosition { term, index: snapshot } = log.snapshot().last;
    let (in_snapshot, later) = committed.split_at((snapshot.0 as usize).min(committed.len()));
    let newest = in_snapshot.last().map_or(Term::ZERO, |known| known.entry.term);
    if in_snapshot.len() as u64 != snapshot.0 || newest != term {
        return Index::ZERO;
    }

    let pairs = log.after(snapshot, usize::MAX).zip(later);
    snapshot.plus(pairs.take_while(|(held, known)| **held == known.entry).count() as u64)
}

/// Returns the end of the later snapshot of two logs, from where they can be compared. Returns
/// `None` if the other log has a different entry there, or none.
fn comparable_after(one: &Log, other: &Log) -> Option<Index> {
    let [one_end, other_end] = [one, other].map(|log| log.snapshot().last);
    let last = if one_end.index > other_end.index { one_end } else { other_end };
    let agrees = |log: &Log| rules::has_entry(log, last);
    (agrees(one) && agrees(other)).then_some(last.index)
}

/// Returns the length of the common prefix of two logs. Entries in a snapshot count as equal if the
/// last one is.
pub(super) fn common_prefix(one: &Log, other: &Log) -> Index {
    let Some(snapshot) = comparable_after(one, other) else { return Index::ZERO };
    let pairs = one.after(snapshot, usize::MAX).zip(other.after(snapshot, usize::MAX));
    snapshot.plus(pairs.take_while(|(a, b)| a == b).count() as u64)
}

/// Returns whether two logs are equal up to an index. Both must be long enough. Entries that one of
/// them has in a snapshot count as equal.
pub(super) fn equal_up_to(one: &Log, other: &Log, index: Index) -> bool {
    if index > one.last_index() || index > other.last_index() {
        return false;
    }
    if [one, other].iter().any(|log| index < log.snapshot().last.index) {
        return true;
    }

    let Some(snapshot) = comparable_after(one, other) else { return false };
    let length = index.beyond(snapshot) as usize;
    one.after(snapshot, length).eq(other.after(snapshot, length))
}

/// Returns the last index at which two logs have entries of the same term, or zero.
pub(super) fn last_same_term(one: &Log, other: &Log) -> Index {
    let mut index = one.last_index().min(other.last_index());
    while index > Index::ZERO && one.term_at(index) != other.term_at(index) {
        index = index.previous();
    }
    index
}
