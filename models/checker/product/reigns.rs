//! Records what the leader of each term has appended, and its newest read round.
//!
//! The messages of a leader outlive it. After its crash, no disk shows which entries it had sent. If a
//! key did not record them, the messages of two different pasts would meet in one group, and seem to
//! violate `LogMatching` or `NoRefusal`.

use super::names::{Id, Names, Renaming, Table};
use quorate_cluster::{Entry, State};
use quorate_core::{Index, LogPosition, Round, Term};
use rustc_hash::FxHashMap;
use std::collections::BTreeMap;

/// For each term, the newest round of its leader, and its entries by the position before them.
type Record = BTreeMap<Term, (Round, BTreeMap<LogPosition, Entry>)>;

/// The id of the empty record.
pub(super) const NO_REIGN: Id = 0;

/// All records that a search has met.
pub(super) struct Reigns {
    records: Table<Record>,
    /// The results of [`Reigns::merge`].
    merged: FxHashMap<(Id, Id), Id>,
}

impl Reigns {
    pub(super) fn new(names: &Names) -> Reigns {
        let mut records = Table::new(names);
        records.id(names, &Record::new());
        Reigns { records, merged: FxHashMap::default() }
    }

    /// Returns the record of what one server shows.
    pub(super) fn shown_by(&mut self, names: &Names, state: &State) -> Id {
        let Some(leader) = state.role.leader() else { return NO_REIGN };

        let mut entries = BTreeMap::new();
        for (index, entry) in state.log.indexed_entries() {
            if index >= leader.first_index {
                let index = Index(index.0 - 1);
                let term = state.log.term_at(index).unwrap_or_default();
                entries.insert(LogPosition { term, index }, entry.clone());
            }
        }
        self.records.id(names, &Record::from([(state.current_term, (leader.round, entries))]))
    }

    /// Returns a record with all that two records have.
    pub(super) fn merge(&mut self, names: &Names, record: Id, shown: Id) -> Id {
        if shown == NO_REIGN {
            return record;
        }
        *self.merged.entry((record, shown)).or_insert_with(|| {
            let mut merged = self.records.get(record).clone();
            for (term, (round, entries)) in self.records.get(shown).clone() {
                let (known_round, known_entries) = merged.entry(term).or_default();
                *known_round = round.max(*known_round);
                known_entries.extend(entries);
            }
            self.records.id(names, &merged)
        })
    }

    pub(super) fn rename(&self, record: Id, renaming: Renaming) -> Id {
        self.records.rename(record, renaming)
    }

    /// Returns the number of entries in a record.
    pub(super) fn entries(&self, record: Id) -> u64 {
        self.records.get(record).values().map(|(_, entries)| entries.len() as u64).sum()
    }

    /// Returns the sum of its read rounds.
    pub(super) fn rounds(&self, record: Id) -> u64 {
        self.records.get(record).values().map(|(round, _)| round.0).sum()
    }
}
