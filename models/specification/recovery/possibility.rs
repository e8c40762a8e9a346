//! Checks a cluster for one possibility property, or for all.

use super::recoverability::{self, RECOVERABILITY};
use super::schedule::Schedule;
use super::steps::{CoreSteps, Steps};
use super::transfer::{self, TRANSFER_COMPLETES};
use crate::assertions::guarded;
use crate::transition::Violation;
use quorate_cluster::{Cluster, Setup};

/// A property that holds in a state if schedules without faults make progress from there.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Possibility {
    /// [`RECOVERABILITY`].
    Recovery,
    /// [`TRANSFER_COMPLETES`].
    Transfer,
    /// [`RECOVERABILITY`] with all servers up, for a variant that needs more than a majority.
    RecoveryWithAllUp,
}

impl Possibility {
    /// All possibility properties, each in its strongest form. If a state violates several, the first is reported.
    pub const ALL: &[Possibility] = &[Possibility::Recovery, Possibility::Transfer];

    /// Returns the name of the property.
    pub const fn name(self) -> &'static str {
        match self {
            Possibility::Recovery | Possibility::RecoveryWithAllUp => RECOVERABILITY,
            Possibility::Transfer => TRANSFER_COMPLETES,
        }
    }

    /// Returns the property with this name.
    pub fn named(name: &str) -> Option<Possibility> {
        Possibility::ALL.iter().copied().find(|possibility| possibility.name() == name)
    }

    /// Plays the schedules of this property from a state.
    ///
    /// # Errors
    /// Returns a violation if a schedule gets stuck, or if an assertion fails.
    pub fn check(self, setup: &Setup, cluster: &Cluster) -> Result<(), Violation> {
        on_core(self.name(), setup, cluster, |schedule| self.play(schedule))
    }

    pub(super) fn play<S: Steps>(self, schedule: &mut Schedule<'_, S>) -> Result<(), String> {
        match self {
            Possibility::Recovery => recoverability::check(schedule).map(drop),
            Possibility::RecoveryWithAllUp => recoverability::check_with_all_up(schedule).map(drop),
            Possibility::Transfer => transfer::check(schedule),
        }
    }
}

/// Checks [`RECOVERABILITY`] in a state. Returns the number of rounds that the cluster needs if all
/// servers run.
///
/// # Errors
/// Returns a violation if the cluster does not recover within the bound, or if an assertion fails.
pub fn recover(setup: &Setup, cluster: &Cluster) -> Result<u64, Violation> {
    on_core(RECOVERABILITY, setup, cluster, recoverability::check)
}

/// Plays schedules in which the core computes each step.
fn on_core<T>(
    property: &'static str,
    setup: &Setup,
    cluster: &Cluster,
    play: impl FnOnce(&mut Schedule<'_, CoreSteps>) -> Result<T, String>,
) -> Result<T, Violation> {
    let mut steps = CoreSteps::new(setup.parameters);
    let states = cluster.servers.iter().map(|server| &server.state);
    let result = guarded(|| play(&mut Schedule::begin(&mut steps, states)));
    result.unwrap_or_else(Err).map_err(|why| Violation { property, why })
}
