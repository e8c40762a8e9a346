//! The store keeps the quota of whichever server leads, and a refused write has no effect.
//!
//! The servers of a run have different quotas. The other promises need no check of their own here:
//! the stores must equal a reference that has no quota, and the history omits refused writes.

use crate::checks::reference::Effect;
use crate::coverage::{Coverage, Rule};
use crate::plan::thresholds::Thresholds;
use crate::violation::{QUOTA_HOLDS, Violation};
use crate::workload::history::Recorder;
use crate::world::World;
use crate::world::committed::CommittedLog;
use crate::world::readers::AppliedStore;
use quorate_core::Term;
use quorate_kv::{Query, Reply};

/// The number of bytes by which a store may exceed its quota. A write passes as an overwrite while
/// the removal of its key is not applied yet, and clients remove about a dozen keys at a time.
const EXCESS: u64 = 4096;

/// Follows the size of the reference store.
pub(crate) struct Quota {
    thresholds: Thresholds,
    term: Term,
    /// The greatest size so far.
    peak: u64,
    /// The greatest size before the quota of the current leader has applied.
    inherited: u64,
}

impl Quota {
    pub(crate) fn new(thresholds: Thresholds) -> Quota {
        Quota { thresholds, term: Term::ZERO, peak: 0, inherited: 0 }
    }

    /// Checks the size of the store after the next committed command.
    pub(crate) fn check(
        &mut self,
        log: &CommittedLog,
        effect: &Effect,
        coverage: &mut Coverage,
    ) -> Result<(), Violation> {
        let Effect { index, term, size, .. } = *effect;
        if term != self.term {
            self.term = term;
            self.inherited = self.peak;
        }
        self.peak = self.peak.max(size);

        let Some(&leader) = log.leaders.get(&term) else { return Ok(()) };
        let Some(quota) = self.thresholds.quota_of(leader) else { return Ok(()) };
        coverage.count_judged(Rule::Quota, 1);

        if size > quota.max(self.inherited) + EXCESS {
            let why = format!("{size} bytes at index {index}; {leader} has a quota of {quota}");
            return Err(Violation::new(QUOTA_HOLDS, why));
        }
        Ok(())
    }
}

/// Checks that no store has a key whose only write was refused.
pub(crate) fn check_refused_keys(world: &World, recorder: &Recorder) -> Result<(), Violation> {
    for AppliedStore { store, .. } in world.stores() {
        for key in &recorder.refused {
            if store.query(&Query::Get(key.as_str().into())) != Reply::Nothing {
                let why = format!("{key} exists despite its OOM");
                return Err(Violation::new(QUOTA_HOLDS, why));
            }
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use crate::checks::Checks;
    use crate::coverage::Rule;
    use crate::plan::Plan;
    use crate::run::Simulation;
    use crate::testing::{assert_judged, calm_plan};
    use crate::time::SECOND;
    use crate::violation::QUOTA_HOLDS;

    #[test]
    fn store_stays_bounded_only_if_the_servers_have_their_quotas() {
        for (quota, expected) in [(Some(1_000), None), (None, Some(QUOTA_HOLDS))] {
            let mut simulation = Simulation::new(Plan { rate: 100, ..calm_plan() });
            simulation.world.thresholds.quota = Some(1_000);
            simulation.checks = Checks::new(&simulation.world.thresholds);
            simulation.world.thresholds.quota = quota;
            simulation.world.start_all().expect("all servers start");
            let result =
                simulation.run_until(5 * SECOND).and_then(|()| simulation.run_to_the_end());
            assert_judged(&simulation, Rule::Quota);
            assert_eq!(result.err().map(|violation| violation.check), expected);
            assert_eq!(simulation.workload.recorder.refused.is_empty(), quota.is_none());
        }
    }
}
