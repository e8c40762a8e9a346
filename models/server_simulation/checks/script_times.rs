//! TIME in a script is no earlier than all right clocks, and at most a second later.

use crate::coverage::{Coverage, Rule};
use crate::time::{SECOND, Time};
use crate::violation::{REPLIES_FIT_REQUESTS, Violation};
use crate::workload::history::Recorder;
use crate::workload::history::locks::ShownTime;
use crate::world::World;
use crate::world::clock::{MAX_OFFSET, unix_time};

/// The reasons for which a case is not judged.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Excuse {
    /// A server uses the bounds of the time only once its own log has their cluster version.
    OldVersion,
    /// A fault may have kept that version from the server.
    EarlyFault,
}

/// Checks the times that the scripts of a run have seen.
pub(crate) fn check(
    world: &World,
    recorder: &Recorder,
    coverage: &mut Coverage,
) -> Result<(), Violation> {
    for time in &recorder.locks.times {
        let excuse = excuse(world, time);
        coverage.count(Rule::ScriptTimes, excuse);
        if excuse.is_none() {
            check_bounds(time)?;
        }
    }
    Ok(())
}

fn excuse(world: &World, time: &ShownTime) -> Option<Excuse> {
    let learned_at = world.committed.lock().exact_since.map_or(Time::MAX, |since| since + SECOND);
    if time.sent <= learned_at {
        return Some(Excuse::OldVersion);
    }
    if world.disturbances.has_change(1..learned_at) {
        return Some(Excuse::EarlyFault);
    }
    None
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
