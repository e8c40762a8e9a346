//! One order explains the replies of all races: across keys, on each connection, and in real time.
//!
//! Nothing excuses a race. But only a pipeline that has seen another client's write between two of
//! its reads can show a wrong order of reads, so only those count as cases.

use crate::checks::reference::Reference;
use crate::coverage::{Coverage, Rule};
use crate::violation::Violation;
use crate::workload::history::Recorder;
use crate::world::World;
use quorate_kv::resp::Value;
use quorate_kv::{Query, Reply};

/// Checks the races of a run. The final values come from the reference, which each store must
/// equal.
pub(crate) fn check(
    world: &World,
    recorder: &Recorder,
    reference: &mut Reference,
    coverage: &mut Coverage,
) -> Result<(), Violation> {
    let interleaved = recorder.races.interleaved_pipelines();
    coverage.count_judged(Rule::Races, interleaved as u64);

    let log = world.committed.lock();
    let state = reference.state_at(&log, log.last_index()).expect("a committed index");
    let get = |key: &str| match state.machine().store.query(&Query::Get(key.into())) {
        Reply::Value(value) => Value::Bulk(value.to_vec()),
        _ => Value::Null,
    };
    let mut get_many = |keys: &[&str]| Value::Array(keys.iter().copied().map(get).collect());
    Ok(recorder.races.check(&mut get_many)?)
}

#[cfg(test)]
mod tests {
    use super::check;
    use crate::coverage::Rule;
    use crate::plan::{Choices, Plan};
    use crate::run::Simulation;
    use crate::testing::{assert_judged, calm_plan};
    use crate::time::SECOND;

    #[test]
    fn one_order_explains_reads_between_the_writes_of_other_clients() {
        let mut simulation = Simulation::new(Plan { clients: 6, rate: 100, ..calm_plan() });
        simulation.workload.recorder.races.rarity = Some(1);
        simulation.world.start_all().expect("all servers start");
        simulation.run_until(3 * SECOND).expect("no violation");
        let Simulation { world, workload, checks, coverage, .. } = &mut simulation;
        assert_eq!(check(world, &workload.recorder, &mut checks.reference, coverage), Ok(()));
        assert_judged(&simulation, Rule::Races);
    }

    #[test]
    fn the_transactions_of_races_fit_into_the_smallest_budget() {
        // This seed has 4 kB for requests, and draws a long token for a transaction.
        let plan = Plan::new(151, &Choices { audit: Some(false), ..Choices::default() });
        let mut simulation = Simulation::new(plan);
        assert!(simulation.world.thresholds.budget.is_some_and(|budget| budget.requests < 4_096));

        simulation.world.start_all().expect("all servers start");
        simulation.run_until(9 * SECOND).expect("no violation");
    }
}
