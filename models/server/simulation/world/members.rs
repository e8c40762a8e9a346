//! Tracks the configurations that may be in force, as seen by an observer of all servers.
//!
//! A server that is behind knows an old configuration. No leader can use it, because every leader
//! has all committed entries. So only the last committed configuration and later ones count.

use quorate_core::{Configuration, Index, ServerId};
use quorate_runtime::ClusterStatus;
use quorate_specification::rules;
use std::collections::BTreeMap;

/// The last committed configuration, and the one that each server knows.
#[derive(Debug)]
pub(crate) struct Members {
    committed: (Index, Configuration),
    known: BTreeMap<ServerId, (Index, Configuration)>,
}

impl Members {
    /// Begins with the initial configuration.
    pub(crate) fn new(founders: Configuration) -> Members {
        Members { committed: (Index::ZERO, founders), known: BTreeMap::new() }
    }

    /// Notes the configuration that a server knows. The server keeps it while it is down.
    pub(crate) fn note(&mut self, server: ServerId, cluster: &ClusterStatus) {
        let known = (cluster.index, cluster.membership.configuration);
        self.known.insert(server, known);
        if cluster.is_committed && cluster.index > self.committed.0 {
            self.committed = known;
        }
    }

    /// Forgets a server whose disk is gone.
    pub(crate) fn forget(&mut self, server: ServerId) {
        self.known.remove(&server);
    }

    fn in_force(&self) -> impl Iterator<Item = &Configuration> {
        let later = self.known.values().filter(|(index, _)| *index > self.committed.0);
        later.chain([&self.committed]).map(|(_, configuration)| configuration)
    }

    /// Returns whether the servers for which `works` holds form a quorum, whichever configuration
    /// is in force.
    pub(crate) fn can_decide(&self, works: impl Fn(ServerId) -> bool) -> bool {
        self.in_force().all(|configuration| rules::has_majority(configuration, &works))
    }

    /// Returns whether a server votes in a configuration that may be in force.
    pub(crate) fn have_voter(&self, server: ServerId) -> bool {
        self.in_force().any(|configuration| rules::all_voters(configuration).contains(server))
    }

    /// Returns whether a server is a member in every configuration that may be in force.
    pub(crate) fn include(&self, server: ServerId) -> bool {
        self.in_force().all(|configuration| rules::has_member(configuration, server))
    }
}

#[cfg(test)]
mod tests {
    use super::Members;
    use quorate_core::{Configuration, Index, ServerId, ServerSet};
    use quorate_runtime::ClusterStatus;

    fn n(number: u32) -> ServerId {
        ServerId::new(number).expect("not zero")
    }

    fn of(servers: [u32; 3]) -> Configuration {
        Configuration::new(servers.map(n).into_iter().collect()).expect("three servers")
    }

    fn known(index: u64, configuration: Configuration, is_committed: bool) -> ClusterStatus {
        let membership = configuration.into();
        let leaving = ServerSet::EMPTY;
        ClusterStatus { membership, index: Index(index), is_committed, leaving }
    }

    #[test]
    fn every_configuration_since_the_last_committed_one_counts() {
        let mut members = Members::new(of([1, 2, 3]));
        let can_decide = |members: &Members, servers: [u32; 2]| {
            members.can_decide(|server| servers.map(n).contains(&server))
        };
        assert!(can_decide(&members, [1, 2]) && !can_decide(&members, [2, 4]));
        members.note(n(2), &known(7, of([2, 3, 4]), false));
        assert!(can_decide(&members, [2, 3]));
        assert!(!can_decide(&members, [1, 2]) && !can_decide(&members, [2, 4]));
        // Another leader can replace the entry until it is committed.
        members.note(n(2), &known(0, of([1, 2, 3]), true));
        assert!(can_decide(&members, [1, 2]));
        members.note(n(3), &known(9, of([2, 3, 4]), true));
        assert!(can_decide(&members, [2, 4]) && !members.include(n(1)));
        // A server that is behind changes nothing.
        members.note(n(1), &known(0, of([1, 2, 3]), true));
        assert!(can_decide(&members, [2, 4]) && !members.include(n(1)));
    }
}
