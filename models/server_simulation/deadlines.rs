//! Decides how early and how late a key may expire.
//!
//! From cluster version 3 on, the bounds are those of the command reference. No fault excuses an
//! early expiry. A fault that puts the time in [`Doubt`] excuses a late one, by its own size.

use crate::clock::{
    MAX_DRIFT, MAX_OFFSET, MILLISECOND, SECOND, STEPPING_DRIFT, Speed, Time, unix_time,
};
use crate::coverage::Rule;
use crate::doubts::{Doubt, INTERVAL, MAX_AGE, MAX_WIDTH, overlap};
use crate::excuse::Excuse;
use crate::history::{ClockErrors, EPOCH, Lifetime};
use crate::plan::{Fault, FaultKind, PAUSES};
use crate::violation::{REPLIES_FIT_REQUESTS, TIME_IS_NOT_AHEAD, Violation, WRITES_CONTINUE};
use crate::world::World;
use quorate_core::ServerId;
use quorate_kv::Store;

/// The lateness that arises because clocks show whole milliseconds, and servers round outwards.
const ROUNDING: Time = 4 * MILLISECOND;

/// The amount by which the cluster's clock may be ahead before version 3: a server trusts its own
/// within 50 ms, and extrapolates those of its peers with a clock that drifts.
const OLD_LEAD: Time = 120 * MILLISECOND;

/// Returns the amount by which a clock with this drift overstates an interval.
fn gain(drift: i32, interval: Time) -> Time {
    Speed(drift).shown(interval).as_nanos() as Time - interval
}

impl World {
    /// Returns a function that gives the permitted errors of a deadline.
    pub(crate) fn clock_errors(&self) -> impl Fn(Lifetime) -> ClockErrors {
        let offsets = || self.machines.iter().map(|machine| machine.around.system_clock.offset);
        let difference = offsets().max().unwrap_or(0).abs_diff(offsets().min().unwrap_or(0));
        let (tolerance, doubts) = (difference * MILLISECOND, self.clocks.doubts());
        let exact_since = self.committed.lock().exact_since;
        move |life: Lifetime| {
            if exact_since.is_some_and(|since| since <= life.sent) {
                // A request is dated like the clocks, in whole milliseconds.
                let early = Some(tolerance + life.sent % MILLISECOND);
                let error = tolerance + old_lead(exact_since, life.sent);
                return ClockErrors { early, late: self.lateness(life, error, &doubts) };
            }
            let error = self.old_error(life);
            let late = match (error, exact_since, life.end()) {
                // The key expires by the bounds of version 3.
                (Some(error), Some(since), Some(end)) if since <= end + error => {
                    self.lateness(life, error, &doubts)
                }
                _ => error,
            };
            ClockErrors { early: error, late }
        }
    }

    pub(crate) fn count_expiries(&mut self) {
        let lifetimes = Vec::from_iter(self.recorder.transactions.lifetimes());
        let errors =
            Vec::from_iter(lifetimes.iter().map(|(life, _)| *life).map(self.clock_errors()));
        for ((life, is_exact), errors) in lifetimes.into_iter().zip(errors) {
            let excuse = Excuse::first([(errors.early.is_none(), Excuse::WrongClock)]);
            self.coverage.count(Rule::EarlyExpiry, excuse);
            let excuse = Excuse::first([
                (life.answered.is_none(), Excuse::NoReply),
                (!is_exact, Excuse::InexactDeadline),
                (errors.late.is_none(), Excuse::WrongClock),
            ]);
            self.coverage.count(Rule::LateExpiry, excuse);
        }
    }

