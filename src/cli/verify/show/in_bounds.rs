//! Searches all states within some bounds after the end of a scenario.

use super::in_model;
use super::question::{Answer, Continuation, Origin, Question};
use super::space::Space;
use super::start::Start;
use crate::cli::shell::exit::{Exit, Failure};
use quorate_models::{Counterexample, InitialState, why_endless};
use quorate_specification::{ASSERTIONS, Violation, continued};

/// The comment above the actions that come before the search.
const BEFORE_SEARCH: &str = "These steps come first in every run within the bounds.";

pub(super) fn search(question: &Question<'_>, start: &Start) -> Result<Answer, Failure> {
    must_agree_with_setting(question, start)?;
    let calm = start.calm.clone().unwrap_or_default();
    if !calm.hung.is_empty() {
        let why = "no model has hung disks; remove `hung=`, or ask without a bound about the \
                   state of the servers";
        return Err(Failure::new(Exit::BadData, format!("{}: {why}", start.name)));
    }

    let mut space = Space::asked(question.arguments, Some(start));
    let within = |space, is_shortest| Continuation::Within { space: Box::new(space), is_shortest };

    // The bounds may demand that writes finish, or that snapshots are taken, at once.
    let mut cluster = start.cluster.clone();
    let mut opening = Vec::new();
    let mut ending = question.formulas().check_state(&cluster).err();
    while ending.is_none()
        && let Some(action) = cluster.due_action(space.bounds.sync, space.bounds.snapshots)
    {
        ending = question.perform(&start.setup, &mut cluster, &action);
        let due = cluster.due_action(space.bounds.sync, space.bounds.snapshots);
        if ending.is_none()
            && let Some(why) = why_endless(&action, due.as_ref(), opening.len())
        {
            ending = Some(Violation { property: ASSERTIONS, why });
        }
        opening.push(action);
    }
    if let Some(ending) = ending {
        return Ok(Answer::after(start, &opening, ending, within(space, false)));
    }

    let text = continued(&start.text, BEFORE_SEARCH, &opening);
    let initial =
        InitialState::after_scenario(text, start.setup, &cluster, calm.down, &space.bounds);
    space.initial = Some(initial);

    let answer = in_model::search(question, space.clone())?;
    let Answer::Found { run, .. } = answer else { return Ok(answer) };
    let Counterexample { property, why, steps, is_shortest, script } = *run;
    let added = opening.len() + steps.len();
    let by = within(space, is_shortest);
    let origin = Origin::Scenario { name: start.name.clone(), added, by };
    Ok(Answer::of_script(script, Violation { property, why }, origin))
}

/// Refuses an option that contradicts the setting of the scenario.
fn must_agree_with_setting(question: &Question<'_>, start: &Start) -> Result<(), Failure> {
    let Question { arguments, line, .. } = *question;
    let asked = arguments.bounds();
    let kept = start.apply_to(&asked);

    for bound in arguments.changes.bounds() {
        let flag = format!("--{}", bound.flag);
        let value = bound.show(&kept);
        if value != bound.show(&asked) {
            let is_of_calm =
                start.calm.is_some() && ["pre-vote", "leader-timeouts"].contains(&bound.flag);
            let source = if is_of_calm { "the line `calm`" } else { &start.name };
            return Err(Failure::usage(format_args!(
                "{flag}: {}; expected {value}, which {source} sets; try {}",
                bound.show(&asked),
                line.with(&flag, &value)
            )));
        }
    }
    arguments.changes.must_take_effect(&kept, line)
}
