//! Opens sessions for other applications, which evicts the sessions of the servers.
//!
//! This happens only in runs with a low limit of sessions: from time to time, and after an
//! election, when clients reconnect. The servers then repeat their writes in doubt, and may find
//! that the cluster has forgotten them.

use crate::time::SECOND;
use crate::world::{Event, World};
use quorate_peers::forwarding::SessionCommand;
use quorate_runtime::{Operation, RoleName};

/// Opens sessions, and plans the next time. Servers get a few round trips to open theirs again.
pub(crate) fn open_sessions_regularly(world: &mut World) {
    open_sessions(world);
    let least = SECOND / 2 + 20 * (world.plan.lasting_sync + world.plan.latency.most);
    let at = world.now + world.random.u64(least..4 * least);
    if at < world.plan.end() {
        world.add(at, Event::OpenSessions);
    }
}

/// Opens about as many sessions at the leader as the cluster keeps.
pub(crate) fn open_sessions(world: &mut World) {
    let Some(limit) = world.thresholds.sessions else { return };
    if world.now >= world.plan.end() {
        return;
    }

    for number in 0..world.machines.len() {
        let server = world.machines[number].server();
        let client = server.map(|server| server.client());
        let Some(leader) = client.filter(|client| client.status().role == RoleName::Leader) else {
            continue;
        };
        for _ in 0..world.random.usize(limit * 3 / 4..=limit * 3 / 2) {
            // A busy leader refuses some.
            let _ = leader.request(Operation::Write(SessionCommand::RegisterClient.into()));
        }
        world.wake(number);
    }
}
