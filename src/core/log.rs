//! The replicated log: entries with the term in which a leader created them [Ongaro14 §3.5].
//!
//! Terms never decrease along a log, so a binary search finds the end of a term. The first entry
//! has index one. Index zero, with term zero, stands for the position before it and matches in
//! every log.
//!
//! A log can begin after a [`Snapshot`]. The entries before that are gone, but they were committed.
//! So every later leader has them, and the consistency check can skip them.

use crate::members::Membership;
use crate::parts::LogParts;
use crate::types::{Index, LogPosition, Term};
use alloc::borrow::Cow;
use alloc::boxed::Box;
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};

/// The content of an entry.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Payload<C> {
    /// No command. A new leader appends such an entry to commit the entries of earlier leaders
    /// [Ongaro14 §6.4].
    NoOp,
    /// A command for the state machine.
    Command(C),
    /// The members of the cluster from this entry on [Ongaro14 §4.1].
    Membership(Box<Membership>),
}

impl<C> Payload<C> {
    /// Returns the membership, if this is one.
    pub fn membership(&self) -> Option<&Membership> {
        if let Payload::Membership(membership) = self { Some(membership) } else { None }
    }
}

/// One entry of a log.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Entry<C> {
    /// The term of the leader that created the entry.
    pub term: Term,
    /// Its content.
    pub payload: Payload<C>,
}

/// The metadata of a snapshot, which is all that the protocol knows of it [Ongaro14 §5.1]. Its data
/// belongs to the caller.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
pub struct Snapshot {
    /// The last entry in the snapshot. Zero stands for no snapshot.
    pub last: LogPosition,
    /// The last membership up to there, with its index, if there is one.
    pub membership: Option<(Index, Box<Membership>)>,
}

impl Snapshot {
    /// Returns the index of the last membership, or zero.
    fn membership_index(&self) -> Index {
        self.membership.as_ref().map_or(Index::ZERO, |(index, _)| *index)
    }
}

/// The number of entries in one part of a log. A server needs less than 0.1 ms to split a part.
const PART: usize = 1024;

/// A log: a sequence of entries at the indices 1, 2, 3, ..., of which a snapshot can replace the
/// first ones.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Log<C> {
    snapshot: Snapshot,
    /// The entries after the snapshot.
    entries: LogParts<Entry<C>, PART>,
    /// The index of the last entry with a [`Membership`], or zero.
    last_membership: Index,
}

impl<C> Default for Log<C> {
    fn default() -> Log<C> {
        Log::from(Snapshot::default())
    }
}

impl<C> From<Snapshot> for Log<C> {
    /// Returns the log that ends with the snapshot.
    fn from(snapshot: Snapshot) -> Log<C> {
        let last_membership = snapshot.membership_index();
        let entries = LogParts::starting_at(snapshot.last.index.0);
        Log { snapshot, entries, last_membership }
    }
}

impl<C> FromIterator<Entry<C>> for Log<C> {
    fn from_iter<I: IntoIterator<Item = Entry<C>>>(entries: I) -> Log<C> {
        let mut log = Log::default();
        entries.into_iter().for_each(|entry| log.push(entry));
        log
    }
}

impl<C> Log<C> {
    /// Returns the snapshot with which the log begins.
    pub const fn snapshot(&self) -> &Snapshot {
        &self.snapshot
    }

    /// Returns the entries after the snapshot with their indices.
    pub fn indexed_entries(&self) -> impl DoubleEndedIterator<Item = (Index, &Entry<C>)> {
        let numbered = (0..self.entries.len()).filter_map(|at| Some((at, self.entries.get(at)?)));
        numbered.map(|(offset, entry)| (self.index_after(offset).next(), entry))
    }

    /// Returns the index of the last entry, or zero.
    pub fn last_index(&self) -> Index {
        self.index_after(self.entries.len())
    }

