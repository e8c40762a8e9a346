//! A large write on slow links causes no election, although it outlasts the election timeout.

use crate::coverage::{Coverage, Rule};
use crate::plan::Fault;
use crate::time::{MILLISECOND, SECOND, Time};
use crate::violation::{LOAD_IS_NO_FAILURE, Violation};
use crate::workload::Workload;
use crate::world::World;
use quorate_core::Term;

/// The reasons for which a case is not judged.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Excuse {
    /// A retransmission takes longer than an election timeout.
    PacketLoss,
    /// Slow syncs add to the delay of the links.
    SlowDisks,
    /// The cluster was not healthy when the links slowed down.
    EarlierFault,
    /// Another fault has happened meanwhile.
    LaterFault,
    /// The operator has begun a change meanwhile.
    Change,
}

/// The duration of a sync from which a disk counts as slow.
const SLOW_SYNC: Time = 30 * MILLISECOND;

/// Remembers the cluster as it was when the links slowed down.
#[derive(Default)]
pub(crate) struct SlowLinks {
    term: Term,
    was_healthy: bool,
    /// The number of changes that the operator had begun.
    changes: usize,
}

impl SlowLinks {
    /// Looks at a cluster whose links are about to slow down.
    pub(crate) fn watch(&mut self, world: &World, workload: &Workload) {
        self.term = world.committed.lock().term;
        self.was_healthy = world.is_healthy_for(SECOND);
        self.changes = workload.operator.begun;
    }

    /// Checks the term, if slow links are about to become fast again.
    pub(crate) fn check(
        &self,
        world: &World,
        workload: &Workload,
        coverage: &mut Coverage,
    ) -> Result<(), Violation> {
        let Some(fault) = world.slow_links else { return Ok(()) };
        let excuse = self.excuse(world, workload, fault);
        // A single server has no links, so it is no case.
        if world.places.len() > 1 {
            coverage.count(Rule::SlowLinks, excuse);
        }

        let term = world.committed.lock().term;
        if excuse.is_none() && term > self.term {
            let why = format!("slow links have led to an election in term {term}");
            return Err(Violation::new(LOAD_IS_NO_FAILURE, why));
        }
        Ok(())
    }

    fn excuse(&self, world: &World, workload: &Workload, fault: Fault) -> Option<Excuse> {
        if world.plan.loss > 0 {
            return Some(Excuse::PacketLoss);
        }
        if world.plan.sync.most >= SLOW_SYNC {
            return Some(Excuse::SlowDisks);
        }
        if !self.was_healthy {
            return Some(Excuse::EarlierFault);
        }
        if world.disturbances.last_at() > fault.at {
            return Some(Excuse::LaterFault);
        }
        if workload.operator.begun != self.changes {
            return Some(Excuse::Change);
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use crate::coverage::Rule;
    use crate::plan::{FaultKind, Plan};
    use crate::run::Simulation;
    use crate::testing::{assert_judged, begin, calm_plan, started};
    use crate::time::SECOND;
    use crate::workload::LARGE;
    use crate::world::delivery::TIME_PER_BYTE;

    /// The next request would come after seconds.
    #[test]
    fn an_idle_client_does_not_wait_after_its_large_write() {
        let (mut simulation, leader) = started(Plan { clients: 8, rate: 1, ..calm_plan() });
        begin(&mut simulation, FaultKind::SlowLinks, leader, 2);
        simulation.workload.clients.iter_mut().for_each(|client| client.next_at = 20 * SECOND);
        simulation.run_until(8 * SECOND).expect("no violation");
    }

    #[test]
    fn forwarded_large_write_crosses_two_slow_links_without_an_election() {
        let (mut simulation, leader) = started(Plan { buffer: 256 << 10, ..calm_plan() });
        let follower = (leader + 1) % 3;
        let begun = simulation.world.now;
        begin(&mut simulation, FaultKind::SlowLinks, follower, 2);
        assert!(simulation.checks.slow_links.was_healthy);
        let is_answered =
            |simulation: &Simulation| simulation.workload.clients[follower].pending.is_empty();
        simulation.run(begun + 2 * SECOND, is_answered).expect("no violation");
        let links = (simulation.world.now - begun) / (LARGE as u64 * TIME_PER_BYTE);
        assert_eq!(links, 2, "after {} ns", simulation.world.now - begun);
        assert_eq!(
            simulation.workload.clients[follower].waits_since, None,
            "the write is a success"
        );
        simulation.run_to_the_end().expect("no violation");
        assert_judged(&simulation, Rule::SlowLinks);
    }
}
