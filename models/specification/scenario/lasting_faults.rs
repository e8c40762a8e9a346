//! Checks that the actions after a line `calm` keep the faults that it names.
//!
//! A replay does not need this, because its verdict on liveness comes from the cluster at `calm`.
//! A search that continues the scenario does: its run includes those actions.

use super::replay::{Performed, Replay};
use super::{Scenario, ScenarioError};
use quorate_cluster::Action;
use quorate_cluster::notation::Notation;
use quorate_core::ServerSet;

impl Scenario {
    /// Checks that in the `run` of this scenario, a server that is down only crashes, and that
    /// neither its disk nor one that hangs finishes a write.
    ///
    /// # Errors
    /// Returns the first line that causes another step.
    #[doc(hidden)]
    pub fn must_keep_faults(&self, run: &Replay) -> Result<(), ScenarioError> {
        let (Some(calm), Some(calm_line)) = (self.calm(), self.marks.first()) else {
            return Ok(());
        };
        let is_healthy = |server: &_| !calm.down.contains(*server) && !calm.hung.contains(*server);
        let healthy: ServerSet = self.setup.ids().filter(is_healthy).collect();
        let settle = format!("`settle {}`", healthy.to_notation());

        for Performed { line, action, .. } in &run.performed {
            let Some(server) = action.server() else { continue };
            if line < calm_line {
                continue;
            }

            let only_crashes = matches!(action, Action::Crash { keep: 0, .. });
            let finishes_write =
                matches!(action, Action::Sync { .. } | Action::Crash { keep: 1.., .. });
            let (fault, instead) = if calm.down.contains(server) && !only_crashes {
                (format!("{server} is down"), settle)
            } else if calm.hung.contains(server) && finishes_write {
                let instead = format!("{settle}, and `deliver all` for the messages of {server}");
                (format!("the disk of {server} hangs"), instead)
            } else {
                continue;
            };

            let reason = format!(
                "{action}: {fault}; delete this line, or move it above `calm`; in place of \
                 `settle`, write {instead}"
            );
            return Err(ScenarioError { line: *line, reason });
        }
        Ok(())
    }
}
