//! How a check has ended.

use quorate_models::simulation::minimise::Minimised;
use quorate_models::{CheckError, CheckOutcome, Contradiction, Counterexample, StopReason};
use quorate_models::{inductive, simulation};
use quorate_specification::Violation;
use std::time::Duration;

/// The result of one check.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Outcome {
    /// How it has ended.
    pub ending: Ending,
    /// The states that it has visited, or the actions of a simulation.
    pub states: u64,
    /// Its duration.
    pub elapsed: Duration,
    /// The assumptions of a search that the core has contradicted. The search was repeated without
    /// them.
    pub contradictions: Vec<Contradiction>,
}

impl Outcome {
    /// Returns an outcome that has taken no time.
    #[doc(hidden)]
    pub const fn new(ending: Ending, states: u64) -> Outcome {
        let elapsed = Duration::ZERO;
        Outcome { ending, states, elapsed, contradictions: Vec::new() }
    }
}

/// The way in which a check has ended.
#[derive(Clone, Debug)]
pub enum Ending {
    /// An exact search has explored every state, without a violation.
    Exhausted,
    /// The product search has explored a superset of the states, without a violation.
    Safe,
    /// A simulation has performed all its actions, without a violation.
    Simulated,
    /// Each step from the generated states has kept the invariant.
    Kept,
    /// A property is violated.
    Violated(Box<Finding>),
    /// The check has run to its end, but something never happened that it was meant to test.
    Vacuous(Absence),
    /// A search has not found this recorded count. A search for end-to-end properties compares
    /// none.
    CountChanged(u64, Box<CheckOutcome>),
    /// A limit or an interrupt has stopped the check.
    Stopped(StopReason),
    /// A search cannot reach a verdict, for this reason.
    Undecided(CheckError),
    /// The inductive check does not know these messages and fields of an edited core.
    UnknownParts(Vec<String>),
    /// The check did not begin.
    NotRun(NotRun),
}

impl Ending {
    /// Returns whether the check has run to its end, has tested all that it should, and has found
    /// nothing.
    pub const fn is_pass(&self) -> bool {
        matches!(self, Ending::Exhausted | Ending::Safe | Ending::Simulated | Ending::Kept)
    }

    /// Returns the violation, if there is one.
    pub fn finding(&self) -> Option<&Finding> {
        if let Ending::Violated(finding) = self { Some(finding) } else { None }
    }

    /// Returns why the check cannot reach a verdict, if that is so.
    pub fn why_undecided(&self) -> Option<String> {
        match self {
            Ending::Undecided(error) => Some(error.to_string()),
            Ending::UnknownParts(parts) => Some(parts.join("\n")),
            _ => None,
        }
    }

    /// Returns `pass`, unless something is `missing` of what had to happen.
    pub(super) fn unless_missing(pass: Ending, missing: Vec<&'static str>) -> Ending {
        if missing.is_empty() { pass } else { Ending::Vacuous(Absence::Events(missing)) }
    }
}

/// What a vacuous check lacks.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Absence {
    /// These features or goals never happened.
    Events(Vec<&'static str>),
    /// No generated state satisfies the invariant.
    States,
}

/// The reason why a check did not begin.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum NotRun {
    /// The time was used up.
    Budget,
    /// The user has interrupted the checks.
    Interrupted,
    /// An earlier check has failed, so more results would only delay the report.
    Violation,
    /// Its model is too large for the rounds that have run.
    LaterRound,
    /// Only the product search can finish its model, and that does not apply to this core or to these
    /// properties.
    NoProductSearch,
}

/// A violation, with the run that leads to it.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Finding {
    /// The property, and why it does not hold.
    pub violation: Violation,
    /// The run as a scenario. It is empty for a step from a generated state, which is no run.
    pub script: String,
    /// What the check knows about it besides.
    #[doc(hidden)]
    pub discovery: Discovery,
}

/// The way in which a violation was found.
#[derive(Clone, Debug)]
pub enum Discovery {
    /// By a search.
    Search(Counterexample),
    /// By an episode of a simulation, which was then minimised.
    Episode(simulation::Failure, Minimised),
    /// By a step from a generated state.
    Step(Box<inductive::Failure>),
}
