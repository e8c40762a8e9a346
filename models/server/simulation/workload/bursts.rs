//! Fills the queues of the servers with bursts of reads, which go directly to their drivers.
//!
//! A leader that is cut off also gets a burst of writes. Its log is then longer than the snapshot
//! that replaces it, which the few writes of clients rarely achieve.

use crate::plan::Fault;
use crate::time::{MILLISECOND, SECOND, Time};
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

/// Sends a server more reads than a lowered queue holds.
pub(crate) fn send_reads(world: &mut World, number: usize) {
    let Some(process) = &world.machines[number].process else { return };
    if let Some(server) = process.server() {
        let size = 2 * world.plan.clients + 4;
        let sink = &process.unanswered;
        let read = |_| {
            let operation = Operation::Read(Query::Get("burst".into()));
            Request { operation, sink: Arc::clone(sink) as _, tag: 0 }
        };

        let mut reads = (0..size).map(read).collect();
        sink.0.fetch_add(size, Ordering::Relaxed);
        // A full mailbox leaves the other reads in the vector.
        let _ = server.client().submit(&mut reads);
        sink.0.fetch_sub(reads.len(), Ordering::Relaxed);
    }
    world.wake(number);
}

/// Plans the next burst of reads, unless the fault phase ends before.
pub(crate) fn plan_reads(world: &mut World) {
    if world.now + PAUSE < world.plan.end() {
        world.add(world.now + PAUSE, Event::Burst);
    }
}

/// Gives a leader that a long fault has just cut off more writes than the others will commit
/// meanwhile. The writes may be committed after all, so the cluster must be fast.
pub(crate) fn lengthen_log(world: &mut World, Fault { server, length, .. }: Fault) {
    let is_fast = world.plan.sync.most.max(world.plan.latency.most) < 5 * MILLISECOND;
    let has_room = !world.plan.can_fill_log() && world.audit.is_none();
    if !is_fast || !has_room || length < 2 * SECOND || world.leader() != Some(server) {
        return;
    }
    let count = MAX_WRITES.min(u64::from(world.plan.rate) * 2 * length / SECOND);
    let Some(leader) = world.machines[server].server() else { return };
    for _ in 0..count {
        let command = SessionCommand::Always(Command::Delete(vec!["burst".into()]));
        // A busy leader refuses some.
        let _ = leader.client().request(Operation::Write(command.into()));
    }
    world.wake(server);
}

#[cfg(test)]
mod tests {
    use crate::checks::Checks;
    use crate::plan::{FaultKind, Plan};
    use crate::run::Simulation;
    use crate::testing::{begin, calm_plan};
    use crate::time::SECOND;

    #[test]
    fn a_snapshot_replaces_the_longer_log_of_a_leader_that_was_cut_off() {
        let mut simulation = Simulation::new(Plan { rate: 30, ..calm_plan() });
        let store = &mut simulation.world.thresholds.store;
        store.min_snapshot_interval = 100;
        store.max_snapshot_interval = 400;
        simulation.world.thresholds.limits.kept_entries = 1;
        simulation.checks = Checks::new(&simulation.world.thresholds);
        simulation.world.start_all().expect("all servers start");
        simulation.run_until(3 * SECOND).expect("no violation");
        let leader = simulation.world.leader().expect("a leader");
        begin(&mut simulation, FaultKind::CutOff, leader, 4);
        simulation.run_until(12 * SECOND).expect("no violation");
        assert_eq!(simulation.world.committed.lock().longer_logs_replaced, 1);
        simulation.world.kill(leader);
        simulation.world.start(leader, false).expect("it starts");
        simulation.run_to_the_end().expect("no violation");
    }
}