    /// Returns the term and index of the last entry, as elections compare them.
    pub fn last_position(&self) -> LogPosition {
        let term = self.entries.last().map_or(self.snapshot.last.term, |entry| entry.term);
        LogPosition { term, index: self.last_index() }
    }

    /// Returns the entry at an index, unless it is in the snapshot.
    pub fn get(&self, index: Index) -> Option<&Entry<C>> {
        self.entries.get(self.count_to(index).checked_sub(1)?)
    }

    /// Returns the term of the entry at an index. The term at index zero is zero. Of the entries in
    /// the snapshot, only the last one has a known term.
    pub fn term_at(&self, index: Index) -> Option<Term> {
        let LogPosition { term, index: end } = self.snapshot.last;
        if index == end { Some(term) } else { self.get(index).map(|entry| entry.term) }
    }

    /// Returns whether the log holds an entry of this term at this index: the consistency check of
    /// AppendEntries [Ongaro14 §3.5]. It holds for every entry in the snapshot that a leader names.
    pub fn matches(&self, index: Index, term: Term) -> bool {
        index < self.snapshot.last.index || self.term_at(index) == Some(term)
    }

    /// Returns the entries after `index` and after the snapshot, at most `count` of them.
    pub fn after(&self, index: Index, count: usize) -> impl DoubleEndedIterator<Item = &Entry<C>> {
        let start = self.count_to(index);
        self.entries.range(start, start.saturating_add(count))
    }

    /// Returns the last entry at or before `index` with a term of at most `term`. A log that has
    /// `term` at `index` matches this one at most up to there [Ongaro14 §3.5]. Returns zero if that
    /// entry lies before the end of the snapshot.
    pub fn last_at_most(&self, index: Index, term: Term) -> LogPosition {
        let end = self.snapshot.last;
        if index < end.index || term < end.term {
            return LogPosition::default();
        }
        let (mut held, mut above) = (0, self.count_to(index).min(self.entries.len()));
        while held < above {
            let middle = held.midpoint(above);
            match self.entries.get(middle) {
                Some(entry) if entry.term <= term => held = middle.saturating_add(1),
                _ => above = middle,
            }
        }
        let last = self.index_after(held);
        LogPosition { term: self.term_at(last).unwrap_or_default(), index: last }
    }

    /// Returns the index of the last entry with a membership, or zero.
    pub const fn last_membership_index(&self) -> Index {
        self.last_membership
    }

    /// Returns the last membership in the log, committed or not.
    pub fn last_membership(&self) -> Option<&Membership> {
        match self.get(self.last_membership) {
            Some(entry) => entry.payload.membership(),
            None => self.snapshot.membership.as_ref().map(|(_, membership)| &**membership),
        }
    }

    /// Returns the known memberships in the log with their indices: those of its entries, after the
    /// last one in the snapshot.
    pub fn memberships(&self) -> impl DoubleEndedIterator<Item = (Index, &Membership)> {
        let first =
            self.snapshot.membership.iter().map(|(index, membership)| (*index, &**membership));
        let entries = self.indexed_entries();
        let later = entries.filter_map(|(index, entry)| Some((index, entry.payload.membership()?)));
        first.chain(later)
    }

    /// Returns the membership in force at an index, with its own index. The index must not lie
    /// before the end of the snapshot.
    pub fn membership_at(&self, index: Index) -> Option<(Index, &Membership)> {
        if self.last_membership <= index {
            return Some((self.last_membership, self.last_membership()?));
        }
        self.memberships().rev().find(|(held, _)| *held <= index)
    }

    /// Appends an entry.
    pub fn push(&mut self, entry: Entry<C>) {
        let has_membership = entry.payload.membership().is_some();
        self.entries.push(entry);
        if has_membership {
            self.last_membership = self.last_index();
        }
    }

