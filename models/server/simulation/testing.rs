//! A fault-free run for tests, which add the faults and changes that they need.

use crate::address::machine_of;
use crate::coverage::Rule;
use crate::plan::{Choices, ChosenChanges, Fault, FaultKind, Lateness, Plan};
use crate::run::Simulation;
use crate::time::{MILLISECOND, SECOND, Span, Time};
use crate::workload::caller::Caller;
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
    let fast = Span { least: 50_000, most: 200_000 };
    let plan = Plan { has_low_thresholds: false, holds_version: false, ..Plan::new(1, &choices) };
    Plan {
        latency: fast,
        sync: fast,
        loss: 0,
        has_proxies: false,
        lateness: Lateness::NONE,
        ..plan
    }
}

/// Starts a cluster, and returns it when it has run for a few seconds, with its leader's machine.
pub(crate) fn started(plan: Plan) -> (Simulation, usize) {
    let mut simulation = Simulation::new(plan);
    simulation.world.start_all().expect("all servers start");
    simulation.run_until(3 * SECOND).expect("no violation");
    let leader =
        simulation.world.machines[0].status().and_then(|status| status.leader).expect("a leader");
    (simulation, machine_of(leader))
}

/// Begins a fault of some seconds.
pub(crate) fn begin(simulation: &mut Simulation, kind: FaultKind, server: usize, seconds: u64) {
    let before = simulation.world.faults;
    let length = seconds * SECOND;
    let fault = Fault { number: 0, at: simulation.world.now, length, kind, server };
    simulation.begin_fault(fault);
    assert_eq!(simulation.world.faults, before + 1, "{fault} is left out");
}

/// Requires that a rule has judged a case.
#[track_caller]
pub(crate) fn assert_judged(simulation: &Simulation, rule: Rule) {
    let coverage = &simulation.coverage;
    assert!(coverage.judged(rule) > 0, "{rule:?} has judged no case:\n{coverage}");
}

/// Submits commands to the leader, without a client.
pub(crate) fn submit(simulation: &mut Simulation, commands: impl Iterator<Item = Command>) {
    let servers =
        simulation.world.machines.iter_mut().filter_map(|machine| machine.process.as_mut());
    let clients = servers.filter_map(|process| Some(process.server()?.client().clone()));
    let mut leaders = clients.filter(|client| client.status().role == RoleName::Leader);
    let leader = leaders.next().expect("a leader");
    for command in commands {
        let write = Operation::Write(SessionCommand::Always(command).into());
        leader.request(write).expect("there is room");
    }
}

/// Lets at least this time pass.
pub(crate) fn pass(simulation: &mut Simulation, time: Time) {
    let end = simulation.world.now + time;
    simulation.run(Time::MAX, |simulation| simulation.world.now >= end).expect("no violation");
}

/// Sends a pipeline on each connection, and returns the replies of each. A line is one command.
pub(crate) fn exchange(
    simulation: &mut Simulation,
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
    let mut replied_at = simulation.world.now;
    loop {
        for (caller, replies) in callers.iter_mut().zip(&mut replies) {
            caller.transfer(usize::MAX);
            while let Some(reply) = caller.take_reply() {
                replies.push(reply);
                missing -= 1;
                replied_at = simulation.world.now;
            }
        }
        if missing == 0 {
            return replies;
        }
        assert!(simulation.world.now < replied_at + 60 * SECOND, "{missing} commands get no reply");
        pass(simulation, MILLISECOND);
    }
}

/// Sends one pipeline on a new connection to a machine, and returns its replies.
pub(crate) fn ask(simulation: &mut Simulation, machine: usize, lines: &[&str]) -> Vec<Value> {
    let caller = Caller::connect(&mut simulation.world, machine).expect("the server runs");
    let lines = lines.iter().map(ToString::to_string).collect();
    exchange(simulation, &mut [caller], &[lines]).remove(0)
}
