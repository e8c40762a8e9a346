//! Looks for a situation in seeded random runs, which reach terms, logs and clusters that no model has.

use super::question::{Answer, Origin, Question};
use super::space::Space;
use crate::cli::shell::terminal::{ProgressLine, note};
use crate::cli::shell::text::{count, grouped, seconds};
use quorate_models::simulation::minimise::TIME_LIMIT;
use quorate_models::simulation::minimise::minimise;
use quorate_models::simulation::{Checks, Failure, Faults, Plan, Settings, simulate_with_settings};
use quorate_models::{CheckOutcome, StopReason};
use std::time::Instant;

/// The clusters of the runs, for the report.
pub(super) const CLUSTERS: &str = "of 3 and 5 servers, with all faults and membership changes";

/// The same for a question about retries, which "all faults" would seem to include.
pub(super) const CLUSTERS_WITHOUT_RETRIES: &str =
    "of 3 and 5 servers, with faults and membership changes, but no retried commands";

/// A kind of random run.
struct Stage {
    servers: u8,
    /// Whether the membership changes, and may begin with servers that do not vote.
    has_changes: bool,
}

/// The simplest runs come first. A formula often assumes that all servers vote, so a run with a
/// membership change could satisfy it in a way that was not meant.
const STAGES: [Stage; 4] = [
    Stage { servers: 3, has_changes: false },
    Stage { servers: 5, has_changes: false },
    Stage { servers: 3, has_changes: true },
    Stage { servers: 5, has_changes: true },
];

const RUNS_PER_STAGE: u64 = 200;

const ACTIONS_PER_RUN: u64 = 1_000;

/// Continues after the searches of models, which have ended without the situation.
pub(super) fn search(question: &Question<'_>, searched: Vec<(Space, CheckOutcome)>) -> Answer {
    note("these models have no such run; trying random runs");
    let formulas = question.formulas();
    let mut runs = 0;

    for stage in STAGES {
        let mut settings = Settings::new(None, &formulas);
        settings.voters = (!stage.has_changes).then_some(stage.servers);
        // This skips the slowest checks, and lets a variant of the protocol break Raft's own rules.
        settings.is_end_to_end = true;

        let plan = stage.plan();
        let mut progress_line = ProgressLine::new();
        let mut watch = |actions| {
            let elapsed = question.begun.elapsed();
            if let Some(limit) = question.arguments.time_limit.filter(|limit| elapsed >= *limit) {
                question.stopper.stop(StopReason::Time(limit));
            }
            let done = grouped(runs + actions / ACTIONS_PER_RUN);
            progress_line.show(elapsed, || format!("{}: {done} random runs", seconds(elapsed)));
        };
        let threads = question.arguments.threads;
        let stopper = &question.stopper;
        let result = simulate_with_settings(
            &plan,
            0..RUNS_PER_STAGE,
            threads,
            stopper,
            settings,
            &mut watch,
        );
        progress_line.end();

        if let Some(failure) = &result.failure {
            return minimised(question, failure, settings);
        }
        runs += result.summary.actions / ACTIONS_PER_RUN;
        if !result.is_complete(&plan) {
            let reason = stopper.reason().unwrap_or(StopReason::Interrupted);
            let effort = format!("the models, or in {} random runs", grouped(runs));
            return Answer::Incomplete { reason, effort };
        }
    }
    Answer::Unreachable { searched, random_runs: Some(runs) }
}

impl Stage {
    const fn plan(&self) -> Plan {
        Plan {
            servers: self.servers,
            seed: 1,
            actions: RUNS_PER_STAGE * ACTIONS_PER_RUN,
            episode: ACTIONS_PER_RUN,
            faults: Faults { changes: self.has_changes, ..Faults::ALL },
            checks: Checks::Steps,
        }
    }
}

/// Removes the actions that a run does not need, while time remains.
fn minimised(question: &Question<'_>, found: &Failure, settings: Settings<'_>) -> Answer {
    let begun = Instant::now();
    let mut progress_line = ProgressLine::new();
    let mut is_stopped = |length| {
        let elapsed = question.begun.elapsed();
        progress_line.show(elapsed, || {
            format!("{}: minimised to {}", seconds(elapsed), count(length, "step"))
        });
        question.stopper.is_interrupted()
            || question.arguments.time_limit.is_some_and(|limit| elapsed >= limit)
            || begun.elapsed() >= TIME_LIMIT
    };
    let run = minimise(found, settings, &mut is_stopped).failure;
    progress_line.end();

    let origin = Origin::RandomRun { setting: run.setup.to_string() };
    Answer::of_script(run.script(), run.violation, origin)
}
