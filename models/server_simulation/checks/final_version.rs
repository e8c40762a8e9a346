//! The cluster rises to the newest version once all its members know it.

use crate::coverage::{Coverage, Rule};
use crate::violation::{CHANGES_COMPLETE, Violation};
use crate::world::World;
use crate::world::process::Release;
use quorate_runtime::NEWEST_VERSION;

/// The reasons for which a case is not judged.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Excuse {
    /// A member is lost, and cannot announce its version.
    LostServer,
    /// The run has ended before its rolling restart.
    HeldVersion,
}

/// Checks the version of each server at the end of a run.
pub(crate) fn check(world: &World, coverage: &mut Coverage) -> Result<(), Violation> {
    let excuse = excuse(world);
    coverage.count(Rule::FinalVersion, excuse);
    if excuse.is_some() {
        return Ok(());
    }

    for status in world.statuses() {
        let version = status.cluster.membership.version;
        if version != NEWEST_VERSION {
            let why = format!("{} has version {version}; expected {NEWEST_VERSION}", status.id);
            return Err(Violation::new(CHANGES_COMPLETE, why));
        }
    }
    Ok(())
}

fn excuse(world: &World) -> Option<Excuse> {
    if world.placed().any(|machine| machine.is_gone) {
        return Some(Excuse::LostServer);
    }
    if world.runs_release_before(Release::Newest) {
        return Some(Excuse::HeldVersion);
    }
    None
}

#[cfg(test)]
mod tests {
    use crate::plan::Plan;
    use crate::testing::{calm_plan, started};
    use crate::time::SECOND;
    use crate::world::committed::is_carried_read;
    use quorate_runtime::NEWEST_VERSION;

    #[test]
    fn clusters_rise_from_each_old_version_under_load() {
        for old_version in 1..NEWEST_VERSION {
            let upgrade_at = Some(4 * SECOND);
            let (mut simulation, _) =
                started(Plan { upgrade_at, old_version, rate: 30, ..calm_plan() });
            assert_eq!(simulation.world.committed_version(), old_version);
            simulation.run_until(9 * SECOND).expect("no violation");
            simulation.run_to_the_end().expect("no violation");
            assert_eq!(simulation.world.committed_version(), NEWEST_VERSION);

            let log = simulation.world.committed.lock();
            let mut commands = log.entries.iter().filter_map(|entry| entry.command.as_ref());
            assert!(commands.any(is_carried_read), "no read is carried after {old_version}");
        }
    }
}
