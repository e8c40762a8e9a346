//! A liveness property that a formula defines, reduced to one bit for each state.

use super::defined::Defined;
use crate::transition::Violation;
use quorate_cluster::Server;
use quorate_formula::{Reads, Shape};

/// A formula of the form `<>[]P`, `[]<>P` or `P ~> Q`.
///
/// A cycle violates `<>[]P` if one of its states is pending, and the other forms if all are.
#[derive(Debug)]
pub struct Temporal(pub(super) Defined);

impl Temporal {
    /// Returns the name in violations.
    pub const fn name(&self) -> &'static str {
        self.0.name()
    }

    /// Returns the text of its definition.
    pub fn text(&self) -> &str {
        self.0.formula().text()
    }

    /// Returns the variables that it reads.
    pub const fn reads(&self) -> Reads {
        self.0.formula().reads()
    }

    /// Returns whether it is `<>[]P`.
    pub const fn is_persistence(&self) -> bool {
        matches!(self.0.formula().shape(), Some(Shape::Persistence))
    }

    /// Returns whether it is `P ~> Q`.
    pub const fn is_leads_to(&self) -> bool {
        matches!(self.0.formula().shape(), Some(Shape::LeadsTo(_)))
    }

    /// Returns whether the formula waits for a later state: `(was_pending \/ P) /\ ~Q` for
    /// `P ~> Q`, and otherwise `~P`.
    ///
    /// # Errors
    /// The formula cannot be evaluated, for example on a log with a snapshot.
    pub fn is_pending(&self, was_pending: bool, servers: &[Server]) -> Result<bool, Violation> {
        let evaluated = self.0.formula().check_fulfilled(was_pending, servers);
        Ok(!self.0.noted(evaluated)?.holds)
    }
}
