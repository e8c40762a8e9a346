//! Raises the version of the cluster during a run, by rolling restarts.
//!
//! A cluster at version 1 has run with `--hold-version` from its start. A cluster at a later
//! version first restarts with that flag. Both then restart without it.

use crate::time::{SECOND, Time};
use crate::world::lifetimes::FailedStart;
use crate::world::machine::Machine;
use crate::world::process::Release;
use crate::world::{Event, World};

/// The time between two restarts.
const PAUSE: Time = SECOND / 2;

/// Restarts one server that holds the version and has no fault, and plans the next restart.
pub(crate) fn restart_next(world: &mut World) -> Result<(), FailedStart> {
    if world.now >= world.plan.end() || !world.runs_release_before(Release::Newest) {
        return Ok(());
    }
    world.add(world.now + PAUSE, Event::Upgrade);

    let release = world.release();
    let is_due =
        |machine: &Machine| machine.runs_release_before(release) && machine.fault.is_none();
    let Some(number) = world.machines.iter().position(is_due) else { return Ok(()) };
    world.kill(number);
    world.start(number, false)
}
