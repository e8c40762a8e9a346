//! Slows disks down gradually, and checks that leadership moves only to a faster disk.

use crate::clock::{MILLISECOND, SECOND, Time};
use crate::coverage::Rule;
use crate::excuse::Excuse;
use crate::machine::Machine;
use crate::plan::{Fault, FaultKind};
use crate::violation::{LOAD_IS_NO_FAILURE, Violation};
use crate::world::World;

/// The time after which a fault or a change no longer explains an election.
const SETTLED: Time = 3 * SECOND;

impl World {
    /// Makes each disk that slows down a fifth slower.
    pub(crate) fn slow_down_disks(&mut self) {
        for Machine { fault, around, .. } in &mut self.machines {
            if let Some(Fault { kind: FaultKind::SlowingDisk { limit }, .. }) = *fault {
                let most = (around.sync.1 / 5 * 6).clamp(40 * MILLISECOND, limit);
                around.sync = (most / 4 * 3, most);
            }
        }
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
            && self.plan.loss == 0
            && self.has_only_faults_of_machines()
            && !self.clocks.has_change(settled..self.now);
        let term = self.committed.lock().entries.last().map(|entry| entry.term);
        let term = term.filter(|_| is_calm);
        let excuse = Excuse::first([
            (!is_even, Excuse::UnequalServers),
            (self.plan.loss > 0, Excuse::PacketLoss),
            (!is_calm, Excuse::Unsettled),
            (self.service.calm_term.zip(term).is_none(), Excuse::NoEarlierTerm),
        ]);
        self.coverage.count(Rule::StableLeader, excuse);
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
