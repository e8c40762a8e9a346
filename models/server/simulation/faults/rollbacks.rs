//! Lets the disk of a follower go back in time.
//!
//! Such a server has forgotten entries that it has acknowledged, so a vote or another
//! acknowledgement could break safety [Ongaro14 §3.8]. Both need a write. So the server runs on the
//! old copy only until it begins one, and at the end of the fault it gets its own disk back. All
//! other checks then remain in force.

use crate::address::machine_of;
use crate::time::{SECOND, Time};
use crate::world::fault_states::{Rollback, RolledBack};
use crate::world::machine::Machine;
use crate::world::{Event, World};
use quorate_runtime::Status;

/// The time by which the disk goes back.
pub(crate) const AGE: Time = SECOND / 2;

/// Copies the disk of a running server, and plans its restart on the copy.
pub(crate) fn copy_disk(world: &mut World, machine: usize) {
    let copy = Some(world.machines[machine].around.files.fork());
    world.rollback = Some(Rollback { machine, copy, restart: None });
    world.add(world.now + AGE, Event::RollBack);
}

/// Restarts the server on the copy of its disk, if it follows a leader.
pub(crate) fn roll_back(world: &mut World) {
    let Some(rollback) = &mut world.rollback else { return };
    let Some(copy) = rollback.copy.take() else { return };
    let number = rollback.machine;
    rollback.restart = following(&world.machines, number);
    if rollback.restart.is_none() {
        return;
    }

    world.kill(number);
    let settings = world.settings(number);
    let machine = &mut world.machines[number];
    machine.own_files = Some(std::mem::replace(&mut machine.around.files, copy));
    machine.was_rolled_back = true;
    // The copy may have a damaged snapshot.
    let _ = machine.start(&settings, world.now);
    world.wake(number);
}

/// Returns what a server has acknowledged to its leader, if it follows one.
fn following(machines: &[Machine], follower: usize) -> Option<RolledBack> {
    let Status { id, term, leader, .. } = machines[follower].status()?;
    let leader = machine_of(leader?);
    let acknowledged = machines[leader].match_index(term, id)?;
    Some(RolledBack { follower, leader, term, acknowledged })
}

/// Kills a server that has just run, if it has begun a write on the old copy of its disk.
pub(crate) fn kill_before_promise(world: &mut World, number: usize) {
    if let Some(RolledBack { follower, term, .. }) = world.rolled_back()
        && follower == number
        && let Some(status) = world.machines[number].status()
        && (status.pending_writes > 0 || status.term != term)
    {
        tracing::info!("{} is killed before it makes a promise", status.id);
        world.kill(number);
    }
}
