//! Records what the leader of each term has appended, and its newest read round.
//!
//! The messages of a leader outlive it. After its crash, no disk shows which entries it had sent. If a
//! key did not record them, the messages of two different pasts would meet in one group, and seem to
//! violate `LogMatching` or `NoRefusal`.

use crate::fast::ids::{RenamingId, ServerPartId};
use crate::fast::part_tables::PartTables;
use crate::fast::summary::place_of;
use quorate_cluster::{Entry, Permute};
use quorate_core::{Index, LogPosition, Round, Term};
use rustc_hash::FxHashMap;
use std::collections::BTreeMap;

/// What the leader of one term has done.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
struct Reign {
    round: Round,
    /// Its entries, each by the position before it.
    entries: BTreeMap<LogPosition, Entry>,
}

/// The reigns of all terms so far.
type Record = BTreeMap<Term, Reign>;

/// The id of a [`Record`]. The default is the empty one.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(super) struct ReignsId(u32);

/// All records that a search has met.
pub(super) struct Reigns<'a> {
    parts: &'a PartTables,
    records: Vec<Record>,
    ids: FxHashMap<Record, ReignsId>,
    /// The results of [`Reigns::after`] and [`Reigns::rename`].
    extended: FxHashMap<(ReignsId, ServerPartId), ReignsId>,
    renamed: FxHashMap<(ReignsId, RenamingId), ReignsId>,
}

impl<'a> Reigns<'a> {
    pub(super) fn new(parts: &'a PartTables) -> Reigns<'a> {
        Reigns {
            parts,
            records: vec![Record::new()],
            ids: FxHashMap::from_iter([(Record::new(), ReignsId::default())]),
            extended: FxHashMap::default(),
            renamed: FxHashMap::default(),
        }
    }

    /// Returns the record after a step that has turned the server `old` into `new`.
    #[inline(always)]
    pub(super) fn after(&mut self, id: ReignsId, old: ServerPartId, new: ServerPartId) -> ReignsId {
        if old == new || !self.parts.server(new).server.state.role.is_leader() {
            return id;
        }
        if let Some(known) = self.extended.get(&(id, new)) {
            return *known;
        }

        let extended = self.extend(id, new);
        self.extended.insert((id, new), extended);
        extended
    }

    /// Adds the entries and the round of a leader to a record.
    #[cold]
    fn extend(&mut self, id: ReignsId, server: ServerPartId) -> ReignsId {
        let state = &self.parts.server(server).server.state;
        let Some(leader) = state.role.leader() else { return id };

        let mut record = self.records[id.0 as usize].clone();
        let reign = record.entry(state.current_term).or_default();
        reign.round = reign.round.max(leader.round);
        for (index, entry) in state.log.indexed_entries() {
            if index >= leader.first_index {
                let index = Index(index.0 - 1);
                let term = state.log.term_at(index).unwrap_or_default();
                reign.entries.insert(LogPosition { term, index }, entry.clone());
            }
        }
        self.intern(record)
    }

    /// Returns a record after a renaming. Only the entries of memberships have names.
    pub(super) fn rename(&mut self, id: ReignsId, renaming: RenamingId) -> ReignsId {
        if let Some(known) = self.renamed.get(&(id, renaming)) {
            return *known;
        }

        let names = self.parts.symmetry.names(renaming);
        let mut record = self.records[id.0 as usize].clone();
        for entry in record.values_mut().flat_map(|reign| reign.entries.values_mut()) {
            *entry = entry.permute(&|server| names[place_of(server)]);
        }

        let renamed = self.intern(record);
        self.renamed.insert((id, renaming), renamed);
        renamed
    }

    /// Returns the sum of the read rounds of a record.
    pub(super) fn rounds(&self, id: ReignsId) -> u64 {
        self.records[id.0 as usize].values().map(|reign| reign.round.0).sum()
    }

    fn intern(&mut self, record: Record) -> ReignsId {
        *self.ids.entry(record).or_insert_with_key(|record| {
            self.records.push(record.clone());
            ReignsId(self.records.len() as u32 - 1)
        })
    }
}
