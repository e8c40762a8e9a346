//! Chooses and draws the runs of a replay.
//!
//! **The last run that is drawn, and each export, is the one behind the verdict.** For liveness,
//! that is a schedule which the search has found. If the file has other steps after `calm`, they
//! are drawn first.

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
    /// The run behind a verdict on liveness, unless the file has it.
    pub(super) found: Option<Played>,
    /// The text of the row `run`, for such a verdict.
    pub(super) shape: Option<String>,
}

impl Shown {
    pub(super) fn of(own: Played) -> Result<Shown, ScenarioError> {
        let Some(text) = own.run.with_schedule(&own.text) else {
            return Ok(Shown { own, found: None, shape: None });
        };
        let run = replay(&Scenario::parse(&text)?)?;
        let shape = schedule::shape(&text, run.performed.len());

        let is_in_file = own.run.expected == run.expected
            && own.run.performed.len() == run.performed.len()
            && begins_with(&run, &own.run);
        Ok(Shown { own, found: (!is_in_file).then_some(Played { text, run }), shape })
    }

    /// Returns the run behind the verdict.
    pub(super) fn decisive(&self) -> &Played {
        self.found.as_ref().unwrap_or(&self.own)
    }

    /// Prints the runs as diagrams, or with every effect.
    pub(super) fn print(&self, is_verbose: bool) -> Result<(), Failure> {
        let decisive = self.decisive();
        if !begins_with(&decisive.run, &self.own.run) {
            self.own.print(is_verbose, |diagram| diagram)?;
            print(OTHER_SCHEDULE)?;
        }
        let cut = if self.shape.is_some() { schedule::abridged } else { |diagram| diagram };
        decisive.print(is_verbose, cut)
    }
}

impl Played {
    fn print(&self, is_verbose: bool, cut: fn(String) -> String) -> Result<(), Failure> {
        if is_verbose {
            // The record is in the notation of scenarios, which has one item on each line.
            return print_unwrapped(&abridged_record(&self.text, &self.run));
        }
        let diagram = diagram(&self.text).map_err(|error| Failure::new(Exit::BadData, error))?;
        print(&(cut(diagram) + "\n"))
    }
}

/// Returns whether a run begins with all actions of another one.
fn begins_with(run: &Replay, beginning: &Replay) -> bool {
    let is_same = |(one, other): (&Performed, &Performed)| one.action == other.action;
    beginning.performed.len() <= run.performed.len()
        && run.performed.iter().zip(&beginning.performed).all(is_same)
}
