//! Minimises the failure of simulated servers within a time limit.

use crate::cli::report::minimise::announce;
use quorate_simulation::Failure;
use std::time::{Duration, Instant};

/// Announces a failure, and minimises it until the time limit, or until `is_stopped` returns true.
pub(crate) fn minimise(
    failure: Failure,
    limit: Duration,
    is_stopped: &dyn Fn() -> bool,
) -> Failure {
    if let Some(violation) = &failure.outcome.violation {
        announce(violation.check, &violation.why, limit);
    }
    let begun = Instant::now();
    quorate_simulation::minimise(failure, &|| is_stopped() || begun.elapsed() > limit)
}