    /// Adds the uncertainty of the time to the error of the clocks, if the request has a reply.
    fn lateness(&self, life: Lifetime, error: Time, doubts: &[Doubt]) -> Option<Time> {
        let (plan, request, end) = (&self.plan, life.sent..life.answered?, life.end()?);
        // The clocks matter until the expiry is committed. If an outage or a full log prevents
        // that, they matter as long as any request for the key is under way.
        let mut commit = INTERVAL + 60 * plan.sync.1;
        let is_calm = !self.clocks.has_change(life.sent.saturating_sub(MAX_AGE)..end + commit);
        if !is_calm || plan.can_fill_log() {
            commit += EPOCH + plan.request_timeout;
        }
        // A frame can arrive in two pieces, and the thread that reads it can be late.
        let round_trip = 4 * plan.latency.1 + 2 * plan.lateness.1;
        // A leader can set a deadline after its majority has fallen silent, but it cannot read.
        let age = INTERVAL + round_trip;
        let ages = age + if is_calm { age } else { MAX_AGE };
        let usual = error + ROUNDING + round_trip + gain(MAX_DRIFT + STEPPING_DRIFT, ages);
        let at_request = doubts.iter().filter(|doubt| overlap(&doubt.period, &request));
        let lead: Time = at_request.map(|doubt| doubt.width).sum();
        let mut gone = end + usual + lead.min(MAX_WIDTH);
        for Doubt { period, width } in doubts {
            if period.start <= gone + commit.min(*width) {
                gone = gone.max(period.end.min(gone + width));
            }
        }
        Some(gone - end)
    }

    /// Returns the error of a deadline from before version 3, in both directions. It has no bound
    /// beside a wrong clock that may not be outvoted.
    fn old_error(&self, life: Lifetime) -> Option<Time> {
        let offsets = 2 * (MAX_OFFSET as Time + 1) * MILLISECOND;
        let error = OLD_LEAD + offsets + 2 * self.plan.latency.1 + self.plan.retransmission();
        let period = life.sent..life.end().map_or(Time::MAX, |end| end + error);
        let stutters = |fault: &Fault| {
            fault.kind == FaultKind::Stutter
                && overlap(&(fault.at..fault.at + fault.length + MAX_AGE), &period)
        };
        let pause = if self.plan.faults.iter().any(stutters) { PAUSES.end } else { 0 };
        (!self.clocks.may_lack_majority(&period)).then_some(error + pause)
    }

    /// Checks that no script has seen an earlier time than all right clocks, or one that is over a
    /// second later.
    pub(crate) fn check_times_of_scripts(&mut self) -> Result<(), Violation> {
        let learned_at = self.committed.lock().exact_since.map(|since| since + SECOND);
        for time in &self.recorder.locks.times {
            let excuse = Excuse::first([
                (learned_at.is_none_or(|at| time.sent <= at), Excuse::OldVersion),
                (learned_at.is_some_and(|at| self.clocks.has_change(1..at)), Excuse::EarlyFault),
            ]);
            self.coverage.count(Rule::ScriptTimes, excuse);
        }
        let Some(exact_since) = self.committed.lock().exact_since else { return Ok(()) };
        // A server uses the bounds once its own log has the version. A fault can delay that.
        let has_learned = exact_since + SECOND;
        if self.clocks.has_change(1..has_learned) {
            return Ok(());
        }

        for time in self.recorder.locks.times.iter().filter(|time| time.sent > has_learned) {
            let least = unix_time(time.sent) - MAX_OFFSET as u64;
            let most = unix_time(time.answered + SECOND) + MAX_OFFSET as u64;
            if !(least..=most).contains(&time.shown) {
                let why = format!("TIME in a script is not between {least} and {most}: {time:?}");
                return Err(Violation::new(REPLIES_FIT_REQUESTS, why));
            }
        }
        Ok(())
    }

    /// Notes after a step whether a server is still without its first leader.
    pub(crate) fn watch_first_leader(&mut self, number: usize) {
        let Some(process) = &mut self.machines[number].process else { return };
        if process.has_known_leader {
            return;
        }
        let Some(server) = process.server() else { return };
        process.has_known_leader = server.client().status().leader.is_some();
        self.clocks.note_leaderless_start(self.now);
    }

