//! Tells followers that their leader has exited, although it runs.

use crate::address::server_id;
use crate::world::World;

/// Gives the report to all other servers, or to at most half of the cluster.
///
/// The latter must cause no election. So it is no disturbance: it excuses only the early election
/// after a kill that follows at once.
pub(super) fn report(world: &mut World, leader: usize, reaches_all: bool) {
    let mut receivers = world.places.clone();
    receivers.retain(|machine| *machine != leader);
    if reaches_all {
        world.note_fault_of(leader);
        world.disturb_cluster();
    } else {
        world.random.shuffle(&mut receivers);
        receivers.truncate(world.places.len() / 2);
    }

    for receiver in receivers {
        if let Some(server) = world.machines[receiver].server() {
            server.client().report_exit(server_id(leader));
            world.wake(receiver);
        }
    }
}
