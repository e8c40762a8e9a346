//! Records the servers that run, but take no commands, because they cannot store a snapshot: one
//! that would shorten their full log, or the one with which they must catch up.

use crate::plan::FaultKind;
use crate::world::World;
use crate::world::machine::Machine;
use quorate_runtime::Problem;
use std::io::ErrorKind;

impl Machine {
    /// Returns whether the server's last attempt to save a snapshot has failed.
    pub(crate) fn has_failed_snapshot(&self) -> bool {
        let Some(server) = self.server() else { return false };
        server.client().problems().contains(&Problem::SnapshotFailed)
    }

    /// Returns whether the log gets no snapshot, and fills a share of memory or a limit on disk.
    fn is_stuck_at(&self, share: Option<u64>, limit: u64) -> bool {
        if !self.has_failed_snapshot() && !self.around.disk_hangs() {
            return false;
        }

        let Some(server) = self.server() else { return false };
        let memory = server.client().memory().log();
        share.is_some_and(|share| memory >= share) || server.client().status().log_bytes >= limit
    }
}

impl World {
    /// Records that these servers have not worked until now.
    pub(crate) fn note_stuck_logs(&mut self) {
        // To replace a stuck leader, a server needs room as a leader, which has no margin.
        let needs_successor = self.leader().is_some_and(|leader| self.is_stuck_as_leader(leader));
        for number in 0..self.machines.len() {
            if self.is_stuck_as_follower(number)
                || self.lacks_room_to_catch_up(number)
                || (needs_successor && self.is_stuck_as_leader(number))
            {
                self.disturbances.note_recovery(number, self.now);
            }
        }
    }

    /// Returns whether a log ends before the leader's begins, and its disk refuses the snapshot.
    fn lacks_room_to_catch_up(&self, number: usize) -> bool {
        let machine = &self.machines[number];
        if machine.fault.is_none_or(|fault| fault.kind != FaultKind::FullDisk) {
            return false;
        }

        let leader = self.leader().and_then(|leader| self.machines[leader].status());
        let Some((follower, leader)) = machine.status().zip(leader) else { return false };
        let no_room = ErrorKind::StorageFull.to_string();
        follower.last_index < leader.snapshot.last.index
            && follower.snapshot.failure.is_some_and(|why| why.contains(&no_room))
    }

    fn is_stuck_as_leader(&self, number: usize) -> bool {
        let share = self.thresholds.budget.map(|budget| budget.log);
        self.machines[number].is_stuck_at(share, self.plan.max_log_bytes)
    }

    fn is_stuck_as_follower(&self, number: usize) -> bool {
        let share =
            self.thresholds.budget.map(|budget| budget.log.saturating_add(budget.unapplied));
        let limit = self.plan.max_log_bytes;
        self.machines[number].is_stuck_at(share, limit.saturating_add(limit / 8))
    }
}
