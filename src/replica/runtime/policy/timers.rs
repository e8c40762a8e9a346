//! The timers of the driver, and the length of election timeouts.
//!
//! **A candidate waits for slow votes.** A voter writes its vote before it grants it, and the
//! candidate cannot see that disk. So it waits two to three times as long as the slowest vote has
//! taken since it last had a leader: its own, or one that came too late. No other timeout depends on
//! a disk. `slow_disks` has the other rules for them.
//!
//! **Followers time out together.** With pre-votes, the timeout of a follower has two parts. After
//! the configured minimum, it stops relying on its leader. After a random remainder, it asks for
//! pre-votes. So the first server that asks usually gets them.

use crate::interface::clock::{Clock, Timer, TimerSink};
use crate::interface::config::Timing;
use crate::policy::slow_disks::{has_leader, waits_for_disk};
use quorate_core::{Role, State, Timers};
use std::hash::{BuildHasher, RandomState};
use std::io;
use std::mem;
use std::time::Duration;

/// The shortest time for which a timer is set. It prevents a busy loop of expired timers.
const SHORTEST: Duration = Duration::from_millis(1);

/// The longest vote that counts, in election timeouts. It bounds the cost of a split vote after a
/// stall.
const LONGEST_VOTE: u32 = 8;

/// The reason why a server waits for its election timer.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Wait {
    /// A follower relies on its leader.
    ForLeader,
    /// A follower has just stopped relying on its leader.
    AfterSilence,
    /// A candidate.
    ForVotes,
    /// Any other server.
    ForElection,
}

/// The timers of one server.
pub(crate) struct TimerSet<K> {
    clock: K,
    timing: Timing,
    /// Whether the server asks for pre-votes.
    pre_vote: bool,
    random: fastrand::Rng,
    timers: [TimerState; Timer::COUNT],
    leads: bool,
    /// Whether the server waits for its disk.
    is_waiting: bool,
    /// The time at which that last changed. A candidate then begins its vote, or asks for others.
    changed_at: Duration,
    /// The longest time that a vote has taken since the server last had a leader.
    slowest_vote: Duration,
}

#[derive(Clone, Copy, Default)]
struct TimerState {
    epoch: u64,
    is_running: bool,
}

impl<K: Clock> TimerSet<K> {
    pub(crate) fn new(clock: K, timing: Timing, pre_vote: bool, seed: Option<u64>) -> TimerSet<K> {
        // A new hasher has random keys: the only source of randomness in the standard library.
        let seed = seed.unwrap_or_else(|| RandomState::new().hash_one(0));
        let random = fastrand::Rng::with_seed(seed);
        TimerSet {
            clock,
            timing,
            pre_vote,
            random,
            timers: Default::default(),
            leads: false,
            is_waiting: false,
            changed_at: Duration::ZERO,
            slowest_vote: Duration::ZERO,
        }
    }

    pub(crate) fn start_clock(&mut self, sink: TimerSink) -> io::Result<()> {
        self.clock.start(sink)
    }

    pub(crate) fn now(&self) -> Duration {
        self.clock.now()
    }

    /// Returns a function that tells when work which begins at `now` must pause until the next batch.
    /// A batch prepares, applies and reads, and all of that should fit between two heartbeats.
    pub(crate) fn work_limit(&self, now: Duration) -> impl Fn() -> bool {
        let end = now + self.timing.heartbeat / 2;
        move || self.clock.is_work_over(end)
    }

    /// Records that a vote for this server has arrived, or that its own has become durable.
    pub(crate) fn note_vote(&mut self) {
        self.slowest_vote = self.slowest_vote.max(self.now().saturating_sub(self.changed_at));
    }

    /// Restarts the timers that the core requests, after a step to this state.
    pub(crate) fn restart<C>(&mut self, timers: Timers, state: &State<C>) {
        // The timeout begins anew when the disk has finished.
        let has_changed = self.is_waiting != waits_for_disk(state);
        if has_changed {
            if self.is_waiting && matches!(state.role, Role::Candidate(_)) {
                self.note_vote();
            }
            self.is_waiting = !self.is_waiting;
            self.changed_at = self.now();
        }

        // A new leader must not keep the timer of its election.
        let has_led = mem::replace(&mut self.leads, state.role.is_leader());
        let is_elected = !has_led && self.leads;
        if has_leader(state) {
            self.slowest_vote = Duration::ZERO;
        }

        if timers.election || has_changed || is_elected {
            let wait = match &state.role {
                Role::Follower(follower) if follower.hears_leader() => Wait::ForLeader,
                Role::Follower(_) if state.leader_hint().is_some() => Wait::AfterSilence,
                Role::Candidate(_) => Wait::ForVotes,
                _ => Wait::ForElection,
            };
            let patience = has_leader(state).then(|| self.clock.leader_patience());
            let after = self.election_timeout(wait) + patience.unwrap_or_default();
            self.set(Timer::Election, after);
        }

        if timers.heartbeat {
            self.set(Timer::Heartbeat, self.timing.heartbeat);
        }
    }

