//! Checks a named model for `quorate ci`, with the search that is faster for it.

use crate::cli::report::search::{changed_count, meaning_of_changed_count, next};
use crate::cli::shell::invocation::{QUORATE, gate};
use crate::cli::shell::memory;
use crate::cli::verify::check::resolved::Resolved;
use crate::cli::verify::ci::context::Context;
use crate::cli::verify::ci::outcome::{Kind, Outcome, VACUOUS};
use quorate_models::{
    CheckError, CheckOutcome, Contradiction, Counterexample, Engine, Limits, Mode, ModelCheck,
    Named, Verdict,
};
use quorate_specification::Violation;
use quorate_specification::custom::EVALUATION;

/// The limit of a check with a `~>` formula, whose search of all states could use up the budget.
const LEADS_TO_STATES: u64 = 10_000_000;

/// Estimates the CPU time of a check in milliseconds. Each set of servers needs a test of recovery.
pub(super) fn cost(model: &Named) -> u64 {
    let check = ModelCheck::named(model);
    let is_covered = check.chosen_engine() == Engine::Covering;
    let states = check.recorded_states().or_else(|| model.recorded(Mode::Fast));
    let sets = model.recorded_sets().unwrap_or(0);
    let per_millisecond = if model.bounds.refinement && !is_covered { 60 } else { 500 };
    states.map_or(u64::MAX, |states| states / per_millisecond + sets / 25)
}

/// Checks a model, without liveness.
pub(super) fn run(model: &Named, context: &Context) -> Outcome {
    let check = ModelCheck::named(model).properties(&context.custom);
    run_safety(check, &format!("{QUORATE} check {}", model.name), context)
}

/// Checks a model without liveness, with these arguments of `quorate check`.
pub(super) fn run_adapted(words: &str, context: &Context) -> Outcome {
    let check = Resolved::of(words).check();
    run_safety(check.properties(&context.custom), &format!("{QUORATE} check {words}"), context)
}

/// Runs a check without its temporal formulas. `command` lacks the user's properties.
fn run_safety(check: ModelCheck, command: &str, context: &Context) -> Outcome {
    match run_within(check.without_temporal(), context.max_states, context) {
        Ok(checked) => {
            let options = own_options(&checked.report.verdict, context);
            outcome(checked, &format!("{command}{options}"))
        }
        Err(error) => Outcome::incomplete(0, error.to_string()),
    }
}

/// Returns the options that give `quorate check` the properties that it needs to repeat a verdict.
/// They select no temporal formula, which the model may not allow.
fn own_options(verdict: &Verdict, context: &Context) -> String {
    let Verdict::Violated(found) = verdict else { return String::new() };
    if context.custom.temporal().next().is_none() {
        return context.option.clone();
    }
    let name = match found.property {
        // The reason begins with the name of the undefined formula.
        EVALUATION => found.why.split(": ").next().unwrap_or_default(),
        property => property,
    };
    if !context.custom.contains(name) {
        return String::new();
    }
    format!("{} --property {name}", context.option)
}

/// Checks Convergence and the temporal formulas, with these arguments of `quorate check`.
pub(super) fn run_liveness(words: &str, context: &Context) -> Outcome {
    let Context { custom, option, .. } = context;
    let reads_logs = custom.temporal().any(|formula| formula.reads().logs());
    let snapshots = if reads_logs { " --snapshots never" } else { "" };
    let words = format!("{words} --property Convergence{snapshots}");
    let check = Resolved::of(&words).check().properties(custom);
    let states = custom.temporal().any(|formula| formula.is_leads_to()).then_some(LEADS_TO_STATES);
    match run_within(check, states, context) {
        Ok(checked) => outcome(checked, &format!("{QUORATE} check {words}{option}")),
        Err(error) => Outcome::incomplete(0, error.to_string()),
    }
}

/// Runs a check with the time and the threads of its context, and with a limit of states.
pub(super) fn run_within(
    check: ModelCheck,
    states: Option<u64>,
    context: &Context,
) -> Result<CheckOutcome, CheckError> {
    let check = check
        .threads(context.threads)
        .limits(Limits { time: Some(context.limit), states, memory: memory::default_limit() })
        .begun(context.begun)
        .stopper(context.stopper.clone());
    // `ci` has a row of its own for the unchecked properties.
    check.run_despite_unchecked(&mut |progress| context.watch(progress.search.counts.distinct))
}

/// Converts the outcome of a search that `command` repeats.
fn outcome(checked: CheckOutcome, command: &str) -> Outcome {
    let row =
        |found: &Contradiction| format!("searched again {}, because {found}\n", found.fallback());
    let repeated: String = checked.contradictions.iter().map(row).collect();
    let outcome = verdict(checked, command);
    Outcome { details: repeated + &outcome.details, ..outcome }
}

fn verdict(checked: CheckOutcome, command: &str) -> Outcome {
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
            Outcome::new(Kind::Failed, VACUOUS, states, details)
        }
        Verdict::CountChanged(recorded) => {
            let change = changed_count(&checked, recorded);
            let next = next(&[gate(), format!("{command} --update-counts")]);
            let details = format!("{change}\n{}{next}", meaning_of_changed_count());
            Outcome::new(Kind::Failed, "COUNT CHANGED", states, details)
        }
        Verdict::Incomplete(reason) => Outcome::stopped(states, reason),
    }
}

#[cfg(test)]
mod tests {
    use super::{Context, Kind, Named, run, run_adapted, run_liveness};
    use crate::cli::verify::ci::context::Request;
    use quorate_models::{Bounds, Stopper};
    use std::time::Duration;

    #[test]
    fn temporal_formulas_fail_the_checks_of_liveness() {
        let text = r"Empty == <>[](\A i \in Server : Len(log[i]) = 0)";
        let custom = quorate_specification::custom::Properties::parse(text).expect("a formula");
        let request = Request { threads: 1, custom, option: String::new() };
        let context = Context::new("", Duration::from_secs(600), &request, &Stopper::default());
        assert_eq!(run_liveness("snapshots --servers 1", &context).property, Some("Empty"));
    }

    #[test]
    fn the_command_of_a_violation_selects_no_temporal_formula() {
        for (formula, options) in [
            ("FALSE", " --invariant a.tla --property Mine"),
            (r"\A i \in Server : log[i][1].term = 1", " --invariant a.tla --property Mine"),
            ("TRUE", ""),
        ] {
            let text = format!("Mine == {formula}\nLive == <>[]TRUE");
            let custom = quorate_specification::custom::Properties::parse(&text).expect("formulas");
            let request = Request { threads: 1, custom, option: " --invariant a.tla".into() };
            let context = Context::new("", Duration::from_secs(600), &request, &Stopper::default());
            let again = run_adapted("pair --wipes 1", &context).again;
            assert!(again.ends_with(&format!("check pair --wipes 1{options}")), "{again}");
        }
    }

    #[test]
    fn wrong_recorded_sets_of_servers_fail_ci() {
        // The covering search refuses this budget, so the sets are the only record that applies.
        let bounds = Bounds { servers: 1, duplicates: 100, ..Bounds::LEAST };
        let model = Named { name: "shipped-small", purpose: "", bounds, required: &[] };
        let request = Request { threads: 1, custom: Default::default(), option: String::new() };
        let context = Context::new("", Duration::from_secs(600), &request, &Stopper::default());
        let outcome = run(&model, &context);
        assert_eq!((outcome.kind, outcome.verdict), (Kind::Failed, "COUNT CHANGED"));
        assert!(
            outcome
                .details
                .starts_with("7,829 combinations of server states are recorded, not 4\n")
        );
    }
}
