//! After the last fault, the last membership change completes.
//!
//! A new server must first catch up. No fixed time is enough for that, because it depends on the
//! length of the log, the load and the size of a batch. So the time limit begins again whenever
//! the new server is closer to the leader than ever before.
//!
//! Receiving entries is not enough: a server that is no faster than the clients never catches up.
//! The smallest lag can shrink only a finite number of times, so each run gets a verdict.

use crate::address::server_id;
use crate::time::{SECOND, Time};
use crate::violation::{CHANGES_COMPLETE, Violation};
use crate::workload::Workload;
use crate::world::World;

/// The time within which a change completes or makes progress, in addition to some outages.
const CHANGE: Time = 10 * SECOND;

/// Follows the change that is under way after the last fault.
pub(crate) struct LastChange {
    /// The longest time without progress.
    limit: Time,
    /// The time of the last progress, or at which the check has begun.
    progressed_at: Time,
    /// The smallest number of the leader's entries that the new server has lacked.
    smallest_lag: Option<u64>,
}

impl LastChange {
    pub(crate) fn new(world: &World) -> LastChange {
        LastChange {
            limit: CHANGE + 4 * world.plan.promise(),
            progressed_at: world.now,
            smallest_lag: None,
        }
    }

    /// Returns the time by which the change must complete or make progress.
    pub(crate) fn deadline(&self) -> Time {
        self.progressed_at + self.limit
    }

    /// Checks the change, when all events up to `now` have been handled.
    pub(crate) fn check(
        &mut self,
        world: &World,
        workload: &Workload,
        now: Time,
    ) -> Result<(), Violation> {
        if workload.operator.is_idle() {
            return Ok(());
        }

        if let Some(lag) = lag_of_newcomer(world, workload) {
            self.note_lag(lag, now);
        }
        if now < self.deadline() {
            return Ok(());
        }

        let mut why = "the last change is not complete".to_owned();
        if let Some(lag @ 1..) = self.smallest_lag {
            why += &format!("; its new server stays at least {lag} entries behind");
        }
        Err(Violation::new(CHANGES_COMPLETE, why))
    }

    fn note_lag(&mut self, lag: u64, now: Time) {
        let smallest = self.smallest_lag.get_or_insert(lag);
        if lag < *smallest {
            *smallest = lag;
            self.progressed_at = now;
        }
    }
}

/// Returns the number of entries that the new server lacks, if a leader replicates to it.
fn lag_of_newcomer(world: &World, workload: &Workload) -> Option<u64> {
    let newcomer = server_id(workload.operator.newcomer()?);
    let leader = &world.machines[world.leader()?];
    let status = leader.status()?;
    let match_index = leader.match_index(status.term, newcomer)?;
    Some(status.last_index.beyond(match_index))
}

#[cfg(test)]
mod tests {
    use super::LastChange;

    /// Returns the time of the last progress, if the lags are observed at the times 1, 2 and so on.
    fn last_progress(lags: &[u64]) -> u64 {
        let mut change = LastChange { limit: 0, progressed_at: 0, smallest_lag: None };
        for (now, lag) in (1..).zip(lags) {
            change.note_lag(*lag, now);
        }
        change.deadline()
    }

    #[test]
    fn only_a_new_smallest_lag_is_progress() {
        assert_eq!(last_progress(&[50, 50, 50]), 0);
        assert_eq!(last_progress(&[50, 40, 45, 39]), 4);
        assert_eq!(last_progress(&[50, 40, 60, 41, 60, 40]), 2, "the lag only oscillates");
        assert_eq!(last_progress(&[50, 0, 3, 0, 0]), 2, "the server has caught up");
    }
}