    /// Checks that each CLOCKSKEW has a cause: a wrong clock, or a server that has no answers yet.
    pub(crate) fn check_clock_refusals(&mut self) -> Result<(), Violation> {
        let doubts = self.clocks.doubts();
        for at in (0..self.now).step_by(SECOND as usize / 4) {
            let before = at.saturating_sub(self.plan.request_timeout + MAX_AGE)..at;
            let is_cause = |doubt: &Doubt| doubt.width > SECOND && overlap(&doubt.period, &before);
            let excuse = Excuse::first([
                (doubts.iter().any(is_cause), Excuse::TimeInDoubt),
                (self.clocks.has_change(before.clone()), Excuse::RecentFault),
                (self.clocks.has_leaderless_start(&before), Excuse::LeaderlessStart),
            ]);
            self.coverage.count(Rule::ClockRefusals, excuse);
        }
        for &at in &self.recorder.clock_refusals {
            let before = at.saturating_sub(self.plan.request_timeout + MAX_AGE)..at;
            let is_cause = |doubt: &Doubt| doubt.width > SECOND && overlap(&doubt.period, &before);
            let lacks_answers =
                self.clocks.has_leaderless_start(&before) || self.clocks.has_change(before.clone());
            if !doubts.iter().any(is_cause) && !lacks_answers {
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
    (last + OLD_LEAD + gain(MAX_DRIFT, last)).saturating_sub(now)
}

/// Checks that the time of a server's store is not ahead of all right clocks.
pub(crate) fn check_time(
    server: ServerId,
    store: &Store,
    exact_since: Option<Time>,
    now: Time,
) -> Result<(), Violation> {
    let ahead = store.time().saturating_sub(unix_time(now));
    if ahead <= (old_lead(exact_since, now) / MILLISECOND).max(MAX_OFFSET as u64) {
        return Ok(());
    }
    Err(Violation::new(TIME_IS_NOT_AHEAD, format!("the store of {server} is {ahead} ms ahead")))
}

#[cfg(test)]
mod tests {
    use super::{Lifetime, MILLISECOND, SECOND, Time, World};
    use crate::plan::FaultKind;
    use crate::testing::{begin, calm_plan, started};

    /// Returns a cluster whose clocks differ by 3 ms.
    fn cluster(exact_since: Option<Time>) -> World {
        let mut world = World::new(calm_plan());
        world.committed.lock().exact_since = exact_since;
        for (machine, offset) in world.machines.iter_mut().zip([-1, 0, 2]) {
            machine.around.system_clock.offset = offset;
        }
        world
    }

    /// Returns the early and the late bound, in ms, for a key of 1 s that is set at this second.
    fn errors(world: &World, second: u64) -> [Time; 2] {
        let sent = second * SECOND;
        let life = Lifetime { sent, answered: Some(sent), time_to_live: SECOND };
        let errors = world.clock_errors()(life);
        [errors.early, errors.late].map(|error| error.expect("a bound") / MILLISECOND)
    }

    #[test]
    fn a_delay_excuses_only_lateness_by_its_size_and_only_from_version_3_on() {
        let (mut new, mut old) = (cluster(Some(0)), cluster(None));
        for world in [&mut new, &mut old] {
            world.clocks.note_delay(10 * SECOND..10 * SECOND, 100 * MILLISECOND);
        }
        for (second, late) in [(8, 28), (9, 128), (11, 228), (13, 128), (14, 28)] {
            assert_eq!(errors(&new, second), [3, late], "{second}");
            assert_eq!(errors(&old, second), [126, 126], "{second}");
        }
    }

    #[test]
    fn only_a_server_that_has_started_without_a_majority_lacks_the_time() {
        let (mut world, _) = started(calm_plan());
        let accepts_a_later_refusal = |world: &mut World| {
            world.run(world.now + 12 * SECOND, |_| false).expect("no violation");
            world.recorder.clock_refusals = vec![world.now];
            world.check_clock_refusals().is_ok()
        };

        begin(&mut world, FaultKind::Unplugged, 0, 60);
        assert!(!accepts_a_later_refusal(&mut world), "it keeps its last bounds");

        world.kill(0);
        world.start(0, false).expect("it starts");
        assert!(accepts_a_later_refusal(&mut world));
    }

    #[test]
    fn a_wrong_clock_excuses_twice_its_error_unless_it_is_outvoted() {
        let mut world = cluster(Some(0));
        world.clocks.note_wrong_clock(0, -300, 10 * SECOND..20 * SECOND, SECOND);
        assert_eq!([10, 15].map(|second| errors(&world, second)), [[3, 28], [3, 28]]);
        world.clocks.note_leader(0, 10 * SECOND);
        assert_eq!([10, 15].map(|second| errors(&world, second)), [[3, 328], [3, 28]]);
        world.clocks.note_change(10 * SECOND);
        assert_eq!([15, 25].map(|second| errors(&world, second)), [[3, 628], [3, 28]]);
    }
}
