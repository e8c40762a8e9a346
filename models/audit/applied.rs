//! Checks that no committed entry changes, without replaying the servers together.
//!
//! An applied entry is committed, and durable at its server. So both rules below hold across
//! restarts and gaps, and in whichever order the states of different servers are shown:
//!
//! - The log of a server keeps the last entry that this server has applied.
//! - The terms of all applied entries never decrease with their index, and an index has one term.
//!
//! A leader creates one entry for each index, so a term and an index identify an entry.

use quorate_cluster::State;
use quorate_core::{Index, Log, LogPosition, ServerId, Term};
use quorate_specification::Violation;
use quorate_specification::properties::{AppliedKept, Property, StateMachineSafety};
use std::collections::BTreeMap;
use std::ops::Bound;

/// What the servers have applied. Its size depends on the number of terms, not of entries.
#[derive(Debug, Default)]
pub(crate) struct AppliedEntries {
    /// The last entry that each server has applied, in any of its runs.
    last: BTreeMap<ServerId, LogPosition>,
    terms: BTreeMap<Term, Span>,
}

/// The first and the last applied entry of a term.
#[derive(Clone, Copy, Debug)]
struct Span {
    first: Applied,
    last: Applied,
}

/// An entry, and a server that has applied it.
#[derive(Clone, Copy, Debug)]
struct Applied {
    entry: LogPosition,
    server: ServerId,
}

impl AppliedEntries {
    /// Checks a state, which follows all earlier states of its server.
    ///
    /// # Errors
    /// If a committed entry has changed.
    pub(crate) fn check(&mut self, state: &State) -> Result<(), Violation> {
        let State { id, log, last_applied, .. } = state;
        let known = self.last.get(id).copied().unwrap_or_default();
        if !has_entry(log, known) {
            let end = log.last_position();
            let why = format!("{id} has applied {known}, but its log lacks it, and ends at {end}");
            return Err(Violation { property: AppliedKept::NAME, why });
        }

        // Of the entries in a snapshot, only the last one has a known term.
        let first = known.index.next().max(log.snapshot().last.index);
        for index in (first.0..=last_applied.0).map(Index) {
            let Some(term) = log.term_at(index) else { break };
            let entry = LogPosition { term, index };
            self.add(Applied { entry, server: *id })?;
            self.last.insert(*id, entry);
        }
        Ok(())
    }

    fn add(&mut self, applied: Applied) -> Result<(), Violation> {
        let LogPosition { term, index } = applied.entry;
        if let Some((_, earlier)) = self.terms.range(..term).next_back()
            && earlier.last.entry.index >= index
        {
            return Err(conflict(earlier.last, applied));
        }
        if let Some((_, later)) = self.terms.range((Bound::Excluded(term), Bound::Unbounded)).next()
            && later.first.entry.index <= index
        {
            return Err(conflict(applied, later.first));
        }

        let span = self.terms.entry(term).or_insert(Span { first: applied, last: applied });
        if index < span.first.entry.index {
            span.first = applied;
        }
        if index > span.last.entry.index {
            span.last = applied;
        }
        Ok(())
    }
}

/// Returns whether a log has an entry, or a snapshot that can have it.
pub(crate) fn has_entry<C>(log: &Log<C>, entry: LogPosition) -> bool {
    let snapshot = log.snapshot().last;
    if entry.index < snapshot.index {
        return entry.term <= snapshot.term;
    }
    log.term_at(entry.index) == Some(entry.term)
}

/// Describes two entries that cannot be in the same log.
fn conflict(older: Applied, newer: Applied) -> Violation {
    let why = format!(
        "{} has applied {}, and {} has applied {}, whose term is later although its index is not",
        older.server, older.entry, newer.server, newer.entry
    );
    Violation { property: StateMachineSafety::NAME, why }
}
