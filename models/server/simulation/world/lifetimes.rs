//! Starts and kills processes, and adds and removes machines.
//!
//! Ids are never reused, so each new server has a new machine. A machine that is gone keeps a few
//! hundred bytes, and a run can have thousands of them.

use crate::address::server_id;
use crate::world::World;
use crate::world::machine::Machine;
use crate::world::process::ServerSettings;
use quorate_core::{Addresses, ServerId};
use quorate_runtime::Timing;
use quorate_wal::testing::SimulatedFiles;
use std::time::Duration;

/// The reason why a server has exited at its start.
#[derive(Debug)]
pub(crate) struct FailedStart {
    pub(crate) id: ServerId,
    pub(crate) why: String,
}

impl World {
    /// Returns the correct settings of a server.
    pub(crate) fn settings(&self, machine: usize) -> ServerSettings {
        let address = |other: usize| (server_id(other), self.machines[other].address());
        let is_founder = machine < self.plan.servers;
        let others = (0..self.plan.servers).filter(|other| *other != machine && is_founder);
        ServerSettings {
            cluster: "simulated".into(),
            addresses: Addresses {
                peers: self.machines[machine].address(),
                ..Addresses::default()
            },
            peers: others.map(address).collect(),
            founders: if is_founder { None } else { self.founders.clone() },
            create: false,
            segment_bytes: self.plan.segment_bytes,
            thresholds: self.thresholds.clone(),
            timing: Timing {
                request_timeout: Duration::from_nanos(self.plan.request_timeout),
                ..Timing::default()
            },
        }
    }

    /// Creates the logs of all servers, and starts them.
    pub(crate) fn start_all(&mut self) -> Result<(), FailedStart> {
        (0..self.machines.len()).try_for_each(|machine| self.start(machine, true))
    }

    /// Starts a server with correct settings.
    pub(crate) fn start(&mut self, number: usize, create: bool) -> Result<(), FailedStart> {
        let settings = ServerSettings { create, ..self.settings(number) };
        let machine = &mut self.machines[number];
        machine.start(&settings, self.now).map_err(|why| FailedStart { id: machine.id, why })?;

        tracing::info!("{} starts", machine.id);
        machine.started_at = self.now;
        self.disturb(number);
        self.wake(number);
        Ok(())
    }

    /// Records that a process has begun to serve clients.
    pub(crate) fn note_serving(&mut self, number: usize) {
        let machine = &mut self.machines[number];
        tracing::info!("{} serves clients", machine.id);
        machine.is_serving = true;
        machine.has_served = true;
        self.disturbances.of_mut(number).recovered_at = self.now;
        self.disturb(number);
    }

    /// Ends the process of a server, like `kill -9`.
    pub(crate) fn kill(&mut self, number: usize) {
        self.note_fault_of(number);
        self.note_members();
        let machine = &mut self.machines[number];
        self.snapshots.repair(machine.id);
        let process = machine.process.take();
        machine.was_sealed = process.is_some_and(|process| process.log_is_sealed());
        machine.is_serving = false;
        machine.around.files.kill();
        let mut events = Vec::new();
        let mut wires = self.network.wires();
        machine.around.owners.iter().for_each(|owner| wires.take_ready(*owner, &mut events));
        drop(wires);
        self.disturb(number);
    }

    /// Ends the process that runs on the copy of a machine's disk, if there is one.
    pub(crate) fn end_rollback(&mut self, number: usize) {
        let rollback = self.rollback.take_if(|rollback| rollback.machine == number);
        if rollback.is_some_and(|rollback| rollback.restart.is_some()) {
            self.kill(number);
        }
    }

    /// Adds a machine, and starts its server, which joins the cluster.
    pub(crate) fn add_machine(&mut self) -> Result<usize, FailedStart> {
        let number = self.machines.len();
        let machine =
            Machine::new(number, &self.plan, &self.network, &self.snapshots, self.instants);
        self.machines.push(machine);
        self.start(number, true)?;
        Ok(number)
    }

    /// Turns a machine off forever, and discards its disk.
    pub(crate) fn remove_machine(&mut self, number: usize) {
        self.kill(number);
        self.end_rollback(number);

        let machine = &mut self.machines[number];
        if machine.is_misconfigured() {
            self.disturbances.note_wrong_hello(self.now);
        }
        self.members.forget(machine.id);
        machine.is_gone = true;
        machine.fault = None;
        machine.own_files = None;
        machine.around.files = SimulatedFiles::for_long_runs();
    }
}
