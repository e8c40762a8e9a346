//! Recognises a refused line that may be part of a bootstrap, and says how to trace that.
//!
//! Many libraries write their first configuration as entries that no leader has created. The check
//! accepts such entries only from the header, because a server that invents entries looks the same.
//! So the advice changes no verdict.

use crate::event::Role;
use crate::header::Header;
use crate::protocol::Protocol;
use crate::refusal::LIST_BOOTSTRAP_ENTRIES;
use crate::server::Server;
use quorate_core::{Index, LogPosition};

const BEGIN_AFTER_BOOTSTRAP: &str = "each server of the header starts with the header's \"entries\", \
     in the term of the last one, so begin its trace after the bootstrap";

/// Returns the advice for a server whose line is refused. `snapshot` ends the snapshot of that line,
/// if no leader has committed it.
pub(crate) fn advice(
    server: &Server,
    snapshot: Option<LogPosition>,
    header: &Header,
    protocol: &Protocol,
) -> Option<&'static str> {
    if server.begins_before_the_header {
        return Some(BEGIN_AFTER_BOOTSTRAP);
    }

    let first_unlisted = Index(header.entries.len() as u64).next();
    let term = match snapshot {
        Some(last) => last.term,
        None => protocol.logs.at(server.memory.log, first_unlisted)?.term,
    };

    // A bootstrap precedes all elections, even those that break a rule.
    let claims_to_lead = server.role == Role::Leader && server.memory.term <= term;
    if claims_to_lead || protocol.has_election_until(term) {
        return None;
    }
    Some(LIST_BOOTSTRAP_ENTRIES)
}
