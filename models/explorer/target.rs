//! What a search looks for.

use quorate_specification::custom::Properties;
use quorate_specification::{Goal, Transition};

/// What a search looks for.
#[derive(Clone, Debug)]
pub enum Target {
    /// An action that reaches a goal of the specification.
    Goal(&'static Goal),
    /// A state that violates the invariant from [`Properties::until`]. A state in which it cannot be
    /// evaluated ends a search too.
    Situation(Properties),
}

impl Target {
    /// Returns whether an action ends the search. The state before it must not have done so.
    pub(crate) fn is_reached_by(&self, transition: &Transition<'_>) -> bool {
        match self {
            Target::Goal(goal) => (goal.seen)(transition),
            Target::Situation(negated) => negated.check_next(transition).is_err(),
        }
    }
}
