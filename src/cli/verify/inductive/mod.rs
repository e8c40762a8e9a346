//! `quorate inductive`: takes one step of the core from states that satisfy the inductive invariant
//! of the proofs. These states need not be reachable.

pub(crate) mod arguments;
pub(crate) mod render;

use crate::cli::shell::command_line::CommandLine;
use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::interrupt;
use crate::cli::shell::terminal::{ProgressLine, print, print_json};
use crate::cli::shell::text::{grouped, seconds};
use crate::cli::shell::values::Format;
use arguments::InductiveArguments;
use quorate_models::Stopper;
use quorate_models::inductive::{check_one, induct};
use render::{Finished, Verdict};
use std::time::{Duration, Instant};

pub(crate) fn run(arguments: &InductiveArguments, line: &CommandLine) -> Result<Exit, Failure> {
    arguments.validate_together(line)?;
    let stopper = interrupt::stopper()?;
    let finished = execute(arguments, line.clone(), &stopper);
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

/// Takes steps from all states of a plan, until a stopper ends the work.
fn execute<'a>(
    arguments: &'a InductiveArguments,
    line: CommandLine,
    stopper: &Stopper,
) -> Finished<'a> {
    let (plan, begun) = (arguments.plan(), Instant::now());
    let outcome = match arguments.only {
        Some(number) => check_one(&plan, number),
        None => {
            let mut progress_line = ProgressLine::new();
            let mut show = |states, _| {
                let elapsed = begun.elapsed();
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
