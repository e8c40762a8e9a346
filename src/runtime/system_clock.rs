//! The real clock, with a thread that fires timers.
//!
//! Timers are set far more often than they fire: each message from the leader restarts a follower's
//! election timer. Setting a timer therefore wakes the thread only if the timer expires before the
//! thread wakes by itself. Otherwise the thread finds the new setting at its next wake-up.

use crate::clock::{Clock, Timer, TimerSink};
use crate::sync::{self, Condvar, Mutex, Thread};
use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The monotonic clock of the operating system, with a thread for timers.
#[derive(Debug)]
pub struct SystemClock {
    origin: Instant,
    timers: Arc<Timers>,
    thread: Option<Thread>,
    leader_patience: Duration,
}

#[derive(Debug)]
struct Timers {
    schedule: Mutex<Schedule>,
    changed: Condvar,
}

#[derive(Debug, Default)]
struct Schedule {
    /// The expiry and the epoch of each running timer.
    due: [Option<(Duration, u64)>; Timer::COUNT],
    /// When the thread wakes by itself, if it does.
    wakes_at: Option<Duration>,
    is_stopped: bool,
}

impl SystemClock {
    /// Creates a clock without running timers.
    pub fn new() -> SystemClock {
        let schedule = Mutex::new(Schedule::default());
        let timers = Arc::new(Timers { schedule, changed: Condvar::new() });
        SystemClock {
            origin: Instant::now(),
            timers,
            thread: None,
            leader_patience: Duration::ZERO,
        }
    }

    /// Sets [`Clock::leader_patience`].
    #[doc(hidden)]
    #[must_use]
    pub fn with_leader_patience(mut self, time: Duration) -> SystemClock {
        self.leader_patience = time;
        self
    }
}

impl Default for SystemClock {
    fn default() -> SystemClock {
        SystemClock::new()
    }
}

impl Clock for SystemClock {
    fn start(&mut self, sink: TimerSink) -> io::Result<()> {
        let (origin, timers) = (self.origin, Arc::clone(&self.timers));
        self.thread = Some(sync::spawn("clock".into(), move || timers.run(origin, &sink))?);
        Ok(())
    }

    fn now(&self) -> Duration {
        self.origin.elapsed()
    }

    fn leader_patience(&self) -> Duration {
        self.leader_patience
    }

    fn set(&mut self, timer: Timer, epoch: u64, after: Duration) {
        let due = self.now().saturating_add(after);
        let mut schedule = self.timers.schedule.lock();
        schedule.due[timer as usize] = Some((due, epoch));
        let must_wake = schedule.wakes_at.is_none_or(|wakes_at| due < wakes_at);
        drop(schedule);
        if must_wake {
            self.timers.changed.notify_one();
        }
    }

    fn stop(&mut self) {
        self.timers.schedule.lock().is_stopped = true;
        self.timers.changed.notify_one();
        if let Some(thread) = self.thread.take() {
            thread.join();
        }
    }
}

impl Timers {
    /// Fires each timer when it is due, until the clock is stopped.
    fn run(&self, origin: Instant, sink: &TimerSink) {
        let mut schedule = self.schedule.lock();
        while !schedule.is_stopped {
            let now = origin.elapsed();
            for timer in Timer::ALL {
                let due = &mut schedule.due[timer as usize];
                if let Some((_, epoch)) = due.take_if(|(at, _)| *at <= now) {
                    // The sink only locks the mailbox, and no thread sets a timer under that lock.
                    sink.fire(timer, epoch);
                }
            }
            let next = schedule.due.iter().flatten().map(|(at, _)| *at).min();
            schedule.wakes_at = next;
            schedule = match next {
                Some(at) => {
                    self.changed.wait_timeout(schedule, at.saturating_sub(origin.elapsed()))
                }
                None => self.changed.wait(schedule),
            };
        }
    }
}
