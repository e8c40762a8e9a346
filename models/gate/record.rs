//! A check of the gate, with what the gate demands of it and how it has ended.

use crate::checks::{Check, Ending, NotRun, Outcome};
use crate::duty::Duty;
use crate::models::{Model, Origin};

/// A check of the gate, and its last outcome.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Record {
    /// The check.
    #[doc(hidden)]
    pub check: Check,
    /// The features of Raft that its model combines. A named model and a simulation list none.
    pub features: Vec<&'static str>,
    /// Whether it checks that the cluster keeps working, instead of safety.
    pub is_liveness: bool,
    /// What a pass of the gate needs from it.
    pub duty: Duty,
    /// How it has ended.
    pub outcome: Outcome,
}

impl Record {
    /// Returns the record of a check that has no model.
    pub(crate) const fn new(check: Check, duty: Duty, outcome: Outcome) -> Record {
        Record { check, features: Vec::new(), is_liveness: false, duty, outcome }
    }

    /// Returns the record of a model whose search has not begun.
    pub(crate) fn of(model: &Model, duty: Duty) -> Record {
        let outcome = Outcome::new(Ending::NotRun(NotRun::LaterRound), 0);
        Record {
            features: model.features.clone(),
            is_liveness: matches!(model.origin, Origin::BasicLiveness | Origin::Liveness),
            ..Record::new(model.check.clone(), duty, outcome)
        }
    }

    /// Returns the name of the check, such as `3of4/change+read`.
    pub fn name(&self) -> &str {
        &self.check.name
    }
}
