//! Servers with correct settings never refuse each other, and stay connected without a fault.

use crate::address::machine_of;
use crate::coverage::{Coverage, Rule};
use crate::time::{SECOND, Time};
use crate::violation::{CORRECT_SERVERS_CONNECT, Violation};
use crate::world::World;
use crate::world::fault_states::COPY_PORT;
use crate::world::machine::Machine;
use quorate_peers::mesh::network::Event as PeerEvent;

/// The reasons for which a case is not judged.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Excuse {
    /// One end is joining the cluster or leaving it.
    JoinsOrLeaves,
    /// A misconfigured server runs, or its hello may still arrive. Its peers must refuse it.
    WrongSettings,
    /// Connections may still end because of a recent fault. This excuses no refusal.
    RecentFault,
    /// Timeouts follow each other while one end is unreachable. This excuses no refusal.
    Unreachable,
}

/// The time after a fault in which connections may still end because of it.
const RECONNECTS: Time = 6 * SECOND;

/// The reason that a server gives for a failed connection.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Cause {
    /// One end was removed from the cluster.
    RetiredId,
    /// A handshake has timed out just after the start, although it has two seconds.
    EarlyTimeout,
    Refusal,
    /// Anything that the network or a restart can cause.
    Loss,
}

impl Cause {
    fn of(why: &str, uptime: Time) -> Cause {
        // For a moment, a late connection of an earlier process can take the place of a later one.
        let is_superseded = why.contains("a later start of");

        if why.contains("its id is retired") {
            Cause::RetiredId
        } else if why.contains("no handshake in time") && uptime < SECOND {
            Cause::EarlyTimeout
        } else if why.contains("refused:") && !is_superseded {
            Cause::Refusal
        } else {
            Cause::Loss
        }
    }
}

/// Checks that a failed connection, which the server of a machine reports, has an excuse.
pub(crate) fn check(world: &World, machine: usize, event: &PeerEvent) -> Result<(), Violation> {
    let (peer, why) = match event {
        PeerEvent::DialFailed { peer, why, .. }
        | PeerEvent::Lost { peer, why }
        | PeerEvent::Ended { peer, why, .. } => (Some(machine_of(*peer)), why),
        // A second process is no correct server.
        PeerEvent::NotAdmitted { address, why, .. } if address.port() != COPY_PORT => (None, why),
        _ => return Ok(()),
    };

    let cause = Cause::of(why, world.now - world.machines[machine].started_at);
    if excuse(world, machine, peer, cause).is_none() {
        return Err(Violation::new(CORRECT_SERVERS_CONNECT, event.to_string()));
    }
    Ok(())
}

/// Counts for each pair of servers whether it must stay connected now.
pub(crate) fn count(world: &World, coverage: &mut Coverage) {
    for (place, &machine) in world.places.iter().enumerate() {
        for &peer in &world.places[..place] {
            coverage.count(Rule::PeerConnections, excuse(world, machine, Some(peer), Cause::Loss));
        }
    }
}

/// The peer is unknown if the connection has failed before its hello.
fn excuse(world: &World, machine: usize, peer: Option<usize>, cause: Cause) -> Option<Excuse> {
    let ends = || peer.into_iter().chain([machine]);
    let stays = |end| world.places.contains(&end) && !world.disturbances.joins_or_leaves(end);
    if !ends().all(stays) {
        return Some(Excuse::JoinsOrLeaves);
    }

    let has_wrong_hellos = world.machines.iter().any(Machine::is_misconfigured)
        || world.disturbances.may_carry_wrong_hello(world.now);
    let is_unreachable =
        world.has_cut(machine, peer) || ends().any(|end| world.machines[end].is_unreachable());
    match cause {
        Cause::RetiredId => Some(Excuse::JoinsOrLeaves),
        Cause::Refusal | Cause::Loss if has_wrong_hellos => Some(Excuse::WrongSettings),
        Cause::Loss if !has_reconnected(world) => Some(Excuse::RecentFault),
        Cause::Loss if is_unreachable => Some(Excuse::Unreachable),
        Cause::EarlyTimeout | Cause::Refusal | Cause::Loss => None,
    }
}

/// Returns whether the cluster has had the time to replace the connections that faults have broken.
fn has_reconnected(world: &World) -> bool {
    world.now >= world.disturbances.last_at() + RECONNECTS
}

#[cfg(test)]
mod tests {
    use super::{RECONNECTS, check};
    use crate::address::server_id;
    use crate::plan::FaultKind;
    use crate::testing::{begin, calm_plan, started};
    use crate::time::SECOND;
    use crate::world::disturbances::LATE_HELLO;
    use quorate_peers::mesh::network::Event as PeerEvent;

    #[test]
    fn long_hang_excuses_only_the_timeouts_of_its_own_connections() {
        let (mut simulation, _) = started(calm_plan());
        begin(&mut simulation, FaultKind::Hang, 2, 20);
        simulation.run_for(RECONNECTS + SECOND).expect("no violation");
        let is_excused = |peer, why: &str| {
            let event = PeerEvent::Lost { peer: server_id(peer), why: why.into() };
            check(&simulation.world, 0, &event).is_ok()
        };
        assert!(is_excused(2, "no handshake in time"));
        assert!(!is_excused(1, "no handshake in time"));
        assert!(!is_excused(2, "refused: another cluster"));
    }

    #[test]
    fn hello_of_a_misconfigured_server_may_arrive_after_its_loss() {
        let (mut simulation, _) = started(calm_plan());
        begin(&mut simulation, FaultKind::SwappedAddresses, 2, 20);
        assert!(simulation.workload.lose(&mut simulation.world, 2));
        let refusal = PeerEvent::Lost { peer: server_id(1), why: "refused: wrong address".into() };
        assert!(check(&simulation.world, 0, &refusal).is_ok());
        simulation.world.now += LATE_HELLO;
        assert!(check(&simulation.world, 0, &refusal).is_err());
    }
}
