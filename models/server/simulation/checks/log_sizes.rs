//! No log is much longer than its limit.

use crate::violation::{RESOURCES_ARE_BOUNDED, Violation};
use crate::world::World;

/// The number of bytes by which a log may exceed its limit. A leader accepts some writes before it
/// knows the size of its log, and new leaders add entries.
const LOG_EXCESS: u64 = 3 << 19;

/// Checks the logs of servers that have stopped.
pub(crate) fn check(world: &World) -> Result<(), Violation> {
    let limit = world.plan.max_log_bytes;
    for (number, machine) in world.machines.iter().enumerate() {
        // The log is one of the files, and opening it takes time.
        if machine.around.files.used() <= limit {
            continue;
        }

        let Some(log) = world.open_log(number, machine.around.files.clone()) else { continue };
        let bytes = log.notes.bytes;
        if bytes > limit + LOG_EXCESS {
            let why = format!("{}: a log of {bytes} bytes; expected {limit}", machine.id);
            return Err(Violation::new(RESOURCES_ARE_BOUNDED, why));
        }
    }
    Ok(())
}
