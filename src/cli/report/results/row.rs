//! The result of one check, in words.

use quorate_gate::NotRun;
use quorate_models::StopReason;
use quorate_specification::custom::EVALUATION;
use std::time::Duration;

/// The result of a check.
#[derive(Clone)]
pub(crate) struct Row {
    pub(crate) name: String,
    pub(crate) status: Status,
    /// The number of visited states, or of the actions or seeds of a simulation.
    pub(crate) states: u64,
    pub(crate) elapsed: Duration,
    /// The reason for the verdict, and the command that repeats a violation.
    pub(crate) details: String,
    /// The steps of a counterexample, if they follow the details, after an empty line.
    pub(crate) steps: String,
    /// The counterexample as a scenario, or an empty string.
    pub(crate) script: String,
}

/// The verdict of a row.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Status {
    /// The check has passed, with this word.
    Passed(&'static str),
    /// A run violates this property.
    Violated(&'static str),
    /// Something never happened that the check was meant to test. A variant may have a good reason
    /// for that, but Raft has none.
    Vacuous {
        is_failure: bool,
    },
    CountChanged,
    Stopped(StopReason),
    Undecided,
    NotRun(NotRun),
}

/// The classes of verdicts that CI systems tell apart.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Kind {
    Passed,
    Failed,
    Incomplete,
    NotRun,
}

impl Status {
    /// Returns the verdict in one or two words.
    pub(crate) fn verdict(self) -> &'static str {
        match self {
            Status::Passed(word) => word,
            Status::Violated(EVALUATION) => "ERROR",
            Status::Violated(_) => "VIOLATED",
            Status::Vacuous { .. } => "VACUOUS",
            Status::CountChanged => "COUNT CHANGED",
            Status::Stopped(_) | Status::Undecided => "INCOMPLETE",
            Status::NotRun(_) => "NOT RUN",
        }
    }
}

impl Row {
    /// The name of the row that lists unchecked properties.
    pub(crate) const UNCHECKED: &str = "invariant";

    /// Returns a row without states, time and counterexample.
    pub(crate) fn new(name: &str, status: Status, details: String) -> Row {
        Row {
            name: name.into(),
            status,
            states: 0,
            elapsed: Duration::ZERO,
            details,
            steps: String::new(),
            script: String::new(),
        }
    }

    /// Returns the row of these unchecked properties with their reasons, if there are any.
    pub(crate) fn unchecked(properties: &[(String, String)]) -> Option<Row> {
        if properties.is_empty() {
            return None;
        }
        let lines = properties.iter().map(|(name, why)| format!("{name}: {why}\n"));
        Some(Row::new(Row::UNCHECKED, Status::Undecided, lines.collect()))
    }

    /// Returns the row of a check that was stopped.
    pub(crate) fn stopped(name: &str, reason: StopReason) -> Row {
        Row::new(name, Status::Stopped(reason), format!("stopped by {reason}"))
    }

    /// Returns the row of a check that did not begin.
    pub(crate) fn not_run(name: &str, why: NotRun) -> Row {
        let details = match why {
            NotRun::Budget => "the budget is used up",
            NotRun::Interrupted => "interrupted",
            NotRun::Violation => "an earlier check has failed",
            NotRun::LaterRound => "it belongs to a later round",
            NotRun::NoProductSearch => "it needs the product search, which does not apply",
        };
        Row::new(name, Status::NotRun(why), details.to_owned())
    }

    /// Lets the steps of a counterexample follow the details.
    pub(crate) fn with_steps(self, steps: &str) -> Row {
        Row { steps: format!("\n{}\n", steps.trim()), ..self }
    }

    pub(crate) const fn kind(&self) -> Kind {
        match self.status {
            Status::Passed(_) => Kind::Passed,
            Status::Violated(_) | Status::CountChanged | Status::Vacuous { is_failure: true } => {
                Kind::Failed
            }
            Status::Stopped(_) | Status::Undecided | Status::Vacuous { is_failure: false } => {
                Kind::Incomplete
            }
            Status::NotRun(_) => Kind::NotRun,
        }
    }

    /// Returns the violated property, if the check has a counterexample.
    pub(crate) const fn property(&self) -> Option<&'static str> {
        if let Status::Violated(property) = self.status { Some(property) } else { None }
    }

    /// Returns the details and the steps.
    pub(crate) fn text(&self) -> String {
        format!("{}{}", self.details, self.steps)
    }

    /// Returns why a check has neither passed nor failed, in one line. Otherwise it is empty.
    pub(crate) fn reason(&self) -> String {
        match self.kind() {
            Kind::Incomplete | Kind::NotRun => Vec::from_iter(self.details.lines()).join("; "),
            Kind::Passed | Kind::Failed => String::new(),
        }
    }

    /// Returns whether the report explains the verdict: a failure, or a pass without some reduction.
    pub(crate) fn has_details(&self) -> bool {
        self.kind() == Kind::Failed || (self.kind() == Kind::Passed && !self.details.is_empty())
    }
}
