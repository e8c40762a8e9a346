//! Nothing is left of the requests and connections of clients that have gone.

use crate::address::machine_of;
use crate::checks::memory::check_share;
use crate::violation::{RESOURCES_ARE_BOUNDED, Violation};
use crate::world::World;
use crate::world::machine::Machine;
use quorate_kv::Reply;

/// Checks all servers of an idle cluster without clients.
pub(crate) fn check(world: &World) -> Result<(), Violation> {
    world.machines.iter().try_for_each(check_memory)?;

    for machine in world.machines.iter().filter(|machine| !machine.is_gone) {
        if let Some(what) = leftover(world, machine) {
            let why = format!("{} still has {what}", machine.id);
            return Err(Violation::new(RESOURCES_ARE_BOUNDED, why));
        }
    }
    Ok(())
}

/// Checks that the requests at a server have returned all their memory.
pub(crate) fn check_memory(machine: &Machine) -> Result<(), Violation> {
    let Some(server) = machine.server() else { return Ok(()) };
    let (requests, input) = server.client_memory();
    let forwarded = &server.client().memory().forwarded;
    let turns = u64::from(requests.is_turn_taken()) + u64::from(forwarded.is_turn_taken());

    check_share(machine, "forwarded requests", forwarded.used(), 0)?;
    check_share(machine, "requests", requests.used(), 0)?;
    check_share(machine, "buffered input", input as u64, 0)?;
    check_share(machine, "turns", turns, 0)
}

/// Describes a connection or a request that a server should not have.
fn leftover(world: &World, machine: &Machine) -> Option<String> {
    let peers = world.present().count() - 1;
    let mut hosts = world.network.wires().neighbours(machine_of(machine.id));
    if hosts.len() != 2 * peers {
        hosts.sort_unstable();
        return Some(format!(
            "connections to the hosts {hosts:?}, expected two for each of {peers} peers"
        ));
    }

    let report = machine.server()?.watcher().report();
    if report.clients.connected > 0 {
        return Some(format!("{} clients, who have left", report.clients.connected));
    }
    if report.queues.requests > 0 {
        return Some(format!("{} requests in its queue", report.queues.requests));
    }
    keeps_values(machine).then(|| "a value in the session of a server".to_owned())
}

/// Returns whether the next snapshot of a server would have a value in the session of a server.
pub(crate) fn keeps_values(machine: &Machine) -> bool {
    let is_value =
        |reply: &Reply| matches!(reply, Reply::Value(_) | Reply::Values(_) | Reply::Scanned { .. });
    let found = machine.server().and_then(|server| {
        server.runtime.read_machine(|state| {
            let mut sessions = state.unconfirmed().map(|kept| kept.confirmation.session);
            sessions.any(|session| state.kept_replies(session).flatten().any(is_value))
        })
    });
    found == Some(true)
}
