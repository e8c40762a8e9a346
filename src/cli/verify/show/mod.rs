//! `quorate show`: answers "can it happen?" with a run to a goal, or to a state or a step in which
//! an expression is true.
//!
//! A run is its own proof, whichever search has found it. The lack of one is not, so the report of a
//! search without a run says where it has looked.

pub(crate) mod arguments;
mod at_random;
mod from_state;
mod in_bounds;
mod in_calm;
mod in_model;
mod question;
mod render;
mod space;
mod start;

use crate::cli::report::{invariants, page};
use crate::cli::shell::allocator::request_huge_pages;
use crate::cli::shell::command_line::CommandLine;
use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::interrupt;
use crate::cli::shell::output_file::write;
use crate::cli::shell::terminal::{note, print};
use arguments::ShowArguments;
use question::{Answer, Question, calm_invariant};
use space::Space;
use start::Start;
use std::time::Instant;

/// The goals that no model reaches quickly. Their clients send requests only to leaders, and those in
/// which a leader's timer expires have instant disks, or are large.
const BEYOND_MODELS: [&str; 3] = ["write_refused", "read_refused", "leader_stepped_down_disk_hung"];

pub(crate) fn run(arguments: &ShowArguments, line: &CommandLine) -> Result<Exit, Failure> {
    // This may start the program again, so it comes before any read of a file, which may be a pipe.
    request_huge_pages(true);
    arguments.validate_together(line)?;
    let target = arguments.target()?;
    let file = arguments.file();
    arguments.export.check()?;

    let stopper = interrupt::stopper()?;
    let mut question =
        Question { arguments, line, target, start: None, stopper, begun: Instant::now() };
    if let Some(scenario) = &arguments.from {
        question.start = Some(Start::read(scenario, line, question.formulas())?);
    }

    let question = &question;
    let (text, exit) = match search(question)? {
        Answer::Found { run, origin } => {
            let is_reached = run.property == question.property();
            write(&file, &run.script)?;
            arguments.export.found(&run, is_reached)?;
            invariants::must_be_verdict(run.property, &run.why, page::explore_command(&file))?;
            match is_reached {
                true => (render::reached(question, &run, &origin), Exit::Holds),
                false => (render::violated(question, &run), Exit::Violated),
            }
        }
        Answer::Unreachable { searched, random_runs } => {
            (render::unreachable(question, &searched, random_runs), Exit::Violated)
        }
        Answer::NotInCalm { states } => (render::not_in_calm(question, states), Exit::Violated),
        Answer::Unsettled { states, settling } => {
            (render::unsettled(question, states, &settling), Exit::Incomplete)
        }
        Answer::Incomplete { reason, effort } => {
            (render::incomplete(question, reason, &effort), Exit::Incomplete)
        }
    };
    print(&text)?;
    Ok(exit)
}

/// Runs the searches that suit the question.
fn search(question: &Question<'_>) -> Result<Answer, Failure> {
    let arguments = question.arguments;
    if let Some(start) = &question.start {
        return search_after(question, start);
    }
    let space = Space::asked(arguments, None);
    if arguments.has_bounds() {
        return in_model::search(question, space);
    }

    match arguments.goal {
        Some(goal) if BEYOND_MODELS.contains(&goal.name) => {
            Ok(from_state::in_new_cluster(question))
        }
        Some(_) => in_model::search(question, space),
        None => search_in_stages(question, &space),
    }
}

/// Runs the search that suits a question about the end of a scenario.
fn search_after(question: &Question<'_>, start: &Start) -> Result<Answer, Failure> {
    if question.arguments.has_bounds() {
        return in_bounds::search(question, start);
    }
    let Some(calm) = &start.calm else { return Ok(from_state::after_scenario(question, start)) };

    if let Some(invariant) = calm_invariant(&question.target, &start.cluster) {
        return in_calm::search(question, start, calm, invariant);
    }
    note(
        "calm schedules can only be asked about the state of the servers; searching within bounds",
    );
    in_bounds::search(question, start)
}

/// Searches the default model, then the same with a third term, and then random runs.
fn search_in_stages(question: &Question<'_>, default: &Space) -> Result<Answer, Failure> {
    let mut all_searched = Vec::new();
    for space in [default.clone(), default.with_third_term()] {
        match in_model::search(question, space)? {
            Answer::Unreachable { searched, .. } => all_searched.extend(searched),
            answer => return Ok(answer),
        }
    }
    Ok(at_random::search(question, all_searched))
}
