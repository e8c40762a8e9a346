//! `quorate show`: finds the shortest run that reaches a goal.

use crate::cli::exit::{Exit, Failure};
use crate::cli::output_file::{must_be_writable, write};
use crate::cli::terminal::{Colour, ProgressLine, coloured, note, print};
use crate::cli::text::{count, grouped, labelled, seconds};
use crate::cli::values::{self, one_of};
use crate::cli::{diagram, explore, interrupt};
use quorate_models::{
    Counterexample, Limits, NAMED, Named, Options, Search, Verdict, check, memory_available,
};
use quorate_specification::{GOALS, Goal};
use std::path::PathBuf;
use std::time::{Duration, Instant};

/// Find the shortest run that reaches a goal
#[derive(clap::Args)]
pub(crate) struct ShowArguments {
    /// Goal from `quorate list`, such as leader_elected
    #[arg(value_name = "GOAL", value_parser = one_of(GOALS.iter().map(|goal| (goal.name, goal))), hide_possible_values = true)]
    goal: &'static Goal,
    /// Model from `quorate list` [default: the smallest that must reach the goal]
    #[arg(long, value_name = "MODEL", value_parser = one_of(NAMED.iter().map(|model| (model.name, model))), hide_possible_values = true)]
    model: Option<&'static Named>,
    /// Save the run to this file, for `quorate replay` [default: GOAL.txt]
    #[arg(long, value_name = "FILE")]
    save: Option<PathBuf>,
    /// Print every effect of each step instead of a diagram
    #[arg(long, short)]
    verbose: bool,
    /// Stop after this time, such as 90s, 5m or 2h
    #[arg(long, value_name = "TIME", value_parser = values::time_limit)]
    time_limit: Option<Duration>,
}

pub(crate) fn run(arguments: &ShowArguments) -> Result<Exit, Failure> {
    let goal = arguments.goal;
    let model = arguments.model.unwrap_or_else(|| smallest_model(goal));
    let file = arguments.save.clone().unwrap_or_else(|| format!("{}.txt", goal.name).into());
    must_be_writable("--save", Some(&file))?;
    let memory = memory_available().map(|bytes| bytes / 10 * 9);
    let options = Options {
        goal: Some(goal),
        // A single-threaded breadth-first search reaches the nearest states first.
        search: Search::Bfs,
        threads: 1,
        recovery: false,
        limits: Limits { time: arguments.time_limit, memory, ..Limits::default() },
        begun: Instant::now(),
        stopper: interrupt::stopper()?,
        ..Options::default()
    };
    note(&format!("searching the model {} for {}: {}", model.name, goal.name, goal.reading));
    let mut line = ProgressLine::new();
    let report = check(&model.bounds, &options, &mut |progress| {
        let (elapsed, states) = (seconds(progress.elapsed), grouped(progress.counts.distinct));
        line.show(progress.elapsed, || {
            format!("{elapsed}: {states} states, depth {}", progress.depth)
        });
    });
    line.end();
    let states = grouped(report.counts.distinct);
    let (text, colour, exit) = match &report.verdict {
        Verdict::Violated(found) => {
            write(&file, &found.script)?;
            let next = format!("  next       {}\n", explore::command(&file));
            (describe(goal, model, found, arguments.verbose) + &next, Colour::Green, Exit::Holds)
        }
        Verdict::Incomplete(reason) => {
            let out = format!(
                "INCOMPLETE: stopped by {reason}; {} did not happen in {states} states\n",
                goal.name
            );
            (out, Colour::Yellow, Exit::Incomplete)
        }
        _ => {
            let out = format!(
                "UNREACHABLE: {} happens in none of the {states} states of {}\n",
                goal.name, model.name
            );
            (out, Colour::Red, Exit::Violated)
        }
    };
    print(&coloured(&text, colour))?;
    Ok(exit)
}

/// Describes a run that ends with a goal.
fn describe(goal: &Goal, model: &Named, run: &Counterexample, is_verbose: bool) -> String {
    let (goal_name, length) = (goal.name, count(run.steps.len(), "step"));
    let name = model.name;
    let mut out = format!("REACHED: {goal_name} after {length}; no run of {name} is shorter\n\n");
    out.push_str(&diagram::of_counterexample(run, is_verbose));
    out + "\n" + &labelled("goal", 10, goal.reading)
}

/// Returns the model with the fewest states that must reach a goal, or the default model.
fn smallest_model(goal: &Goal) -> &'static Named {
    let models = NAMED.iter().filter(|model| model.required.contains(&goal.name));
    // A model of the covering search has far more states than its count says.
    let size = |model: &&Named| (model.covers_by_default(), model.recorded_by_default());
    models.min_by_key(size).unwrap_or(&NAMED[0])
}
