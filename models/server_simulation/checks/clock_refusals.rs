//! No server answers CLOCKSKEW while the clocks agree, and a majority answers it.

use crate::coverage::{Coverage, Rule};
use crate::time::{MILLISECOND, SECOND, Time, overlap};
use crate::violation::{Violation, WRITES_CONTINUE};
use crate::workload::history::Recorder;
use crate::world::doubts::{Doubt, INTERVAL, MAX_AGE};
use crate::world::{TICK, World};
use std::collections::BTreeSet;
use std::ops::Range;

/// The reasons for which a case is not judged.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Excuse {
    /// A wrong clock or a delay has put the time in doubt by more than a second.
    TimeInDoubt,
    /// A server has just fallen silent or returned, so answers may be missing.
    RecentFault,
    /// A server has no bounds from its start until a majority answers, however long that takes.
    LeaderlessStart,
}

/// Remembers when servers have run without a first leader.
#[derive(Default)]
pub(crate) struct ClockRefusals {
    /// The incarnations of the processes that have known a leader.
    have_known_leader: BTreeSet<u64>,
    /// The periods in which any other process has run.
    leaderless_starts: Vec<Range<Time>>,
}

impl ClockRefusals {
    /// Notes whether a server that has just run is still without its first leader.
    pub(crate) fn watch(&mut self, world: &World, machine: usize) {
        let Some(process) = &world.machines[machine].process else { return };
        if self.have_known_leader.contains(&process.incarnation) {
            return;
        }
        let Some(status) = world.machines[machine].status() else { return };
        if status.leader.is_some() {
            self.have_known_leader.insert(process.incarnation);
        }

        let periods = &mut self.leaderless_starts;
        match periods.last_mut() {
            Some(last) if world.now <= last.end + INTERVAL => last.end = world.now,
            _ => periods.push(world.now..world.now),
        }
    }

    /// Checks that each CLOCKSKEW of a run has an excuse.
    pub(crate) fn check(
        &self,
        world: &World,
        recorder: &Recorder,
        coverage: &mut Coverage,
    ) -> Result<(), Violation> {
        let doubts = world.doubts();
        for at in (0..world.now).step_by(TICK as usize) {
            coverage.count(Rule::ClockRefusals, self.excuse(world, &doubts, at));
        }

        for &at in &recorder.clock_refusals {
            if self.excuse(world, &doubts, at).is_none() {
                let why =
                    format!("CLOCKSKEW at {} ms, although the clocks agree", at / MILLISECOND);
                return Err(Violation::new(WRITES_CONTINUE, why));
            }
        }
        Ok(())
    }

    fn excuse(&self, world: &World, doubts: &[Doubt], at: Time) -> Option<Excuse> {
        // The refusal can be a timeout older than its reply, and rests on still older answers.
        let before = at.saturating_sub(world.plan.request_timeout + MAX_AGE)..at;
        if doubts.iter().any(|doubt| doubt.width > SECOND && overlap(&doubt.period, &before)) {
            return Some(Excuse::TimeInDoubt);
        }
        if !has_steady_peers(world, &before) {
            return Some(Excuse::RecentFault);
        }
        if self.leaderless_starts.iter().any(|period| overlap(period, &before)) {
            return Some(Excuse::LeaderlessStart);
        }
        None
    }
}

/// Returns whether the same servers have answered throughout a period.
fn has_steady_peers(world: &World, period: &Range<Time>) -> bool {
    !world.disturbances.has_change(period.clone())
}

#[cfg(test)]
mod tests {

    use crate::plan::FaultKind;
    use crate::run::Simulation;
    use crate::testing::{begin, calm_plan, started};
    use crate::time::SECOND;

    #[test]
    fn only_a_server_that_has_started_without_a_majority_lacks_the_time() {
        let (mut simulation, _) = started(calm_plan());
        let accepts_a_later_refusal = |simulation: &mut Simulation| {
            simulation.run_for(12 * SECOND).expect("no violation");
            simulation.workload.recorder.clock_refusals = vec![simulation.world.now];
            let Simulation { world, workload, checks, coverage, .. } = simulation;
            checks.clock_refusals.check(world, &workload.recorder, coverage).is_ok()
        };

        begin(&mut simulation, FaultKind::Unplugged, 0, 60);
        assert!(!accepts_a_later_refusal(&mut simulation), "it keeps its last bounds");

        simulation.world.kill(0);
        simulation.world.start(0, false).expect("it starts");
        assert!(accepts_a_later_refusal(&mut simulation));
    }
}
