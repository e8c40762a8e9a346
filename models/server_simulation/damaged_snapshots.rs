//! Checks that a leader replaces a snapshot that `snapshots` has damaged.

use crate::address::machine_of;
use crate::clock::SECOND;
use crate::coverage::Rule;
use crate::excuse::Excuse;
use crate::violation::{SNAPSHOTS_ARE_REPLACED, Violation};
use crate::world::World;

impl World {
    /// Checks that no undisturbed leader keeps naming a snapshot that is damaged.
    pub(crate) fn check_damaged_snapshots(&mut self) -> Result<(), Violation> {
        // A follower tries once a second, and a new snapshot takes a few syncs.
        let limit = SECOND * 3 / 2 + 10 * self.plan.sync.1;
        for (server, path, attempts) in self.snapshots.damages() {
            let machine = &self.machines[machine_of(server)];
            let attempts = &attempts[attempts.partition_point(|at| *at <= machine.disturbed_at)..];
            let excuse = Excuse::first([
                (machine.fault.is_some(), Excuse::Fault),
                (attempts.is_empty(), Excuse::RecentFault),
            ]);
            self.coverage.count(Rule::DamagedSnapshots, excuse);
            if let [first, _, .., last] = attempts
                && *last > first + limit
                && machine.fault.is_none()
            {
                let why = format!("{server} still offers the damaged {}", path.display());
                return Err(Violation::new(SNAPSHOTS_ARE_REPLACED, why));
            }
        }
        Ok(())
    }
}
