//! Cuts single links between servers, in one direction or in both, or slows all links down.

use crate::plan::{Fault, RETRANSMISSION};
use crate::time::Time;
use crate::world::fault_states::Cut;
use crate::world::{Event, World};

/// Blocks the bytes from the server of a fault to a peer, and perhaps those back.
pub(crate) fn begin_cut(world: &mut World, fault: Fault, peer: usize, is_two_way: bool) {
    let ends = [fault.server, peer];
    ends.into_iter().for_each(|end| world.note_fault_of(end));
    world.cuts.push(Cut { fault, ends, is_two_way });
    world.disturb_cluster();
    world.add(world.now + fault.length, Event::EndCuts);
}

/// Repairs the links whose faults end by this time.
pub(crate) fn end_cuts(world: &mut World, by: Time) {
    while let Some(position) = world.cuts.iter().position(|cut| cut.fault.end() <= by) {
        let Cut { fault, ends, .. } = world.cuts.remove(position);
        tracing::info!("fault {} ends", fault.number);

        let now = world.now;
        world.disturbances.note_repair(ends, now);
        world.disturbances.note_late_hello(fault, now);
        world.clocks.note_delay(now..now, now - fault.at + RETRANSMISSION.least);
        world.resend(ends[0]);
        world.disturb_cluster();
    }
}

pub(crate) fn begin_slow_links(world: &mut World, fault: Fault) {
    world.slow_links = Some(fault);
    world.disturb_cluster();
    world.add(world.now + fault.length, Event::EndSlowLinks);
}

pub(crate) fn end_slow_links(world: &mut World) {
    if let Some(fault) = world.slow_links.take() {
        tracing::info!("fault {} ends", fault.number);
        world.disturb_cluster();
    }
}
