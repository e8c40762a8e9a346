//! Rate-limits the log lines that clients, authenticated or not, can trigger.
//!
//! The first event is logged at once. The following ones are counted, and logged together later.

use quorate_runtime::sync::Mutex;
use std::time::{Duration, Instant};

/// Allows one log line per interval.
#[derive(Debug)]
pub struct RateLimit {
    interval: Duration,
    state: Mutex<State>,
}

#[derive(Default, Debug)]
struct State {
    last_line: Option<Instant>,
    /// The events since the last line.
    count: u64,
}

impl RateLimit {
    /// Creates a limit of one line per interval.
    pub fn new(interval: Duration) -> RateLimit {
        RateLimit { interval, state: Mutex::default() }
    }

    /// Records an event. If a line is due, returns the number of events since the last one.
    pub fn record(&self, now: Instant) -> Option<u64> {
        let mut state = self.state.lock();
        state.count += 1;
        let is_recent = |last: Instant| now.saturating_duration_since(last) < self.interval;
        if state.last_line.is_some_and(is_recent) {
            return None;
        }
        state.last_line = Some(now);
        Some(std::mem::take(&mut state.count))
    }
}

#[test]
fn later_events_are_reported_together() {
    let (limit, start) = (RateLimit::new(Duration::from_secs(10)), Instant::now());
    let at = |seconds| limit.record(start + Duration::from_secs(seconds));
    assert_eq!([at(0), at(1), at(9), at(10), at(11)], [Some(1), None, None, Some(3), None]);
}
