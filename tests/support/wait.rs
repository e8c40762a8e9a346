//! Polls a condition until it holds.

use std::thread;
use std::time::{Duration, Instant};

/// The time limit of each wait in a test.
pub const TIMEOUT: Duration = Duration::from_secs(30);

const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// Waits until a condition holds. `what` describes it in the message of a timeout.
#[track_caller]
pub fn wait_until(what: &str, mut holds: impl FnMut() -> bool) {
    wait_for(|| if holds() { Ok(()) } else { Err(format!("timeout before {what}")) });
}

/// Waits until `poll` returns a value. After [`TIMEOUT`], panics with its last error.
#[track_caller]
pub fn wait_for<T>(poll: impl FnMut() -> Result<T, String>) -> T {
    or_panic(try_wait_for(TIMEOUT, poll))
}

/// Waits until `poll` returns a value.
///
/// # Errors
/// The last error of `poll`, after the timeout.
pub fn try_wait_for<T>(
    timeout: Duration,
    mut poll: impl FnMut() -> Result<T, String>,
) -> Result<T, String> {
    let start = Instant::now();
    loop {
        match poll() {
            Err(_) if start.elapsed() < timeout => thread::sleep(POLL_INTERVAL),
            result => return result,
        }
    }
}

/// Panics with the text of an error. `Result::unwrap` would escape its quotes and line breaks.
#[track_caller]
pub fn or_panic<T>(result: Result<T, String>) -> T {
    match result {
        Ok(value) => value,
        Err(error) => panic!("{error}"),
    }
}
