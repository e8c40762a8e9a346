//! The timers of the driver, and the length of election timeouts.
//!
//! **Elections wait for disks.** A candidate writes its term before it requests votes, and a voter
//! writes its vote before it grants it. If these writes take longer than the election timeout, each
//! candidate is overtaken by the next one, and a leader considers its own disk hung. Servers
//! without a leader therefore multiply the configured timeout, by the greater of two factors:
//!
//! - the duration of an election with the slowest sync of this server's disk in the last minute,
//!   relative to the configured minimum;
//! - 2 after each further election without a leader, up to 4, because the disks of peers may be
//!   slower.
//!
//! A follower with a leader uses the configured timeout, because heartbeats do not wait for a disk.
//!
//! **Followers time out together.** With pre-votes, the timeout of a follower has two parts. After
//! the configured minimum, it stops relying on its leader. After a random remainder, it asks for
//! pre-votes. So the first server that asks usually gets them.

use crate::clock::{Clock, Timer, TimerSink};
use crate::config::Timing;
use quorate_core::{Role, State, Timers};
use std::hash::{BuildHasher, RandomState};
use std::io;
use std::time::Duration;

/// The shortest time for which a timer is set. It prevents a busy loop of expired timers.
const SHORTEST: Duration = Duration::from_millis(1);

/// The number of syncs in an election: the candidate's and a voter's, each after one in progress.
const SYNCS_PER_ELECTION: u32 = 4;

/// The number of elections without a leader that count as split votes. Later ones get more time.
const SPLIT_VOTES: u32 = 2;

/// The greatest factor for the election timeout. A slower disk counts as hung.
const MAX_FACTOR: u32 = 16;

/// The greatest factor for the disks of peers.
const MAX_PEER_FACTOR: u32 = 4;

/// How long the slowest sync is remembered: between one and two such periods.
const SYNC_MEMORY: Duration = Duration::from_secs(30);

/// The reason why a server waits for its election timer.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Wait {
    /// A follower relies on its leader.
    ForLeader,
    /// A follower has just stopped relying on its leader.
    AfterSilence,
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
    /// The number of consecutive election timeouts without a leader.
    elections: u32,
    slowest_sync: SlowestSync,
}

#[derive(Clone, Copy, Default)]
struct TimerState {
    epoch: u64,
    is_running: bool,
}

