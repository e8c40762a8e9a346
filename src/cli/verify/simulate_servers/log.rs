//! Prints the log output of simulated servers, stamped with the simulated time.

use quorate_simulation::simulated_time;
use std::fmt;
use tracing_subscriber::fmt::format::Writer;
use tracing_subscriber::fmt::time::FormatTime;

/// Writes all events of this process to standard error.
pub(crate) fn start() {
    let lines = tracing_subscriber::fmt().with_writer(std::io::stderr).with_ansi(false);
    lines.with_target(false).with_timer(Simulated).init();
}

/// The simulated time in seconds, with microseconds.
struct Simulated;

impl FormatTime for Simulated {
    fn format_time(&self, out: &mut Writer<'_>) -> fmt::Result {
        write!(out, "{:10.6}", simulated_time().as_secs_f64())
    }
}
