//! Searches one model of the sweep.

use super::features::Evidence;
use super::models::Model;
use crate::cli::report::diagram;
use crate::cli::shell::invocation::QUORATE;
use crate::cli::verify::check::resolved::Resolved;
use crate::cli::verify::ci::context::Context;
use crate::cli::verify::ci::model::run_within;
use crate::cli::verify::ci::outcome::{Kind, Outcome};
use quorate_models::{StopReason, Verdict, Witness};
use quorate_specification::Violation;
use quorate_specification::properties::END_TO_END;

/// The result of a search.
pub(super) struct Searched {
    pub(super) outcome: Outcome,
    /// Whether the limit of states has stopped it, so that a later round gets further.
    pub(super) needs_more_states: bool,
}

/// Checks the end-to-end properties of a model, in at most this number of states.
pub(super) fn search(model: &Model, state_limit: u64, context: &Context) -> Searched {
    // The check comes from the command line that a violation prints, so the two cannot differ.
    let words = format!("{} --property {END_TO_END} --search covering", model.arguments);
    let mut check = Resolved::of(&words).check().properties(&context.custom);

    let mut goals = Vec::new();
    let mut witnesses = Vec::new();
    let mut term_counts = Vec::new();
    for &(name, evidence) in &model.required {
        match evidence {
            Evidence::Goal(goal) => goals.push((name, goal)),
            Evidence::Terms(count) => term_counts.push((name, count)),
            Evidence::Step(is_wanted) => {
                let witness = Witness::new(is_wanted);
                check = check.witness(witness.clone());
                witnesses.push((name, witness));
            }
        }
    }

    let (report, terms) = match run_within(check, Some(state_limit), context) {
        Ok(checked) => (checked.report, checked.terms),
        Err(error) => {
            let outcome = Outcome::incomplete(0, error.to_string());
            return Searched { outcome, needs_more_states: false };
        }
    };

    let states = report.counts.distinct;
    let needs_more_states = matches!(report.verdict, Verdict::Incomplete(StopReason::States(_)));
    let outcome = match report.verdict {
        Verdict::Violated(found) => {
            let next = format!("{QUORATE} check {words}{}", context.option);
            let diagram = diagram::of_counterexample(&found, false);
            let violation = Violation { property: found.property, why: found.why };
            Outcome::of_diagram(&violation, states, &next, found.script, &diagram)
        }
        // A later round raises the limit of states, if the budget lasts.
        Verdict::Incomplete(reason) if needs_more_states => {
            Outcome { lacks_time: true, ..Outcome::stopped(states, reason) }
        }
        Verdict::Incomplete(reason) => Outcome::stopped(states, reason),
        Verdict::Exhausted | Verdict::Vacuous => {
            goals.retain(|(_, goal)| !report.reached.contains(goal));
            witnesses.retain(|(_, witness)| !witness.has_seen());
            term_counts.retain(|(_, count)| terms.is_none_or(|seen| seen.until_leader < *count));
            let mut missing = Vec::from_iter(goals.iter().map(|(name, _)| *name));
            missing.extend(witnesses.iter().map(|(name, _)| *name));
            missing.extend(term_counts.iter().map(|(name, _)| *name));
            Outcome::ended("EXHAUSTED", states, &missing, Kind::Incomplete)
        }
        Verdict::CountChanged(_) => unreachable!("an end-to-end check compares no counts"),
    };
    Searched { outcome: Outcome { reached: report.reached, ..outcome }, needs_more_states }
}
