//! The reasons why an audit stops before the end of its recordings.

use crate::recording::reader::Unreadable;
use quorate_specification::Violation;

/// The reason why an audit stops. `V` is a violation, with or without its location.
#[derive(Debug)]
pub(crate) enum Stop<V> {
    Unreadable(Unreadable),
    Violation(V),
}

impl<V> From<Unreadable> for Stop<V> {
    fn from(unreadable: Unreadable) -> Stop<V> {
        Stop::Unreadable(unreadable)
    }
}

impl From<Violation> for Stop<Violation> {
    fn from(violation: Violation) -> Stop<Violation> {
        Stop::Violation(violation)
    }
}

impl Stop<Violation> {
    /// Adds a location to a violation.
    pub(crate) fn locate<V>(self, locate: impl FnOnce(Violation) -> V) -> Stop<V> {
        match self {
            Stop::Unreadable(unreadable) => Stop::Unreadable(unreadable),
            Stop::Violation(violation) => Stop::Violation(locate(violation)),
        }
    }
}
