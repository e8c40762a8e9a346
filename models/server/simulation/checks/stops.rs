//! A server with correct settings starts, and does not stop by itself.

use crate::coverage::{Coverage, Rule};
use crate::plan::FaultKind;
use crate::violation::{SERVERS_RUN, Violation};
use crate::world::World;
use crate::world::lifetimes::FailedStart;
use crate::world::machine::Machine;

/// The reasons for which a case is not judged.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Excuse {
    /// A server must stop when it learns that its settings or its disk are not those of the
    /// cluster.
    WrongSettings,
    /// A server must stop when it cannot write to its disk.
    DiskError,
}

impl From<FailedStart> for Violation {
    fn from(FailedStart { id, why }: FailedStart) -> Violation {
        Violation::new(SERVERS_RUN, format!("{id} does not start: {why}"))
    }
}

/// Checks that a server which has stopped had a reason.
pub(crate) fn check_stopped(machine: &Machine, why: &str) -> Result<(), Violation> {
    if excuse(machine).is_none() {
        let why = format!("{} has stopped: {why}", machine.id);
        return Err(Violation::new(SERVERS_RUN, why));
    }
    Ok(())
}

/// Counts for each running server whether it must keep running now.
pub(crate) fn count(world: &World, coverage: &mut Coverage) {
    for machine in world.placed().filter(|machine| machine.process.is_some()) {
        coverage.count(Rule::Stops, excuse(machine));
    }
}

fn excuse(machine: &Machine) -> Option<Excuse> {
    match machine.fault?.kind {
        FaultKind::FailingDisk | FaultKind::FullDisk => Some(Excuse::DiskError),
        kind if kind.is_misconfiguration() => Some(Excuse::WrongSettings),
        _ => None,
    }
}
