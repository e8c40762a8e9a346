//! Starts a second process with the identity of a running server, as from a copy of its directory.
//!
//! The copy only introduces itself to the other servers. Any other fault could silence the
//! original, so it ends the copy.

use crate::address::{address, ip};
use crate::plan::Fault;
use crate::world::fault_states::COPY_PORT;
use crate::world::{Event, World};
use quorate_peers::handshake::Hello;
use std::io::Write;

/// Connects a copy of a server to all other servers.
pub(crate) fn begin_copy(world: &mut World, Fault { server, length, .. }: Fault) {
    let Some(original) = &world.machines[server].process else { return };
    let mut copy = original.identity().clone();
    copy.incarnation = world.random.u64(..);
    copy.member.addresses.peers = address(server, u16::MAX);
    for other in world.places.clone().into_iter().filter(|other| *other != server) {
        let Some(process) = &mut world.machines[other].process else { continue };
        let [mut ours, theirs] = world.network.connect([server, other]);
        let hello = Hello { from: copy.clone(), to: process.id }.encode();
        // A small buffer takes only a part, and the handshake then times out.
        let _ = ours.write(&hello);
        process.messages.accepted.push((theirs, (ip(server), COPY_PORT).into()));
        world.copies.push((copy.incarnation, ours));
        world.wake(other);
    }
    world.add(world.now + length, Event::EndCopies);
}
