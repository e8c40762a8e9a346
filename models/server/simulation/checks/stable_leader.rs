//! A working leader stays while all disks are equally slow, and nothing else fails.

use crate::coverage::{Coverage, Rule};
use crate::plan::{Fault, FaultKind};
use crate::time::{SECOND, Time};
use crate::violation::{LOAD_IS_NO_FAILURE, Violation};
use crate::world::World;
use quorate_core::Term;

/// The reasons for which a case is not judged.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Excuse {
    /// A server is down, has another fault, or has a slower disk than the others.
    UnequalServers,
    /// A retransmission takes longer than an election timeout.
    PacketLoss,
    /// A fault of the links or a recent change may explain an election.
    Unsettled,
    /// The last tick had an excuse or no committed entry, so there is no term to compare with.
    NoEarlierTerm,
}

/// The time after which a fault or a change no longer explains an election, besides some syncs.
const SETTLES: Time = 3 * SECOND;

/// Follows the term from tick to tick.
#[derive(Default)]
pub(crate) struct StableLeader {
    /// The term of the last committed entry, while nothing explains an election.
    term: Option<Term>,
}

impl StableLeader {
    /// Checks that no new leader has committed an entry since the last tick.
    pub(crate) fn check(
        &mut self,
        world: &World,
        coverage: &mut Coverage,
    ) -> Result<(), Violation> {
        let before = self.term.take();
        if let Some(excuse) = excuse(world) {
            coverage.count(Rule::StableLeader, Some(excuse));
            return Ok(());
        }

        self.term = world.committed.lock().entries.last().map(|entry| entry.term);
        coverage.count(Rule::StableLeader, before.is_none().then_some(Excuse::NoEarlierTerm));
        if let Some(term) = self.term
            && before.is_some_and(|before| before < term)
        {
            let why = format!("an election in term {term}, although all disks are equally fast");
            return Err(Violation::new(LOAD_IS_NO_FAILURE, why));
        }
        Ok(())
    }
}

fn excuse(world: &World) -> Option<Excuse> {
    if !are_servers_equal(world) {
        return Some(Excuse::UnequalServers);
    }
    if world.plan.loss > 0 {
        return Some(Excuse::PacketLoss);
    }
    if !has_settled(world) {
        return Some(Excuse::Unsettled);
    }
    None
}

fn are_servers_equal(world: &World) -> bool {
    let sync = world.machines[world.places[0]].around.sync;
    let is_slowing = |fault: Fault| matches!(fault.kind, FaultKind::SlowingDisk { .. });
    world.placed().all(|machine| {
        machine.is_serving && machine.around.sync == sync && machine.fault.is_none_or(is_slowing)
    })
}

fn has_settled(world: &World) -> bool {
    let since = world.now.saturating_sub(SETTLES + 40 * world.plan.sync.most);
    world.has_only_faults_of_machines() && !world.disturbances.has_change(since..world.now)
}
