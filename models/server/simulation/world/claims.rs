//! What servers claim about the committed log while they run.
//!
//! A claim is made in the middle of a step, and checked after it. The log may have grown by then,
//! so each claim has the length that the log had.

use quorate_core::{Index, ServerId, Snapshot};
use quorate_runtime::{ChangeProgress, ClusterStatus, OperatorRequest};
use std::sync::Arc;

/// A statement of a server about the committed log.
#[derive(Debug)]
pub(crate) enum Claim {
    /// It has a new snapshot.
    Snapshot(Snapshot),
    /// It answers the operator.
    Answer(Box<Answer>),
    /// Its status shows this membership, and perhaps the index of its removal.
    Status { cluster: Arc<ClusterStatus>, removed: Option<Index> },
}

/// An answer to the operator that is no error.
#[derive(Debug)]
pub(crate) struct Answer {
    pub(crate) request: OperatorRequest,
    pub(crate) progress: ChangeProgress,
    /// The index of the server's last membership, committed or not.
    pub(crate) appended: Index,
}

/// A claim, its server, and the last index that was committed when it was made.
#[derive(Debug)]
pub(crate) struct DatedClaim {
    pub(crate) server: ServerId,
    pub(crate) committed: Index,
    pub(crate) claim: Claim,
}
