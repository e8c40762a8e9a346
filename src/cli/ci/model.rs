//! Checks a named model for `quorate ci`, with the search that is faster for it.

use crate::cli::ci::context::Context;
use crate::cli::ci::outcome::{Kind, Outcome};
use crate::cli::memory;
use crate::cli::text::grouped;
use quorate_models::{
    Counterexample, Limits, Mode, Named, Options, Progress, Report, Verdict, check_covering_with,
    check_with,
};
use quorate_specification::Violation;

/// Returns whether the covering search is faster. It gains nothing in a small model, or without
/// messages.
fn is_covered(model: &Named) -> bool {
    let is_large = model.recorded(Mode::Fast).is_some_and(|states| states > 100_000);
    let gains = is_large && model.bounds.servers > 1;
    model.covers_by_default() || (gains && model.recorded_covering().is_some())
}

/// Returns the recorded number of states of the faster search.
fn recorded(model: &Named) -> Option<u64> {
    match is_covered(model) {
        true => model.recorded_covering(),
        false => model.recorded(model.bounds.mode(Mode::Fast)),
    }
}

/// Estimates the CPU time of a check in milliseconds. Each set of servers needs a test of recovery.
pub(super) fn cost(model: &Named) -> u64 {
    let states = recorded(model).or_else(|| model.recorded(Mode::Fast));
    let sets = model.recorded_sets().unwrap_or(0);
    let per_millisecond = if model.bounds.refinement && !is_covered(model) { 60 } else { 500 };
    states.map_or(u64::MAX, |states| states / per_millisecond + sets / 25)
}

/// Checks a model.
pub(super) fn run(model: &'static Named, context: &Context) -> Outcome {
    let memory = memory::default_limit();
    let options = Options {
        threads: context.threads,
        limits: Limits { time: Some(context.limit), memory, ..Limits::default() },
        begun: context.begun,
        stopper: context.stopper.clone(),
        required: model.required,
        recorded: recorded(model),
        ..Options::default()
    };
    let watch = |progress: &Progress| context.watch(progress.counts.distinct);
    let (bounds, custom) = (&model.bounds, &context.custom);
    let command = format!("quorate check {}{}", model.name, context.option);
    if !is_covered(model) {
        return outcome(check_with(bounds, &options, custom, &mut { watch }), &command);
    }
    match check_covering_with(bounds, &options, custom, &mut |covering| watch(&covering.progress)) {
        Ok(covering) => outcome(covering.report, &format!("{command} --search covering")),
        Err(error) => Outcome::incomplete(0, error.to_string()),
    }
}

/// Converts the report of a search that `command` repeats.
fn outcome(report: Report, command: &str) -> Outcome {
    let states = report.counts.distinct;
    match report.verdict {
        Verdict::Exhausted => Outcome::passed("EXHAUSTED", states),
        Verdict::Violated(found) => {
            let Counterexample { property, why, script, .. } = *found;
            Outcome::of_script(&Violation { property, why }, states, command, script)
        }
        Verdict::Vacuous => {
            let details = format!("the model never reached {}\n", report.missing.join(", "));
            Outcome::new(Kind::Failed, "VACUOUS", states, details)
        }
        Verdict::CountChanged(recorded) => {
            let (recorded, found) = (grouped(recorded), grouped(states));
            let next = format!("  next       {command} --update-counts\n");
            let details = format!("{recorded} states are recorded, not {found}\n{next}");
            Outcome::new(Kind::Failed, "COUNT CHANGED", states, details)
        }
        Verdict::Incomplete(reason) => Outcome::incomplete(states, format!("stopped by {reason}")),
    }
}
