//! What the report of a check says about its assumptions.

use crate::cli::shell::command_line::CommandLine;
use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::text::labelled;
use crate::cli::verify::check::arguments::CheckArguments;
use crate::cli::verify::check::finished::Finished;
use quorate_models::{Assumption, Contradiction};
use quorate_specification::custom::Properties;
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
        let row =
            |found| labelled("repeated", width, &format!("without a reduction, because {found}"));
        ordered.into_iter().chain(self.outcome.contradictions.iter().map(row)).collect()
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
    let all: Vec<&str> =
        arguments.without.iter().copied().chain([found.assumption]).map(Assumption::name).collect();
    let next = line.with("--without", &all.join(","));
    Failure::new(Exit::Incomplete, format_args!("INCOMPLETE: {found}; try {next}"))
}

/// Waits for the other processes of a complete search. Each tests its own steps after the search, and
/// has printed its failure.
pub(super) fn must_hold_in(children: &mut [Child], custom: &Properties) -> Result<(), Failure> {
    let is_incomplete = |child: &mut Child| {
        child.wait().is_ok_and(|status| status.code() == Some(Exit::Incomplete as i32))
    };
    // With an unchecked property, all processes end that way, and the report says so.
    if custom.unchecked().is_empty() && children.iter_mut().any(is_incomplete) {
        return Err(Failure::new(
            Exit::Incomplete,
            "INCOMPLETE: another process has no verdict; try its command above",
        ));
    }
    Ok(())
}

#[test]
fn a_search_has_no_verdict_if_another_process_has_none() {
    let holds = |exits: [Exit; 2]| {
        let mut children = exits.map(|exit| {
            let script = format!("exit {}", exit as i32);
            std::process::Command::new("sh").args(["-c", &script]).spawn().expect("a shell")
        });
        must_hold_in(&mut children, &Properties::default()).is_ok()
    };
    assert!(holds([Exit::Holds, Exit::Holds]));
    assert!(!holds([Exit::Holds, Exit::Incomplete]));
}
