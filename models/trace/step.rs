//! The steps into which events are translated. A step that is refused can be tried again.

use crate::logs::{Entry, Log};
use quorate_core::{Configuration, Index, ServerId, Term};

/// A step of one server.
#[derive(Clone, Debug)]
pub(crate) enum Step {
    /// A term and a vote become durable.
    Store {
        term: Term,
        vote: Option<ServerId>,
    },
    /// The server leads a term, and has this log in memory.
    Lead {
        term: Term,
        log: Log,
        /// Its configuration, which counts only if changes take effect when they are applied.
        declared: Option<Configuration>,
    },
    /// A log becomes durable in a term.
    Replicate {
        term: Term,
        log: Log,
    },
    /// A leader raises its commit index.
    Commit {
        term: Term,
        log: Log,
        index: Index,
        declared: Option<Configuration>,
    },
    /// Another server raises its commit index.
    Learn {
        log: Log,
        index: Index,
    },
    Apply {
        index: Index,
        entry: Entry,
    },
    SendVote {
        term: Term,
        candidate: ServerId,
    },
    SendAck {
        term: Term,
        index: Index,
    },
}

impl Step {
    /// Says what a server does in this step, without its name.
    pub(crate) fn describe(&self) -> String {
        match self {
            Step::Store { term, vote: None } => format!("stores term {term}"),
            Step::Store { term, vote: Some(vote) } => {
                format!("stores a vote for {vote} in term {term}")
            }
            Step::Lead { term, .. } => format!("leads term {term}"),
            Step::Replicate { term, .. } => format!("stores a changed log in term {term}"),
            Step::Commit { term, index, .. } => format!("commits index {index} in term {term}"),
            Step::Learn { index, .. } => format!("raises its commit index to {index}"),
            Step::Apply { index, .. } => format!("applies index {index}"),
            Step::SendVote { term, candidate } => {
                format!("sends its vote of term {term} to {candidate}")
            }
            Step::SendAck { term, index } => format!("acknowledges index {index} in term {term}"),
        }
    }
}
