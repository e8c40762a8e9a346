//! A removed server learns of its removal, and starts no elections. Nothing excuses the elections.

use crate::address::server_id;
use crate::checks::removed_followers::Removal;
use crate::coverage::{Coverage, Rule};
use crate::time::{SECOND, Time};
use crate::violation::{REMOVED_SERVERS_REST, Violation};
use crate::world::World;
use crate::world::machine::Machine;
use quorate_core::ServerSet;
use quorate_specification::rules;

/// The reasons for which a case is not judged.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Excuse {
    /// The server does not run, or its machine has a fault.
    Fault,
    /// The removal or a fault is too recent, or a link is cut.
    NoTimeToLearn,
    /// Only the leader can inform the server. It does not refuse it yet, and a later change has
    /// ended its replication.
    GracePeriod,
    /// After a restart, the server can learn of its removal only from a server that it knows, and
    /// can reach.
    KnowsNoMember,
}

/// The time within which a removed server learns of its removal.
pub(crate) const LEARNS: Time = 4 * SECOND;

/// Checks a removed server before its machine is turned off.
pub(crate) fn check(
    world: &World,
    number: usize,
    coverage: &mut Coverage,
) -> Result<(), Violation> {
    let id = server_id(number);
    let started = world.new_elections(number);
    // The last pre-votes before the removal can lead to one election.
    if started > 1 {
        let why = format!("{id} has started {started} elections after its removal");
        return Err(Violation::new(REMOVED_SERVERS_REST, why));
    }

    let excuse = excuse(world, number);
    coverage.count(Rule::Removals, excuse);

    let knows = world.machines[number].status().is_some_and(|status| status.removed.is_some());
    if excuse.is_none() && !knows {
        let why = format!("{id} does not know of its removal");
        return Err(Violation::new(REMOVED_SERVERS_REST, why));
    }
    Ok(())
}

fn excuse(world: &World, number: usize) -> Option<Excuse> {
    let machine = &world.machines[number];
    let Some(status) = machine.status() else { return Some(Excuse::Fault) };
    if machine.fault.is_some() {
        return Some(Excuse::Fault);
    }
    if !has_had_time_to_learn(world, number) {
        return Some(Excuse::NoTimeToLearn);
    }

    let known = rules::members(&status.cluster.membership.configuration);
    if awaits_refusal(world, number, known) {
        return Some(Excuse::GracePeriod);
    }
    let mut peers = world.placed().filter(|member| member.id != machine.id);
    if !peers.any(|peer| known.contains(peer.id) && !peer.is_unreachable()) {
        return Some(Excuse::KnowsNoMember);
    }
    None
}

/// Returns whether only the leader's refusal can inform the server, and is not due yet.
fn awaits_refusal(world: &World, number: usize, known: ServerSet) -> bool {
    let Some(removal) = Removal::of(world, server_id(number)) else { return false };
    let delivery = SECOND / 2 + 2 * world.plan.retransmission();
    if world.now > removal.disconnected_by + delivery {
        return false;
    }

    let informed: Vec<_> = world
        .placed()
        .filter(|member| known.contains(member.id) && !member.is_unreachable())
        .filter_map(Machine::status)
        .filter(|status| status.commit_index >= removal.index)
        .collect();
    matches!(&informed[..], [only] if only.leads() && only.cluster.index > removal.index)
}

fn has_had_time_to_learn(world: &World, number: usize) -> bool {
    let since = world.disturbances.last_at().max(world.disturbances.of(number).disturbed_at);
    world.now > since + LEARNS && world.cuts.is_empty()
}
