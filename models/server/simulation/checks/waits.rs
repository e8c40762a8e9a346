//! A server ends a WAITWATCH soon after a watched key has changed.

use crate::coverage::{Coverage, Rule};
use crate::plan::Plan;
use crate::time::{MILLISECOND, SECOND, Time, overlap};
use crate::violation::{Violation, WRITES_CONTINUE};
use crate::workload::history::Recorder;
use crate::world::World;
use crate::world::doubts::Doubt;
use std::ops::Range;

/// The reasons for which a case is not judged.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Excuse {
    /// Under a budget, a request may wait for memory.
    MemoryBudget,
    /// A fault, a late packet or a recent change may have delayed the reply.
    Disturbed,
}

/// A waiter asks the leader at least once a second, by a clock that may be slow.
const POLL: Time = SECOND + SECOND / 10;

/// Checks the delay of each WAITWATCH of a run.
pub(crate) fn check(
    world: &World,
    recorder: &Recorder,
    coverage: &mut Coverage,
) -> Result<(), Violation> {
    let Plan { latency, sync, lateness, .. } = world.plan;
    let bound = POLL + 10 * (latency.most + sync.most + lateness.most);
    let doubts = world.doubts();

    for delay in recorder.transactions.delays() {
        let excuse = excuse(world, &doubts, &delay);
        coverage.count(Rule::Waits, excuse);

        if excuse.is_none() && delay.end > delay.start + bound {
            let waited = (delay.end - delay.start) / MILLISECOND;
            let changed_at = delay.start / MILLISECOND;
            let why =
                format!("a WAITWATCH has ended {waited} ms after the change at {changed_at} ms");
            return Err(Violation::new(WRITES_CONTINUE, why));
        }
    }
    Ok(())
}

fn excuse(world: &World, doubts: &[Doubt], delay: &Range<Time>) -> Option<Excuse> {
    if world.thresholds.budget.is_some() {
        return Some(Excuse::MemoryBudget);
    }
    if !is_unhindered(world, doubts, delay) {
        return Some(Excuse::Disturbed);
    }
    None
}

/// Returns whether nothing has delayed messages in a period, and earlier outages had ended.
fn is_unhindered(world: &World, doubts: &[Doubt], period: &Range<Time>) -> bool {
    let has_fault = world.plan.faults.iter().any(|fault| overlap(&(fault.at..fault.end()), period));
    let has_delay = doubts.iter().any(|doubt| overlap(&doubt.period, period));
    let since = period.start.saturating_sub(world.plan.promise());
    !has_fault && !has_delay && !world.disturbances.has_change(since..period.end)
}
