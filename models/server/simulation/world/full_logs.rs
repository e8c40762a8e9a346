//! Records the servers that run, but take no commands, because they cannot store a snapshot: one
//! that would shorten their full log, or the one with which they must catch up.
//!
//! Such a server counts for no quorum. `max_log_bytes` does not limit a follower, so a follower
//! counts until its memory is full. But while the leader's log is stuck, the quorum needs a new
//! leader, so each server must have the room that a leader needs.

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

    /// Returns whether the server cannot save a snapshot now.
    fn gets_no_snapshot(&self) -> bool {
        self.has_failed_snapshot() || self.around.disk_hangs()
    }

    /// Returns whether the log takes at least this much memory.
    fn fills_memory(&self, bytes: u64) -> bool {
        self.server().is_some_and(|server| server.client().memory().log() >= bytes)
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
        let machine = &self.machines[number];
        if !machine.gets_no_snapshot() {
            return false;
        }
        self.thresholds.budget.is_some_and(|budget| machine.fills_memory(budget.log))
            || machine.status().is_some_and(|status| status.log_bytes >= self.plan.max_log_bytes)
    }

    /// Only its memory limits a follower, and it has a margin there.
    fn is_stuck_as_follower(&self, number: usize) -> bool {
        let machine = &self.machines[number];
        let Some(budget) = self.thresholds.budget else { return false };
        machine.gets_no_snapshot()
            && machine.fills_memory(budget.log.saturating_add(budget.unapplied))
    }
}
