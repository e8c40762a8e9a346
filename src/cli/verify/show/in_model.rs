//! Searches all states within the bounds of a model. It can answer UNREACHABLE.

use super::question::{Answer, Origin, Question};
use super::space::Space;
use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::memory;
use crate::cli::shell::terminal::ProgressLine;
use crate::cli::shell::text::{grouped, seconds};
use quorate_models::{CheckOutcome, Engine, Limits, ModelCheck, StopReason, Verdict};
use quorate_specification::Goal;

/// The states that are searched breadth first. That finds a near target soonest, where the covering
/// search is the fastest to reach a distant one, or to rule it out.
const NEAREST_STATES: u64 = 250_000;

pub(super) fn search(question: &Question<'_>, space: Space) -> Result<Answer, Failure> {
    let arguments = question.arguments;
    memory::must_suffice(arguments.threads)?;
    let after = question.start.as_ref().map(|start| format!(" after {}", start.name));
    question.announce(&format!("the model {}{}", space.in_words(), after.unwrap_or_default()));

    // If the goal is known to happen, only the shortest run to it is missing.
    let is_required = |goal: &Goal| space.model.required.contains(&goal.name);
    let is_unchanged = space.options.is_empty() && space.initial.is_none();
    let is_certain = is_unchanged && arguments.goal.is_some_and(is_required);
    let may_cover = !is_certain && check(question, &space, None).why_not_covering().is_none();

    let nearest = check(question, &space, may_cover.then_some(NEAREST_STATES));
    let mut outcome = run(question, nearest.engine(Engine::BreadthFirst))?;
    let mut effort = format!("{} states", grouped(outcome.report.counts.distinct));
    if let Verdict::Incomplete(StopReason::States(_)) = outcome.report.verdict {
        outcome = run(question, check(question, &space, None).engine(Engine::Covering))?;
        effort +=
            &format!(", or in {} of the covering search", grouped(outcome.report.counts.distinct));
    }

    Ok(match outcome.report.verdict {
        Verdict::Violated(run) => Answer::Found { run, origin: Origin::Model(Box::new(space)) },
        Verdict::Incomplete(reason) => Answer::Incomplete { reason, effort },
        Verdict::Exhausted => {
            Answer::Unreachable { searched: vec![(space, outcome)], random_runs: None }
        }
        Verdict::Vacuous | Verdict::CountChanged(_) => {
            unreachable!("the check requires no goal and no count")
        }
    })
}

/// Returns the check whose counterexample is a run to the target.
fn check(question: &Question<'_>, space: &Space, states: Option<u64>) -> ModelCheck {
    let arguments = question.arguments;
    let check = match space.initial.clone() {
        Some(initial) => ModelCheck::beginning_in(initial, space.bounds),
        None => ModelCheck::new(space.bounds),
    };
    // UNREACHABLE claims nothing beyond the bounds, so none of them must be reached.
    check
        .asking_for(Vec::new())
        .threads(arguments.threads)
        .goal(arguments.goal)
        .properties(&question.formulas())
        .property(arguments.goal.is_none().then(|| question.property()))
        .recovery(false)
        .limits(Limits { time: arguments.time_limit, memory: memory::default_limit(), states })
        .begun(question.begun)
        .stopper(question.stopper.follow_up())
}

/// Runs a check, and shows its progress.
fn run(question: &Question<'_>, check: ModelCheck) -> Result<CheckOutcome, Failure> {
    let mut progress_line = ProgressLine::new();
    let result = check.run(&mut |progress| {
        let elapsed = question.begun.elapsed();
        progress_line.show(elapsed, || {
            let states = grouped(progress.search.counts.distinct);
            let task =
                if progress.search.is_shortening { "; looking for a shorter run" } else { "" };
            format!("{}: {states} states{task}", seconds(elapsed))
        });
    });
    progress_line.end();
    result.map_err(|error| Failure::new(Exit::Incomplete, error))
}
