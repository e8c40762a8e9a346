//! A key expires neither earlier nor later than the clocks allow.
//!
//! The bounds are those of the command reference. No fault excuses an early expiry. A fault that
//! puts the time in [`Doubt`] allows a late one, by its own size. This file computes the bounds,
//! and the search for a linearization enforces them.

use crate::coverage::{Coverage, Rule};
use crate::plan::MAX_DRIFT;
use crate::time::{MILLISECOND, Time, overlap};
use crate::workload::history::{ClockErrors, EPOCH, Lifetime, Recorder};
use crate::world::World;
use crate::world::clock::{STEPPING_DRIFT, Speed};
use crate::world::doubts::{Doubt, INTERVAL, MAX_AGE, MAX_WIDTH};
use std::ops::Range;

/// The reasons for which a case is not judged.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Excuse {
    /// Without a reply, the deadline may have been set at any later time.
    NoReply,
    /// The key is shared with transactions. The history demands a timely end only of leases.
    InexactDeadline,
}

/// The lateness that arises because clocks show whole milliseconds, and servers round outwards.
const ROUNDING: Time = 4 * MILLISECOND;

/// The number of syncs within which a working cluster commits an expiry.
const SYNCS_PER_EXPIRY: Time = 60;

/// The permitted errors of the deadlines of a run.
pub(crate) struct Deadlines<'a> {
    world: &'a World,
    doubts: Vec<Doubt>,
    /// The greatest difference between two right clocks.
    tolerance: Time,
}

impl Deadlines<'_> {
    pub(crate) fn new(world: &World) -> Deadlines<'_> {
        let offsets = || world.machines.iter().map(|machine| machine.around.system_clock.offset);
        let difference = offsets().max().unwrap_or(0).abs_diff(offsets().min().unwrap_or(0));
        Deadlines { world, doubts: world.doubts(), tolerance: difference * MILLISECOND }
    }

    /// Counts the deadlines that have an early bound, and those that have a late one.
    pub(crate) fn count(&self, recorder: &Recorder, coverage: &mut Coverage) {
        for (life, is_exact) in recorder.transactions.lifetimes() {
            coverage.count_judged(Rule::EarlyExpiry, 1);

            let excuse = if life.answered.is_none() {
                Some(Excuse::NoReply)
            } else if !is_exact {
                Some(Excuse::InexactDeadline)
            } else {
                None
            };
            coverage.count(Rule::LateExpiry, excuse);
        }
    }

    /// Returns how early and how late a key may expire.
    pub(crate) fn errors(&self, life: Lifetime) -> ClockErrors {
        // A request is dated like the clocks, in whole milliseconds.
        let early = self.tolerance + life.sent % MILLISECOND;
        // Without a reply, the deadline may have been set at any later time.
        let late = self.lateness(life).unwrap_or(Time::MAX);
        ClockErrors { early, late }
    }

    /// Adds the uncertainty of the time to the error of the clocks, if the request has a reply.
    fn lateness(&self, life: Lifetime) -> Option<Time> {
        let plan = &self.world.plan;
        let request = life.sent..life.answered?;
        let end = life.end()?;

        // The clocks matter until the expiry is committed. If an outage or a full log prevents
        // that, they matter as long as any request for the key is under way.
        let mut commit = INTERVAL + SYNCS_PER_EXPIRY * plan.sync.most;
        let has_fresh_answers = self.has_fresh_answers(life.sent..end + commit);
        if !has_fresh_answers || plan.can_fill_log() {
            commit += EPOCH + plan.request_timeout;
        }

        // The doubts during the request move the deadline itself.
        let at_request = self.doubts.iter().filter(|doubt| overlap(&doubt.period, &request));
        let lead: Time = at_request.map(|doubt| doubt.width).sum();
        let uncertainty = self.usual_width(has_fresh_answers) + lead.min(MAX_WIDTH);
        let mut gone_at = end + self.tolerance + uncertainty;

        // A doubt at the deadline postpones the expiry by its width, but not beyond its own end.
        for Doubt { period, width } in &self.doubts {
            if period.start <= gone_at + commit.min(*width) {
                let postponed = period.end.min(gone_at + width);
                gone_at = gone_at.max(postponed);
            }
        }
        Some(gone_at - end)
    }

    /// Returns whether no server has fallen silent whose last answer still counts in a period.
    fn has_fresh_answers(&self, period: Range<Time>) -> bool {
        !self.world.disturbances.has_change(period.start.saturating_sub(MAX_AGE)..period.end)
    }

    /// Returns the uncertainty that comes from measuring the clocks of peers.
    fn usual_width(&self, has_fresh_answers: bool) -> Time {
        let plan = &self.world.plan;
        // A frame can arrive in two pieces, and the thread that reads it can be late.
        let round_trip = 4 * plan.latency.most + 2 * plan.lateness.most;

        // A leader can set a deadline after its majority has fallen silent, but it cannot read.
        let age_at_read = INTERVAL + round_trip;
        let age_at_write = if has_fresh_answers { age_at_read } else { MAX_AGE };
        ROUNDING + round_trip + gain(MAX_DRIFT + STEPPING_DRIFT, age_at_write + age_at_read)
    }
}

/// Returns the amount by which a clock with this drift overstates an interval.
fn gain(drift: i32, interval: Time) -> Time {
    Speed(drift).shown(interval).as_nanos() as Time - interval
}

#[cfg(test)]
mod tests {
    use super::Deadlines;
    use crate::testing::calm_plan;
    use crate::time::{MILLISECOND, SECOND, Time};
    use crate::workload::history::Lifetime;
    use crate::world::World;

    /// Returns a cluster whose clocks differ by 3 ms.
    fn cluster() -> World {
        let mut world = World::new(calm_plan());
        for (machine, offset) in world.machines.iter_mut().zip([-1, 0, 2]) {
            machine.around.system_clock.offset = offset;
        }
        world
    }

    /// Returns the early and the late bound, in ms, for a key of 1 s that is set at this second.
    fn errors(world: &World, second: u64) -> [Time; 2] {
        let sent = second * SECOND;
        let life = Lifetime { sent, answered: Some(sent), time_to_live: SECOND };
        let errors = Deadlines::new(world).errors(life);
        [errors.early, errors.late].map(|error| error / MILLISECOND)
    }

    #[test]
    fn a_delay_excuses_only_lateness_by_its_size() {
        let mut world = cluster();
        world.clocks.note_delay(10 * SECOND..10 * SECOND, 100 * MILLISECOND);
        for (second, late) in [(8, 28), (9, 128), (11, 228), (13, 128), (14, 28)] {
            assert_eq!(errors(&world, second), [3, late], "{second}");
        }
    }

    #[test]
    fn a_wrong_clock_excuses_twice_its_error_unless_it_is_outvoted() {
        let mut world = cluster();
        world.clocks.note_wrong_clock(0, -300, 10 * SECOND..20 * SECOND, SECOND);
        assert_eq!([10, 15].map(|second| errors(&world, second)), [[3, 28], [3, 28]]);
        world.clocks.note_leader(0, 10 * SECOND);
        assert_eq!([10, 15].map(|second| errors(&world, second)), [[3, 328], [3, 28]]);
        world.now = 10 * SECOND;
        world.note_change();
        assert_eq!([15, 25].map(|second| errors(&world, second)), [[3, 628], [3, 28]]);
    }
}
