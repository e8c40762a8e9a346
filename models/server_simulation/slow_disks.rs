//! Slows disks down gradually, and checks that leadership moves only to a faster disk.

use crate::clock::{MILLISECOND, SECOND, Time};
use crate::machine::Machine;
use crate::plan::{Fault, FaultKind, SLOWEST_SYNC};
use crate::violation::{LOAD_IS_NO_FAILURE, Violation, WRITES_CONTINUE};
use crate::world::World;

/// The time within which a leader with a very slow disk hands over.
const HANDS_OVER: Time = 7 * SECOND;

/// The time after which a fault or a change no longer explains an election.
const SETTLED: Time = 3 * SECOND;

impl World {
    /// Makes each disk that slows down a fifth slower. No single sync then looks like a hung disk.
    pub(crate) fn slow_down_disks(&mut self) {
        for Machine { fault, around, .. } in &mut self.machines {
            if let Some(Fault { kind: FaultKind::SlowingDisk { limit }, .. }) = *fault {
                let most = (around.sync.1 / 5 * 6).clamp(40 * MILLISECOND, limit);
                around.sync = (most / 4 * 3, most);
            }
        }
    }

    /// Checks that a leader does not keep a very slow disk in the path of a much faster quorum.
    pub(crate) fn check_slow_leader(&mut self) -> Result<(), Violation> {
        let leader = self.leader().filter(|leader| {
            let sync = self.machines[*leader].around.sync.0;
            let is_fast = |peer: usize| {
                10 * self.machines[peer].around.sync.1 < sync && self.are_linked(*leader, peer, 0)
            };
            sync > SLOWEST_SYNC && self.has_quorum(HANDS_OVER, is_fast)
        });
        // A leader notices its disk only while it writes.
        let writes = |id: &usize| self.machines[*id].status().is_some_and(|s| s.pending_writes > 0);
        let Some(leader) = leader.filter(writes) else {
            self.service.fast_at = self.now;
            return Ok(());
        };
        // A lost packet makes the followers look slow, and the leader measures again.
        if self.now <= self.service.fast_at + HANDS_OVER + 8 * self.plan.retransmission() {
            return Ok(());
        }
        let why =
            format!("{} keeps leading, although only its disk is slow", self.machines[leader].id);
        Err(Violation::new(WRITES_CONTINUE, why))
    }

    /// Checks that a working leader stays while all disks are equally slow, and nothing else fails.
    pub(crate) fn check_stable_leader(&mut self) -> Result<(), Violation> {
        let sync = self.machines[self.places[0]].around.sync;
        let is_slowing = |fault: Fault| matches!(fault.kind, FaultKind::SlowingDisk { .. });
        let is_even = self.places.iter().map(|place| &self.machines[*place]).all(|machine| {
            machine.is_serving
                && machine.around.sync == sync
                && machine.fault.is_none_or(is_slowing)
        });
        let settled = self.now.saturating_sub(SETTLED + 40 * self.plan.sync.1);
        let is_calm = is_even
            && sync.1 <= SLOWEST_SYNC
            && self.plan.loss == 0
            && self.has_only_faults_of_machines()
            && !self.clocks.has_change(settled..self.now);
        let term = self.committed.lock().entries.last().map(|entry| entry.term);
        let term = term.filter(|_| is_calm);
        match std::mem::replace(&mut self.service.calm_term, term).zip(term) {
            Some((before, term)) if before < term => {
                let why =
                    format!("an election in term {term}, although all disks are equally fast");
                Err(Violation::new(LOAD_IS_NO_FAILURE, why))
            }
            _ => Ok(()),
        }
    }
}
