//! A check of the gate, with what the gate demands of it and how it has ended.

use crate::checks::{Check, Ending, NotRun, Outcome};

/// A check of the gate, and its last outcome.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Record {
    /// The check.
    #[doc(hidden)]
    pub check: Check,
    /// What a pass of the gate needs from it.
    pub duty: Duty,
    /// How it has ended.
    pub outcome: Outcome,
}

/// What a pass of the gate needs from a check. No check may find a violation.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Duty {
    /// It must run to its end, and each of its features must happen.
    Promised,
    /// It must run to its end, or to its limit of states.
    Tried,
    /// It need not run, and a limit may stop it.
    Optional,
}

impl Record {
    /// Returns the record of a check that has not begun.
    pub(crate) fn new(check: Check, duty: Duty) -> Record {
        Record { check, duty, outcome: Outcome::new(Ending::NotRun(NotRun::LaterRound), 0) }
    }

    /// Returns the name of the check, such as `3of4/change+read`.
    pub fn name(&self) -> &str {
        &self.check.name
    }
}
