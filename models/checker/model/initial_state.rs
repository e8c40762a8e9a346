//! The state in which a search begins: a new cluster, or the end of a scenario.
//!
//! **The faults of a scenario last.** No message crosses one of its cuts, and a server that is down
//! takes no step. A search from there never assumes symmetry, because the scenario tells the servers
//! apart. Its other reductions are tested against each step, wherever the search begins.

use crate::Bounds;
use quorate_cluster::{Action, Cluster, Envelope, NetworkKind, Setup, with_duplicates};
use quorate_core::ServerSet;
use quorate_specification::custom::Properties;
use quorate_specification::{continued, script_with};

/// The comment above the actions that a search adds to a scenario.
pub const ADDED_BY_SEARCH: &str = "The search has added the rest.";

/// The state in which a search begins.
#[derive(Clone, Debug)]
pub struct InitialState {
    /// The setup of the search. Its network may be of another kind than the scenario's.
    pub(crate) setup: Setup,
    pub(crate) cluster: Cluster,
    /// The servers that take no step.
    pub(crate) down: ServerSet,
    /// The scenario that leads here, and the kind of its network.
    scenario: Option<(String, NetworkKind)>,
}

impl InitialState {
    /// Returns a cluster that has never run.
    pub(crate) fn of_new_cluster(bounds: &Bounds) -> InitialState {
        let setup = bounds.setup();
        InitialState {
            setup,
            cluster: Cluster::new(&setup),
            down: ServerSet::EMPTY,
            scenario: None,
        }
    }

    /// Returns the `end` of a scenario with this text and setup, for a search within bounds from
    /// [`Bounds::after`]. These must leave no action [due](Cluster::due_action) there.
    pub fn after_scenario(
        text: String,
        setup: Setup,
        end: &Cluster,
        down: ServerSet,
        bounds: &Bounds,
    ) -> InitialState {
        let mut cluster = end.clone();
        let network = &mut cluster.network;
        network.kind = bounds.network;
        network.in_flight.values_mut().for_each(|copies| *copies = 1);
        for from in setup.ids() {
            network.cuts.extend(down.iter().map(|to| (from, to)));
        }

        let scenario = Some((text, setup.network));
        InitialState { setup: Setup { network: bounds.network, ..setup }, cluster, down, scenario }
    }

    /// Returns whether it is the end of a scenario.
    pub(crate) const fn is_given(&self) -> bool {
        self.scenario.is_some()
    }

    /// Returns whether a message can ever arrive. An edited core may send one to a server that the
    /// model lacks.
    pub(crate) fn can_arrive(&self, envelope: &Envelope) -> bool {
        self.cluster.server(envelope.to).is_some() && !self.cluster.network.is_cut(envelope)
    }

    /// Returns a scenario that performs these actions from this state. That of a new cluster also
    /// expects the violation at their end.
    pub(crate) fn script(&self, actions: &[Action], violated: &str, custom: &Properties) -> String {
        let Some((text, network)) = &self.scenario else {
            return script_with(&self.setup, actions, violated, custom);
        };
        if self.setup.network == NetworkKind::Facts && *network != NetworkKind::Facts {
            return continued(text, ADDED_BY_SEARCH, &with_duplicates(actions));
        }
        continued(text, ADDED_BY_SEARCH, actions)
    }
}

impl Bounds {
    /// Returns these bounds with the size and the parameters of a scenario. Its network replaces
    /// theirs too, unless it is a faulty one, which no model has.
    #[doc(hidden)]
    #[must_use]
    pub fn with_setting(&self, setup: &Setup) -> Bounds {
        let mut bounds = Bounds {
            servers: setup.servers,
            learners: setup.learners,
            batch: setup.parameters.batch as u64,
            window: setup.parameters.window as u64,
            commit_notice: setup.parameters.commit_notice,
            pre_vote: setup.parameters.pre_vote,
            ..*self
        };

        // All voters can be written as their number, or as 0.
        if bounds.setup().voters != setup.voters {
            bounds.voters = setup.voters;
        }
        if setup.network != NetworkKind::Faulty {
            bounds.network = setup.network;
        }
        if setup.network == NetworkKind::Facts {
            bounds.duplicates = 0;
        }
        bounds
    }

    /// Returns the bounds that allow as many further terms and entries after a cluster as these
    /// allow in a new one.
    #[doc(hidden)]
    #[must_use]
    pub fn after(&self, cluster: &Cluster) -> Bounds {
        let states = || cluster.servers.iter().map(|server| &server.state);
        let term = states().map(|state| state.current_term.0).max().unwrap_or(0);
        let length = states().map(|state| state.log.last_index().0).max().unwrap_or(0);
        Bounds {
            max_term: self.max_term.saturating_add(term),
            max_log: self.max_log.saturating_add(length),
            ..*self
        }
    }
}
