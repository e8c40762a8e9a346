//! The thread that rereads the files of a running server.
//!
//! A server reads its log and its snapshot only when it starts. Damage would therefore show only
//! after the data have left its memory, and on several servers at once after a power failure.

use crate::interface::storage::Scrub;
use crate::status::StatusWatch;
use std::time::{Duration, Instant};

/// The pause between two steps.
const PAUSE: Duration = Duration::from_secs(1);

/// Publishes the findings until the server stops.
pub(crate) fn run(mut scrubber: Box<dyn Scrub>, status: &StatusWatch) {
    let start = Instant::now();
    while !status.wait_until(PAUSE, |status| status.stopped.is_some()) {
        status.publish_file_problem(scrubber.step(start.elapsed()));
    }
}
