//! A second process with the identity of a running server, as from a copy of its directory.
//!
//! The copy only introduces itself to the other servers. None may admit it while the original
//! answers. Any other fault could silence the original, so it ends the copy.

use crate::address::{address, ip};
use crate::plan::Fault;
use crate::violation::{COPIES_ARE_REFUSED, Violation};
use crate::world::{Event, World};
use quorate_peers::handshake::Hello;
use quorate_peers::network::Event as PeerEvent;
use std::io::Write;

/// The port from which a copy connects.
const PORT: u16 = 50_001;

impl World {
    /// Connects a copy of a server to all other servers.
    pub(crate) fn begin_copy(&mut self, Fault { server, length, .. }: Fault) {
        let Some(original) = &self.machines[server].process else { return };
        let mut copy = original.identity().clone();
        copy.incarnation = self.random.u64(..);
        copy.member.addresses.peers = address(server, u16::MAX);
        for other in self.places.clone().into_iter().filter(|other| *other != server) {
            let Some(process) = &mut self.machines[other].process else { continue };
            let [mut ours, theirs] = self.network.connect([server, other]);
            let hello = Hello { from: copy.clone(), to: process.id }.encode();
            // A small buffer takes only a part, and the handshake then times out.
            let _ = ours.write(&hello);
            process.messages.accepted.push((theirs, (ip(server), PORT).into()));
            self.copies.push((copy.incarnation, ours));
            self.wake(other);
        }
        self.add(self.now + length, Event::EndCopies);
    }

    /// Checks that an event admits no copy. Returns whether it ends the handshake of one.
    pub(crate) fn check_copies(&self, event: &PeerEvent) -> Result<bool, Violation> {
        match event {
            PeerEvent::Accepted { peer, incarnation }
                if self.copies.iter().any(|(copy, _)| copy == incarnation) =>
            {
                Err(Violation::new(COPIES_ARE_REFUSED, format!("a copy has displaced {peer}")))
            }
            PeerEvent::NotAdmitted { address, .. } => Ok(address.port() == PORT),
            _ => Ok(false),
        }
    }
}

#[test]
fn a_copy_of_the_leader_is_refused_without_an_election() {
    use crate::plan::{FaultKind, SECOND};
    use crate::testing::{begin, calm_plan, started};
    let (mut world, leader) = started(calm_plan());
    let term = |world: &mut World| world.machines[leader].status().expect("it runs").term;
    let before = term(&mut world);
    begin(&mut world, FaultKind::Copy, leader, 2);
    world.run(world.now + SECOND, |_| false).expect("no violation");
    assert_eq!((term(&mut world), world.copies.len()), (before, 2));
    for (_, stream) in &mut world.copies {
        let mut answer = Vec::new();
        std::io::Read::read_to_end(stream, &mut answer).expect("the connection has ended");
        assert!(String::from_utf8_lossy(&answer).contains("two processes run as"));
    }
}

#[test]
fn a_copy_displaces_no_original_that_is_connected_but_cannot_be_dialed() {
    use crate::plan::{FaultKind, Plan, SECOND};
    use crate::testing::{begin, calm_plan, started};
    // The seed decides whether a connection to an old address is refused, or times out.
    for seed in [1, 2] {
        let (mut world, leader) = started(Plan { seed, ..calm_plan() });
        world.machines[leader].moves += 1;
        begin(&mut world, FaultKind::Copy, leader, 2);
        world.run(world.now + 3 * SECOND, |_| false).expect("no violation");
        assert_eq!(world.leader(), Some(leader));
    }
}
