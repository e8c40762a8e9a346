//! Simulates whole servers for `quorate ci`.

use crate::cli::verify::ci::context::Context;
use crate::cli::verify::ci::outcome::Outcome;
use crate::cli::verify::simulate_servers::events::listed;
use crate::cli::verify::simulate_servers::minimise::minimise;
use crate::cli::verify::simulate_servers::render::repeat;
use quorate_cluster::cold_sort;
use quorate_simulation::{Choices, Failure, Goal, Total, run_series};
use quorate_specification::Violation;
use std::ops::Range;
use std::time::Instant;

/// Runs these seeds, as `quorate simulate-servers` does.
pub(super) fn run(seeds: &Range<u64>, context: &Context) -> Outcome {
    let (begin, goal) =
        (Total { next_seed: seeds.start, ..Total::default() }, Goal::Seed(seeds.end));
    let (is_stopped, show) =
        (|| context.stopper.is_stopped(), |total: &Total| context.watch(total.runs));
    let (total, failure) =
        run_series(&Choices::default(), begin, goal, context.threads, &is_stopped, &show);
    context.end_line();
    let is_interrupted = || context.stopper.is_interrupted();
    let limit = context.time_to_minimise();
    let begun = Instant::now();
    let failure = failure.map(|found| minimise(found, limit, &is_interrupted));
    let is_cut_short = is_interrupted() || begun.elapsed() > limit;
    match failure.and_then(|failure| violated(failure, total.runs + 1)) {
        Some(outcome) if is_cut_short => {
            outcome.with_row("found", "the minimisation was stopped, so fewer faults may suffice")
        }
        Some(outcome) => outcome,
        None if !goal.is_reached(&total) => context.stopped(total.runs),
        None if total.undecided > 0 => {
            Outcome::incomplete(total.runs, "a history is too large for the linearizability check")
        }
        None => Outcome::passed("SIMULATED", total.runs),
    }
}

/// Describes a failure by its faults and changes.
fn violated(Failure { plan, outcome }: Failure, runs: u64) -> Option<Outcome> {
    let found = outcome.violation?;
    let mut events = listed(&plan, outcome.simulated);
    events.push((outcome.simulated, format!("seed {} violates {}", plan.seed, found.check)));
    cold_sort(&mut events, Clone::clone);
    let lines = events.iter().map(|(at, event)| format!("{:.3} s: {event}\n", at.as_secs_f64()));
    let violation = Violation { property: found.check, why: found.why };
    Some(Outcome::violated(&violation, runs, &repeat(&plan), &lines.collect::<String>()))
}
