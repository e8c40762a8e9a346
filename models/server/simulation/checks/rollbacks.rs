//! A leader reports a follower whose disk went back in time, and no other. It never lowers the
//! match index of that follower.
//!
//! Only a missing report has excuses.

use crate::address::{machine_of, server_id};
use crate::coverage::{Coverage, Rule};
use crate::time::{SECOND, Time};
use crate::violation::{ROLLBACKS_ARE_REPORTED, Violation};
use crate::world::World;
use crate::world::fault_states::RolledBack;
use crate::world::machine::Machine;
use quorate_core::ServerId;
use quorate_peers::Timings;
use quorate_runtime::{Problem, RoleName, Timing};
use quorate_specification::rules;

/// The reasons for which a case is not judged.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Excuse {
    /// Retransmissions can delay the report by any time.
    PacketLoss,
    /// The restart on the old disk, or another fault, is too recent.
    RecentFault,
    /// The leader has a fault, or its link to the follower is slow or cut.
    LeaderHindered,
    /// The follower rejects nothing that it has acknowledged, or it no longer follows that leader.
    NoRejection,
}

/// The time that a leader loses at the old address of a follower that has moved.
const OLD_ADDRESS: Time = SECOND;

/// Checks the match index at a server that has just run, if it leads the rolled-back follower.
pub(crate) fn check_match_index(world: &World, machine: usize) -> Result<(), Violation> {
    let Some(RolledBack { follower, leader, term, acknowledged }) = world.rolled_back() else {
        return Ok(());
    };
    let id = server_id(follower);

    if machine == leader
        && let Some(index) = world.machines[leader].match_index(term, id)
        && index < acknowledged
    {
        let why = format!("the match index of {id} has fallen from {acknowledged} to {index}");
        return Err(Violation::new(ROLLBACKS_ARE_REPORTED, why));
    }
    Ok(())
}

/// Checks the reports of all servers.
pub(crate) fn check_reports(world: &World, coverage: &mut Coverage) -> Result<(), Violation> {
    for machine in &world.machines {
        for id in reported(machine) {
            if !world.machines[machine_of(id)].was_rolled_back {
                let why = format!("{} reports the intact disk of {id}", machine.id);
                return Err(Violation::new(ROLLBACKS_ARE_REPORTED, why));
            }
        }
    }

    let Some(rollback) = world.rolled_back() else { return Ok(()) };
    let excuse = excuse(world, rollback);
    coverage.count(Rule::RollbackReports, excuse);

    let leader = &world.machines[rollback.leader];
    let id = server_id(rollback.follower);
    if excuse.is_none() && !reported(leader).contains(&id) {
        let why = format!("{} does not report the disk of {id}", leader.id);
        return Err(Violation::new(ROLLBACKS_ARE_REPORTED, why));
    }
    Ok(())
}

/// Returns the followers that a server reports as rolled back.
fn reported(machine: &Machine) -> Vec<ServerId> {
    let Some(server) = machine.server() else { return Vec::new() };
    let follower = |problem| match problem {
        Problem::RolledBack { follower, .. } => Some(follower),
        _ => None,
    };
    server.client().problems().into_iter().filter_map(follower).collect()
}

fn excuse(world: &World, rollback: RolledBack) -> Option<Excuse> {
    let RolledBack { follower, leader, .. } = rollback;
    if world.plan.loss > 0 {
        return Some(Excuse::PacketLoss);
    }
    if !has_had_time_to_report(world, follower) {
        return Some(Excuse::RecentFault);
    }
    if world.machines[leader].fault.is_some()
        || world.slow_links.is_some()
        || world.has_cut(follower, Some(leader))
    {
        return Some(Excuse::LeaderHindered);
    }
    if !still_leads(world, rollback) || !rejects_entries(world, rollback) {
        return Some(Excuse::NoRejection);
    }
    None
}

fn has_had_time_to_report(world: &World, follower: usize) -> bool {
    let detour = if world.machines[follower].moves > 0 { OLD_ADDRESS } else { 0 };
    world.now > world.disturbances.last_at() + time_to_report() + detour
}

/// Returns the time in which a leader reports the disk. A fault may have swallowed its attempt to
/// connect, which must time out before the next one. The follower then rejects the heartbeats of four
/// election timeouts.
fn time_to_report() -> Time {
    let Timings { connect, max_backoff, .. } = Timings::default();
    let Timing { heartbeat, election_max, .. } = Timing::default();
    (connect + max_backoff + 4 * election_max + 2 * heartbeat).as_nanos() as Time
}

fn still_leads(world: &World, rollback: RolledBack) -> bool {
    let leader = &world.machines[rollback.leader];
    let id = server_id(rollback.follower);
    let Some(status) = leader.status() else { return false };

    // Removing the server is the remedy, so it ends the report. The leader still has a match
    // index for it, because it tells the server of its removal.
    rules::has_member(&status.cluster.membership.configuration, id)
        && leader.match_index(rollback.term, id).is_some()
}

fn rejects_entries(world: &World, rollback: RolledBack) -> bool {
    let Some(status) = world.machines[rollback.follower].status() else { return false };
    // A follower that waits for a snapshot rejects nothing.
    status.role == RoleName::Follower
        && status.last_index < rollback.acknowledged
        && status.snapshot.fetched == 0
}

