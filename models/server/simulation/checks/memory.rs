//! Each server keeps the shares of its memory budget.
//!
//! A server asks for room before a step, so the last step may exceed a share. The bounds here name
//! that step.

use crate::coverage::{Coverage, Rule};
use crate::violation::{RESOURCES_ARE_BOUNDED, Violation};
use crate::world::World;
use crate::world::machine::Machine;
use quorate_core::ServerId;
use quorate_runtime::{RoleName, SMALL_REQUEST};
use std::collections::BTreeMap;

/// The reasons for which a case is not judged.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Excuse {
    /// The servers of the run have no budget.
    NoBudget,
}

/// More than the memory of the entries without commands that one step adds, in bytes.
const WITHOUT_COMMANDS: u64 = 200;
/// The unit in which a connection buffers its input, in bytes.
const CHUNK: u64 = 64 * 1024;

/// Follows the memory of each log.
#[derive(Default)]
pub(crate) struct MemoryShares {
    /// The bytes of the entries of each server and incarnation after its last step.
    logs: BTreeMap<(ServerId, u64), u64>,
}

impl MemoryShares {
    /// Checks the shares of a server that has just run.
    pub(crate) fn check(&mut self, world: &World, number: usize) -> Result<(), Violation> {
        let machine = &world.machines[number];
        let Some(budget) = world.thresholds.budget else { return Ok(()) };
        let Some(process) = &machine.process else { return Ok(()) };
        let Some(server) = process.server() else { return Ok(()) };
        let memory = server.client().memory();

        let before = self.logs.insert((machine.id, process.incarnation), memory.log()).unwrap_or(0);
        if memory.log() > before + WITHOUT_COMMANDS {
            // A follower also has room for the unapplied entries of its leader.
            let mut room = budget.log + budget.unapplied;
            if before > room
                && let Some(leader) = leader_without_a_commit(machine)
            {
                // A snapshot can only drop committed entries. While those take less than half of the
                // share, a follower must accept all that its new leader has inherited, because that
                // leader commits nothing before its no-op.
                let logs = self.logs.range((leader, 0)..=(leader, u64::MAX));
                let inherited = logs.map(|(_, bytes)| *bytes).max().unwrap_or(0);
                room = room.max(budget.log / 2 + inherited);
            }
            check_share(machine, "a log that still takes commands", before, room)?;
        }
        check_share(machine, "forwarded requests", memory.forwarded.used(), budget.requests)?;

        // Each connection keeps the rest of one small read after its turn.
        let room = budget.requests + world.plan.clients as u64 * SMALL_REQUEST / 2;
        let (requests, input) = server.client_memory();
        check_share(machine, "requests", requests.used(), room)?;
        check_share(machine, "buffered input", input as u64, room + CHUNK)
    }
}

/// Returns the leader of a follower that knows of no committed entry of its term.
fn leader_without_a_commit(machine: &Machine) -> Option<ServerId> {
    let status = machine.status()?;
    let own_term = status.log_terms.iter().find(|entries| entries.term == status.term);
    let has_commit = own_term.is_some_and(|entries| status.commit_index >= entries.first_index);
    if status.role != RoleName::Follower || has_commit { None } else { status.leader }
}

/// Counts a whole run as one case.
pub(crate) fn count(world: &World, coverage: &mut Coverage) {
    let excuse = world.thresholds.budget.is_none().then_some(Excuse::NoBudget);
    coverage.count(Rule::MemoryShares, excuse);
}

/// Checks that a server uses at most this much of a share.
pub(crate) fn check_share(
    machine: &Machine,
    share: &str,
    used: u64,
    most: u64,
) -> Result<(), Violation> {
    if used > most {
        let why = format!("{} counts {used} for {share}; expected at most {most}", machine.id);
        return Err(Violation::new(RESOURCES_ARE_BOUNDED, why));
    }
    Ok(())
}
