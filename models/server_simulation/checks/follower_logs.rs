//! While its snapshots fail, a follower takes no commands beyond its log limit and a margin.
//!
//! Its disk would otherwise fill up, and `stops` excuses a server that stops on a full disk.

use crate::coverage::{Coverage, Rule};
use crate::violation::{RESOURCES_ARE_BOUNDED, Violation};
use crate::world::World;
use quorate_runtime::{RoleName, Status};
use std::collections::BTreeMap;
use std::mem;

/// The reasons for which a case is not judged.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Excuse {
    /// The server may have led since the last tick.
    NewTerm,
    /// A snapshot has made room since the last tick.
    NewSnapshot,
    /// The log may have been full of entries that no snapshot can replace.
    UncommittedEntries,
}

/// Follows the followers whose snapshots fail from tick to tick.
#[derive(Default)]
pub(crate) struct FollowerLogs {
    /// The status of each such incarnation at the last tick.
    failing: BTreeMap<u64, Status>,
}

impl FollowerLogs {
    /// Checks the entries that these followers have taken since the last tick.
    pub(crate) fn check(
        &mut self,
        world: &World,
        coverage: &mut Coverage,
    ) -> Result<(), Violation> {
        let earlier = mem::take(&mut self.failing);
        for machine in world.machines.iter().filter(|machine| machine.has_failed_snapshot()) {
            let Some(process) = &machine.process else { continue };
            let Some(status) = machine.status() else { continue };
            if status.role != RoleName::Follower {
                continue;
            }

            if let Some(before) = earlier.get(&process.incarnation) {
                let excuse = excuse(before, &status);
                coverage.count(Rule::FollowerLogs, excuse);
                if excuse.is_none() {
                    check_growth(world, before, &status)?;
                }
            }
            self.failing.insert(process.incarnation, status);
        }
        Ok(())
    }
}

fn excuse(before: &Status, now: &Status) -> Option<Excuse> {
    if now.term != before.term {
        return Some(Excuse::NewTerm);
    }
    if now.snapshot.last != before.snapshot.last || now.log_bytes < before.log_bytes {
        return Some(Excuse::NewSnapshot);
    }
    if before.commit_index < before.last_index {
        return Some(Excuse::UncommittedEntries);
    }
    None
}

fn check_growth(world: &World, before: &Status, now: &Status) -> Result<(), Violation> {
    let limit = world.plan.max_log_bytes;
    if before.log_bytes < limit + limit / 8 {
        return Ok(());
    }

    let log = world.committed.lock();
    let applied = log.entries.iter().take(now.last_applied.0 as usize);
    if applied.skip(before.last_index.0 as usize).any(|entry| entry.command.is_some()) {
        let why = format!(
            "{} adds commands to a log of {} bytes while its snapshots fail; its limit is {limit}",
            now.id, before.log_bytes
        );
        return Err(Violation::new(RESOURCES_ARE_BOUNDED, why));
    }
    Ok(())
}
