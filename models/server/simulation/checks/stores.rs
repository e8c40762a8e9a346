//! The store of each server follows from the committed log, and at the end all are equal.
//!
//! A server's store must equal the reference at the same index, with its keys, values, deadlines
//! and time, and so must its sessions. So the check covers a single server, a server that lags, and
//! a bug that all servers share.

use crate::checks::reference::ReferenceStore;
use crate::violation::{STORES_AGREE, Violation};
use crate::world::World;
use crate::world::readers::AppliedStore;
use quorate_kv::Store;
use quorate_peers::forwarding::Sessions;

/// Compares a store with the reference at its index, which exists if that index is committed.
pub(crate) fn check(
    applied: &AppliedStore<'_>,
    expected: Option<Sessions<ReferenceStore>>,
) -> Result<(), Violation> {
    let AppliedStore { id, index, store, server } = applied;
    let Some(expected) = expected else {
        let why = format!("{id} has applied index {index}, which is not committed");
        return Err(Violation::new(STORES_AGREE, why));
    };

    if *store != expected.machine().store {
        let why = format!(
            "at index {index}, the store of {id} differs from the committed log: it has {}; \
             expected {}",
            summary(store),
            summary(&expected.machine().store)
        );
        return Err(Violation::new(STORES_AGREE, why));
    }

    if server.runtime.read_machine(|own| own.has_sessions_of(&expected)) == Some(false) {
        let why = format!("at index {index}, the sessions of {id} differ from the committed log");
        return Err(Violation::new(STORES_AGREE, why));
    }
    Ok(())
}

/// Checks that all servers of an idle cluster have applied the same entries.
pub(crate) fn check_caught_up(world: &World) -> Result<(), Violation> {
    if let [first, .., last] = &world.stores()[..]
        && first.index != last.index
    {
        let why = format!(
            "{} and {} differ: applied {} and {}",
            first.id, last.id, first.index, last.index
        );
        return Err(Violation::new(STORES_AGREE, why));
    }
    Ok(())
}

/// Describes a store in a few numbers.
fn summary(store: &Store) -> String {
    format!("{} keys, {} deadlines and the time {}", store.len(), store.expiring(), store.time())
}
