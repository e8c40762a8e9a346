//! A leader does not hand over while no successor can be elected.
//!
//! Reads need no disk, so a leader serves them although no quorum can store a vote. `service`
//! demands nothing then, and would not notice that a transfer ends these reads.

use crate::address::machine_of;
use crate::coverage::{Coverage, Rule};
use crate::plan::FaultKind::{HungDisk, Kill, PowerFailure, SilentKill};
use crate::time::{SECOND, Time};
use crate::violation::{Violation, WRITES_CONTINUE};
use crate::world::{TICK, World};
use quorate_core::{ServerId, StepDown, Term};
use quorate_runtime::Status;
use quorate_specification::rules;

/// The reasons for which a case is not judged.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Excuse {
    /// The operator may have asked for a transfer, or removed the leader.
    Operator,
    /// The quorum may have failed only after the leader had tested it.
    RecentFault,
}

/// Less than the time for which a leader with a fast clock waits for its snapshot.
const PATIENCE: Time = SECOND;

/// The leader at a tick.
#[derive(Clone, Copy)]
struct Watched {
    machine: usize,
    term: Term,
    /// The last tick at which it was not waiting for a snapshot as the leader of this term.
    unhindered_at: Time,
    /// Whether a task of the operator was under way.
    had_open_change: bool,
}

/// Follows the leader from tick to tick.
#[derive(Default)]
pub(crate) struct HandOvers {
    watched: Option<Watched>,
}

impl HandOvers {
    /// Checks the leader of the last tick, if no quorum can vote.
    pub(crate) fn check(
        &mut self,
        world: &World,
        coverage: &mut Coverage,
    ) -> Result<(), Violation> {
        let before = self.watched;
        self.watched = watch(world, before);

        let Some(watched) = before else { return Ok(()) };
        if !lacks_quorum_since(world, world.now) {
            return Ok(());
        }
        let Some(status) = world.machines[watched.machine].status() else { return Ok(()) };
        let excuse = excuse(world, watched, &status);
        coverage.count(Rule::HandOvers, excuse);

        let has_handed_over = !status.leads() && status.stepped_down == Some(StepDown::HandedOver);
        if excuse.is_none() && has_handed_over {
            let why = format!("{} has handed over, although no quorum can vote", status.id);
            return Err(Violation::new(WRITES_CONTINUE, why));
        }
        Ok(())
    }
}

fn watch(world: &World, before: Option<Watched>) -> Option<Watched> {
    let machine = world.leader()?;
    let Status { term, snapshot, .. } = world.machines[machine].status()?;
    let is_waiting = snapshot.progress.is_some() || world.machines[machine].has_failed_snapshot();
    let unhindered_at = match before {
        _ if !is_waiting => world.now,
        Some(before) if before.term == term => before.unhindered_at,
        _ => world.now.saturating_sub(TICK),
    };
    let had_open_change = world.disturbances.has_open_change();
    Some(Watched { machine, term, unhindered_at, had_open_change })
}

fn excuse(world: &World, watched: Watched, status: &Status) -> Option<Excuse> {
    let is_voter = rules::all_voters(&status.cluster.membership.configuration).contains(status.id);
    if watched.had_open_change || world.disturbances.has_open_change() || !is_voter {
        return Some(Excuse::Operator);
    }
    // A whole task of the operator, and then a fault, can lie between two ticks.
    let last_tick = world.now.saturating_sub(TICK);
    if !lacks_quorum_since(world, last_tick.min(watched.unhindered_at + PATIENCE)) {
        return Some(Excuse::RecentFault);
    }
    None
}

/// Returns whether the present faults that had begun by a time leave no quorum that can write.
fn lacks_quorum_since(world: &World, time: Time) -> bool {
    let may_write = |server: ServerId| {
        let machine = world.machines.get(machine_of(server));
        let Some(fault) = machine.and_then(|machine| machine.fault) else { return true };
        fault.at > time || !matches!(fault.kind, HungDisk | Kill | SilentKill | PowerFailure)
    };
    !world.members.can_decide(may_write)
}
