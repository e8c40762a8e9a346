//! Checks a named model for `quorate ci`.

use crate::cli::ci::context::Context;
use crate::cli::ci::outcome::{Kind, Outcome};
use crate::cli::text::grouped;
use quorate_models::{
    Counterexample, Limits, Mode, Named, Options, Verdict, check, memory_available,
};
use quorate_specification::Violation;

/// Estimates the CPU time of a check in milliseconds.
pub(super) fn cost(model: &Named) -> u64 {
    model.recorded(model.bounds.mode(Mode::Fast)).map_or(u64::MAX, |states| states / 500)
}

/// Checks a model.
pub(super) fn run(model: &'static Named, context: &Context) -> Outcome {
    let memory = memory_available().map(|bytes| bytes / 10 * 9);
    let options = Options {
        threads: context.threads,
        limits: Limits { time: Some(context.limit), memory, ..Limits::default() },
        begun: context.begun,
        stopper: context.stopper.clone(),
        required: model.required,
        recorded: model.recorded(model.bounds.mode(Mode::Fast)),
        ..Options::default()
    };
    let report =
        check(&model.bounds, &options, &mut |progress| context.watch(progress.counts.distinct));
    let (states, command) = (report.counts.distinct, format!("quorate check {}", model.name));
    match report.verdict {
        Verdict::Exhausted => Outcome::passed("EXHAUSTED", states),
        Verdict::Violated(found) => {
            let Counterexample { property, why, script, .. } = *found;
            Outcome::of_script(&Violation { property, why }, states, &command, script)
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
