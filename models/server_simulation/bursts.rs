//! Fills the queues of the servers with bursts of reads, and checks that each read gets an outcome.
//!
//! Clients cannot check this. Their server retries a request that the driver has dropped, or lets it
//! time out, so they see a delay in place of `Busy`.
//!
//! A leader that is cut off also gets a burst of writes. Its log is then longer than the snapshot that
//! replaces it, which the few writes of clients rarely achieve.

use crate::clock::{MILLISECOND, SECOND, Time};
use crate::plan::Fault;
use crate::process::Process;
use crate::violation::{REQUESTS_END, Violation};
use crate::world::{Event, World};
use quorate_kv::{Command, Query};
use quorate_peers::forwarding::SessionCommand;
use quorate_runtime::{Operation, Request};
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// The time between two bursts.
const PAUSE: Time = 3 * SECOND;

/// The largest burst of writes.
const MAX_WRITES: u64 = 1_000;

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
    /// Gives a leader that a long fault has just cut off more writes than the others will commit
    /// meanwhile. The writes may be committed after all, so the cluster must be fast.
    pub(crate) fn lengthen_log(&mut self, Fault { server, length, .. }: Fault) {
        let is_fast = self.plan.sync.1.max(self.plan.latency.1) < 5 * MILLISECOND;
        let has_room = !self.plan.can_fill_log() && self.audit.is_none();
        if !is_fast || !has_room || length < 2 * SECOND || self.leader() != Some(server) {
            return;
        }
        let count = MAX_WRITES.min(u64::from(self.plan.rate) * 2 * length / SECOND);
        let process = self.machines[server].process.as_mut();
        let Some(leader) = process.and_then(|process| process.server()) else { return };
        for _ in 0..count {
            let command = SessionCommand::Always(Command::Delete(vec!["burst".into()]));
            // A busy leader refuses some.
            let _ = leader.client().request(Operation::Write(command.into()));
        }
        self.wake(server);
    }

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

#[test]
fn a_snapshot_replaces_the_longer_log_of_a_leader_that_was_cut_off() {
    use crate::plan::{FaultKind, Plan};
    use crate::testing::{begin, calm_plan};
    let mut world = World::new(Plan { rate: 30, ..calm_plan() });
    let store = &mut world.thresholds.store;
    (store.min_snapshot_interval, store.max_snapshot_interval) = (100, 400);
    world.thresholds.limits.kept_entries = 1;
    world.reference = crate::reference::Reference::new(&world.thresholds);
    world.start_all().expect("all servers start");
    world.run(3 * SECOND, |_| false).expect("no violation");
    let leader = world.leader().expect("a leader");
    begin(&mut world, FaultKind::CutOff, leader, 4);
    world.run(12 * SECOND, |_| false).expect("no violation");
    assert_eq!(world.committed.lock().longer_logs_replaced, 1);
    world.kill(leader);
    world.start(leader, false).expect("it starts");
    world.run_to_the_end().expect("no violation");
}
