//! Chooses and draws the runs of a replay.
//!
//! **The diagram ends with the run behind the verdict.** For liveness, that is a schedule which the
//! search has found. It continues the run of the file, unless that has other steps after `calm`.
//! Those keep their own diagram, and their place in the record and in the exports.

use crate::cli::report::diagram::diagram;
use crate::cli::report::schedule;
use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::terminal::{print, print_unwrapped};
use quorate_specification::{Performed, Replay, Scenario, ScenarioError, abridged_record, replay};

/// The line between the two runs.
const OTHER_SCHEDULE: &str = "The verdict comes from another schedule after `calm`:\n\n";

/// A scenario with its run.
pub(super) struct Played {
    pub(super) text: String,
    pub(super) run: Replay,
}

/// The runs of a replay.
pub(super) struct Shown {
    /// The run of the file.
    pub(super) own: Played,
    /// The run behind a verdict on liveness.
    pub(super) found: Option<Played>,
}

impl Shown {
    pub(super) fn of(own: Played) -> Result<Shown, ScenarioError> {
        let Some(text) = own.run.with_schedule(&own.text) else {
            return Ok(Shown { own, found: None });
        };
        let run = replay(&Scenario::parse(&text)?)?;
        Ok(Shown { own, found: Some(Played { text, run }) })
    }

    /// Returns the run of the file, continued by the schedule if that is possible.
    pub(super) fn continued(&self) -> &Played {
        match &self.found {
            Some(found) if begins_with(&found.run, &self.own.run) => found,
            _ => &self.own,
        }
    }

    /// Returns whether the file has the whole run behind the verdict.
    pub(super) fn is_in_file(&self) -> bool {
        self.found.as_ref().is_none_or(|found| begins_with(&self.own.run, &found.run))
    }

    /// Prints every effect. The record is in the notation of scenarios, with one item on each line.
    pub(super) fn print_record(&self) -> Result<(), Failure> {
        let Played { text, run } = if self.is_in_file() { &self.own } else { self.continued() };
        print_unwrapped(&abridged_record(text, run))
    }

    /// Prints the diagrams.
    pub(super) fn print_diagrams(&self) -> Result<(), Failure> {
        let Some(found) = &self.found else { return self.own.print_diagram() };
        if !begins_with(&found.run, &self.own.run) {
            self.own.print_diagram()?;
            print(OTHER_SCHEDULE)?;
        }
        found.print_diagram()
    }

    /// Describes the schedule behind a verdict on liveness.
    pub(super) fn shape(&self) -> Option<String> {
        let Played { text, run } = self.found.as_ref()?;
        schedule::shape(text, run.performed.len())
    }
}

impl Played {
    fn print_diagram(&self) -> Result<(), Failure> {
        let whole = diagram(&self.text).map_err(|error| Failure::new(Exit::BadData, error))?;
        let is_counterexample = self.run.without_schedule(&self.text).is_some();
        let shown = if is_counterexample { schedule::abridged(whole) } else { whole };
        print(&(shown + "\n"))
    }
}

/// Returns whether a run begins with all actions of another one.
fn begins_with(run: &Replay, beginning: &Replay) -> bool {
    let is_same = |(one, other): (&Performed, &Performed)| one.action == other.action;
    beginning.performed.len() <= run.performed.len()
        && run.performed.iter().zip(&beginning.performed).all(is_same)
}
