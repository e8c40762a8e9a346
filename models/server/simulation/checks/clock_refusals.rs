//! No server answers CLOCKSKEW while the clocks agree, and a majority answers it.

use crate::coverage::{Coverage, Rule};
use crate::time::{MILLISECOND, SECOND, Time, overlap};
use crate::violation::{Violation, WRITES_CONTINUE};
use crate::workload::history::ClockRefusal;
use crate::world::doubts::{Doubt, INTERVAL, MAX_AGE};
use crate::world::{TICK, World};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

/// The reasons for which a case is not judged.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Excuse {
    /// A wrong clock or a delay has put the time in doubt by more than a second.
    TimeInDoubt,
    /// A server has just fallen silent or returned, so answers may be missing.
    RecentFault,
    /// A server has no bounds from its start until a majority answers, however long that takes.
    /// This excuses only a script without keys at that server. Any other command needs a leader.
    LeaderlessStart,
}

/// Collects the refusals of a run. They are checked at its end, when all doubts are known.
#[derive(Default)]
pub(crate) struct ClockRefusals {
    /// The incarnations of the processes that have known a leader.
    have_known_leader: BTreeSet<u64>,
    /// For each machine, the periods in which any other process has run there.
    leaderless_starts: BTreeMap<usize, Vec<Range<Time>>>,
    /// Each refusal, with the machine that has sent it.
    pub(crate) received: Vec<(usize, ClockRefusal)>,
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

        let periods = self.leaderless_starts.entry(machine).or_default();
        match periods.last_mut() {
            Some(last) if world.now <= last.end + INTERVAL => last.end = world.now,
            _ => periods.push(world.now..world.now),
        }
    }

    /// Checks that each CLOCKSKEW of a run has an excuse.
    pub(crate) fn check(&self, world: &World, coverage: &mut Coverage) -> Result<(), Violation> {
        let doubts = world.doubts();
        for at in (0..world.now).step_by(TICK as usize) {
            coverage.count(Rule::ClockRefusals, self.excuse(world, &doubts, at, None));
        }

        for &(home, ClockRefusal { at, is_keyless_script }) in &self.received {
            let excuse = self.excuse(world, &doubts, at, is_keyless_script.then_some(home));
            coverage.count(Rule::ClockRefusals, excuse);
            if excuse.is_none() {
                let why =
                    format!("CLOCKSKEW at {} ms, although the clocks agree", at / MILLISECOND);
                return Err(Violation::new(WRITES_CONTINUE, why));
            }
        }
        Ok(())
    }

    /// For a script without keys, `runner` is the machine that has run it.
    fn excuse(
        &self,
        world: &World,
        doubts: &[Doubt],
        at: Time,
        runner: Option<usize>,
    ) -> Option<Excuse> {
        // The refusal can be a timeout older than its reply, and rests on still older answers.
        let before = at.saturating_sub(world.plan.request_timeout + MAX_AGE)..at;
        if doubts.iter().any(|doubt| doubt.width > SECOND && overlap(&doubt.period, &before)) {
            return Some(Excuse::TimeInDoubt);
        }
        if !has_steady_peers(world, &before) {
            return Some(Excuse::RecentFault);
        }

        let leaderless = self.leaderless_starts.get(&runner?)?;
        if leaderless.iter().any(|period| overlap(period, &before)) {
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
    use super::ClockRefusal;

    use crate::plan::FaultKind;
    use crate::run::Simulation;
    use crate::testing::{begin, calm_plan, started};
    use crate::time::SECOND;

    fn accepts(simulation: &mut Simulation, home: usize, is_keyless_script: bool) -> bool {
        let Simulation { world, checks, coverage, .. } = simulation;
        let refusal = ClockRefusal { at: world.now, is_keyless_script };
        checks.clock_refusals.received = vec![(home, refusal)];
        checks.clock_refusals.check(world, coverage).is_ok()
    }

    #[test]
    fn only_a_server_that_has_started_without_a_majority_lacks_the_time() {
        let (mut simulation, _) = started(calm_plan());
        begin(&mut simulation, FaultKind::Unplugged, 0, 60);
        simulation.run_for(12 * SECOND).expect("no violation");
        assert!(!accepts(&mut simulation, 0, true), "it keeps its last bounds");

        simulation.world.kill(0);
        simulation.world.start(0, false).expect("it starts");
        simulation.run_for(12 * SECOND).expect("no violation");
        assert!(accepts(&mut simulation, 0, true));
        assert!(!accepts(&mut simulation, 0, false), "a command with keys needs a leader");
        assert!(!accepts(&mut simulation, 1, true), "another server has its bounds");
    }
}
