//! No server admits a second process with the identity of a peer that still answers.

use crate::coverage::{Coverage, Rule};
use crate::violation::{COPIES_ARE_REFUSED, Violation};
use crate::world::World;
use quorate_peers::mesh::network::Event as PeerEvent;

/// The reasons for which a case is not judged.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Excuse {
    /// Another fault or a lost packet could silence the original, so the copy does not start.
    OriginalMayBeSilent,
}

/// Counts a planned copy.
pub(crate) fn count(starts: bool, coverage: &mut Coverage) {
    coverage.count(Rule::Copies, (!starts).then_some(Excuse::OriginalMayBeSilent));
}

/// Checks that an event admits no copy.
pub(crate) fn check(world: &World, event: &PeerEvent) -> Result<(), Violation> {
    if let PeerEvent::Accepted { peer, incarnation } = event
        && world.copies.iter().any(|(copy, _)| copy == incarnation)
    {
        let why = format!("a copy has displaced {peer}");
        return Err(Violation::new(COPIES_ARE_REFUSED, why));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use crate::coverage::Rule;
    use crate::plan::{FaultKind, Plan};
    use crate::run::Simulation;
    use crate::testing::{assert_judged, begin, calm_plan, started};
    use crate::time::SECOND;

    #[test]
    fn a_copy_of_the_leader_is_refused_without_an_election() {
        let (mut simulation, leader) = started(calm_plan());
        let term = |simulation: &mut Simulation| {
            simulation.world.machines[leader].status().expect("it runs").term
        };
        let before = term(&mut simulation);
        begin(&mut simulation, FaultKind::Copy, leader, 2);
        simulation.run_for(SECOND).expect("no violation");
        assert_eq!((term(&mut simulation), simulation.world.copies.len()), (before, 2));
        for (_, stream) in &mut simulation.world.copies {
            let mut answer = Vec::new();
            std::io::Read::read_to_end(stream, &mut answer).expect("the connection has ended");
            assert!(String::from_utf8_lossy(&answer).contains("two processes run as"));
        }
        assert_judged(&simulation, Rule::Copies);
    }

    #[test]
    fn a_copy_displaces_no_original_that_is_connected_but_cannot_be_dialed() {
        // The seed decides whether a connection to an old address is refused, or times out.
        for seed in [1, 2] {
            let (mut simulation, leader) = started(Plan { seed, ..calm_plan() });
            simulation.world.machines[leader].moves += 1;
            begin(&mut simulation, FaultKind::Copy, leader, 2);
            simulation.run_for(3 * SECOND).expect("no violation");
            assert_eq!(simulation.world.leader(), Some(leader));
        }
    }
}
