//! A server that gets no answer from its peers starts no elections.
//!
//! If such a server started elections, it would write a new term to its log each time, and depose
//! the leader on its return. Pre-votes prevent both [Ongaro14 §9.6].

use crate::coverage::{Coverage, Rule};
use crate::violation::{ISOLATED_SERVERS_WAIT, Violation};
use crate::world::World;
use crate::world::machine::Machine;
use quorate_specification::rules;

/// The reasons for which a case is not judged.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Excuse {
    /// The only voter is a majority by itself, so it needs no answer.
    OnlyVoter,
}

/// Checks a server whose fault is about to end, if that fault has isolated it.
pub(crate) fn check(
    world: &World,
    number: usize,
    coverage: &mut Coverage,
) -> Result<(), Violation> {
    let machine = &world.machines[number];
    if !machine.is_isolated() {
        return Ok(());
    }
    let excuse = excuse(machine);
    coverage.count(Rule::Isolation, excuse);

    // The last pre-votes before the fault can lead to one election.
    let started = world.new_elections(number);
    if excuse.is_none() && started > 1 {
        let why = format!("{} has started {started} elections while no peer answered", machine.id);
        return Err(Violation::new(ISOLATED_SERVERS_WAIT, why));
    }
    Ok(())
}

fn excuse(machine: &Machine) -> Option<Excuse> {
    let configuration = machine.status()?.cluster.membership.configuration;
    rules::has_majority(&configuration, |voter| voter == machine.id).then_some(Excuse::OnlyVoter)
}

#[cfg(test)]
mod tests {
    use crate::coverage::Rule;
    use crate::plan::{Fault, FaultKind};
    use crate::run::Simulation;
    use crate::testing::{assert_judged, calm_plan};
    use crate::time::SECOND;
    use quorate_core::{ServerId, Term};
    use std::path::PathBuf;

    const TEN_MINUTES: u64 = 600 * SECOND;

    /// Returns the term and the leader that a server knows.
    fn leadership(simulation: &mut Simulation, machine: usize) -> (Term, Option<ServerId>) {
        let server = simulation.world.machines[machine].server();
        let status = server.expect("a server that serves clients").watcher().report().status;
        (status.term, status.leader)
    }

    /// Returns the content of all files of a server.
    fn disk(simulation: &Simulation, machine: usize) -> Vec<(PathBuf, Option<Vec<u8>>)> {
        let files = &simulation.world.machines[machine].around.files;
        files.paths().into_iter().map(|path| (path.clone(), files.content(&path))).collect()
    }

    #[test]
    fn server_alone_for_ten_minutes_writes_nothing_and_deposes_no_leader() {
        let mut simulation = Simulation::new(calm_plan());
        simulation.world.start_all().expect("all servers start");
        simulation.run_until(10 * SECOND).expect("no violation");
        let (term, leader) = leadership(&mut simulation, 0);
        let leader = leader.expect("a leader");
        let follower = (0..3).find(|machine| simulation.world.machines[*machine].id != leader);
        let server = follower.expect("a follower");

        let fault = Fault {
            number: 0,
            at: simulation.world.now,
            length: TEN_MINUTES,
            kind: FaultKind::CutOff,
            server,
        };
        simulation.begin_fault(fault);
        // The log seals its last batch when it is idle.
        simulation.run_for(SECOND).expect("no violation");
        let before = disk(&simulation, server);
        simulation.run_until(fault.at + TEN_MINUTES - SECOND).expect("no violation");
        assert!(disk(&simulation, server) == before, "the log has changed");
        assert_eq!(leadership(&mut simulation, server), (term, None));

        simulation.run_for(10 * SECOND).expect("no violation");
        for machine in 0..3 {
            assert_eq!(leadership(&mut simulation, machine), (term, Some(leader)));
        }
        assert_judged(&simulation, Rule::Isolation);
    }
}
