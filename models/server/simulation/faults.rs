//! Begins and ends faults.
//!
//! A fault changes a machine, a link or a clock for some time, and is recorded as a disturbance.
//! Afterwards, the server runs with correct settings on its own disk. What a fault excuses is left
//! to the checks.

pub(crate) mod clocks;
pub(crate) mod copies;
pub(crate) mod disks;
mod false_exits;
pub(crate) mod links;
pub(crate) mod machines;
pub(crate) mod rollbacks;

use crate::plan::{FOLLOWERS, Fault, FaultKind, LEADER};
use crate::time::SECOND;
use crate::world::World;
use crate::world::machine::Machine;
use clocks::tolerates_wrong_clock;
use quorate_runtime::Status;

/// Replaces the places and roles in a fault by machines. A role needs a leader.
pub(crate) fn aim(world: &World, planned: Fault) -> Option<Fault> {
    let server = holder_of(world, planned.server)?;
    let mut fault = Fault { server, ..planned };
    if let FaultKind::CutLink { peer, .. } = &mut fault.kind {
        *peer = holder_of(world, *peer).unwrap_or(server);
    }
    Some(fault)
}

/// Returns the machine that now holds an initial member's place, or that has a role.
fn holder_of(world: &World, place: usize) -> Option<usize> {
    if place < FOLLOWERS[2] {
        return Some(world.places[place]);
    }
    let leads = |status: Status| status.leader == Some(status.id);
    let leader = world.placed().position(|machine| machine.status().is_some_and(leads))?;
    Some(world.places[(leader + (LEADER - place)) % world.places.len()])
}

/// Returns whether correct servers must cope with a fault now.
pub(crate) fn is_tolerable(world: &World, Fault { server, kind, .. }: Fault) -> bool {
    let has = |machine: &Machine, kind| machine.fault.is_some_and(|fault| fault.kind == kind);
    let machine = &world.machines[server];
    let founders = &world.machines[..world.plan.servers];

    let is_tolerable = match kind {
        // Two servers with the same misconfiguration would bootstrap a cluster without the
        // others.
        FaultKind::OtherPeers => {
            !world.machines.iter().any(|machine| has(machine, kind))
                || world.machines.iter().any(|machine| machine.has_served)
        }
        // If no server remembers the cluster, the empty ones are right to bootstrap a new one.
        FaultKind::ReplacedDisk => {
            founders.iter().filter(|machine| !has(machine, kind)).count() != 1
        }
        FaultKind::RolledBackDisk => {
            world.rollback.is_none() && machine.is_serving && world.places.len() > 1
        }
        // A new server would find old addresses in the log, because the thread that updates
        // them is not simulated.
        FaultKind::NewAddress => {
            world.plan.changes.is_empty() && founders.iter().all(|machine| machine.has_served)
        }
        FaultKind::CutLink { peer, .. } => return peer != server,
        FaultKind::SlowLinks => return world.slow_links.is_none(),
        FaultKind::FalseExit { .. } => return true,
        FaultKind::WrongClock | FaultKind::SlewedClock => {
            return tolerates_wrong_clock(world, server);
        }
        // The original must be able to answer in time.
        FaultKind::Copy => world.is_healthy_for(2 * SECOND) && world.plan.loss == 0,
        _ => true,
    };
    is_tolerable && machine.fault.is_none() && machine.process.is_some()
}

/// Begins a tolerable fault, and plans its end.
pub(crate) fn begin(world: &mut World, fault: Fault) {
    tracing::info!("{fault}");
    world.faults += 1;
    match fault.kind {
        // Other faults can come on top of these.
        FaultKind::SlowLinks => links::begin_slow_links(world, fault),
        FaultKind::CutLink { peer, is_two_way } => links::begin_cut(world, fault, peer, is_two_way),
        FaultKind::WrongClock => clocks::begin_wrong_clock(world, fault),
        FaultKind::SlewedClock => clocks::begin_slew(world, fault),
        FaultKind::Copy => copies::begin_copy(world, fault),
        FaultKind::FalseExit { reaches_all } => {
            false_exits::report(world, fault.server, reaches_all)
        }
        _ => machines::begin_fault(world, fault),
    }
}
