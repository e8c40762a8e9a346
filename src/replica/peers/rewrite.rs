//! The only functions outside the core that make messages of the protocol.
//!
//! The core is safe if each delivered message states a true fact. `cargo prove-core` executes this
//! file, and proves that each result is true if the argument is. So the file keeps to the subset of
//! Rust that the proof accepts, and imports only from the core.

use quorate_core::{Entry, Envelope, Index, LogPosition, Message};

/// Splits AppendEntries into two with half of the entries each. Together they state the same
/// entries, and neither has a commit index beyond its last entry.
pub(crate) fn halves<C: Clone>(whole: &Envelope<C>) -> Option<(Envelope<C>, Envelope<C>)> {
    let Message::AppendEntries { previous, entries, commit_index, round } = &whole.message else {
        return None;
    };
    let (first, second) = entries.split_at(entries.len() / 2);
    let last = first.last()?;
    let count = u64::try_from(first.len()).ok()?;
    let middle = LogPosition { term: last.term, index: previous.index.plus(count) };
    let part = |previous: LogPosition, entries: &[Entry<C>], commit_index: Index| {
        let (entries, round) = (entries.to_vec(), *round);
        let message = Message::AppendEntries { previous, entries, commit_index, round };
        Envelope { from: whole.from, to: whole.to, term: whole.term, message }
    };
    let committed = (*commit_index).min(middle.index);
    Some((part(*previous, first, committed), part(middle, second, *commit_index)))
}

/// Returns a heartbeat that states only the term and the read round of an AppendEntries. It begins
/// at index 0, where every log matches.
pub(crate) fn bare_heartbeat<C>(whole: &Envelope<C>) -> Option<Envelope<C>> {
    let Message::AppendEntries { round, .. } = whole.message else { return None };
    let (previous, commit_index) = (LogPosition::default(), Index::ZERO);
    let message = Message::AppendEntries { previous, entries: Vec::new(), commit_index, round };
    Some(Envelope { from: whole.from, to: whole.to, term: whole.term, message })
}

/// Returns the part of an AppendEntries before its first entry, for a follower without room for them.
pub(crate) fn without_entries<C>(whole: &Envelope<C>) -> Option<Envelope<C>> {
    let Message::AppendEntries { previous, commit_index, round, .. } = whole.message else {
        return None;
    };
    let (entries, commit_index) = (Vec::new(), commit_index.min(previous.index));
    let message = Message::AppendEntries { previous, entries, commit_index, round };
    Some(Envelope { from: whole.from, to: whole.to, term: whole.term, message })
}
