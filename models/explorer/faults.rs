//! The faults of servers that last throughout a search. Cuts last too, because no search heals one.

use quorate_cluster::{Action, Cluster};
use quorate_core::{Parameters, ServerSet};

/// The servers that stay down, and the disks that stay hung.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Faults {
    pub(crate) down: ServerSet,
    pub(crate) hung: ServerSet,
}

impl Faults {
    /// Returns whether an action can happen. A server that is down takes no step and receives
    /// nothing, but its earlier messages may arrive. A hung disk finishes no write.
    pub(crate) fn allow(&self, action: &Action) -> bool {
        let Some(server) = action.server() else { return true };
        if self.down.contains(server) {
            return false;
        }
        let finishes_write =
            matches!(action, Action::Sync { .. } | Action::Crash { keep: 1.., .. });
        !(finishes_write && self.hung.contains(server))
    }
}

/// Crashes the servers that are down, so that no search sees what they had only in memory. Returns
/// the crashes that have changed the cluster.
pub fn crash_servers(
    cluster: &mut Cluster,
    parameters: &Parameters,
    down: ServerSet,
) -> Vec<Action> {
    let mut crashes = Vec::new();
    for server in down.iter() {
        let before = cluster.clone();
        let crash = Action::Crash { server, keep: 0 };
        // The scenario may already have this step.
        if cluster.perform(parameters, &crash).is_ok() && *cluster != before {
            crashes.push(crash);
        }
    }
    crashes
}
