//! The versions of the scenario format.
//!
//! Each version allows all that the earlier ones do. A scenario is written in the earliest one that
//! suffices, so that older releases can read as many files as possible.

use super::ScenarioError;
use crate::convergence::{CalmLine, Safeguards};
use core::fmt;
use quorate_cluster::Setup;

/// A version of the format, named after what it adds. It formats as the first line of a scenario.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Version {
    Actions = 1,
    /// Lines that carry properties. This version must have some.
    Properties = 2,
    /// The lines `calm`, `loop` and `repeat`.
    Calm = 3,
    /// A line `calm` that switches off Pre-Vote or CheckQuorum.
    Safeguards = 4,
    /// A setting with learners, and a line `calm` that restarts the election timers.
    LearnersAndTimers = 5,
}

impl Version {
    /// Returns the version that a line names.
    pub(super) fn of_line(line: &str) -> Option<Version> {
        use Version::{Actions, Calm, LearnersAndTimers, Properties, Safeguards};
        let all = [Actions, Properties, Calm, Safeguards, LearnersAndTimers];
        all.into_iter().find(|version| version.to_string() == line)
    }

    /// Parses the first line of a scenario.
    pub(super) fn parse(line: &str) -> Result<Version, String> {
        Version::of_line(line)
            .ok_or_else(|| format!("{line}; expected {}, 2, 3, 4 or 5", Version::Actions))
    }

    /// Refuses the `text` of a line, if it needs a later version.
    pub(super) fn must_allow(
        self,
        line: usize,
        text: &str,
        needed: Version,
    ) -> Result<(), ScenarioError> {
        if self < needed {
            return Err(ScenarioError { line, reason: format!("{text}; expected {needed} above") });
        }
        Ok(())
    }

    /// Returns the earliest version for a scenario, given its line `calm`.
    pub(crate) fn needed(setup: &Setup, has_properties: bool, calm: Option<&CalmLine>) -> Version {
        match calm {
            _ if setup.learners > 0 => Version::LearnersAndTimers,
            Some(calm) if calm.restarts_timers => Version::LearnersAndTimers,
            Some(calm) if calm.safeguards != Safeguards::default() => Version::Safeguards,
            Some(_) => Version::Calm,
            None if has_properties => Version::Properties,
            None => Version::Actions,
        }
    }
}

impl fmt::Display for Version {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "scenario version={}", *self as u8)
    }
}
