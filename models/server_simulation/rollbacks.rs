//! Lets the disk of a follower go back in time, and checks that its leader reports it.
//!
//! Such a server has forgotten entries that it has acknowledged, so a vote or another
//! acknowledgement could break safety [Ongaro14 §3.8]. Both need a write. So the server runs on the
//! old copy only until it begins one, and at the end of the fault it gets its own disk back. All
//! other checks then remain in force.

use crate::address::machine_of;
use crate::clock::{SECOND, Time};
use crate::coverage::Rule;
use crate::excuse::Excuse;
use crate::fault_states::{Leader, Rollback};
use crate::process::Process;
use crate::violation::{ROLLBACKS_ARE_REPORTED, Violation};
use crate::world::{Event, World};
use quorate_core::{Index, ServerId, Term};
use quorate_runtime::{Problem, RoleName};

/// The time by which the disk goes back.
const AGE: Time = SECOND / 2;

/// The time in which a leader reports the disk: four election timeouts, and a connection.
const REPORTS: Time = 2 * SECOND;

/// The time that a leader loses at the old address of a follower that has moved.
const OLD_ADDRESS: Time = SECOND;

impl World {
    /// Copies the disk of a running server, and plans its restart on the copy.
    pub(crate) fn copy_disk(&mut self, machine: usize) {
        let copy = Some(self.machines[machine].around.files.fork());
        self.rollback = Some(Rollback { machine, copy, leader: None });
        self.add(self.now + AGE, Event::RollBack);
    }

    /// Returns the match index of a follower, if this machine leads in this term.
    fn match_index(&mut self, leader: usize, term: Term, follower: ServerId) -> Option<Index> {
        let status = self.machines[leader].status().filter(|status| status.term == term)?;
        status.followers.iter().find(|peer| peer.server == follower).map(|peer| peer.match_index)
    }

    /// Restarts the server on the copy of its disk, if it follows a leader.
    pub(crate) fn roll_back(&mut self) -> Option<()> {
        let rollback = self.rollback.as_mut()?;
        let (number, copy) = (rollback.machine, rollback.copy.take()?);
        let status = self.machines[number].status()?;
        let (leader, term) = (machine_of(status.leader?), status.term);
        let acknowledged = self.match_index(leader, term, status.id)?;
        self.rollback.as_mut()?.leader = Some(Leader { machine: leader, term, acknowledged });
        self.kill(number);
        let settings = self.settings(number);
        let machine = &mut self.machines[number];
        machine.own_files = Some(std::mem::replace(&mut machine.around.files, copy));
        machine.was_rolled_back = true;
        let random = machine.random.fork();
        // The copy may have a damaged snapshot.
        machine.process =
            Process::start(status.id, &settings, &machine.around, self.now, random).ok();
        self.wake(number);
        Some(())
    }

    /// Ends the process that runs on the copy of a machine's disk, if there is one.
    pub(crate) fn end_rollback(&mut self, number: usize) {
        let rollback = self.rollback.take_if(|rollback| rollback.machine == number);
        if rollback.is_some_and(|rollback| rollback.leader.is_some()) {
            self.kill(number);
        }
    }

    /// Observes a server that has just run. The follower must not write, and its leader must not
    /// lower the match index.
    pub(crate) fn watch_rollback(&mut self, number: usize) -> Result<(), Violation> {
        let Some(Rollback { machine, leader: Some(leader), .. }) = self.rollback else {
            return Ok(());
        };
        let id = self.machines[machine].id;
        if number == machine
            && let Some(status) = self.machines[machine].status()
            && (status.pending_writes > 0 || status.term != leader.term)
        {
            tracing::info!("{id} is killed before it makes a promise");
            self.kill(machine);
        } else if number == leader.machine
            && let Some(index) = self.match_index(number, leader.term, id)
            && index < leader.acknowledged
        {
            let why = format!(
                "the match index of {id} has fallen from {} to {index}",
                leader.acknowledged
            );
            return Err(Violation::new(ROLLBACKS_ARE_REPORTED, why));
        }
        Ok(())
    }

    /// Returns the followers that a server reports as rolled back.
    fn reported(&mut self, number: usize) -> Vec<ServerId> {
        let server = self.machines[number].process.as_mut().and_then(Process::server);
        let problems = server.into_iter().flat_map(|server| server.client().problems());
        let follower = |problem| match problem {
            Problem::RolledBack { follower, .. } => Some(follower),
            _ => None,
        };
        problems.filter_map(follower).collect()
    }

    /// Returns the leader that must have noticed the rollback by now, and its follower.
    fn due_report(&mut self) -> Option<(usize, ServerId)> {
        let Rollback { machine, leader: Some(leader), .. } = *self.rollback.as_ref()? else {
            return None;
        };
        let time = if self.machines[machine].moves > 0 { REPORTS + OLD_ADDRESS } else { REPORTS };
        let is_undisturbed = self.now > self.changed_at + time
            && self.plan.loss == 0
            && self.slow_links.is_none()
            && !self.has_cut(machine, Some(leader.machine))
            && self.machines[leader.machine].fault.is_none();
        let follower = self.machines[machine].status().filter(|_| is_undisturbed)?;
        self.match_index(leader.machine, leader.term, follower.id)?;
        // Removing the server is the remedy, so it ends the report. The leader still has a match
        // index for it, because it tells the server of its removal.
        let cluster = self.machines[leader.machine].status()?.cluster.clone();
        if !cluster.membership.configuration.has_member(follower.id) {
            return None;
        }
        // A follower that waits for a snapshot rejects nothing.
        let rejects = follower.last_index < leader.acknowledged && follower.snapshot.fetched == 0;
        (rejects && follower.role == RoleName::Follower).then_some((leader.machine, follower.id))
    }

