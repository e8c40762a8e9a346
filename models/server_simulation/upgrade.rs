//! Raises the version of the cluster during a run, by rolling restarts.
//!
//! A cluster at version 1 has run with `--hold-version` from its start. A cluster at a later
//! version first restarts with that flag. Both then restart without it.

use crate::clock::{SECOND, Time};
use crate::coverage::Rule;
use crate::excuse::Excuse;
use crate::machine::Machine;
use crate::process::Release;
use crate::violation::{CHANGES_COMPLETE, Violation};
use crate::world::{Event, World};
use quorate_runtime::NEWEST_VERSION;

/// The time between two restarts.
const PAUSE: Time = SECOND / 2;

fn is_before(machine: &Machine, release: Release) -> bool {
    machine.process.as_ref().is_some_and(|process| process.release < release)
}

fn holds_version(machine: &Machine) -> bool {
    is_before(machine, Release::Newest)
}

impl World {
    /// Returns the release with which a server starts now.
    pub(crate) fn release(&self) -> Release {
        let is_early = self.plan.upgrade_at.is_some_and(|at| self.now < at);
        if is_early && self.plan.old_version > 1 {
            Release::Previous
        } else if is_early || self.machines.iter().any(|machine| is_before(machine, Release::Held))
        {
            Release::Held
        } else {
            Release::Newest
        }
    }

    /// Returns the version of the cluster after its last committed entry.
    pub(crate) fn committed_version(&self) -> u16 {
        let log = self.committed.lock();
        log.version_at(log.last_index())
    }

    /// Restarts one server that holds the version and has no fault, and plans the next restart.
    pub(crate) fn upgrade(&mut self) -> Result<(), Violation> {
        let is_over = self.now >= self.plan.duration.as_nanos() as Time;
        if is_over || !self.machines.iter().any(holds_version) {
            return Ok(());
        }
        self.add(self.now + PAUSE, Event::Upgrade);
        let release = self.release();
        let is_due = |machine: &Machine| is_before(machine, release) && machine.fault.is_none();
        let Some(number) = self.machines.iter().position(is_due) else { return Ok(()) };
        self.kill(number);
        self.start(number, false)
    }

    /// Checks at the end that the cluster has the newest version, unless a server prevents that.
    pub(crate) fn check_version(&mut self) -> Result<(), Violation> {
        let is_lost = self.present().count() < self.places.len();
        let excuse = Excuse::first([
            (is_lost, Excuse::LostServer),
            (self.machines.iter().any(holds_version), Excuse::HeldVersion),
        ]);
        self.coverage.count(Rule::FinalVersion, excuse);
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

#[cfg(test)]
mod tests {
    use super::NEWEST_VERSION;
    use crate::committed::is_carried_read;
    use crate::plan::{Plan, SECOND};
    use crate::testing::{calm_plan, started};

    #[test]
    fn clusters_rise_from_each_old_version_under_load() {
        for old_version in 1..NEWEST_VERSION {
            let upgrade_at = Some(4 * SECOND);
            let (mut world, _) = started(Plan { upgrade_at, old_version, rate: 30, ..calm_plan() });
            assert_eq!(world.committed_version(), old_version);
            world.run(9 * SECOND, |_| false).expect("no violation");
            world.run_to_the_end().expect("no violation");
            assert_eq!(world.committed_version(), NEWEST_VERSION);

            let log = world.committed.lock();
            let mut commands = log.entries.iter().filter_map(|entry| entry.command.as_ref());
            assert!(commands.any(is_carried_read), "no read is carried after {old_version}");
        }
    }
}
