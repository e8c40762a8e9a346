//! Formats parts of servers and of the abstract state in the notation of clusters.

use quorate_cluster::Entry;
use quorate_cluster::notation::Notation;
use quorate_core::{ServerId, Term};

/// Formats the entries of a log: `[1:noop,1:c1]`.
pub(super) fn entries(log: &[Entry]) -> String {
    log.to_vec().to_notation()
}

/// Formats a log, a term and a vote as those of a disk: `[1:noop]@1/n1`.
pub(super) fn as_disk(log: &[Entry], term: Term, vote: Option<ServerId>) -> String {
    format!("{}@{term}/{}", entries(log), vote.to_notation())
}
