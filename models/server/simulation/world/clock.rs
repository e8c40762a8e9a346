//! The clock of one simulated server.
//!
//! Real clocks do not agree, so each monotonic clock runs at its own rate, and each system clock
//! has an offset. The simulation sets the time before it runs the server, and fires the timers that
//! are due.

use crate::time::{MILLISECOND, Time};
use quorate_runtime::{Clock, Timer, TimerSink};
use std::io;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// The maximum drift on a machine whose system clock steps. Expiry assumes that one of the two
/// clocks measures each interval this exactly.
pub(crate) const STEPPING_DRIFT: i32 = 1_000;

thread_local! {
    /// The simulated time of the run on this thread.
    static TIME: AtomicU64 = const { AtomicU64::new(0) };
}

/// Returns the simulated time of the run on this thread, for its log lines.
pub fn simulated_time() -> Duration {
    Duration::from_nanos(TIME.with(|time| time.load(Ordering::Relaxed)))
}

/// Sets the simulated time of the run on this thread.
pub(crate) fn set_simulated_time(now: Time) {
    TIME.with(|time| time.store(now, Ordering::Relaxed));
}

/// The maximum offset of a correct system clock, in milliseconds.
pub(crate) const MAX_OFFSET: i64 = 2;

/// Returns the true time in milliseconds since 1970. Each run begins in the year 2001.
pub(crate) fn unix_time(now: Time) -> u64 {
    1_000_000_000_000 + now / MILLISECOND
}

/// NTP slews a clock by one part in this many. That is the default limit of chrony.
pub(crate) const SLEW: Time = 12;

/// A period in which NTP slews the system clock and the monotonic clock of a machine.
#[derive(Clone, Copy, Default)]
pub(crate) struct Slew {
    pub(crate) start: Time,
    pub(crate) length: Time,
    /// 1 if the clocks run faster, and -1 if they run slower.
    pub(crate) sign: i64,
}

impl Slew {
    /// Returns how far it has moved the clocks ahead, in nanoseconds.
    pub(crate) fn at(self, now: Time) -> i64 {
        self.sign * (now.saturating_sub(self.start).min(self.length) / SLEW) as i64
    }

    /// Returns the time that a monotonic clock with this drift shows.
    pub(crate) fn shown(self, speed: Speed, now: Time) -> Duration {
        Duration::from_nanos(
            (speed.shown(now).as_nanos() as Time).saturating_add_signed(self.at(now)),
        )
    }

    /// Returns a time at which that clock has just reached this reading.
    pub(crate) fn time(self, speed: Speed, shown: Duration) -> Time {
        let unslewed = speed.time(shown);
        let (mut early, mut late) = (unslewed.saturating_sub(self.length), unslewed + self.length);
        while early < late {
            match early.midpoint(late) {
                middle if self.shown(speed, middle) < shown => early = middle + 1,
                middle => late = middle,
            }
        }
        late
    }
}

/// The system clock of a machine. Offsets are in milliseconds.
#[derive(Clone, Copy)]
pub(crate) struct SystemClock {
    pub(crate) offset: i64,
    /// The offset of a wrong clock, and the time at which it is corrected.
    pub(crate) wrong: (i64, Time),
    /// A run has at most one slew on each machine.
    pub(crate) slew: Slew,
}

impl SystemClock {
    /// Returns the time that the clock shows, in milliseconds since 1970.
    pub(crate) fn shown(self, now: Time) -> u64 {
        let ((wrong, until), Slew { start, length, .. }) = (self.wrong, self.slew);
        let slewed = if now < start + length { self.slew.at(now) / MILLISECOND as i64 } else { 0 };
        let wrong = wrong + slewed;
        unix_time(now).saturating_add_signed(if now < until { wrong } else { self.offset })
    }
}

/// The drift of a clock: how much faster than true time it runs, in parts per million.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Speed(pub(crate) i32);

const MILLION: u64 = 1_000_000;

impl Speed {
    fn rate(self) -> u64 {
        MILLION.saturating_add_signed(self.0.into()).max(1)
    }

    /// Returns the time that the clock shows.
    pub(crate) fn shown(self, time: Time) -> Duration {
        Duration::from_nanos(time / MILLION * self.rate() + time % MILLION * self.rate() / MILLION)
    }

    /// Returns the first time at which the clock shows at least this.
    pub(crate) fn time(self, shown: Duration) -> Time {
        let (shown, rate) = (shown.as_nanos() as u64, self.rate());
        shown / rate * MILLION + (shown % rate * MILLION).div_ceil(rate)
    }
}

/// The clock of one incarnation of a server. Clones are the same clock.
#[derive(Clone)]
pub(crate) struct SimulatedClock(Arc<Mutex<State>>);

struct State {
    now: Duration,
    timers: [Option<(u64, Duration)>; Timer::COUNT],
    sink: Option<TimerSink>,
    /// Decides where the work of a batch is cut, with the mean number of calls between two cuts.
    cuts: Option<(fastrand::Rng, u64)>,
}

impl SimulatedClock {
    pub(crate) fn new(now: Duration) -> SimulatedClock {
        let (timers, sink) = Default::default();
        SimulatedClock(Arc::new(Mutex::new(State { now, timers, sink, cuts: None })))
    }

    /// Lets the time for the work of a batch end at random, after this many calls on average.
    pub(crate) fn cut_work(&self, random: fastrand::Rng, calls: u64) {
        self.state().cuts = Some((random, calls));
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Sets the time, and fires the timers that are due.
    pub(crate) fn advance(&self, now: Duration) {
        let mut state = self.state();
        state.now = now;
        for timer in Timer::ALL {
            let due = state.timers[timer as usize].take_if(|(_, at)| *at <= now);
            if let (Some((epoch, _)), Some(sink)) = (due, &state.sink) {
                sink.fire(timer, epoch);
            }
        }
    }

    /// Returns the time at which the next timer is due.
    pub(crate) fn next(&self) -> Option<Duration> {
        self.state().timers.iter().flatten().map(|(_, at)| *at).min()
    }
}

impl Clock for SimulatedClock {
    fn start(&mut self, sink: TimerSink) -> io::Result<()> {
        self.state().sink = Some(sink);
        Ok(())
    }

    fn now(&self) -> Duration {
        self.state().now
    }

    fn is_work_over(&self, _: Duration) -> bool {
        self.state().cuts.as_mut().is_some_and(|(random, calls)| random.u64(..*calls) == 0)
    }

    fn set(&mut self, timer: Timer, epoch: u64, after: Duration) {
        let mut state = self.state();
        let at = state.now + after;
        state.timers[timer as usize] = Some((epoch, at));
    }

    fn stop(&mut self) {
        self.state().sink = None;
    }
}

/// Converts times to the instants that event loops use.
#[derive(Clone, Copy)]
pub(crate) struct Instants(Instant);

impl Instants {
    pub(crate) fn new() -> Instants {
        Instants(Instant::now())
    }

    pub(crate) fn at(self, shown: Duration) -> Instant {
        self.0 + shown
    }

    pub(crate) fn shown(self, at: Instant) -> Duration {
        at.saturating_duration_since(self.0)
    }
}
