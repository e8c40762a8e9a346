//! A summary of a server's state, recorded once per batch.
//!
//! The audit compares it with the state of its replay. So it notices at once if a server does not
//! run the same protocol, or if an input is missing.

use quorate_core::{Index, Role, State, Term};
use serde::{Deserialize, Serialize};
use std::fmt;

/// The most important numbers of a state, and a checksum of the others.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Summary {
    term: Term,
    last_index: Index,
    commit_index: Index,
    last_applied: Index,
    rest: u32,
}

impl Summary {
    /// Summarises a state. `memory` is reused.
    pub(crate) fn of<C>(state: &State<C>, memory: &mut Vec<u8>) -> Summary {
        memory.clear();
        let bytes = std::mem::take(memory);
        let disk =
            (state.voted_for, &state.durable, state.pending_writes.len(), state.disk_lagging);
        let disk = (disk, state.configuration());
        // The audit numbers requests itself, so only their number counts.
        let encoded = match &state.role {
            Role::Leader(leader) => {
                let requests = (leader.writes.len(), leader.reads.len());
                let peers = (&leader.progress, leader.recently_heard, leader.round);
                let reign = (leader.first_index, leader.reign, leader.successor);
                postcard::to_extend(&(disk, reign, peers, requests), bytes)
            }
            role @ (Role::Follower(_) | Role::Candidate(_)) => {
                postcard::to_extend(&(disk, role), bytes)
            }
        };
        *memory = encoded.expect("memory does not fail");
        Summary {
            term: state.current_term,
            last_index: state.log.last_index(),
            commit_index: state.commit_index,
            last_applied: state.last_applied,
            rest: crc32c::crc32c(memory),
        }
    }

    /// Returns whether a state has this term and these indices, whatever the rest of it is.
    pub(crate) fn has_numbers_of<C>(&self, state: &State<C>) -> bool {
        self.term == state.current_term
            && self.last_index == state.log.last_index()
            && self.commit_index == state.commit_index
            && self.last_applied == state.last_applied
    }
}

impl fmt::Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Summary { term, last_index, commit_index, last_applied, rest } = self;
        write!(
            f,
            "term {term}, last index {last_index}, commit index {commit_index}, last applied index \
             {last_applied}, and {rest:08x} for the rest"
        )
    }
}
