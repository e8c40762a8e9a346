//! Configurations: the one in force at an entry, and whether two of them are near.
//!
//! The core compares the sets of voters of two configurations. The abstract protocol asks what the
//! safety argument needs: do any two majorities share a server? So a bug in the core's comparison
//! cannot hide here.

use super::{Abstract, logs};
use crate::rules;
use quorate_core::{Configuration, Entry, Index, ServerSet, Term};

impl<C> Abstract<C> {
    /// Returns the configuration in force at an index of a log: that of the last membership up to
    /// this index, or the initial one.
    pub fn configuration_at(&self, log: &[Entry<C>], index: Index) -> Configuration {
        let log = logs::prefix(log, index).unwrap_or(log);
        let last = log.iter().rev().find_map(|entry| entry.payload.membership());
        last.map_or(self.founders, |membership| membership.configuration)
    }

    /// Returns the configuration in force at the end of a log.
    pub fn last_configuration(&self, log: &[Entry<C>]) -> Configuration {
        self.configuration_at(log, logs::last_index(log))
    }

    /// Returns the configuration with which the leader of a term begins: the one in force before
    /// the first entry of its own term.
    pub(super) fn first_configuration(&self, term: Term, log: &[Entry<C>]) -> Configuration {
        let before = log.iter().take_while(|entry| entry.term < term).count();
        self.configuration_at(log, Index(before as u64))
    }
}

/// Returns whether two configurations are *near*: every majority of one shares a server with every
/// majority of the other.
pub fn is_near(a: &Configuration, b: &Configuration) -> bool {
    if a == b {
        return true;
    }
    let others = rules::all_voters(b);
    // If two majorities are disjoint, the servers outside of the first one contain the second.
    let leaves_a_majority = |agree: &ServerSet| {
        let rest = others.iter().filter(|server| !agree.contains(*server)).collect();
        rules::is_quorum(a, *agree) && rules::is_quorum(b, rest)
    };
    !rules::all_voters(a).subsets().iter().any(leaves_a_majority)
}
