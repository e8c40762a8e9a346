//! A manual clock, which a test advances.

use crate::interface::clock::{Clock, Timer, TimerSink};
use crate::sync::Mutex;
use std::io;
use std::sync::Arc;
use std::time::Duration;

/// A clock whose time and timers a test controls. Clones are the same clock.
#[derive(Clone, Debug)]
pub struct ManualClock {
    inner: Arc<Mutex<Inner>>,
}

#[derive(Debug, Default)]
struct Inner {
    sink: Option<TimerSink>,
    now: Duration,
    epochs: [Option<u64>; Timer::COUNT],
}

impl Default for ManualClock {
    fn default() -> ManualClock {
        ManualClock { inner: Arc::new(Mutex::new(Inner::default())) }
    }
}

impl ManualClock {
    /// Creates a clock at zero without running timers.
    pub fn new() -> ManualClock {
        ManualClock::default()
    }

    /// Fires a timer now. Returns whether it was running.
    pub fn fire(&self, timer: Timer) -> bool {
        let mut inner = self.inner.lock();
        let epoch = inner.epochs[timer as usize].take();
        let sink = inner.sink.clone();
        drop(inner);
        if let (Some(sink), Some(epoch)) = (&sink, epoch) {
            sink.fire(timer, epoch);
        }
        sink.is_some() && epoch.is_some()
    }

    /// Advances the time. This fires no timers.
    pub fn advance(&self, by: Duration) {
        self.inner.lock().now += by;
    }
}

impl Clock for ManualClock {
    fn start(&mut self, sink: TimerSink) -> io::Result<()> {
        self.inner.lock().sink = Some(sink);
        Ok(())
    }

    fn now(&self) -> Duration {
        self.inner.lock().now
    }

    fn set(&mut self, timer: Timer, epoch: u64, _after: Duration) {
        self.inner.lock().epochs[timer as usize] = Some(epoch);
    }

    fn stop(&mut self) {
        // The sink refers to the server, which owns this clock.
        self.inner.lock().sink = None;
    }
}
