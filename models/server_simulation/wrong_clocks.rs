//! Disturbs the clocks of the servers, and decides how exact deadlines must be.
//!
//! The bounds are those that the command reference promises from cluster version 3 on. No fault
//! excuses an early expiry. A late one is excused only while the time is *in doubt*: a fault holds
//! back the answers of clocks, a clock has just stepped, or the right clocks may be no majority.

use crate::clock::{
    MAX_DRIFT, MAX_OFFSET, MILLISECOND, SECOND, STEPPING_DRIFT, Speed, Time, unix_time,
};
use crate::fault_states::WrongClock;
use crate::history::{ClockErrors, EPOCH};
use crate::plan::{Fault, FaultKind, RETRANSMISSION};
use crate::random::between;
use crate::violation::{TIME_IS_NOT_AHEAD, Violation, WRITES_CONTINUE};
use crate::world::{Event, World};
use quorate_core::ServerId;
use quorate_kv::Store;
use std::ops::Range;

/// The interval at which servers ask for each other's clocks.
const INTERVAL: Time = SECOND / 2;

/// The time for which an answer counts.
const MAX_AGE: Time = 3 * SECOND;

/// The time after which all servers have forgotten a wrong clock.
const REMEMBERED: Time = MAX_AGE + SECOND;

/// The amount by which a deadline may be late if it was set in doubt.
const MAX_WIDTH: Time = 10 * SECOND;

/// The error that arises because simulated clocks show whole milliseconds.
const ROUNDING: Time = 3 * MILLISECOND;

/// The amount by which the cluster's clock may be ahead before version 3: a server trusts its own
/// within 50 ms, and extrapolates those of its peers with a clock that drifts.
const OLD_LEAD: Time = 120 * MILLISECOND;

/// The pauses of a server that stutters. They are shorter than an election timeout.
const PAUSES: Range<Time> = 5 * MILLISECOND..140 * MILLISECOND;

/// A year in milliseconds.
const YEAR: f64 = 31.6e9;

/// Returns the greatest error of an interval that a server measures, with its allowance for drift.
fn drift(interval: Time) -> Time {
    Speed(MAX_DRIFT + STEPPING_DRIFT).shown(interval).as_nanos() as Time - interval
}

impl World {
    /// Returns whether the promise covers a wrong clock on this machine.
    pub(crate) fn tolerates_wrong_clock(&self, machine: usize) -> bool {
        self.plan.servers >= 3
            && self.machines[machine].around.speed.0.abs() <= STEPPING_DRIFT
            && self.clocks.wrong.last().is_none_or(|last| last.until < self.now)
    }

    pub(crate) fn begin_wrong_clock(&mut self, fault: Fault) {
        let (is_disturbed, end) = (!self.is_calm_for(SECOND), self.now + fault.length);
        let machine = &mut self.machines[fault.server];
        let (error, is_behind) = (between(&mut machine.random, 100.0, YEAR), machine.random.bool());
        let offset = if is_behind { -error } else { error } as i64;
        tracing::info!("{} has a clock that is off by {offset} ms", machine.id);
        machine.around.system_clock.wrong = (offset, end);
        let until = end + REMEMBERED;
        self.clocks.wrong.push(WrongClock { from: self.now, until, is_disturbed });
        self.clocks.doubts.extend([self.now, end].map(|step| step..step + 2 * INTERVAL));
    }

    /// Runs a server that stutters for an instant. A leader sends its heartbeats and questions, so
    /// it stays in office, but it reads each answer a whole pause late.
    pub(crate) fn stutter(&mut self, number: usize) -> Result<(), Violation> {
        let machine = &mut self.machines[number];
        if machine.fault.is_none_or(|fault| fault.kind != FaultKind::Stutter) {
            return Ok(());
        }
        let pause = machine.random.u64(PAUSES);
        machine.is_hanging = false;
        self.run_machine(number)?;
        self.machines[number].is_hanging = true;
        self.add(self.now + pause, Event::Stutter { machine: number });
        Ok(())
    }

    /// Records a fault that begins now, if it can hold back the answers of clocks.
    pub(crate) fn note_fault_for_clocks(&mut self, fault: Fault) {
        if fault.kind.delays_bytes() {
            self.clocks.doubts.push(self.now..self.now + fault.length + MAX_AGE);
        }
    }

    /// Records that a fault or a change may hide a right clock.
    pub(crate) fn note_change_for_clocks(&mut self) {
        self.clocks.changes.push(self.now);
        if let Some(last) = self.clocks.wrong.last_mut() {
            last.is_disturbed |= self.now <= last.until;
        }
    }

    /// Corrects all clocks.
    pub(crate) fn end_wrong_clocks(&mut self) {
        self.machines.iter_mut().for_each(|machine| machine.around.system_clock.wrong = (0, 0));
        self.note_change_for_clocks();
    }

