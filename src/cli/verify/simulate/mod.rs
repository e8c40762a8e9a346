//! `quorate simulate`: runs random schedules with injected faults and checks them.

pub(crate) mod arguments;
mod render;

use crate::cli::report::{coverage, formulas, invariants, minimise, page};
use crate::cli::shell::command_line::CommandLine;
use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::interrupt;
use crate::cli::shell::output_file::{COUNTEREXAMPLE, write};
use crate::cli::shell::terminal::{ProgressLine, print, print_json};
use crate::cli::shell::text::{grouped, seconds};
use crate::cli::shell::values::Format;
use arguments::SimulateArguments;
use quorate_models::simulation::minimise::TIME_LIMIT;
use quorate_models::simulation::{Checks, Settings, SimulationResult, simulate_with_settings};
use quorate_models::{Coverage, Stopper};
use quorate_specification::ExtraCheck;
use render::Finished;
use std::time::{Duration, Instant};

pub(crate) fn run(arguments: &SimulateArguments, line: &CommandLine) -> Result<Exit, Failure> {
    arguments.validate_together(line)?;
    coverage::must_be_mergeable(arguments.coverage.as_deref())?;
    let mut custom = arguments.invariants.load_for_simulation()?;
    if arguments.refines() {
        custom.note_refinement();
    }
    if arguments.formulas {
        custom.note_formulas(quorate_proofs::evaluate::unknown_messages());
    }
    let custom = &custom;
    invariants::warn_of_unchecked(custom.unchecked());
    let stopper = interrupt::stopper()?;
    let formulas = arguments.formulas.then(formulas::prepared);
    let extra_check = formulas.as_deref().map(|formulas| -> &dyn ExtraCheck { formulas });
    let mut settings = Settings::new(extra_check, custom);
    settings.voters = arguments.voters;
    settings.is_end_to_end = arguments.property.is_end_to_end();
    settings.has_rare_inputs = arguments.rare_inputs;
    let begun = Instant::now();
    let (outcome, is_complete) = execute(arguments, &stopper, settings);
    let elapsed = begun.elapsed();
    let failure = outcome.failure.as_deref();
    let minimal =
        failure.map(|failure| minimise::minimise(failure, settings, TIME_LIMIT, &stopper));
    let checks = if arguments.refines() { arguments.plan().checks } else { Checks::Steps };
    let coverage = failure.is_none().then(|| Coverage::of_simulation(&outcome.summary, checks));
    let merged = coverage::merge(arguments.coverage.as_deref(), coverage)?;
    if let Some(minimal) = minimal.as_ref().map(|minimal| &minimal.failure) {
        let script = minimal.script_with(custom);
        arguments.save.iter().try_for_each(|file| write(file, &script))?;
        let found = &minimal.violation;
        let html = arguments.html.as_deref();
        page::save_counterexample(html, &script, found.property, &found.why, custom)?;
        let save = || line.with("--save", COUNTEREXAMPLE).to_string();
        let next = arguments.save.as_deref().map_or_else(save, page::explore_command);
        invariants::must_be_verdict(found.property, &found.why, next)?;
    }
    let evaluated = formulas.as_ref().map(|formulas| formulas.evaluated());
    let finished = Finished {
        arguments,
        line,
        custom,
        outcome,
        minimal,
        elapsed,
        is_complete,
        evaluated,
        merged,
    };
    match arguments.format {
        Format::Human => print(&finished.text())?,
        Format::Json => print_json(&finished.json())?,
    };
    Ok(finished.conclusion().exit())
}

/// Runs one episode or all of them. Also returns whether all of them passed.
fn execute(
    arguments: &SimulateArguments,
    stopper: &Stopper,
    settings: Settings<'_>,
) -> (SimulationResult, bool) {
    let (plan, begun) = (arguments.plan(), Instant::now());
    let (episodes, actions) = match arguments.only {
        Some(number) => (number..number + 1, plan.length_of(number)),
        None => (0..plan.episodes(), plan.actions),
    };
    let mut line = ProgressLine::new();
    let mut show = |done| {
        let elapsed = begun.elapsed();
        line.show(elapsed, || progress(elapsed, done, actions));
    };
    let threads = arguments.threads;
    let outcome = simulate_with_settings(&plan, episodes, threads, stopper, settings, &mut show);
    line.end();
    let is_complete = outcome.failure.is_none() && outcome.summary.actions == actions;
    (outcome, is_complete)
}

/// Describes the progress of a simulation.
fn progress(elapsed: Duration, done: u64, of: u64) -> String {
    let rate = done as f64 / elapsed.as_secs_f64();
    let left = of.saturating_sub(done) as f64 / rate.max(1.0);
    let share = done as f64 * 100.0 / of.max(1) as f64;
    let (elapsed, done, rate) = (seconds(elapsed), grouped(done), grouped(rate as u64));
    format!("{elapsed}: {done} actions ({share:.0} %), {left:.0} s left, {rate} a second")
}
