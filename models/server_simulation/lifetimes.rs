//! Adds machines while the cluster runs, and removes machines permanently.
//!
//! Ids are never reused, so each new server has a new machine. A machine that is gone keeps a few
//! hundred bytes, and a run can have thousands of them.

use crate::address::machine_of;
use crate::client::Connection;
use crate::clock::Time;
use crate::coverage::Rule;
use crate::excuse::Excuse;
use crate::machine::Machine;
use crate::plan::SECOND;
use crate::violation::{REMOVED_SERVERS_REST, Violation};
use crate::world::World;
use quorate_core::ServerId;
use quorate_wal::testing::SimulatedFiles;

/// The time within which a removed server learns of its removal.
pub(crate) const LEARNS: Time = 4 * SECOND;

impl World {
    /// Adds a machine, and starts its server, which joins the cluster.
    pub(crate) fn add_machine(&mut self) -> Result<usize, Violation> {
        let number = self.machines.len();
        let machine =
            Machine::new(number, &self.plan, &self.network, &self.snapshots, self.instants);
        self.machines.push(machine);
        self.start(number, true)?;
        Ok(number)
    }

    /// Loses a machine forever, with its disk, if the others can continue without it. Returns
    /// whether it was lost.
    pub(crate) fn lose(&mut self, number: usize) -> bool {
        if self.machines[number].is_gone {
            return true;
        }
        self.note_members();
        let works = |server: ServerId| {
            let machine = machine_of(server);
            machine != number && self.machines.get(machine).is_some_and(|machine| !machine.is_gone)
        };
        // Two servers need each other.
        if self.places.len() <= 2 || !self.members.can_decide(works) {
            return false;
        }
        tracing::info!("{} is lost", self.machines[number].id);
        self.network.wires().vanish(number);
        self.machines[number].is_off = true;
        self.remove_machine(number);
        self.move_clients(number);
        true
    }

    /// Turns off the machine of a removed server, which must know of its removal.
    pub(crate) fn turn_off(&mut self, number: usize) -> Result<(), Violation> {
        let machine = &mut self.machines[number];
        if machine.is_gone {
            return Ok(());
        }
        let id = machine.id;
        let started = machine.elections_started().saturating_sub(machine.elections_before);
        // The last pre-votes before the removal can lead to an election.
        if started > 1 {
            let why = format!("{id} has started {started} elections after its removal");
            return Err(Violation::new(REMOVED_SERVERS_REST, why));
        }
        let is_calm =
            self.now > self.changed_at.max(machine.disturbed_at) + LEARNS && self.cuts.is_empty();
        let server = machine.process.as_mut().and_then(|process| process.server());
        let status = server.map(|server| server.watcher().report().status);
        // After a restart, it can learn of its removal only from a server that it knows.
        let known = status.as_ref().map(|status| status.cluster.membership.configuration.members());
        let can_tell = |server: ServerId| self.places.contains(&machine_of(server));
        let excuse = Excuse::first([
            (status.is_none() || machine.fault.is_some(), Excuse::Fault),
            (!is_calm, Excuse::NoTimeToLearn),
            (!known.is_some_and(|known| known.iter().any(can_tell)), Excuse::KnowsNoMember),
        ]);
        self.coverage.count(Rule::Removals, excuse);
        if excuse.is_none() && status.is_some_and(|status| status.removed.is_none()) {
            let why = format!("{id} does not know of its removal");
            return Err(Violation::new(REMOVED_SERVERS_REST, why));
        }
        self.remove_machine(number);
        Ok(())
    }

    fn remove_machine(&mut self, number: usize) {
        self.kill(number);
        self.end_rollback(number);
        let machine = &mut self.machines[number];
        if machine.fault.is_some_and(|fault| fault.kind.is_misconfiguration()) {
            // The fault ends here, and a hello may still be under way.
            self.wrong_at = Some(self.now);
        }
        machine.is_gone = true;
        self.members.forget(machine.id);
        (machine.fault, machine.own_files) = (None, None);
        machine.around.files = SimulatedFiles::for_long_runs();
    }

    /// Connects the clients of a server to others.
    pub(crate) fn move_clients(&mut self, from: usize) {
        let is_there = |machine: &usize| !self.machines[*machine].is_gone && *machine != from;
        let places: Vec<usize> = self.places.iter().copied().filter(is_there).collect();
        for (number, client) in self.clients.iter_mut().enumerate() {
            if client.home == from && !places.is_empty() {
                // A connection attempt continues with the next server.
                if matches!(client.connection, Connection::Open(_)) {
                    client.leave(self.now, &mut self.recorder);
                }
                client.home = places[number % places.len()];
                // The new server has promised nothing for the time before.
                client.waits_since = client.waits_since.and(Some(self.now));
            }
        }
        (0..self.clients.len()).for_each(|client| self.plan_client(client));
    }

    /// Notes the configurations that the servers know, and checks them against the committed log.
    pub(crate) fn note_members(&mut self) {
        let mut log = self.committed.lock();
        for machine in &mut self.machines {
            if let Some(server) = machine.process.as_mut().and_then(|process| process.server()) {
                let status = server.client().status();
                self.members.note(machine.id, &status.cluster);
                let checked = log.check_status(&status);
                log.report(checked);
            }
        }
    }
}
