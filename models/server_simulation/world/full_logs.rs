//! Records the servers that run, but take no commands, because their full logs get no snapshot.

use crate::world::World;
use crate::world::machine::Machine;
use quorate_runtime::{LogState, Problem};

impl Machine {
    /// Returns whether the server's last attempt to save a snapshot has failed.
    pub(crate) fn has_failed_snapshot(&self) -> bool {
        let Some(server) = self.server() else { return false };
        server.client().problems().contains(&Problem::SnapshotFailed)
    }
}

impl World {
    /// Records that these servers have not worked until now.
    pub(crate) fn note_stuck_logs(&mut self) {
        for number in 0..self.machines.len() {
            if !self.has_stuck_log(number) {
                continue;
            }
            self.disturbances.note_recovery(number, self.now);
            // A leader cannot tell a cut link from a stopped server, beside which it must stay.
            if self.has_cut(number, None) {
                self.note_fault_of(number);
            }
        }
    }

    fn has_stuck_log(&self, number: usize) -> bool {
        let machine = &self.machines[number];
        if !machine.has_failed_snapshot() && !machine.around.disk_hangs() {
            return false;
        }

        let Some(server) = machine.server() else { return false };
        let memory = server.client().memory().log();
        let fills_share = self.thresholds.budget.is_some_and(|budget| memory >= budget.log);
        fills_share || server.client().status().log_state == LogState::Full
    }
}
