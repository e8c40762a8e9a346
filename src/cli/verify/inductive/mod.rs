//! `quorate inductive`: takes one step of the core from states that satisfy the inductive invariant
//! of the proofs. These states need not be reachable.

pub(crate) mod arguments;
pub(crate) mod render;

use crate::cli::shell::command_line::CommandLine;
use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::interrupt;
use crate::cli::shell::terminal::{ProgressLine, note, print, print_json};
use crate::cli::shell::text::{grouped, seconds};
use crate::cli::shell::values::Format;
use arguments::InductiveArguments;
use quorate_models::inductive::{check_one, induct, unknown_parts};
use quorate_models::{StopReason, Stopper};
use render::{Finished, Verdict};
use std::time::{Duration, Instant};

pub(crate) fn run(arguments: &InductiveArguments, line: &CommandLine) -> Result<Exit, Failure> {
    arguments.validate_together(line)?;
    let stopper = interrupt::stopper()?;
    let finished = execute(arguments, line.clone(), &stopper, None);
    match arguments.format {
        Format::Human => print(&finished.text())?,
        Format::Json => print_json(&finished.json())?,
    };
    Ok(match finished.verdict() {
        Verdict::Violated | Verdict::Vacuous => Exit::Violated,
        Verdict::Incomplete | Verdict::UnknownParts => Exit::Incomplete,
        Verdict::Kept => Exit::Holds,
    })
}

/// Runs the default inductive check before a search. Returns `false` if it has reported a
/// violation, which makes the search pointless.
pub(crate) fn precede(
    threads: usize,
    limit: Option<Duration>,
    stopper: &Stopper,
) -> Result<bool, Failure> {
    // Blank values of unknown fields may cause a violation that no run has.
    let unknown = unknown_parts();
    if !unknown.is_empty() {
        unknown.iter().for_each(|why| note(&format!("inductive: INCOMPLETE: {why}")));
        return Ok(true);
    }

    let line = CommandLine(vec!["inductive".into()]);
    let arguments = InductiveArguments::new(threads);
    let finished = execute(&arguments, line, stopper, limit);
    let is_kept = finished.verdict() != Verdict::Violated;
    if is_kept {
        note(&finished.in_short());
    } else {
        print(&finished.text())?;
    }
    Ok(is_kept)
}

/// Takes steps from all states of a plan, until a stopper or a time limit ends the work.
fn execute<'a>(
    arguments: &'a InductiveArguments,
    line: CommandLine,
    stopper: &Stopper,
    limit: Option<Duration>,
) -> Finished<'a> {
    let (plan, begun) = (arguments.plan(), Instant::now());
    let outcome = match arguments.only {
        Some(number) => check_one(&plan, number),
        None => {
            let mut progress_line = ProgressLine::new();
            let mut show = |states, _| {
                let elapsed = begun.elapsed();
                if let Some(limit) = limit.filter(|limit| elapsed >= *limit) {
                    stopper.stop(StopReason::Time(limit));
                }
                progress_line.show(elapsed, || progress(elapsed, states, plan.count()));
            };
            let outcome = induct(&plan, arguments.threads, stopper, &mut show);
            progress_line.end();
            outcome
        }
    };
    Finished { arguments, line, outcome, elapsed: begun.elapsed() }
}

/// Describes the progress. The total number of states within the bounds is unknown until they have
/// been enumerated.
fn progress(elapsed: Duration, states: u64, of: Option<u64>) -> String {
    let rate = states as f64 / elapsed.as_secs_f64();
    let left = of.map_or_else(String::new, |of| {
        format!(", {:.0} s left", of.saturating_sub(states) as f64 / rate.max(1.0))
    });
    let (elapsed, states, rate) = (seconds(elapsed), grouped(states), grouped(rate as u64));
    format!("{elapsed}: {states} states{left}, {rate} a second")
}
