//! Checks a named model for `quorate ci`, with the search that is faster for it.

use crate::cli::verify::check::render::changed_count;
use crate::cli::verify::ci::context::Context;
use crate::cli::verify::ci::outcome::{Kind, Outcome};
use crate::cli::verify::memory;
use quorate_models::{
    CheckOutcome, Counterexample, Engine, Limits, Mode, ModelCheck, Named, Verdict,
};
use quorate_specification::Violation;

/// Estimates the CPU time of a check in milliseconds. Each set of servers needs a test of recovery.
pub(super) fn cost(model: &Named) -> u64 {
    let check = ModelCheck::named(model).engine(Engine::Fastest);
    let is_covered = check.chosen_engine() == Engine::Covering;
    let states = check.recorded_states().or_else(|| model.recorded(Mode::Fast));
    let sets = model.recorded_sets().unwrap_or(0);
    let per_millisecond = if model.bounds.refinement && !is_covered { 60 } else { 500 };
    states.map_or(u64::MAX, |states| states / per_millisecond + sets / 25)
}

/// Checks a model.
pub(super) fn run(model: &Named, context: &Context) -> Outcome {
    let memory = memory::default_limit();
    let check = ModelCheck::named(model)
        .engine(Engine::Fastest)
        .properties(&context.custom)
        .threads(context.threads)
        .limits(Limits { time: Some(context.limit), memory, ..Limits::default() })
        .begun(context.begun)
        .stopper(context.stopper.clone());
    let search = if check.chosen_engine() == Engine::Covering { " --search covering" } else { "" };
    let command = format!("quorate check {}{}{search}", model.name, context.option);
    match check.run(&mut |progress| context.watch(progress.search.counts.distinct)) {
        Ok(checked) => outcome(checked, &command),
        Err(error) => Outcome::incomplete(0, error.to_string()),
    }
}

/// Converts the outcome of a search that `command` repeats.
fn outcome(checked: CheckOutcome, command: &str) -> Outcome {
    let states = checked.report.counts.distinct;
    match checked.report.verdict {
        Verdict::Exhausted => Outcome::passed("EXHAUSTED", states),
        Verdict::Violated(found) => {
            let Counterexample { property, why, script, .. } = *found;
            Outcome::of_script(&Violation { property, why }, states, command, script)
        }
        Verdict::Vacuous => {
            let details =
                format!("the model never reached {}\n", checked.report.missing.join(", "));
            Outcome::new(Kind::Failed, "VACUOUS", states, details)
        }
        Verdict::CountChanged(recorded) => {
            let next = format!("  next       {command} --update-counts\n");
            let details = format!("{}\n{next}", changed_count(&checked, recorded));
            Outcome::new(Kind::Failed, "COUNT CHANGED", states, details)
        }
        Verdict::Incomplete(reason) => Outcome::incomplete(states, format!("stopped by {reason}")),
    }
}

#[cfg(test)]
mod tests {
    use super::{Context, Kind, Named, run};
    use crate::cli::verify::ci::context::Request;
    use quorate_models::{Bounds, Stopper};
    use std::time::Duration;

    #[test]
    fn wrong_recorded_sets_of_servers_fail_ci() {
        // The covering search refuses this budget, so the sets are the only record that applies.
        let bounds = Bounds { servers: 1, duplicates: 100, ..Bounds::LEAST };
        let model = Named { name: "shipped-small", purpose: "", bounds, required: &[] };
        let request = Request { threads: 1, custom: Default::default(), option: String::new() };
        let context = Context::new("", Duration::from_secs(600), &request, &Stopper::default());
        let outcome = run(&model, &context);
        assert_eq!((outcome.kind, outcome.verdict), (Kind::Failed, "COUNT CHANGED"));
        assert!(outcome.details.starts_with("7,829 sets of servers are recorded, not 4\n"));
    }
}
