//! The membership changes that a check or simulation tries.

use quorate_core::{Configuration, ServerId, ServerSet};

/// The membership changes that operators request from a leader.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Changes {
    /// All that add or remove one voter.
    OneVoter,
    /// All joint configurations, with any new voters.
    Joint,
    /// All that add or remove one voter or learner, and all that replace a voter.
    Operators,
}

impl Changes {
    /// All sets of configurations.
    pub const ALL: [Changes; 3] = [Changes::OneVoter, Changes::Joint, Changes::Operators];

    /// Returns the configurations that can follow `current` in a cluster of these servers.
    pub fn after(self, current: &Configuration, servers: &[ServerId]) -> Vec<Configuration> {
        let current = current.settled();
        let voters = current.voters();

        let toggle_voter = |server: ServerId| match voters.contains(server) {
            true => current.without(server),
            false => current.with_voter(server),
        };
        let toggle_learner = |server: ServerId| match current.learners().contains(server) {
            true => current.without(server),
            false => current.with_learner(server),
        };
        let replace = |old: ServerId, new: ServerId| {
            current.joint(voters.iter().filter(|voter| *voter != old).chain([new]).collect())
        };

        let all = || servers.iter().copied();
        let non_voters = || all().filter(|server| !voters.contains(*server));
        let next: Vec<_> = match self {
            Changes::OneVoter => all().map(toggle_voter).collect(),
            Changes::Joint => {
                let subsets = all().collect::<ServerSet>().subsets();
                subsets.into_iter().map(|next| current.joint(next)).collect()
            }
            Changes::Operators => {
                let pairs = voters.iter().flat_map(|old| non_voters().map(move |new| (old, new)));
                let replaced = pairs.map(|(old, new)| replace(old, new));
                let toggled = all().map(toggle_voter).chain(non_voters().map(toggle_learner));
                toggled.chain(replaced).collect()
            }
        };

        // Invalid configurations are errors, which `flatten` drops. A joint configuration with the
        // same voters on both sides would change nothing.
        let is_change = |next: &Configuration| *next != current && next.voters() != next.outgoing();
        next.into_iter().flatten().filter(is_change).collect()
    }
}
