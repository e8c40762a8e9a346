//! Raises the version of the cluster during a run, by a rolling restart without `--hold-version`.

use crate::clock::{SECOND, Time};
use crate::machine::Machine;
use crate::process::Process;
use crate::violation::{CHANGES_COMPLETE, Violation};
use crate::world::{Event, World};
use quorate_runtime::NEWEST_VERSION;

/// The time between two restarts.
const PAUSE: Time = SECOND / 2;

fn holds_version(machine: &Machine) -> bool {
    machine.process.as_ref().is_some_and(Process::holds_version)
}

impl World {
    /// Restarts one server that holds the version and has no fault, and plans the next restart.
    pub(crate) fn upgrade(&mut self) -> Result<(), Violation> {
        let is_over = self.now >= self.plan.duration.as_nanos() as Time;
        if is_over || !self.machines.iter().any(holds_version) {
            return Ok(());
        }
        self.add(self.now + PAUSE, Event::Upgrade);
        let is_due = |machine: &Machine| holds_version(machine) && machine.fault.is_none();
        let Some(number) = self.machines.iter().position(is_due) else { return Ok(()) };
        self.kill(number);
        self.start(number, false)
    }

    /// Checks at the end that the cluster has the newest version, unless a server prevents that.
    pub(crate) fn check_version(&mut self) -> Result<(), Violation> {
        let is_lost = self.present().count() < self.places.len();
        if is_lost || self.machines.iter().any(holds_version) {
            return Ok(());
        }
        let mut statuses = self.machines.iter_mut().filter_map(Machine::status);
        match statuses.find(|status| status.cluster.membership.version != NEWEST_VERSION) {
            Some(status) => {
                let version = status.cluster.membership.version;
                let why = format!("{} has version {version}; expected {NEWEST_VERSION}", status.id);
                Err(Violation::new(CHANGES_COMPLETE, why))
            }
            None => Ok(()),
        }
    }
}
