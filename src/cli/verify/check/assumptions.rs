//! What the report of a check says about its assumptions.

use crate::cli::report::search::repeated_rows;
use crate::cli::shell::command_line::CommandLine;
use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::text::labelled;
use crate::cli::verify::check::arguments::CheckArguments;
use crate::cli::verify::check::finished::Finished;
use quorate_models::{Assumption, Contradiction};
use serde_json::{Value, json};
use std::process::Child;

/// The end of a verdict that rests on ordered timers.
pub(super) const IF_ORDERED: &str = ", ASSUMING ordered timers";

/// What ordered timers mean.
const ORDERED_TIMERS: &str = "a leader gets no read once an election timer that a follower started \
                              after its own has expired; real clocks must guarantee that";

impl Finished<'_> {
    /// Returns the lines about the assumption of the user, and about those that the core contradicts.
    pub(super) fn assumptions(&self, width: usize) -> String {
        let ordered =
            self.arguments.has_ordered_timers().then(|| labelled("assumed", width, ORDERED_TIMERS));
        ordered.unwrap_or_default() + &repeated_rows(&self.outcome.contradictions, width)
    }

    /// Returns the contradicted assumptions as a list of objects.
    pub(super) fn contradictions_json(&self) -> Value {
        let one = |found: &Contradiction| json!({ "assumption": found.assumption.name(), "why": found.why });
        self.outcome.contradictions.iter().map(one).collect()
    }
}

/// Returns the failure of a saved search, with the command that does not make the assumption.
pub(super) fn failure(
    found: &Contradiction,
    arguments: &CheckArguments,
    line: &CommandLine,
) -> Failure {
    let mut next = match found.term_step() {
        Some(term_step) => line.with("--term-step", &term_step.to_string()),
        None => {
            let all = arguments.without.iter().copied().chain([found.assumption]);
            line.with("--without", &Vec::from_iter(all.map(Assumption::name)).join(","))
        }
    };

    // The new search has other states, so it would refuse a checkpoint that this one has left.
    if let Some(folder) = &arguments.checkpoint {
        next = next.with("--checkpoint", &format!("{}-2", folder.components().as_path().display()));
    }
    Failure::new(Exit::Incomplete, format_args!("INCOMPLETE: {found}; try {next}"))
}

/// Waits for the other processes of a complete search. Each tests its own steps after the search, and
/// only its exit code 0 says that they have passed.
pub(super) fn must_hold_in(children: &mut [Child]) -> Result<(), Failure> {
    for (process, child) in (1..).zip(children) {
        let why = match child.wait() {
            Ok(status) if status.success() => continue,
            // It has printed its failure.
            Ok(status) if status.code() == Some(Exit::Incomplete as i32) => {
                "another process has no verdict; try its command above".to_owned()
            }
            Ok(status) => {
                format!("process {process} did not finish ({status}); run the check again")
            }
            Err(error) => format!("process {process}: {error}; run the check again"),
        };
        return Err(Failure::new(Exit::Incomplete, format_args!("INCOMPLETE: {why}")));
    }
    Ok(())
}

#[test]
fn a_search_has_no_verdict_if_another_process_has_none() {
    let holds = |script: &str| {
        let mut children = ["exit 0", script].map(|script| {
            std::process::Command::new("sh").args(["-c", script]).spawn().expect("a shell")
        });
        must_hold_in(&mut children).is_ok()
    };
    assert!(holds("exit 0"));
    for script in ["exit 2", "exit 101", "kill -KILL $$"] {
        assert!(!holds(script), "{script}");
    }
}
