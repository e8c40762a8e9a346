//! A fault-free run for tests, which add the faults and changes that they need.

use crate::address::machine_of;
use crate::caller::Caller;
use crate::clock::{MILLISECOND, Time};
use crate::plan::{Choices, ChosenChanges, Fault, FaultKind, Plan, SECOND};
use crate::world::World;
use quorate_kv::Command;
use quorate_kv::resp::Value;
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

/// Lets at least this time pass.
pub(crate) fn pass(world: &mut World, time: Time) {
    let end = world.now + time;
    world.run(Time::MAX, |world| world.now >= end).expect("no violation");
}

/// Sends a pipeline on each connection, and returns the replies of each. A line is one command.
pub(crate) fn exchange(
    world: &mut World,
    callers: &mut [Caller],
    pipelines: &[Vec<String>],
) -> Vec<Vec<Value>> {
    for (caller, lines) in callers.iter_mut().zip(pipelines) {
        for line in lines {
            caller.queue(&Vec::from_iter(line.split(' ')));
        }
    }

    let mut replies = vec![Vec::new(); pipelines.len()];
    let mut missing: usize = pipelines.iter().map(Vec::len).sum();
    let mut replied_at = world.now;
    loop {
        for (caller, replies) in callers.iter_mut().zip(&mut replies) {
            caller.transfer(usize::MAX);
            while let Some(reply) = caller.take_reply() {
                replies.push(reply);
                missing -= 1;
                replied_at = world.now;
            }
        }
        if missing == 0 {
            return replies;
        }
        assert!(world.now < replied_at + 60 * SECOND, "{missing} commands get no reply");
        pass(world, MILLISECOND);
    }
}

/// Sends one pipeline on a new connection to a machine, and returns its replies.
pub(crate) fn ask(world: &mut World, machine: usize, lines: &[&str]) -> Vec<Value> {
    let caller = world.call(machine).expect("the server runs");
    let lines = lines.iter().map(ToString::to_string).collect();
    exchange(world, &mut [caller], &[lines]).remove(0)
}
