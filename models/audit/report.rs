//! The result of an audit.

use quorate_core::{ServerId, Term};
use quorate_specification::Violation;
use std::fmt;

/// The result of an audit.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Report {
    /// The servers, and the range that the audit covered.
    pub servers: Vec<Coverage>,
    /// The first violation.
    pub finding: Option<RecordedViolation>,
}

impl Report {
    /// Returns whether inputs were checked, and none is missing after the beginning of the audit.
    pub fn is_complete(&self) -> bool {
        self.servers.iter().all(|coverage| coverage.missing.is_empty())
            && self.servers.iter().any(|coverage| coverage.inputs > 0)
    }
}

/// The covered part of a recording.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Coverage {
    /// The server.
    pub server: ServerId,
    /// The number of its starts.
    pub starts: u64,
    /// The number of its checked inputs.
    pub inputs: u64,
    /// The number of further inputs, for which the servers had no common state. The audit checks
    /// only that they lose no durable write, and change no committed entry.
    pub skipped: u64,
    /// The first term.
    pub first_term: Term,
    /// The last index of the log at the beginning.
    pub first_index: u64,
    /// The last term.
    pub term: Term,
    /// The last index of the log.
    pub last_index: u64,
    /// The reasons why parts of the recording are not covered, apart from its beginning.
    pub missing: Vec<String>,
}

impl Coverage {
    /// Returns the report on a server of which nothing is covered yet.
    pub(crate) const fn new(server: ServerId) -> Coverage {
        Coverage {
            server,
            starts: 0,
            inputs: 0,
            skipped: 0,
            first_term: Term::ZERO,
            first_index: 0,
            term: Term::ZERO,
            last_index: 0,
            missing: Vec::new(),
        }
    }
}

/// A violation in a recording.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RecordedViolation {
    /// The violated property, and the reason.
    pub violation: Violation,
    /// The server that took the step.
    pub server: ServerId,
    /// The number of its input. If the server was replayed alone, the skipped inputs count too.
    pub input: u64,
    /// The file and the offset after the input.
    pub place: String,
}

impl fmt::Display for RecordedViolation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let RecordedViolation { violation: Violation { property, why }, server, input, place } =
            self;
        write!(f, "input {input} of {server} violates {property}: {why}\n  in {place}")
    }
}
