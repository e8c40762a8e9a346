//! A snapshot ends with a committed entry, and has the membership up to there.

use crate::violation::{SNAPSHOTS_ARE_COMMITTED, Violation};
use crate::world::committed::Prefix;
use quorate_core::{Index, ServerId, Snapshot};

/// Checks a snapshot that a server has taken, installed or recovered.
pub(crate) fn check(
    log: Prefix<'_>,
    server: ServerId,
    snapshot: &Snapshot,
) -> Result<(), Violation> {
    let last = snapshot.last;
    if log.term_at(last.index) != Some(last.term) {
        let why = format!("{server} has a snapshot up to {last}, which is not committed");
        return Err(Violation::new(SNAPSHOTS_ARE_COMMITTED, why));
    }

    let expected = log.last_membership_entry(last.index);
    let found = snapshot.membership.as_ref().map(|(index, membership)| (index, &**membership));
    if found != expected {
        let found = found.map_or(Index::ZERO, |(index, _)| *index);
        let expected = expected.map_or(Index::ZERO, |(index, _)| *index);
        let why = format!(
            "{server} has a snapshot up to {last}, with the membership at index {found}; \
             expected that at index {expected}"
        );
        return Err(Violation::new(SNAPSHOTS_ARE_COMMITTED, why));
    }
    Ok(())
}
