//! A server does not serve clients if its settings or its empty disk would split the cluster.

use crate::plan::FaultKind;
use crate::violation::{Violation, WRONG_SETTINGS_ARE_REFUSED};
use crate::world::World;

/// Checks a server that is about to serve clients.
pub(crate) fn check(world: &World, number: usize) -> Result<(), Violation> {
    let machine = &world.machines[number];
    let must_not_serve = match machine.fault.map(|fault| fault.kind) {
        // The settings matter only until the cluster has started.
        Some(FaultKind::OtherPeers) => !machine.has_served,
        // A later member that joins again with its old id starts, but the others refuse it.
        Some(FaultKind::ReplacedDisk) => number < world.plan.servers,
        _ => false,
    };

    if must_not_serve {
        let why = format!("{} serves clients", machine.id);
        return Err(Violation::new(WRONG_SETTINGS_ARE_REFUSED, why));
    }
    Ok(())
}
