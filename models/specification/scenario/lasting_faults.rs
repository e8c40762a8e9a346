//! The faults of servers that last throughout a search. Cuts last too, because no search heals one.

use super::replay::{Performed, Replay};
use super::{Scenario, ScenarioError};
use crate::convergence::CalmLine;
use quorate_cluster::notation::Notation;
use quorate_cluster::{Action, Cluster};
use quorate_core::{Parameters, ServerSet};

/// The faults of servers that a search keeps.
#[derive(Clone, Copy, Debug, Default)]
pub struct LastingFaults {
    /// The servers that stay down.
    pub down: ServerSet,
    /// The servers whose disks stay hung.
    pub hung: ServerSet,
}

impl LastingFaults {
    /// Returns whether an action can happen. A server that is down takes no step and receives
    /// nothing, but its earlier messages may arrive. A hung disk finishes no write.
    pub fn allow(&self, action: &Action) -> bool {
        let Some(server) = action.server() else { return true };
        if self.down.contains(server) {
            return false;
        }
        let finishes_write =
            matches!(action, Action::Sync { .. } | Action::Crash { keep: 1.., .. });
        !(finishes_write && self.hung.contains(server))
    }

    /// Returns the next sync or delivery that can happen, unless the cluster is at rest.
    pub fn next_to_settle(&self, cluster: &Cluster) -> Option<Action> {
        let busy = cluster.servers.iter().filter(|server| !server.disk.pending_writes.is_empty());
        let syncs = busy.map(|server| Action::Sync {
            server: server.state.id,
            count: server.disk.pending_writes.len(),
        });
        let deliveries = cluster.network.arriving().cloned().map(Action::Deliver);
        syncs.chain(deliveries).find(|action| self.allow(action))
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

impl Scenario {
    /// Returns the calm of a search that continues the `run` of this scenario. After a step beyond
    /// the line `calm`, the ages of the timers are unknown again.
    #[doc(hidden)]
    pub fn calm_at_end(&self, run: &Replay) -> Option<CalmLine> {
        let mut calm = self.calm()?.clone();
        let calm_line = *self.marks.first()?;
        calm.restarts_timers &= run.performed.last().is_none_or(|last| last.line < calm_line);
        Some(calm)
    }

    /// Checks that the faults of the line `calm` allow each later action in the `run` of this
    /// scenario.
    ///
    /// A replay does not need this, because its verdict on liveness comes from the cluster at
    /// `calm`. A search that continues the scenario does: its run includes those actions.
    ///
    /// # Errors
    /// Returns the first line that causes another action.
    #[doc(hidden)]
    pub fn must_keep_faults(&self, run: &Replay) -> Result<(), ScenarioError> {
        let (Some(calm), Some(calm_line)) = (self.calm(), self.marks.first()) else {
            return Ok(());
        };
        let faults = LastingFaults { down: calm.down, hung: calm.hung };

        for Performed { line, action, .. } in &run.performed {
            // With such a crash, a server goes down.
            let is_plain_crash = matches!(action, Action::Crash { keep: 0, .. });
            if line > calm_line && !is_plain_crash && !faults.allow(action) {
                return Err(ScenarioError { line: *line, reason: self.refusal(faults, action) });
            }
        }
        Ok(())
    }

    /// Says why the faults do not allow an action, and what to write instead.
    fn refusal(&self, LastingFaults { down, hung }: LastingFaults, action: &Action) -> String {
        let server = action.server().expect("only the steps of servers are refused");
        let is_healthy = |server: &_| !down.contains(*server) && !hung.contains(*server);
        let healthy: ServerSet = self.setup.ids().filter(is_healthy).collect();
        let remedy = format!(
            "delete this line, or move it above `calm`; in place of `settle`, write `settle {}`",
            healthy.to_notation()
        );

        if down.contains(server) {
            return format!("{action}: {server} is down; {remedy}");
        }
        format!(
            "{action}: the disk of {server} hangs; {remedy}, and `deliver all` for the messages of \
             {server}"
        )
    }
}