    /// Checks that leaders report the disk that went back in time, and no other.
    pub(crate) fn check_rollback_reports(&mut self) -> Result<(), Violation> {
        let violated = |why| Err(Violation::new(ROLLBACKS_ARE_REPORTED, why));
        for number in 0..self.machines.len() {
            let mut reported = self.reported(number).into_iter();
            if let Some(id) = reported.find(|id| !self.machines[machine_of(*id)].was_rolled_back) {
                return violated(format!(
                    "{} reports the intact disk of {id}",
                    self.machines[number].id
                ));
            }
        }
        if let Some(Rollback { machine, leader: Some(leader), .. }) = self.rollback {
            let time =
                if self.machines[machine].moves > 0 { REPORTS + OLD_ADDRESS } else { REPORTS };
            let is_hindered = self.slow_links.is_some()
                || self.has_cut(machine, Some(leader.machine))
                || self.machines[leader.machine].fault.is_some();
            let excuse = Excuse::first([
                (self.plan.loss > 0, Excuse::PacketLoss),
                (self.now <= self.changed_at + time, Excuse::RecentFault),
                (is_hindered, Excuse::LeaderHindered),
                (self.due_report().is_none(), Excuse::NoRejection),
            ]);
            self.coverage.count(Rule::RollbackReports, excuse);
        }
        match self.due_report() {
            Some((leader, id)) if !self.reported(leader).contains(&id) => {
                violated(format!("{} does not report the disk of {id}", self.machines[leader].id))
            }
            _ => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{AGE, OLD_ADDRESS, REPORTS};
    use crate::changes::{Change, ChangeKind};
    use crate::plan::{FaultKind, Plan, SECOND};
    use crate::testing::{begin, calm_plan, started};

    #[test]
    fn leader_may_first_try_the_old_address_of_the_follower() {
        let (mut world, leader) = started(Plan { rate: 30, ..calm_plan() });
        let follower = (leader + 1) % 3;
        begin(&mut world, FaultKind::NewAddress, follower, 1);
        world.run(8 * SECOND, |_| false).expect("no violation");
        assert_eq!(world.machines[follower].moves, 1);

        begin(&mut world, FaultKind::RolledBackDisk, follower, 9);
        let id = world.machines[follower].id;
        world.run(world.now + 2 * AGE, |_| false).expect("no violation");
        world.run(world.changed_at + REPORTS + OLD_ADDRESS / 2, |_| false).expect("no violation");
        assert_eq!(world.due_report(), None);
        world.run(world.now + OLD_ADDRESS, |_| false).expect("no violation");
        assert_eq!(world.due_report(), Some((leader, id)));
        assert_eq!(world.reported(leader), [id]);
    }

    #[test]
    fn removal_of_the_follower_ends_the_report() {
        let add = Change {
            number: 0,
            at: 3 * SECOND,
            kind: ChangeKind::Add,
            place: 3,
            newcomer_lasts: None,
        };
        let remove = Change { number: 1, at: 9 * SECOND, kind: ChangeKind::Remove, ..add };
        let plan = Plan { rate: 30, changes: vec![add, remove], ..calm_plan() };
        let (mut world, leader) = started(plan);
        world.run(6 * SECOND, |_| false).expect("no violation");
        let follower = world.machines[3].id;

        begin(&mut world, FaultKind::RolledBackDisk, 3, 8);
        world.run(remove.at - 1, |_| false).expect("no violation");
        assert_eq!(world.due_report(), Some((leader, follower)));

        // The leader has a match index for the follower only for a short time after the removal.
        for millisecond in 0..1_000 {
            world.run(remove.at + millisecond * SECOND / 1_000, |_| false).expect("no violation");
            world.check_rollback_reports().expect("no violation");
        }
        assert_eq!(world.reported(leader), []);
    }

    #[test]
    fn leader_reports_the_disk_and_its_follower_elects_no_successor() {
        let (mut world, leader) = started(Plan { rate: 30, ..calm_plan() });
        let follower = (leader + 1) % 3;
        begin(&mut world, FaultKind::RolledBackDisk, follower, 6);
        world.run(world.now + 3 * SECOND, |_| false).expect("no violation");
        assert_eq!(world.due_report(), Some((leader, world.machines[follower].id)));
        assert_eq!(world.reported(leader), [world.machines[follower].id]);
        begin(&mut world, FaultKind::Kill, leader, 2);
        world.run(world.now + SECOND, |_| false).expect("no violation");
        assert!(world.machines[follower].process.is_none(), "it has voted");
        world.run_to_the_end().expect("no violation");
    }
}
