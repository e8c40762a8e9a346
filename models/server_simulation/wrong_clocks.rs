//! Sets the system clock of one server wrong, and decides how exact deadlines must be.
//!
//! A minority of wrong clocks must have no effect, so this fault excuses no server. There is one
//! exception: while another server fails too, the correct clocks may be no majority. Deadlines are
//! not checked then, but the time of the store must still not jump ahead.

use crate::clock::{MAX_DRIFT, MAX_OFFSET, MILLISECOND, SECOND, Speed, Time, unix_time};
use crate::fault_states::WrongClock;
use crate::history::ClockErrors;
use crate::plan::{Fault, RETRANSMISSION};
use crate::random::between;
use crate::violation::{TIME_IS_NOT_AHEAD, Violation};
use crate::world::World;
use quorate_core::ServerId;
use quorate_kv::Store;

/// The time for which servers remember the clock of a peer.
const REMEMBERED: Time = 4 * SECOND;

/// The amount by which the cluster's clock may be ahead: a server trusts its own within 50 ms, and
/// extrapolates those of its peers with a clock that drifts.
const AHEAD: Time = 120 * MILLISECOND;

/// A year in milliseconds.
const YEAR: f64 = 31.6e9;

impl World {
    /// Returns whether one more wrong clock is in a minority.
    pub(crate) fn tolerates_wrong_clock(&self) -> bool {
        self.plan.servers >= 3 && self.wrong_clocks.last().is_none_or(|last| last.until < self.now)
    }

    pub(crate) fn begin_wrong_clock(&mut self, fault: Fault) {
        let (is_disturbed, end) = (!self.is_calm_for(SECOND), self.now + fault.length);
        let machine = &mut self.machines[fault.server];
        let (error, is_behind) = (between(&mut machine.random, 100.0, YEAR), machine.random.bool());
        let offset = if is_behind { -error } else { error } as i64;
        tracing::info!("{} has a clock that is off by {offset} ms", machine.id);
        machine.around.system_clock.wrong = (offset, end);
        let until = end + REMEMBERED;
        self.wrong_clocks.push(WrongClock { from: self.now, until, is_disturbed });
    }

    /// Records that a fault or a change may hide a correct clock.
    pub(crate) fn note_change_for_clocks(&mut self) {
        if let Some(last) = self.wrong_clocks.last_mut() {
            last.is_disturbed |= self.now <= last.until;
        }
    }

    /// Corrects all clocks.
    pub(crate) fn end_wrong_clocks(&mut self) {
        self.machines.iter_mut().for_each(|machine| machine.around.system_clock.wrong = (0, 0));
    }

    /// Returns the errors of deadlines that the run excuses.
    pub(crate) fn clock_errors(&self) -> ClockErrors {
        let lost = if self.plan.loss > 0 { RETRANSMISSION.1 } else { 0 };
        let offsets = 2 * (MAX_OFFSET as Time + 1) * MILLISECOND;
        let excused = self.wrong_clocks.iter().filter(|wrong| wrong.is_disturbed);
        ClockErrors {
            most: AHEAD + offsets + 2 * self.plan.latency.1 + lost,
            unbounded: excused.map(|wrong| wrong.from..wrong.until).collect(),
        }
    }
}

/// Checks that the time of a server's store is not ahead of the true time.
pub(crate) fn check_time(server: ServerId, store: &Store, now: Time) -> Result<(), Violation> {
    let ahead = store.time().saturating_sub(unix_time(now));
    // In place of a silent voter, a server extrapolates an earlier time with a clock that drifts.
    let drift = Speed(MAX_DRIFT).shown(now).as_nanos() as Time - now;
    if ahead <= (AHEAD + drift) / MILLISECOND {
        return Ok(());
    }
    Err(Violation::new(TIME_IS_NOT_AHEAD, format!("the store of {server} is {ahead} ms ahead")))
}