/// The slowest sync in the current period and in the previous one.
#[derive(Default)]
struct SlowestSync {
    period_start: Duration,
    current: Duration,
    previous: Duration,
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
            elections: 0,
            slowest_sync: Default::default(),
        }
    }

    pub(crate) fn start_clock(&mut self, sink: TimerSink) -> io::Result<()> {
        self.clock.start(sink)
    }

    pub(crate) fn now(&self) -> Duration {
        self.clock.now()
    }

    /// Records the duration of a sync.
    pub(crate) fn record_sync(&mut self, time: Duration) {
        let (now, slowest) = (self.clock.now(), &mut self.slowest_sync);
        if now.saturating_sub(slowest.period_start) >= SYNC_MEMORY {
            let previous = slowest.current;
            *slowest = SlowestSync { period_start: now, current: Duration::ZERO, previous };
        }
        slowest.current = slowest.current.max(time);
    }

    /// Restarts the timers that the core requests, after a step to this state.
    pub(crate) fn restart<C>(&mut self, timers: Timers, state: &State<C>) {
        if state.leader_hint().is_some() {
            self.elections = 0;
        }
        if timers.election {
            let wait = match &state.role {
                Role::Follower(follower) if follower.hears_leader() => Wait::ForLeader,
                Role::Follower(_) if state.leader_hint().is_some() => Wait::AfterSilence,
                _ => Wait::ForElection,
            };
            let after = self.election_timeout(wait);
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
    pub(crate) fn has_expired(&mut self, timer: Timer, epoch: u64) -> bool {
        let state = &mut self.timers[timer as usize];
        let has_expired = state.is_running && state.epoch == epoch;
        if has_expired {
            state.is_running = false;
        }
        self.elections += u32::from(has_expired && timer == Timer::Election);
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
            Wait::ForLeader if self.pre_vote => return election_min,
            Wait::ForLeader => return timeout,
            Wait::AfterSilence => return rest,
            Wait::ForElection => {}
        }
        let peer_factor =
            1_u32 << self.elections.saturating_sub(SPLIT_VOTES).min(MAX_PEER_FACTOR.ilog2());
        timeout.mul_f64(self.disk_factor().max(f64::from(peer_factor)))
    }

    /// Returns the factor by which the disk of this server lengthens election timeouts.
    fn disk_factor(&self) -> f64 {
        let slowest = self.slowest_sync.current.max(self.slowest_sync.previous);
        let election = SYNCS_PER_ELECTION * slowest;
        election.div_duration_f64(self.timing.election_min).clamp(1.0, f64::from(MAX_FACTOR))
    }

    /// Returns whether a disk hangs that has finished no write for this long. By then, requests
    /// have expired, and a leader with the same disk would have stepped down.
    pub(crate) fn is_hung_after(&self, waited: Duration) -> bool {
        waited >= self.timing.request_timeout
            && waited >= 2 * self.timing.election_max.mul_f64(self.disk_factor())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::memory::ManualClock;
    use quorate_core::{Configuration, Input, Parameters, ServerId, ServerSet, step};

    fn milliseconds(count: u64) -> Duration {
        Duration::from_millis(count)
    }

    /// Returns the factor by which election timeouts exceed the configured ones.
    fn factor(timers: &mut TimerSet<ManualClock>, wait: Wait) -> u32 {
        let mut timeouts: Vec<Duration> =
            (0..1000).map(|_| timers.election_timeout(wait)).collect();
        timeouts.sort_unstable();
        let (shortest, longest) = (timeouts[0], timeouts[999]);
        let factor = (shortest.as_secs_f64() / 0.15).round();
        assert_eq!((longest.as_secs_f64() / 0.3).round(), factor, "{shortest:?} to {longest:?}");
        factor as u32
    }

    #[test]
    fn election_timeout_follows_the_slowest_sync_of_the_last_minute() {
        let clock = ManualClock::new();
        let mut timers = TimerSet::new(clock.clone(), Timing::default(), false, Some(1));
        timers.record_sync(milliseconds(5));
        assert_eq!(factor(&mut timers, Wait::ForElection), 1);
        timers.record_sync(milliseconds(300));
        let factors = [Wait::ForElection, Wait::ForLeader].map(|wait| factor(&mut timers, wait));
        assert_eq!(factors, [8, 1]);
        for expected in [8, 1] {
            clock.advance(SYNC_MEMORY);
            timers.record_sync(milliseconds(5));
            assert_eq!(factor(&mut timers, Wait::ForElection), expected);
        }
        timers.record_sync(Duration::from_secs(60));
        assert_eq!(factor(&mut timers, Wait::ForElection), MAX_FACTOR);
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

    #[test]
    fn election_timeout_grows_until_there_is_a_leader() {
        let mut timers = TimerSet::new(ManualClock::new(), Timing::default(), false, Some(1));
        for expected in [1, 1, 1, 2, 4, 4, 4, 4] {
            assert_eq!(factor(&mut timers, Wait::ForElection), expected);
            timers.set(Timer::Election, milliseconds(1));
            let epoch = timers.timers[Timer::Election as usize].epoch;
            assert!(timers.has_expired(Timer::Election, epoch));
        }
        let id = ServerId::new(1).unwrap();
        let single = Configuration::new(ServerSet::only(id)).unwrap();
        let mut state = State::<u8>::new(id, single);
        timers.restart(Timers::default(), &state);
        assert_eq!(factor(&mut timers, Wait::ForElection), MAX_PEER_FACTOR);
        for input in [Input::ElectionTimeout, Input::Persisted(1)] {
            state = step(&Parameters::default(), state, input).0;
        }
        timers.restart(Timers::default(), &state);
        assert_eq!(factor(&mut timers, Wait::ForElection), 1);
    }
}