    /// Starts the timer for the oldest request, unless it is running.
    pub(crate) fn start_requests(&mut self, deadline: Option<Duration>) {
        let Some(deadline) = deadline else { return };
        if !self.timers[Timer::Requests as usize].is_running {
            let after = deadline.saturating_sub(self.clock.now());
            self.set(Timer::Requests, after);
        }
    }

    /// Starts the idle timer, unless it is running. Returns whether it was started.
    pub(crate) fn start_idle(&mut self) -> bool {
        let must_start = !self.timers[Timer::Idle as usize].is_running;
        if must_start {
            self.set(Timer::Idle, self.timing.idle);
        }
        must_start
    }

    /// Returns whether a timer that has fired with this epoch has expired, and stops it. A timer
    /// that was set again meanwhile has not expired.
    pub(crate) fn take_expired(&mut self, timer: Timer, epoch: u64) -> bool {
        let state = &mut self.timers[timer as usize];
        let has_expired = state.is_running && state.epoch == epoch;
        if has_expired {
            state.is_running = false;
        }
        has_expired
    }

    pub(crate) fn stop(&mut self) {
        self.clock.stop();
    }

    fn set(&mut self, timer: Timer, after: Duration) {
        let state = &mut self.timers[timer as usize];
        state.epoch += 1;
        state.is_running = true;
        self.clock.set(timer, state.epoch, after.max(SHORTEST));
    }

    /// Returns a random timeout. Servers then rarely start elections at the same time
    /// [Ongaro14 §3.4].
    fn election_timeout(&mut self, wait: Wait) -> Duration {
        let Timing { election_min, election_max, .. } = self.timing;
        let spread = u64::try_from((election_max - election_min).as_micros()).unwrap_or(u64::MAX);
        let rest = Duration::from_micros(self.random.u64(..=spread));
        let timeout = election_min + rest;

        match wait {
            Wait::ForLeader if self.pre_vote => election_min,
            Wait::ForLeader | Wait::ForElection => timeout,
            Wait::AfterSilence => rest,
            Wait::ForVotes => {
                // The random part grows with the votes. Otherwise, two slow candidates would keep
                // their distance, and split the votes again and again.
                let vote = self.slowest_vote.min(LONGEST_VOTE * election_max);
                timeout + vote.mul_f64(2.0 + self.random.f64())
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::memory::ManualClock;

    fn milliseconds(count: u64) -> Duration {
        Duration::from_millis(count)
    }

    #[test]
    fn only_a_candidate_waits_for_the_slowest_vote() {
        let clock = ManualClock::new();
        let mut timers = TimerSet::new(clock.clone(), Timing::default(), true, Some(1));
        for (vote, longest) in [(0, 300), (1000, 3300), (60_000, 7500)] {
            clock.advance(milliseconds(vote));
            timers.note_vote();
            let mut most = |wait| (0..1000).map(|_| timers.election_timeout(wait)).max();
            let most = [Wait::ForVotes, Wait::ForElection].map(&mut most);
            for (most, limit) in most.into_iter().flatten().zip([longest, 300].map(milliseconds)) {
                assert!(most <= limit && most > limit.mul_f64(0.95), "{vote}: {most:?}");
            }
        }
    }

    #[test]
    fn timeout_of_follower_has_two_parts_with_pre_votes() {
        let mut timers = TimerSet::new(ManualClock::new(), Timing::default(), true, Some(1));
        let mut timeouts = |wait| -> Vec<Duration> {
            let mut timeouts: Vec<_> = (0..1000).map(|_| timers.election_timeout(wait)).collect();
            timeouts.sort_unstable();
            timeouts
        };
        assert!(timeouts(Wait::ForLeader).iter().all(|timeout| *timeout == milliseconds(150)));
        let rest = timeouts(Wait::AfterSilence);
        assert!(rest[0] < milliseconds(5) && rest[999] > milliseconds(145));
    }
}