    /// Returns the latest time from which a deadline that was set in doubt may count.
    pub(crate) fn latest_doubtful_stamp(&self) -> Time {
        let ends = self.clocks.periods_of_doubt().map(|period| period.end);
        ends.max().map_or(0, |end| end.min(self.now) + MAX_WIDTH)
    }

    /// Returns the permitted errors of a deadline. `life` begins when the request is sent, and ends
    /// one time to live after the reply.
    pub(crate) fn clock_errors(&self, life: Range<Time>) -> ClockErrors {
        let plan = &self.plan;
        let tolerance = 2 * MAX_OFFSET as Time * MILLISECOND + ROUNDING;
        // The clocks matter until the expiry is committed. If an outage or a full log prevents
        // that, they matter as long as any request for the key is under way.
        let committed = life.end + INTERVAL + 60 * plan.sync.1;
        let is_calm = !self.clocks.has_change(life.start.saturating_sub(MAX_AGE)..committed);
        let is_prompt = is_calm && !plan.can_fill_log();
        let end = if is_prompt { committed } else { committed + EPOCH + plan.request_timeout };
        // A frame can arrive in two pieces, and the threads at both of its ends can be late.
        let lost = if plan.loss > 0 { RETRANSMISSION.1 } else { 0 };
        let round_trip = 4 * (plan.latency.1 + plan.lateness.1) + 2 * lost;
        let age = if is_calm { INTERVAL + round_trip } else { MAX_AGE };
        let late = tolerance + round_trip + 2 * drift(age);
        let late = (!self.clocks.has_doubt(life.start..end)).then_some(late);
        let exact_since = self.committed.lock().exact_since;
        let late = late.map(|late| late + old_lead(exact_since, life.start));
        let is_exact = exact_since.is_some_and(|since| since <= life.start);
        ClockErrors { early: if is_exact { Some(tolerance) } else { late }, late }
    }

    /// Checks that each CLOCKSKEW has a cause: a wrong clock, or a leader that has no answers yet.
    pub(crate) fn check_clock_refusals(&self) -> Result<(), Violation> {
        for &at in &self.recorder.clock_refusals {
            let before = at.saturating_sub(self.plan.request_timeout + MAX_AGE)..at;
            if !self.clocks.has_doubt(before.clone()) && !self.clocks.has_change(before) {
                let why =
                    format!("CLOCKSKEW at {} ms, although the clocks agree", at / MILLISECOND);
                return Err(Violation::new(WRITES_CONTINUE, why));
            }
        }
        Ok(())
    }
}

/// Returns how far the entries from before version 3 may be ahead of this time.
fn old_lead(exact_since: Option<Time>, now: Time) -> Time {
    let last = exact_since.map_or(now, |since| since.min(now));
    // In place of a silent voter, a server extrapolates an earlier time with a clock that drifts.
    (last + OLD_LEAD + drift(last)).saturating_sub(now)
}

/// Checks that the time of a server's store is not ahead of all right clocks.
pub(crate) fn check_time(
    server: ServerId,
    store: &Store,
    exact_since: Option<Time>,
    now: Time,
) -> Result<(), Violation> {
    let ahead = store.time().saturating_sub(unix_time(now));
    if ahead <= MAX_OFFSET as u64 + 1 + old_lead(exact_since, now) / MILLISECOND {
        return Ok(());
    }
    Err(Violation::new(TIME_IS_NOT_AHEAD, format!("the store of {server} is {ahead} ms ahead")))
}

#[cfg(test)]
mod tests {
    use super::YEAR;
    use crate::plan::{FaultKind, MILLISECOND, Plan, SECOND};
    use crate::testing::{begin, calm_plan, started};

    #[test]
    fn pauses_of_the_leader_excuse_no_early_expiry() {
        let (mut world, leader) = started(Plan { rate: 50, ..calm_plan() });
        begin(&mut world, FaultKind::Stutter, leader, 2);
        let errors = world.clock_errors(world.now..world.now + SECOND);
        assert_eq!((errors.early, errors.late), (Some(7 * MILLISECOND), None));
        world.run(world.now + 3 * SECOND, |_| false).expect("no violation");
        world.run_to_the_end().expect("no violation");
    }

    #[test]
    fn clock_that_is_off_by_a_year_beside_an_absent_server_ends_no_key() {
        for offset in [YEAR as i64, -YEAR as i64] {
            let (mut world, leader) = started(Plan { rate: 80, drifts: vec![0; 3], ..calm_plan() });
            let [wrong, absent] = [1, 2].map(|distance| (leader + distance) % 3);
            begin(&mut world, FaultKind::WrongClock, wrong, 8);
            world.machines[wrong].around.system_clock.wrong.0 = offset;
            begin(&mut world, FaultKind::Kill, absent, 7);
            world.run(world.now + 8 * SECOND, |_| false).expect("no violation");
            assert!(!world.recorder.clock_refusals.is_empty(), "{offset}");
            world.run_to_the_end().expect("no violation");
        }
    }
}
