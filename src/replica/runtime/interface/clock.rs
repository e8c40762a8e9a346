//! The clock interface: timers and the current time.
//!
//! The driver never sleeps until a deadline. It sets a timer, and the expiry arrives in its mailbox
//! like every other event. Each setting has an *epoch*. An expiry with an older epoch has no
//! effect, however late it arrives.

use std::fmt;
use std::io;
use std::sync::Arc;
use std::time::Duration;

/// The timers of one server.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Timer {
    /// A follower or candidate starts an election. A leader checks that a majority still answers
    /// (CheckQuorum).
    Election,
    /// A leader sends heartbeats.
    Heartbeat,
    /// The oldest pending request times out.
    Requests,
    /// The storage has been idle for some time.
    Idle,
}

impl Timer {
    /// The number of timers.
    pub const COUNT: usize = 4;

    /// All timers, in the order of their declaration.
    pub const ALL: [Timer; Timer::COUNT] =
        [Timer::Election, Timer::Heartbeat, Timer::Requests, Timer::Idle];
}

/// A source of time. Only the driver that owns it calls it.
pub trait Clock: Send + 'static {
    /// Starts the clock, usually on a thread of its own. Called once, before any timer is set.
    ///
    /// # Errors
    /// If a thread cannot be started.
    fn start(&mut self, sink: TimerSink) -> io::Result<()>;

    /// Returns the time since some fixed moment. Never decreases.
    fn now(&self) -> Duration;

    /// Sets a timer: it fires with `epoch` after the given time. This replaces the previous
    /// setting, unless that one has already fired. Called often, so it must be cheap.
    fn set(&mut self, timer: Timer, epoch: u64, after: Duration);

    /// Stops the clock and joins its thread. No timer fires afterwards. Called once, last.
    fn stop(&mut self) {}

    /// Returns the time that is added to the election timeouts of a server that has a leader. With
    /// it, a test elects its first leader quickly, and keeps that leader on a busy machine.
    #[doc(hidden)]
    fn leader_patience(&self) -> Duration {
        Duration::ZERO
    }

    /// Returns whether the state machine has worked until this time, and must let heartbeats pass.
    /// Work takes no time in a simulation, so its clock decides at random.
    #[doc(hidden)]
    fn is_work_over(&self, end: Duration) -> bool {
        self.now() >= end
    }
}

/// The handle by which a clock reports expired timers to a server.
#[derive(Clone)]
pub struct TimerSink {
    fire: Arc<dyn Fn(Timer, u64) + Send + Sync>,
}

impl TimerSink {
    /// Creates a sink that calls `fire` with each timer and its epoch. `fire` must not block.
    pub fn new(fire: impl Fn(Timer, u64) + Send + Sync + 'static) -> TimerSink {
        TimerSink { fire: Arc::new(fire) }
    }

    /// Reports that a timer has expired. `epoch` is the epoch with which it was set.
    pub fn fire(&self, timer: Timer, epoch: u64) {
        (self.fire)(timer, epoch);
    }
}

impl fmt::Debug for TimerSink {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("TimerSink").finish_non_exhaustive()
    }
}
