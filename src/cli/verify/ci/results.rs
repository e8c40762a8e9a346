//! Sums up the outcomes of all checks of `quorate ci`.

use super::outcome::{Kind, Outcome};
use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::terminal::{print, print_unwrapped};
use quorate_specification::custom::EVALUATION;

/// The outcomes of all checks, and the exit code that follows from them.
pub(super) struct Results {
    pub(super) outcomes: Vec<Outcome>,
    pub(super) exit: Exit,
    /// What a sweep without a violation says about Raft's own rules, or an empty string.
    pub(super) remark: String,
}

impl Results {
    /// Lets the worst outcome decide.
    pub(super) fn of(outcomes: Vec<Outcome>) -> Results {
        Results { exit: exit(&outcomes), outcomes, remark: String::new() }
    }
}

/// Prints what the table has no room for, such as a counterexample.
pub(super) fn print_details(outcomes: &[Outcome]) -> Result<(), Failure> {
    for outcome in outcomes.iter().filter(|outcome| outcome.has_details()) {
        // A scenario must keep its lines, so that it can be copied and replayed.
        let details = outcome.details.as_str();
        let prose = details.strip_suffix(outcome.script.as_str()).unwrap_or(details);
        print(&format!("\n{}:\n{prose}", outcome.name))?;
        print_unwrapped(&details[prose.len()..])?;
    }
    Ok(())
}

/// Returns the numbers of outcomes of each kind.
pub(super) fn summary(outcomes: &[Outcome]) -> String {
    let count = |kind| outcomes.iter().filter(|outcome| outcome.kind == kind).count();
    let kinds = [
        (count(Kind::Passed), "passed"),
        (count(Kind::Failed), "failed"),
        (count(Kind::Incomplete), "incomplete"),
        (count(Kind::NotRun), "not run"),
    ];
    let kinds = kinds.iter().filter(|(count, _)| *count > 0);
    kinds.map(|(count, kind)| format!("{count} {kind}")).collect::<Vec<String>>().join(", ")
}

/// Returns the exit code of the worst outcome.
pub(super) fn exit(outcomes: &[Outcome]) -> Exit {
    let has = |kind| outcomes.iter().any(|outcome| outcome.kind == kind);
    match () {
        () if outcomes.iter().any(|outcome| outcome.property == Some(EVALUATION)) => Exit::BadData,
        () if has(Kind::Failed) => Exit::Violated,
        () if has(Kind::Incomplete) || has(Kind::NotRun) => Exit::Incomplete,
        () => Exit::Holds,
    }
}
