//! Logs the connections that a port refuses.
//!
//! **The promise: a port logs at most one line per second, and repeats a reason only after ten
//! minutes.** Peers and clients retry forever, so a lasting fault such as an expired certificate
//! would otherwise fill the log, and hide other reasons.

use quorate_runtime::sync::Mutex;
use std::fmt::Display;
use std::time::{Duration, Instant};

/// The minimum interval between two lines.
const LINE_INTERVAL: Duration = Duration::from_secs(1);
/// The minimum interval between two lines with the same reason.
const REASON_INTERVAL: Duration = Duration::from_secs(600);

/// What has been logged about the refusals of one port.
#[derive(Default, Debug)]
pub struct RefusalLog(Mutex<State>);

#[derive(Default, Debug)]
struct State {
    /// The recent lines, oldest first. The ratio of the two intervals bounds their number.
    lines: Vec<Line>,
    /// The refusals since the last line.
    count: u64,
}

#[derive(Debug)]
struct Line {
    time: Instant,
    reason: String,
}

impl RefusalLog {
    /// Logs a refused connection, if a line is due.
    pub fn write(&self, port: &str, address: impl Display, why: impl Display, now: Instant) {
        if let Some(refused) = self.record(&why, now) {
            tracing::warn!(port, refused, "did not admit a connection from {address}: {why}");
        }
    }

    /// Records a refusal. If a line is due, returns the number of refusals since the last one.
    fn record(&self, why: &dyn Display, now: Instant) -> Option<u64> {
        let age = |line: &Line| now.saturating_duration_since(line.time);
        let mut state = self.0.lock();
        state.count += 1;
        if state.lines.last().is_some_and(|line| age(line) < LINE_INTERVAL) {
            return None;
        }

        let reason = why.to_string();
        state.lines.retain(|line| age(line) < REASON_INTERVAL);
        if state.lines.iter().any(|line| line.reason == reason) {
            return None;
        }

        state.lines.push(Line { time: now, reason });
        Some(std::mem::take(&mut state.count))
    }
}

#[test]
fn a_lasting_reason_is_rarely_repeated_and_hides_no_other() {
    let log = RefusalLog::default();
    let start = Instant::now();
    let mut lines = Vec::new();
    for second in 0..1000 {
        for reason in ["expired", "reset"] {
            let count = log.record(&reason, start + Duration::from_secs(second));
            lines.extend(count.map(|count| (second, reason, count)));
        }
    }
    let expected = [(0, "expired", 1), (1, "reset", 3), (600, "expired", 1197), (601, "reset", 3)];
    assert_eq!(lines, expected);
}
