//! Fills the queues of the servers with bursts of reads, and checks that each read gets an outcome.
//!
//! Clients cannot check this. Their server retries a request that the driver has dropped, or lets it
//! time out, so they see a delay in place of `Busy`.

use crate::clock::{SECOND, Time};
use crate::process::Process;
use crate::violation::{REQUESTS_END, Violation};
use crate::world::{Event, World};
use quorate_kv::Query;
use quorate_runtime::{Operation, Request};
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// The time between two bursts.
const PAUSE: Time = 3 * SECOND;

impl Process {
    /// Submits reads at once, after it has checked the earlier ones.
    fn burst(&mut self, size: usize) -> Result<(), Violation> {
        let unanswered = self.unanswered.0.load(Ordering::Relaxed);
        // Each request that the server still holds has a reference to the sink.
        if unanswered > 0 && Arc::strong_count(&self.unanswered) == 1 {
            let why = format!("{} has dropped {unanswered} requests without an answer", self.id);
            return Err(Violation::new(REQUESTS_END, why));
        }
        let sink = Arc::clone(&self.unanswered);
        let Some(server) = self.server() else { return Ok(()) };
        let read = |_| {
            let operation = Operation::Read(Query::Get("burst".into()));
            Request { operation, sink: Arc::clone(&sink) as _, tag: 0 }
        };
        let mut reads = (0..size).map(read).collect();
        sink.0.fetch_add(size, Ordering::Relaxed);
        // A full mailbox leaves the other reads in the vector.
        let _ = server.client().submit(&mut reads);
        sink.0.fetch_sub(reads.len(), Ordering::Relaxed);
        Ok(())
    }
}

impl World {
    /// Sends each server without a fault more reads than a lowered queue holds, and plans the next
    /// burst.
    pub(crate) fn burst(&mut self) -> Result<(), Violation> {
        for number in self.places.clone() {
            if self.machines[number].fault.is_some() {
                continue;
            }
            // This sets the clocks of the server, whose driver may run on this thread.
            self.run_machine(number)?;
            if let Some(process) = &mut self.machines[number].process {
                process.burst(2 * self.plan.clients + 4)?;
                self.wake(number);
            }
        }
        if self.now + PAUSE < self.plan.duration.as_nanos() as Time {
            self.add(self.now + PAUSE, Event::Burst);
        }
        Ok(())
    }
}