#[cfg(test)]
mod tests {
    use super::{OLD_ADDRESS, check_reports, excuse, reported, time_to_report};
    use crate::address::server_id;
    use crate::coverage::Rule;
    use crate::faults::rollbacks::AGE;
    use crate::plan::changes::{Change, ChangeKind};
    use crate::plan::{Fault, FaultKind, Plan};
    use crate::testing::{assert_judged, begin, calm_plan, started};
    use crate::time::{MILLISECOND, SECOND};
    use crate::world::World;
    use quorate_core::ServerId;

    /// Returns the leader that must have noticed the rollback by now, and its follower.
    fn due_report(world: &World) -> Option<(usize, ServerId)> {
        let rollback = world.rolled_back()?;
        excuse(world, rollback).is_none().then_some((rollback.leader, server_id(rollback.follower)))
    }

    #[test]
    fn leader_may_first_try_the_old_address_of_the_follower() {
        let (mut simulation, leader) = started(Plan { rate: 30, ..calm_plan() });
        let follower = (leader + 1) % 3;
        begin(&mut simulation, FaultKind::NewAddress, follower, 1);
        simulation.run_until(8 * SECOND).expect("no violation");
        assert_eq!(simulation.world.machines[follower].moves, 1);

        begin(&mut simulation, FaultKind::RolledBackDisk, follower, 9);
        let id = simulation.world.machines[follower].id;
        simulation.run_for(2 * AGE).expect("no violation");
        simulation
            .run_until(simulation.world.disturbances.last_at() + time_to_report() + OLD_ADDRESS / 2)
            .expect("no violation");
        assert_eq!(due_report(&simulation.world,), None);
        simulation.run_for(OLD_ADDRESS).expect("no violation");
        assert_eq!(due_report(&simulation.world,), Some((leader, id)));
        assert_eq!(reported(&simulation.world.machines[leader]), [id]);
    }

    #[test]
    fn leader_may_lose_its_first_attempt_to_connect() {
        let (mut simulation, leader) = started(Plan { rate: 30, ..calm_plan() });
        let follower = (leader + 1) % 3;
        begin(&mut simulation, FaultKind::RolledBackDisk, follower, 9);
        simulation.run_for(AGE - 8 * MILLISECOND).expect("no violation");

        // The follower restarts during this short cut.
        let at = simulation.world.now;
        let length = 17 * MILLISECOND;
        let kind = FaultKind::CannotSend;
        simulation.begin_fault(Fault { number: 1, at, length, kind, server: leader });
        simulation.run_until(at + length + 2 * SECOND + MILLISECOND).expect("no violation");
        assert_eq!(reported(&simulation.world.machines[leader]), [], "the attempt was not lost");

        // The check must hold at each moment, and not only at its ticks.
        for now in (at + length + 2 * SECOND..at + 4 * SECOND).step_by(MILLISECOND as usize) {
            simulation.run_until(now).expect("no violation");
            simulation.world.now = simulation.world.now.max(now);
            check_reports(&simulation.world, &mut simulation.coverage).expect("no violation");
        }
        assert_eq!(due_report(&simulation.world), Some((leader, server_id(follower))));
        assert_judged(&simulation, Rule::RollbackReports);
    }

    #[test]
    fn removal_of_the_follower_ends_the_report() {
        let add = Change {
            number: 0,
            at: 3 * SECOND,
            kind: ChangeKind::Add,
            place: 3,
            newcomer_lasts: None,
        };
        let remove = Change { number: 1, at: 10 * SECOND, kind: ChangeKind::Remove, ..add };
        let plan = Plan { rate: 30, changes: vec![add, remove], ..calm_plan() };
        let (mut simulation, leader) = started(plan);
        simulation.run_until(6 * SECOND).expect("no violation");
        let follower = simulation.world.machines[3].id;

        begin(&mut simulation, FaultKind::RolledBackDisk, 3, 8);
        simulation.run_until(remove.at - 1).expect("no violation");
        assert_eq!(due_report(&simulation.world,), Some((leader, follower)));

        // The leader has a match index for the follower only for a short time after the removal.
        for millisecond in 0..1_000 {
            simulation.run_until(remove.at + millisecond * SECOND / 1_000).expect("no violation");
            check_reports(&simulation.world, &mut simulation.coverage).expect("no violation");
        }
        assert_eq!(reported(&simulation.world.machines[leader]), []);
    }

    #[test]
    fn leader_reports_the_disk_and_its_follower_elects_no_successor() {
        let (mut simulation, leader) = started(Plan { rate: 30, ..calm_plan() });
        let follower = (leader + 1) % 3;
        begin(&mut simulation, FaultKind::RolledBackDisk, follower, 6);
        simulation.run_for(AGE + time_to_report() + SECOND / 2).expect("no violation");
        assert_eq!(
            due_report(&simulation.world,),
            Some((leader, simulation.world.machines[follower].id))
        );
        assert_eq!(
            reported(&simulation.world.machines[leader]),
            [simulation.world.machines[follower].id]
        );
        begin(&mut simulation, FaultKind::Kill, leader, 2);
        simulation.run_for(SECOND).expect("no violation");
        assert!(simulation.world.machines[follower].process.is_none(), "it has voted");
        simulation.run_to_the_end().expect("no violation");
        assert_judged(&simulation, Rule::RollbackReports);
    }
}
