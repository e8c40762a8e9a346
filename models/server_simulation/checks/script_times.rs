//! TIME in a script is no earlier than all right clocks, and at most a second later.

use crate::coverage::{Coverage, Rule};
use crate::time::{SECOND, Time};
use crate::violation::{REPLIES_FIT_REQUESTS, Violation};
use crate::workload::history::locks::ShownTime;
use crate::world::World;
use crate::world::clock::{MAX_OFFSET, unix_time};
use crate::world::machine::Machine;
use quorate_runtime::versions;
use std::collections::BTreeMap;

/// The reasons for which a case is not judged.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Excuse {
    /// A server uses the bounds of the time only once its own log has their cluster version.
    OldVersion,
    /// The process has ended since its reply, so its version is unknown.
    ProcessEnded,
}

/// Follows the cluster version in the log of each server.
#[derive(Default)]
pub(crate) struct ScriptTimes {
    /// For each incarnation that uses the bounds, the first tick at which it did.
    has_bounds_since: BTreeMap<u64, Time>,
}

impl ScriptTimes {
    /// Notes which servers use the bounds of the time.
    pub(crate) fn watch(&mut self, world: &World) {
        for process in world.machines.iter().filter_map(|machine| machine.process.as_ref()) {
            let Some(server) = process.server() else { continue };
            if server.client().status().cluster.membership.version >= versions::TIME_BOUNDS {
                self.has_bounds_since.entry(process.incarnation).or_insert(world.now);
            } else {
                // A new leader can replace the entry that has raised the version.
                self.has_bounds_since.remove(&process.incarnation);
            }
        }
    }

    /// Checks a time that a client has just received from the server of a machine.
    pub(crate) fn check(
        &self,
        machine: &Machine,
        time: &ShownTime,
        coverage: &mut Coverage,
    ) -> Result<(), Violation> {
        let excuse = self.excuse(machine, time.sent);
        coverage.count(Rule::ScriptTimes, excuse);
        if excuse.is_some() {
            return Ok(());
        }
        check_bounds(time)
    }

    fn excuse(&self, machine: &Machine, sent: Time) -> Option<Excuse> {
        let Some(process) = &machine.process else { return Some(Excuse::ProcessEnded) };
        let since = self.has_bounds_since.get(&process.incarnation);
        since.is_none_or(|since| sent <= *since).then_some(Excuse::OldVersion)
    }
}

fn check_bounds(time: &ShownTime) -> Result<(), Violation> {
    let least = unix_time(time.sent) - MAX_OFFSET as u64;
    let most = unix_time(time.answered + SECOND) + MAX_OFFSET as u64;
    if !(least..=most).contains(&time.shown) {
        let why = format!("TIME in a script is not between {least} and {most}: {time:?}");
        return Err(Violation::new(REPLIES_FIT_REQUESTS, why));
    }
    Ok(())
}