    /// Removes every entry after `index`. Those in the snapshot stay.
    pub fn truncate_after(&mut self, index: Index) {
        self.entries.truncate(self.count_to(index));
        if self.last_membership > index {
            let last = self.memberships().next_back();
            self.last_membership = last.map_or(Index::ZERO, |(index, _)| index);
        }
    }

    /// Replaces the entries up to `index` by a snapshot that ends there, and returns them in parts.
    /// Changes nothing if the log does not have the entry at `index`, or only in a snapshot.
    pub fn compact(&mut self, index: Index) -> Vec<Vec<Entry<C>>> {
        let snapshot = self.snapshot_at(index).filter(|_| index > self.snapshot.last.index);
        snapshot.map(|snapshot| self.begin_with(snapshot)).unwrap_or_default()
    }

    /// Returns the metadata of a snapshot that ends at `index`: the term of that entry, and the
    /// last membership up to there [Ongaro14 §5.1]. Returns `None` if the index lies after the log,
    /// or before the end of its snapshot.
    pub fn snapshot_at(&self, index: Index) -> Option<Snapshot> {
        let term = self.term_at(index)?;
        let membership = self
            .membership_at(index)
            .map(|(held, membership)| (held, Box::new(membership.clone())));
        Some(Snapshot { last: LogPosition { term, index }, membership })
    }

    /// Replaces the entries up to the end of a snapshot by it, and returns them in parts. Later
    /// entries stay.
    pub fn begin_with(&mut self, snapshot: Snapshot) -> Vec<Vec<Entry<C>>> {
        let replaced = self.entries.remove_first(self.count_to(snapshot.last.index));
        if self.last_membership <= snapshot.last.index {
            self.last_membership = snapshot.membership_index();
        }
        self.snapshot = snapshot;
        replaced
    }

    /// Returns the entries after the snapshot, in parts.
    pub fn into_parts(self) -> Vec<Vec<Entry<C>>> {
        self.entries.into_parts()
    }

    /// Returns the number of entries after the snapshot up to and including `index`.
    fn count_to(&self, index: Index) -> usize {
        usize::try_from(index.beyond(self.snapshot.last.index)).unwrap_or(usize::MAX)
    }

    /// Returns the index of the last of the first `count` entries after the snapshot.
    fn index_after(&self, count: usize) -> Index {
        self.snapshot.last.index.plus(u64::try_from(count).unwrap_or(u64::MAX))
    }

    /// Returns whether the terms never decrease, none is zero, and none exceeds `newest`, the
    /// current term of the server.
    pub fn is_well_formed(&self, newest: Term) -> bool {
        let end = self.snapshot.last;
        end.is_well_formed()
            && end.term <= newest
            && terms_are_ordered(end.term.max(Term(1)), self.after(end.index, usize::MAX), newest)
    }
}

impl<C: Clone> Log<C> {
    /// Returns the entries after the snapshot. Without one, the first entry has index 1. This
    /// copies the entries of a long log. [`Log::after`] does not.
    pub fn entries(&self) -> Cow<'_, [Entry<C>]> {
        let copy = || Cow::Owned(self.after(Index::ZERO, usize::MAX).cloned().collect());
        self.entries.as_slice().map_or_else(copy, Cow::Borrowed)
    }

    /// Removes every entry after `keep` and appends `entries`.
    pub fn replace_after(&mut self, keep: Index, entries: &[Entry<C>]) {
        self.truncate_after(keep);
        entries.iter().for_each(|entry| self.push(entry.clone()));
    }
}

/// Returns whether the terms of `entries` never decrease and lie between `oldest` and `newest`.
pub(crate) fn terms_are_ordered<'a, C: 'a>(
    oldest: Term,
    entries: impl IntoIterator<Item = &'a Entry<C>>,
    newest: Term,
) -> bool {
    let mut previous = oldest;
    entries.into_iter().all(|entry| {
        let ordered = previous <= entry.term && entry.term <= newest;
        previous = entry.term;
        ordered
    })
}
