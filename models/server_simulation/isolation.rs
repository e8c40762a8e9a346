//! Checks that a server that hears nothing from its peers starts no elections.
//!
//! If such a server started elections, it would write a new term to its log each time, and depose
//! the leader on its return. Pre-votes prevent both [Ongaro14 §9.6].

use crate::coverage::{Coverage, Rule};
use crate::excuse::Excuse;
use crate::machine::Machine;
use crate::plan::FaultKind;
use crate::violation::{ISOLATED_SERVERS_WAIT, Violation};

impl Machine {
    /// Returns the number of elections that the process has started.
    pub(crate) fn elections_started(&mut self) -> u64 {
        let server = self.process.as_mut().and_then(|process| process.server());
        server.map_or(0, |server| server.watcher().report().status.metrics.elections_started)
    }

    /// Checks at the end of a fault that the server has waited if no peer could answer it.
    pub(crate) fn check_isolation(
        &mut self,
        kind: FaultKind,
        coverage: &mut Coverage,
    ) -> Result<(), Violation> {
        use FaultKind::{CannotReceive, CannotSend, CutOff, Unplugged};
        let is_isolated = matches!(kind, CutOff | CannotSend | CannotReceive | Unplugged);
        let started = self.elections_started().saturating_sub(self.elections_before);
        // The only voter is a majority by itself, so it needs no answer.
        let is_alone = self.status().is_some_and(|status| {
            status.cluster.membership.configuration.has_majority(|voter| voter == status.id)
        });
        if is_isolated {
            let excuse = Excuse::first([(is_alone, Excuse::OnlyVoter)]);
            coverage.count(Rule::Isolation, excuse);
        }
        // The last pre-votes before the fault can lead to an election.
        if !is_isolated || is_alone || started <= 1 {
            return Ok(());
        }
        let why = format!("{} has started {started} elections while no peer answered", self.id);
        Err(Violation::new(ISOLATED_SERVERS_WAIT, why))
    }
}

#[cfg(test)]
mod tests {
    use crate::plan::{Fault, FaultKind, SECOND};
    use crate::testing::calm_plan;
    use crate::world::World;
    use quorate_core::{ServerId, Term};
    use std::path::PathBuf;

    const TEN_MINUTES: u64 = 600 * SECOND;

    /// Returns the term and the leader that a server knows.
    fn leadership(world: &mut World, machine: usize) -> (Term, Option<ServerId>) {
        let server = world.machines[machine].process.as_mut().and_then(|process| process.server());
        let status = server.expect("a server that serves clients").watcher().report().status;
        (status.term, status.leader)
    }

    /// Returns the content of all files of a server.
    fn disk(world: &World, machine: usize) -> Vec<(PathBuf, Option<Vec<u8>>)> {
        let files = &world.machines[machine].around.files;
        files.paths().into_iter().map(|path| (path.clone(), files.content(&path))).collect()
    }

    #[test]
    fn server_alone_for_ten_minutes_writes_nothing_and_deposes_no_leader() {
        let mut world = World::new(calm_plan());
        world.start_all().expect("all servers start");
        world.run(10 * SECOND, |_| false).expect("no violation");
        let (term, leader) = leadership(&mut world, 0);
        let leader = leader.expect("a leader");
        let follower = (0..3).find(|machine| world.machines[*machine].id != leader);
        let server = follower.expect("a follower");

        let fault = Fault {
            number: 0,
            at: world.now,
            length: TEN_MINUTES,
            kind: FaultKind::CutOff,
            server,
        };
        world.begin_fault(fault).expect("no violation");
        // The log seals its last batch when it is idle.
        world.run(world.now + SECOND, |_| false).expect("no violation");
        let before = disk(&world, server);
        world.run(fault.at + TEN_MINUTES - SECOND, |_| false).expect("no violation");
        assert!(disk(&world, server) == before, "the log has changed");
        assert_eq!(leadership(&mut world, server), (term, None));

        world.run(world.now + 10 * SECOND, |_| false).expect("no violation");
        for machine in 0..3 {
            assert_eq!(leadership(&mut world, machine), (term, Some(leader)));
        }
    }
}
