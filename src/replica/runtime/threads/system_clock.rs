//! The real clock, with a thread that fires timers.
//!
//! Timers are set far more often than they fire: each message from the leader restarts a follower's
//! election timer. Setting a timer therefore wakes the thread only if the timer expires before the
//! thread wakes by itself. Otherwise the thread finds the new setting at its next wake-up.

use crate::interface::clock::{Clock, Timer, TimerSink};
use crate::sync::mailbox::Mailbox;
use crate::sync::{self, Mutex, Thread};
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
    /// Wakes the thread for an earlier timer. Closing it ends the thread.
    changed: Mailbox<Vec<()>>,
}

#[derive(Debug, Default)]
struct Schedule {
    /// The expiry and the epoch of each running timer.
    due: [Option<(Duration, u64)>; Timer::COUNT],
    /// When the thread wakes by itself, if it does.
    wakes_at: Option<Duration>,
}

impl SystemClock {
    /// Creates a clock without running timers.
    pub fn new() -> SystemClock {
        let schedule = Mutex::new(Schedule::default());
        let timers = Arc::new(Timers { schedule, changed: Mailbox::new() });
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
        let origin = self.origin;
        let timers = Arc::clone(&self.timers);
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
            // A stopped clock fires no timers.
            let _ = self.timers.changed.push(|wakes| wakes.push(()));
        }
    }

    fn stop(&mut self) {
        self.timers.changed.close();
        if let Some(thread) = self.thread.take() {
            thread.join();
        }
    }
}

impl Timers {
    /// Fires each timer when it is due, until the clock is stopped.
    fn run(&self, origin: Instant, sink: &TimerSink) {
        loop {
            self.changed.take_now(&mut Vec::new());
            let woken = match self.fire_due(origin.elapsed(), sink) {
                Some(next) => self.changed.wait_for(next.saturating_sub(origin.elapsed())),
                None => self.changed.wait(),
            };
            if woken.is_err() {
                return;
            }
        }
    }

    /// Fires the timers that are due. Returns the time of the next one.
    fn fire_due(&self, now: Duration, sink: &TimerSink) -> Option<Duration> {
        let mut schedule = self.schedule.lock();
        for timer in Timer::ALL {
            let due = &mut schedule.due[timer as usize];
            if let Some((_, epoch)) = due.take_if(|(at, _)| *at <= now) {
                // The sink only locks the mailbox, and no thread sets a timer under that lock.
                sink.fire(timer, epoch);
            }
        }
        schedule.wakes_at = schedule.due.iter().flatten().map(|(at, _)| *at).min();
        schedule.wakes_at
    }
}
