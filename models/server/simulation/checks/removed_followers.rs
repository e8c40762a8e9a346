//! One request timeout after its removal commits, no leader lists a server or sends it entries.
//!
//! Entries that were sent earlier may arrive at any time, and a removed server may hold a long tail
//! of an old leader. So the check bounds its commit index, by the leader's log after that timeout.

use crate::coverage::{Coverage, Rule};
use crate::plan::FaultKind;
use crate::time::{SECOND, Time};
use crate::violation::{REMOVED_SERVERS_REST, Violation};
use crate::world::World;
use quorate_core::{Index, ServerId};
use quorate_runtime::Status;
use std::collections::BTreeMap;

/// The reasons for which a case is not judged.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Excuse {
    /// The leader may still owe replies to the server's clients.
    GracePeriod,
    /// No server leads, or the leader does not know yet that the removal is committed.
    NoInformedLeader,
    /// The server leads, and has yet to hand over.
    Leads,
    /// The leader may have had no CPU time to act.
    LeaderPaused,
}

/// The time within which a running leader acts: a heartbeat, and some late threads.
const ACTS: Time = SECOND / 2;

/// The committed removal of a server.
#[derive(Clone, Copy)]
pub(crate) struct Removal {
    pub(crate) index: Index,
    /// The time by which a running leader has disconnected the server.
    pub(crate) disconnected_by: Time,
}

impl Removal {
    /// Returns the removal of a server, if that is committed.
    pub(crate) fn of(world: &World, id: ServerId) -> Option<Removal> {
        let log = world.committed.lock();
        let mut memberships = log.memberships.range(Index(1)..);
        let (&index, _) = memberships.find(|(_, membership)| membership.has_removed(id))?;
        let committed_at = log.entries[index.previous().0 as usize].committed_at;

        // Drift and slew can stretch the leader's timeout by almost an eighth.
        let timeout = world.plan.request_timeout / 8 * 9;
        Some(Removal { index, disconnected_by: committed_at + timeout + ACTS })
    }
}

/// Follows the logs of removed servers.
#[derive(Default)]
pub(crate) struct RemovedFollowers {
    /// For each disconnected server, the last entry that a leader may have sent to it.
    bounds: BTreeMap<ServerId, Index>,
}

impl RemovedFollowers {
    /// Checks each removed server while it runs, or once if its machine is gone.
    pub(crate) fn check(
        &mut self,
        world: &World,
        coverage: &mut Coverage,
    ) -> Result<(), Violation> {
        for machine in &world.machines {
            let id = machine.id;
            if machine.is_gone && self.bounds.contains_key(&id) {
                continue;
            }
            let Some(removal) = Removal::of(world, id) else { continue };
            let leader = obliged_leader(world, id, removal);
            coverage.count(Rule::RemovedFollowers, leader.as_ref().err());
            let Ok(leader) = leader else { continue };

            let is_follower = leader.followers.iter().any(|follower| follower.server == id);
            if is_follower || leader.cluster.leaving.contains(id) {
                let why = format!("{} still lists {id} long after its removal", leader.id);
                return Err(Violation::new(REMOVED_SERVERS_REST, why));
            }

            let bound = *self.bounds.entry(id).or_insert(leader.last_index);
            if let Some(status) = machine.status()
                && status.commit_index > bound
                && !has_appended(world, id, status.commit_index)
            {
                let index = status.commit_index;
                let why = format!("{id} has received entry {index} long after its removal");
                return Err(Violation::new(REMOVED_SERVERS_REST, why));
            }
        }
        Ok(())
    }
}

/// Returns the status of the leader, if that must have disconnected a removed server.
fn obliged_leader(world: &World, id: ServerId, removal: Removal) -> Result<Status, Excuse> {
    if world.now <= removal.disconnected_by {
        return Err(Excuse::GracePeriod);
    }

    let leader = world.leader().ok_or(Excuse::NoInformedLeader)?;
    let machine = &world.machines[leader];
    let status = machine.status().ok_or(Excuse::NoInformedLeader)?;
    if status.commit_index < removal.index {
        return Err(Excuse::NoInformedLeader);
    }
    if status.id == id {
        return Err(Excuse::Leads);
    }

    let fault = machine.fault.map(|fault| fault.kind);
    let is_paused = matches!(fault, Some(FaultKind::Hang | FaultKind::Stutter));
    if is_paused || world.now <= world.disturbances.of(leader).disturbed_at + ACTS {
        return Err(Excuse::LeaderPaused);
    }
    Ok(status)
}

/// Returns whether a server has appended a committed entry itself. Servers that do not know that a
/// removal is committed can elect the removed one.
fn has_appended(world: &World, id: ServerId, index: Index) -> bool {
    let log = world.committed.lock();
    let term = log.prefix(log.last_index()).term_at(index);
    term.is_some_and(|term| log.leaders.get(&term) == Some(&id))
}
