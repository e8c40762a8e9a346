//! Restricts a search to the states that resemble some given ones.
//!
//! After a suspicion, the product search knows the few groups that lead to it. An exact search that
//! stays within them finds a run far sooner. It leaves out runs, so **a guided search can only refute.**

use super::ids::{GhostId, ServerPartId};
use super::part_tables::PartTables;
use crate::hashing::hash64;
use quorate_cluster::{Clients, History};
use rustc_hash::FxHashSet;

/// The outlines of the allowed states. They contain no ids, so they suit any model.
#[derive(Clone, Debug, Default)]
pub(crate) struct Guide(FxHashSet<u64>);

impl Guide {
    /// Allows all states with the outline of these parts. Each disk is given by its
    /// [hash](crate::hashing::hash_of_disk).
    pub(crate) fn allow(&mut self, disks: &[u64], history: &History, clients: &Clients) {
        self.0.insert(outline(disks.iter().copied(), history, clients));
    }

    /// Returns whether a state with these parts is allowed.
    pub(super) fn allows(
        &self,
        parts: &PartTables,
        servers: &[ServerPartId],
        ghost: GhostId,
    ) -> bool {
        let disks = servers.iter().map(|server| parts.server(*server).disk_hash);
        let ghost = parts.ghost(ghost);
        self.0.contains(&outline(disks, &ghost.history, &ghost.clients))
    }
}

/// Returns a hash of the disks, and of the numbers of leaders, committed entries and requests.
fn outline(disks: impl Iterator<Item = u64>, history: &History, clients: &Clients) -> u64 {
    let counts = (history.leaders.len(), history.committed.len(), clients.issued);
    disks.fold(hash64(&counts), u64::wrapping_add)
}
