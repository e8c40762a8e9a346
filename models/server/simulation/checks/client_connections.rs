//! A server does not close the connection of a client that reads its replies.

use crate::address::server_id;
use crate::coverage::{Coverage, Rule};
use crate::time::SECOND;
use crate::violation::{REQUESTS_END, Violation};
use crate::workload::Workload;
use crate::world::World;

/// The reasons for which a case is not judged.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Excuse {
    /// The server's machine has a fault.
    Fault,
    /// The end of a connection can arrive after the fault or the restart that has caused it.
    RecentFault,
}

/// Checks that the server of a client had a reason to close its connection.
pub(crate) fn check_closed(
    world: &World,
    workload: &Workload,
    client: usize,
) -> Result<(), Violation> {
    let home = workload.clients[client].home;
    if excuse(world, home).is_none() {
        let why = format!("{} has closed the connection of client {client}", server_id(home));
        return Err(Violation::new(REQUESTS_END, why));
    }
    Ok(())
}

/// Counts for each open connection whether its server must keep it now.
pub(crate) fn count(world: &World, workload: &Workload, coverage: &mut Coverage) {
    for client in workload.clients.iter().filter(|client| client.is_connected()) {
        coverage.count(Rule::ClientConnections, excuse(world, client.home));
    }
}

fn excuse(world: &World, home: usize) -> Option<Excuse> {
    if world.machines[home].fault.is_some() {
        return Some(Excuse::Fault);
    }
    if world.now < world.disturbances.of(home).disturbed_at + SECOND {
        return Some(Excuse::RecentFault);
    }
    None
}
