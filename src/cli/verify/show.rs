//! `quorate show`: finds the shortest run that reaches a goal, or a state in which an expression is
//! true.

use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::interrupt;
use crate::cli::shell::output_file::{must_be_writable, write};
use crate::cli::shell::terminal::{Colour, ProgressLine, coloured, note, print};
use crate::cli::shell::text::{count, grouped, labelled, seconds};
use crate::cli::shell::values::{self, one_of};
use crate::cli::verify::check::render::uncounted_steps;
use crate::cli::verify::export::Export;
use crate::cli::verify::{diagram, explore, invariants, memory};
use quorate_models::{Counterexample, Engine, Limits, ModelCheck, NAMED, Named, Verdict};
use quorate_specification::custom::Properties;
use quorate_specification::{GOALS, Goal};
use std::path::PathBuf;
use std::time::Duration;

/// Find the shortest run to a goal, or to a situation of your own
#[derive(clap::Args)]
pub(crate) struct ShowArguments {
    /// Goal from `quorate list`, such as leader_elected
    #[arg(value_name = "GOAL", value_parser = one_of(GOALS.iter().map(|goal| (goal.name, goal))), hide_possible_values = true, required_unless_present = "until")]
    goal: Option<&'static Goal>,
    /// Instead of a goal, an expression in TLA+, such as '\E i \in Server : commitIndex[i] = 2'
    #[arg(long, value_name = "EXPR", conflicts_with = "goal")]
    until: Option<String>,
    /// Model from `quorate list` [default: the smallest that must reach the goal, or standard]
    #[arg(long, value_name = "MODEL", value_parser = one_of(NAMED.iter().map(|model| (model.name, model))), hide_possible_values = true)]
    model: Option<&'static Named>,
    /// Save the run to this file, for `quorate replay` [default: GOAL.txt, or until.txt]
    #[arg(long, value_name = "FILE")]
    save: Option<PathBuf>,
    /// Print every effect of each step instead of a diagram
    #[arg(long, short)]
    verbose: bool,
    /// Stop after this time, such as 90s, 5m or 2h
    #[arg(long, value_name = "TIME", value_parser = values::time_limit)]
    time_limit: Option<Duration>,
    #[command(flatten)]
    export: Export,
}

/// What the search looks for.
struct Target<'a> {
    /// Its name in the report.
    name: &'static str,
    reading: &'a str,
    /// The property that it violates.
    property: &'static str,
    /// The negated expression, unless it is a goal.
    custom: Properties,
}

impl ShowArguments {
    fn target(&self) -> Result<Target<'_>, Failure> {
        if let Some(&Goal { name, reading, .. }) = self.goal {
            return Ok(Target { name, reading, property: name, custom: Properties::default() });
        }
        let reading = self.until.as_deref().unwrap_or_default();
        let custom = Properties::until(reading)
            .map_err(|why| Failure::new(Exit::BadData, format_args!("--until: {why}")))?;
        let property = custom.names().next().expect("the expression is one property");
        Ok(Target { name: "the situation", reading, property, custom })
    }
}

pub(crate) fn run(arguments: &ShowArguments) -> Result<Exit, Failure> {
    let (goal, target) = (arguments.goal, &arguments.target()?);
    let model = arguments.model.or_else(|| smallest_model(goal?)).unwrap_or(&NAMED[0]);
    let default = || format!("{}.txt", goal.map_or("until", |goal| goal.name)).into();
    let file = arguments.save.clone().unwrap_or_else(default);
    must_be_writable("--save", Some(&file))?;
    arguments.export.check_with_save(&[], None, Some(&file))?;
    memory::must_suffice(1)?;
    let memory = memory::default_limit();
    // A single-threaded breadth-first search reaches the nearest states first.
    let check = ModelCheck::new(model.bounds)
        .engine(Engine::BreadthFirst)
        .threads(1)
        .goal(goal)
        .properties(&target.custom)
        .property(goal.is_none().then_some(target.property))
        .recovery(false)
        .limits(Limits { time: arguments.time_limit, memory, ..Limits::default() })
        .stopper(interrupt::stopper()?);
    note(&format!("searching the model {} for {}: {}", model.name, target.name, target.reading));
    let mut line = ProgressLine::new();
    let result = check.run(&mut |progress| {
        let progress = &progress.search;
        let (elapsed, states) = (seconds(progress.elapsed), grouped(progress.counts.distinct));
        line.show(progress.elapsed, || {
            format!("{elapsed}: {states} states, depth {}", progress.depth)
        });
    });
    line.end();
    let report = result.map_err(|error| Failure::new(Exit::Incomplete, error))?.report;
    let states = grouped(report.counts.distinct);
    let (text, colour, exit) = match &report.verdict {
        Verdict::Violated(found) => {
            write(&file, &found.script)?;
            arguments.export.found(found, found.property == target.property)?;
            invariants::must_be_verdict(found.property, &found.why, explore::command(&file))?;
            let next = format!("  next       {}\n", explore::command(&file));
            if found.property == target.property {
                let run = describe(target, model, found, arguments.verbose);
                (run + &next, Colour::Green, Exit::Holds)
            } else {
                let violation = invariants::explained(
                    &target.custom,
                    found.property,
                    &found.why,
                    &found.script,
                );
                let left_out = invariants::left_out(&target.custom);
                (violation + &left_out + &next, Colour::Red, Exit::Violated)
            }
        }
        Verdict::Incomplete(reason) => {
            let out = format!(
                "INCOMPLETE: stopped by {reason}; {} did not happen in {states} states\n",
                target.name
            );
            (out, Colour::Yellow, Exit::Incomplete)
        }
        _ => {
            let out = format!(
                "UNREACHABLE: {} happens in none of the {states} states of {}\n",
                target.name, model.name
            );
            (out, Colour::Red, Exit::Violated)
        }
    };
    print(&coloured(&text, colour))?;
    Ok(exit)
}

/// Describes a run that ends with the target.
fn describe(target: &Target<'_>, model: &Named, run: &Counterexample, is_verbose: bool) -> String {
    let (goal_name, length) = (target.name, count(run.steps.len(), "step"));
    let claim = format!("no run of {} is shorter{}", model.name, uncounted_steps(&model.bounds));
    let mut out = format!("REACHED: {goal_name} after {length}; {claim}\n\n");
    out.push_str(&diagram::of_counterexample(run, is_verbose));
    out = out + "\n" + &labelled("goal", 10, target.reading);
    if target.custom.is_empty() { out } else { out + &labelled("found", 10, &run.why) }
}

/// Returns the model with the fewest states that must reach a goal.
fn smallest_model(goal: &Goal) -> Option<&'static Named> {
    let models = NAMED.iter().filter(|model| model.required.contains(&goal.name));
    // A model of the covering search has far more states than its count says.
    let size = |model: &&Named| (model.covers_by_default(), model.recorded_by_default());
    models.min_by_key(size)
}
