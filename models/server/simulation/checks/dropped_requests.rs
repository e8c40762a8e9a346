//! The driver gives an outcome to each request that it has accepted, even when its queues are full.
//!
//! Clients cannot check this. Their server retries a request that the driver has dropped, or lets
//! it time out, so they see a delay in place of `Busy`.

use crate::violation::{REQUESTS_END, Violation};
use crate::world::machine::Machine;
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// Checks the reads of the earlier bursts at a server.
pub(crate) fn check(machine: &Machine) -> Result<(), Violation> {
    let Some(process) = &machine.process else { return Ok(()) };
    let unanswered = process.unanswered.0.load(Ordering::Relaxed);
    // Each request that the server still holds has a reference to the sink.
    let holds_requests = Arc::strong_count(&process.unanswered) > 1;

    if unanswered > 0 && !holds_requests {
        let why = format!("{} has dropped {unanswered} requests without an answer", machine.id);
        return Err(Violation::new(REQUESTS_END, why));
    }
    Ok(())
}
