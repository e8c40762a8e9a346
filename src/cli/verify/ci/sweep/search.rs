//! Searches one model of the sweep.

use super::features::Evidence;
use super::models::Model;
use crate::cli::report::diagram;
use crate::cli::report::search::outdated_story;
use crate::cli::shell::invocation::QUORATE;
use crate::cli::verify::check::resolved::Resolved;
use crate::cli::verify::ci::context::Context;
use crate::cli::verify::ci::model::run_within;
use crate::cli::verify::ci::outcome::{Kind, Outcome, VACUOUS};
use quorate_models::{CheckOutcome, StopReason, Verdict, Witness};
use quorate_specification::Violation;
use quorate_specification::properties::END_TO_END;

/// The verdict of an exact search that has passed.
pub(super) const EXHAUSTED: &str = "EXHAUSTED";

/// The verdict of a product search that has passed.
const SAFE: &str = "SAFE";

/// The result of a check of the sweep.
pub(super) struct Checked {
    pub(super) outcome: Outcome,
    /// Whether the limit of states has stopped it, so that a later round gets further.
    pub(super) needs_more_states: bool,
    /// The advice for a story that no longer replays, if that has made a product search vacuous.
    pub(super) outdated_story: Option<String>,
}

impl From<Outcome> for Checked {
    fn from(outcome: Outcome) -> Checked {
        Checked { outcome, needs_more_states: false, outdated_story: None }
    }
}

/// Checks the end-to-end properties of a model.
pub(super) fn search(model: &Model, state_limit: Option<u64>, context: &Context) -> Checked {
    // The check comes from the command line that a violation prints, so the two cannot differ.
    let words = format!("{} --property {END_TO_END} --search {}", model.arguments, model.search);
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

    let checked = match run_within(check, state_limit, context) {
        Ok(checked) => checked,
        Err(error) => return Outcome::incomplete(0, error.to_string()).into(),
    };
    let outdated_story = outdated_story(&checked);
    let CheckOutcome { report, terms, product, .. } = checked;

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
        Verdict::Exhausted if product.is_some() => Outcome::passed(SAFE, states),
        Verdict::Vacuous if product.is_some() => {
            let why = format!("the story {} no longer replays\n", report.missing.join(", "));
            Outcome::new(Kind::Incomplete, VACUOUS, states, why)
        }
        Verdict::Exhausted | Verdict::Vacuous => {
            goals.retain(|(_, goal)| !report.reached.contains(goal));
            witnesses.retain(|(_, witness)| !witness.has_seen());
            term_counts.retain(|(_, count)| terms.is_none_or(|seen| seen.until_leader < *count));
            let mut missing = Vec::from_iter(goals.iter().map(|(name, _)| *name));
            missing.extend(witnesses.iter().map(|(name, _)| *name));
            missing.extend(term_counts.iter().map(|(name, _)| *name));
            Outcome::ended(EXHAUSTED, states, &missing, Kind::Incomplete)
        }
        Verdict::CountChanged(_) => unreachable!("an end-to-end check compares no counts"),
    };
    let outcome = Outcome { reached: report.reached, ..outcome };
    Checked { outcome, needs_more_states, outdated_story }
}
