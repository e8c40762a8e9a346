//! `quorate simulate-servers`: runs a deterministic simulation of whole servers.

pub(crate) mod arguments;
pub(crate) mod events;
mod log;
pub(crate) mod minimise;
mod numbers;
mod progress;
pub(crate) mod render;

use crate::cli::report::conclusion::Conclusion;
use crate::cli::shell::command_line::CommandLine;
use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::interrupt;
use crate::cli::shell::output_file::{is_stream, write};
use crate::cli::shell::terminal::{ProgressLine, print, print_json};
use crate::cli::shell::values::Format;
use arguments::SimulateServersArguments;
use quorate_simulation::{Total, run_series_with_coverage};
use render::Finished;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

/// The time allowed for minimising a failure.
const MINIMISE: Duration = Duration::from_secs(60);

pub(crate) fn run(
    arguments: &SimulateServersArguments,
    line: &CommandLine,
) -> Result<Exit, Failure> {
    // A stream has nothing to resume from, and receives only the last progress.
    let stream = arguments.progress.as_deref().filter(|path| is_stream(path));
    let file = arguments.progress.as_deref().filter(|path| !is_stream(path));
    let begin = match file.map(progress::read).transpose()?.flatten() {
        Some(total) => total,
        None => Total { next_seed: arguments.seed, ..Total::default() },
    };
    if arguments.log {
        log::start();
    }
    let goal = arguments.goal();
    let stopper = interrupt::stopper()?;
    let (begun, shown) = (Instant::now(), Mutex::new((ProgressLine::with_servers(), Ok(()))));
    let is_late = || arguments.time_limit.is_some_and(|limit| begun.elapsed() >= limit);
    let is_stopped = || stopper.is_interrupted() || is_late();
    let show = |total: &Total| {
        let mut shown = shown.lock().unwrap_or_else(PoisonError::into_inner);
        let elapsed = begun.elapsed();
        // A log is the same in each run, and a line of progress is not.
        if !arguments.log {
            shown.0.show(elapsed, || progress::line(elapsed, &begin, total, goal));
        }
        if let Some(file) = file {
            shown.1 = progress::write(file, total);
        }
    };
    let choices = arguments.choices();
    let (mut total, failure, coverage) =
        run_series_with_coverage(&choices, begin, goal, arguments.threads, &is_stopped, &show);
    if let Some(stream) = stream {
        shown.lock().unwrap_or_else(PoisonError::into_inner).1 = progress::write(stream, &total);
    }
    let elapsed = begun.elapsed();
    let (progress_line, written) = shown.into_inner().unwrap_or_else(PoisonError::into_inner);
    progress_line.end();
    written?;
    // The report counts the failed run. The saved progress does not, so the next command repeats it.
    if let Some(failure) = &failure
        && failure.plan.seed == total.next_seed
    {
        total.add(&failure.outcome);
    }
    // The log already shows the failed run, and a minimised one would not match it.
    let must_minimise = arguments.minimise && !arguments.log;
    let failure = failure.map(|failure| match must_minimise {
        false => failure,
        true => minimise::minimise(failure, MINIMISE, &is_stopped),
    });
    if let (Some(failure), Some(file)) = (&failure, &arguments.save) {
        let audited = || {
            // An audit does not affect the run.
            let mut plan = failure.plan.clone();
            plan.is_audited = true;
            quorate_simulation::run(plan).scenario
        };
        write(file, &failure.outcome.scenario.clone().or_else(audited).unwrap_or_default())?;
    }
    let is_finished = total.undecided == 0 && goal.is_reached(&total);
    let conclusion = match failure {
        Some(_) => Conclusion::Violated,
        None => Conclusion::without_violation(is_finished, &arguments.promised_properties()),
    };
    let is_complete = conclusion == Conclusion::Holds;
    let finished =
        Finished { arguments, line, begin, total, coverage, failure, elapsed, is_complete };
    match arguments.format {
        Format::Human => print(&finished.text())?,
        Format::Json => print_json(&finished.json())?,
    }
    Ok(conclusion.exit())
}
