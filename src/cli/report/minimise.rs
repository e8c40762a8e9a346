//! Minimises the failure of a simulation within a time limit, and describes progress and result.

use crate::cli::report::diagram;
use crate::cli::shell::terminal::{ProgressLine, note};
use crate::cli::shell::text::{count, seconds};
use quorate_models::Stopper;
use quorate_models::simulation::minimise::{self, Minimised};
use quorate_models::simulation::{Failure, Settings};
use quorate_specification::custom::EVALUATION;
use std::time::{Duration, Instant};

/// The greatest number of actions in the diagram of a failure that is not minimal.
const MAX_DIAGRAM: usize = 200;

/// Reports a violation on standard error, before work that takes up to `limit`.
pub(crate) fn announce(property: &str, why: &str, limit: Duration) {
    let limit = limit.as_secs_f64().ceil();
    note(&format!("found a violation of {property}: {why}"));
    note(&format!("minimising it for up to {limit} s; Ctrl-C ends that early"));
}

/// Announces a failure, and minimises it until the time limit or an interrupt.
pub(crate) fn minimise(
    failure: &Failure,
    settings: Settings<'_>,
    limit: Duration,
    stopper: &Stopper,
) -> Minimised {
    if failure.violation.property != EVALUATION {
        announce(failure.violation.property, &failure.violation.why, limit);
    }
    let (begun, mut line, mut performed) = (Instant::now(), ProgressLine::new(), 0.0);
    let minimised = minimise::minimise(failure, settings, &mut |length| {
        let elapsed = begun.elapsed();
        performed += 1.0;
        line.show(elapsed, || {
            let (left, rate) = (count(length, "action"), performed / elapsed.as_secs_f64());
            format!("{}: minimised to {left}, {rate:.0} a second", seconds(elapsed))
        });
        elapsed >= limit || stopper.is_interrupted()
    });
    line.end();
    minimised
}

/// Says where a failure was found, and how far it was minimised.
pub(crate) fn found_in_words(failure: &Failure, minimal: &Minimised) -> String {
    let all = count(failure.actions.len(), "action");
    let few = minimal.failure.actions.len();
    let stopped = if minimal.is_minimal { "" } else { " before it was stopped" };
    format!("in episode {} after {all}, minimised to {few}{stopped}", failure.episode)
}

/// Returns the diagram of a failure's scenario, unless a stop has left it too long to read.
pub(crate) fn readable_diagram(minimal: &Minimised, script: &str) -> Option<String> {
    let is_readable = minimal.is_minimal || minimal.failure.actions.len() <= MAX_DIAGRAM;
    is_readable.then(|| diagram::of_script(script))
}
