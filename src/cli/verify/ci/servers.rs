//! Simulates whole servers for `quorate ci`.

use crate::cli::report::results::row::{Row, Status};
use crate::cli::report::search::{line, next};
use crate::cli::verify::gate::rows::explained;
use crate::cli::verify::simulate_servers::events::listed;
use crate::cli::verify::simulate_servers::minimise::minimise;
use crate::cli::verify::simulate_servers::render::repeat;
use quorate_cluster::cold_sort;
use quorate_gate::checks::Context;
use quorate_simulation::{Choices, Failure, Goal, Total, run_series};
use quorate_specification::Violation;
use std::ops::Range;
use std::time::Instant;

const SEEDS: Range<u64> = 1..41;

/// Runs the seeds, as `quorate simulate-servers` does. Calls `end_progress` before it minimises.
pub(super) fn run(name: &str, context: &Context<'_>, end_progress: &dyn Fn()) -> Row {
    let begin = Total { next_seed: SEEDS.start, ..Total::default() };
    let goal = Goal::Seed(SEEDS.end);
    let is_stopped = || context.stopper.is_stopped();
    let show = |total: &Total| context.watch(total.runs);
    let (total, failure) =
        run_series(&Choices::default(), begin, goal, context.threads, &is_stopped, &show);
    end_progress();

    let mut states = total.runs;
    let row = match failure.and_then(|failure| violated(name, failure, context)) {
        Some(row) => {
            states += 1;
            row
        }
        None if !goal.is_reached(&total) => Row::stopped(name, context.stop_reason()),
        None if total.undecided > 0 => {
            let why = "a history is too large for the linearizability check";
            Row::new(name, Status::Undecided, why.to_owned())
        }
        None => Row::new(name, Status::Passed("SIMULATED"), String::new()),
    };
    Row { states, elapsed: context.begun.elapsed(), ..row }
}

/// Minimises a failure, and describes it by its faults and changes.
fn violated(name: &str, failure: Failure, context: &Context<'_>) -> Option<Row> {
    let is_interrupted = || context.stopper.is_interrupted();
    let limit = context.time_to_minimise();
    let begun = Instant::now();
    let Failure { plan, outcome } = minimise(failure, limit, &is_interrupted);
    let is_cut_short = is_interrupted() || begun.elapsed() > limit;

    let found = outcome.violation?;
    let mut events = listed(&plan, outcome.simulated);
    events.push((outcome.simulated, format!("seed {} violates {}", plan.seed, found.check)));
    cold_sort(&mut events, Clone::clone);
    let steps = events.iter().map(|(at, event)| format!("{:.3} s: {event}\n", at.as_secs_f64()));

    let mut details = explained(&Violation { property: found.check, why: found.why }, "");
    if is_cut_short {
        details += &line("found", "the minimisation was stopped, so fewer faults may suffice");
    }
    details += &next(&[repeat(&plan)]);
    Some(
        Row::new(name, Status::Violated(found.check), details)
            .with_steps(&String::from_iter(steps)),
    )
}
