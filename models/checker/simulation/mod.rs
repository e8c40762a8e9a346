//! Random runs of clusters that are too large for exhaustive checks.
//!
//! A simulation consists of *episodes*. Each episode creates a cluster with random parameters and
//! performs random actions, including faults. At the end, the faults stop and the cluster must
//! recover. The replies to clients must be linearizable.
//!
//! An episode depends only on the seed and on its number. It can be repeated alone, and any number
//! of threads finds the same failure: that of the first failing episode.
//!
//! # Reading order
//! `plan` (the parameters), `choose` (the next action), `episode` (the checks), `summary`, `run`
//! (the threads), [`mod@minimise`] (shorter failures).

mod choose;
mod episode;
pub mod minimise;
mod plan;
mod run;
mod summary;

pub use crate::deprecated::simulation::*;
pub use episode::run_episode;
pub use plan::{Checks, Faults, Plan};
pub use run::{SimulationResult, simulate, simulate_episodes};
pub use summary::Summary;

use core::fmt;
use quorate_cluster::{Action, Setup};
use quorate_specification::{ASSERTIONS, FORMULAS, LINEARIZABILITY, Violation, script};

/// A violation in a simulation.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Failure {
    /// The number of the episode.
    pub episode: u64,
    /// The violation.
    pub violation: Violation,
    /// The setup of the episode.
    pub setup: Setup,
    /// Every action of the episode up to the violation.
    pub actions: Vec<Action>,
}

impl Failure {
    /// Returns a scenario that replays the episode. It expects the violation, if replaying can show
    /// it.
    pub fn script(&self) -> String {
        // A replay does not evaluate these.
        let not_replayed = [ASSERTIONS, LINEARIZABILITY, FORMULAS];
        let property = self.violation.property;
        let expected = (!not_replayed.contains(&property)).then_some(property);
        script(&self.setup, &self.actions, expected)
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Violation { property, why } = &self.violation;
        write!(f, "episode {}: {property}: {why}\n{}", self.episode, self.script())
    }
}

impl core::error::Error for Failure {}
