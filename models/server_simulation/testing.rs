//! A fault-free run for tests, which add the faults and changes that they need.

use crate::address::machine_of;
use crate::plan::{Choices, ChosenChanges, Fault, FaultKind, Plan, SECOND};
use crate::world::World;
use quorate_kv::Command;
use quorate_peers::forwarding::SessionCommand;
use quorate_runtime::{Operation, RoleName};
use std::time::Duration;

/// Returns the plan of a cluster of three with some load, fast disks and a reliable network.
pub(crate) fn calm_plan() -> Plan {
    let choices = Choices {
        servers: Some(3),
        duration: Some(Duration::from_secs(1_000)),
        clients: Some(3),
        rate: Some(3),
        faults: Some(Vec::new()),
        changes: ChosenChanges::Only(Vec::new()),
        audit: Some(false),
    };
    let (latency, sync) = ((50_000, 200_000), (50_000, 200_000));
    let plan = Plan { has_low_thresholds: false, upgrade_at: None, ..Plan::new(1, &choices) };
    Plan { latency, sync, loss: 0, lateness: (0, 1), ..plan }
}

/// Starts a cluster, and returns it when it has run for a few seconds, with its leader's machine.
pub(crate) fn started(plan: Plan) -> (World, usize) {
    let mut world = World::new(plan);
    world.start_all().expect("all servers start");
    world.run(3 * SECOND, |_| false).expect("no violation");
    let leader = world.machines[0].status().and_then(|status| status.leader).expect("a leader");
    (world, machine_of(leader))
}

/// Begins a fault of some seconds.
pub(crate) fn begin(world: &mut World, kind: FaultKind, server: usize, seconds: u64) {
    let (before, length) = (world.faults, seconds * SECOND);
    let fault = Fault { number: 0, at: world.now, length, kind, server };
    world.begin_fault(fault).expect("no violation");
    assert_eq!(world.faults, before + 1, "{fault} is left out");
}

/// Submits commands to the leader, without a client.
pub(crate) fn submit(world: &mut World, commands: impl Iterator<Item = Command>) {
    let servers = world.machines.iter_mut().filter_map(|machine| machine.process.as_mut());
    let clients = servers.filter_map(|process| Some(process.server()?.client().clone()));
    let mut leaders = clients.filter(|client| client.status().role == RoleName::Leader);
    let leader = leaders.next().expect("a leader");
    for command in commands {
        let write = Operation::Write(SessionCommand::Always(command).into());
        leader.request(write).expect("there is room");
    }
}
