//! Opens sessions for other applications, which evicts the sessions of the servers.
//!
//! This happens only in runs with a low limit of sessions: from time to time, and after an
//! election, when clients reconnect. The servers then repeat their writes in doubt, and may find
//! that the cluster has forgotten them.

use crate::clock::{SECOND, Time};
use crate::world::{Event, World};
use quorate_peers::forwarding::SessionCommand;
use quorate_runtime::{Operation, RoleName};

impl World {
    /// Opens sessions, and plans the next time. Servers get a few round trips to open theirs again.
    pub(crate) fn open_sessions_regularly(&mut self) {
        self.open_sessions();
        let least = SECOND / 2 + 20 * (self.plan.lasting_sync + self.plan.latency.1);
        let at = self.now + self.random.u64(least..4 * least);
        if at < self.plan.duration.as_nanos() as Time {
            self.add(at, Event::OpenSessions);
        }
    }

    /// Opens about as many sessions at the leader as the cluster keeps.
    pub(crate) fn open_sessions(&mut self) {
        let has_faults = self.now < self.plan.duration.as_nanos() as Time;
        let Some(limit) = self.thresholds.sessions.filter(|_| has_faults) else { return };
        for number in 0..self.machines.len() {
            let server =
                self.machines[number].process.as_mut().and_then(|process| process.server());
            let client = server.map(|server| server.client());
            let Some(leader) = client.filter(|client| client.status().role == RoleName::Leader)
            else {
                continue;
            };
            for _ in 0..self.random.usize(limit * 3 / 4..=limit * 3 / 2) {
                // A busy leader refuses some.
                let _ = leader.request(Operation::Write(SessionCommand::RegisterClient.into()));
            }
            self.wake(number);
        }
    }
}
