//! A fault-free run for tests, which add the faults and changes that they need.

use crate::plan::{Choices, ChosenChanges, Plan};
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
    let plan = Plan { has_low_thresholds: false, ..Plan::new(1, &choices) };
    Plan { latency, sync, loss: 0, lateness: (0, 1), ..plan }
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
