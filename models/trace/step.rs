//! The steps into which events are translated. A step that is refused can be tried again.

use crate::logs::{Entry, Log};
use quorate_core::{Configuration, Index, ServerId, Term};
use std::collections::VecDeque;

/// A step of one server.
#[derive(Clone, Debug)]
pub(crate) enum Step {
    /// The server becomes a candidate in memory, with this log.
    Stand {
        term: Term,
        log: Log,
    },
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
    /// A server changes its log at or before its commit index.
    Rewrite {
        log: Log,
        index: Index,
    },
    Apply {
        index: Index,
        entry: Entry,
        /// The last index that its state machine has. It skips the others before `index`.
        after: Index,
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

/// The steps of one line that have not passed yet.
#[derive(Default)]
pub(crate) struct Steps(VecDeque<(Step, Option<u64>)>);

impl Steps {
    pub(crate) fn push(&mut self, step: Step) {
        self.0.push_back((step, None));
    }

    /// Adds a step that stores the state of an earlier line.
    pub(crate) fn push_write(&mut self, step: Step, state_line: u64) {
        self.0.push_back((step, Some(state_line)));
    }

    pub(crate) fn first(&self) -> Option<&Step> {
        self.0.front().map(|(step, _)| step)
    }

    /// Returns the line of the state that the first step stores.
    pub(crate) fn state_line(&self) -> Option<u64> {
        self.0.front().and_then(|(_, line)| *line)
    }

    pub(crate) fn pop(&mut self) -> Option<Step> {
        self.0.pop_front().map(|(step, _)| step)
    }

    pub(crate) fn len(&self) -> usize {
        self.0.len()
    }
}

impl Step {
    /// Says what a server does in this step, without its name.
    pub(crate) fn describe(&self) -> String {
        match self {
            Step::Stand { term, .. } => format!("becomes a candidate in term {term}"),
            Step::Store { term, vote: None } => format!("stores term {term}"),
            Step::Store { term, vote: Some(vote) } => {
                format!("stores a vote for {vote} in term {term}")
            }
            Step::Lead { term, .. } => format!("leads term {term}"),
            Step::Replicate { term, .. } => format!("stores a changed log in term {term}"),
            Step::Commit { term, index, .. } => format!("commits index {index} in term {term}"),
            Step::Learn { index, .. } => format!("raises its commit index to {index}"),
            Step::Rewrite { index, .. } => {
                format!("changes its log up to its commit index {index}")
            }
            Step::Apply { index, .. } => format!("applies index {index}"),
            Step::SendVote { term, candidate } => {
                format!("sends its vote of term {term} to {candidate}")
            }
            Step::SendAck { term, index } => format!("acknowledges index {index} in term {term}"),
        }
    }
}
