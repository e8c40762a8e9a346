//! Recognises the parts of an AppendEntries that was too large to be sent whole.
//!
//! The transport halves such a message until its parts fit. The sender records the step that sent
//! the whole message, and the receiver records the parts. Each part has consecutive entries of the
//! whole. All but the last have no commit index beyond their last entry. A follower without memory
//! for entries, or with a slow disk, takes a part that has none.

use crate::input::without_commands;
use quorate_cluster::Envelope;
use quorate_core::{Index, LogPosition, Message, Round};

/// Returns a received message with its commands, if it is a proper part of a sent one.
pub(crate) fn part_of(whole: &Envelope, received: &quorate_core::Envelope<()>) -> Option<Envelope> {
    let Envelope { from, to, term, ref message } = *whole;
    let Message::AppendEntries { previous, entries, commit_index, round } = message else {
        return None;
    };
    let Message::AppendEntries { previous: wanted, entries: some, .. } = &received.message else {
        return None;
    };
    if (from, to, term) != (received.from, received.to, received.term)
        || some.len() >= entries.len()
    {
        return None;
    }
    let start = usize::try_from(wanted.index.0.checked_sub(previous.index.0)?).ok()?;
    let (before, rest) = entries.split_at_checked(start)?;
    let (part, after) = rest.split_at_checked(some.len())?;
    let last = wanted.index.plus(part.len() as u64);
    let message = Message::AppendEntries {
        previous: before
            .last()
            .map_or(*previous, |entry| LogPosition { term: entry.term, index: wanted.index }),
        entries: part.to_vec(),
        commit_index: if after.is_empty() { *commit_index } else { last.min(*commit_index) },
        round: *round,
    };
    let part = Envelope { from, to, term, message };
    (without_commands(&part) == *received).then_some(part)
}

/// Returns the read round of a heartbeat at index 0, which states nothing else.
pub(crate) fn bare_round(message: &Message<()>) -> Option<Round> {
    let Message::AppendEntries { previous, entries, commit_index, round } = message else {
        return None;
    };
    let is_bare =
        *previous == LogPosition::default() && entries.is_empty() && *commit_index == Index::ZERO;
    is_bare.then_some(*round)
}

/// Returns whether a received message is the heartbeat at index 0 that a sent one implies.
pub(crate) fn is_bare_heartbeat_of(
    whole: &Envelope,
    received: &quorate_core::Envelope<()>,
) -> bool {
    let Message::AppendEntries { round, .. } = whole.message else { return false };
    (whole.from, whole.to, whole.term) == (received.from, received.to, received.term)
        && bare_round(&received.message) == Some(round)
}
