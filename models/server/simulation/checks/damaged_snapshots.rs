//! A leader replaces a snapshot that it cannot read, instead of offering it again and again.

use crate::address::machine_of;
use crate::coverage::{Coverage, Rule};
use crate::time::{SECOND, Time};
use crate::violation::{SNAPSHOTS_ARE_REPLACED, Violation};
use crate::world::World;
use crate::world::machine::Machine;

/// The reasons for which a case is not judged.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Excuse {
    /// The leader's machine has a fault, which may keep it from writing a snapshot.
    Fault,
    /// No follower has asked for the snapshot since the leader's last fault.
    RecentFault,
}

/// Checks for how long followers have fetched each damaged snapshot.
pub(crate) fn check(world: &World, coverage: &mut Coverage) -> Result<(), Violation> {
    // A follower tries once a second, and a new snapshot takes a few syncs.
    let limit = SECOND * 3 / 2 + 10 * world.plan.sync.most;

    for (server, path, mut attempts) in world.snapshots.damages() {
        let number = machine_of(server);
        attempts.retain(|at| *at > world.disturbances.of(number).disturbed_at);
        let excuse = excuse(&world.machines[number], &attempts);
        coverage.count(Rule::DamagedSnapshots, excuse);

        if excuse.is_none()
            && let [first, _, .., last] = attempts[..]
            && last > first + limit
        {
            let why = format!("{server} still offers the damaged {}", path.display());
            return Err(Violation::new(SNAPSHOTS_ARE_REPLACED, why));
        }
    }
    Ok(())
}

fn excuse(machine: &Machine, attempts: &[Time]) -> Option<Excuse> {
    if machine.fault.is_some() {
        return Some(Excuse::Fault);
    }
    if attempts.is_empty() {
        return Some(Excuse::RecentFault);
    }
    None
}
