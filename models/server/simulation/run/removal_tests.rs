//! Tests that a removed server learns of its removal, and then gets no more entries.

use super::Simulation;
use crate::address::server_id;
use crate::checks::removals;
use crate::coverage::Rule;
use crate::plan::{FaultKind, Plan};
use crate::testing::{ask, assert_judged, begin, calm_plan, pass, started};
use crate::time::{MILLISECOND, SECOND, Time};
use quorate_runtime::{MemberChange, OperatorRequest, Status};

const REQUEST_TIMEOUT: Time = 3 * SECOND;

fn idle_cluster(servers: usize) -> (Simulation, usize) {
    started(Plan { servers, clients: 0, request_timeout: REQUEST_TIMEOUT, ..calm_plan() })
}

fn status(simulation: &Simulation, machine: usize) -> Status {
    simulation.world.machines[machine].status().expect("the server runs")
}

/// Repeats a request until the leader has appended its membership.
fn append(simulation: &mut Simulation, leader: usize, change: &MemberChange) {
    let before = status(simulation, leader).cluster.index;
    let deadline = simulation.world.now + SECOND;
    simulation.world.note_change();

    while status(simulation, leader).cluster.index == before {
        assert!(simulation.world.now < deadline, "the leader refuses {change:?}");
        let server = simulation.world.machines[leader].server().expect("the leader runs");
        server.client().submit_operator_request(OperatorRequest::Change(change.clone()), drop);
        simulation.world.wake(leader);
        simulation.settle().expect("no violation");
        pass(simulation, 10 * MILLISECOND);
    }
}

/// Commits a removal. The simulated operator would also turn the machine off, at a random time.
fn remove(simulation: &mut Simulation, leader: usize, machine: usize) {
    let elections = simulation.world.machines[machine].elections_started();
    simulation.world.disturbances.of_mut(machine).elections_before = elections;
    simulation.world.disturbances.open_change(vec![machine]);
    append(simulation, leader, &MemberChange::Remove(server_id(machine)));
    assert!(status(simulation, leader).cluster.is_committed);
}

/// Appends a membership with the same servers.
fn append_later_change(simulation: &mut Simulation, leader: usize) {
    let Status { id, cluster, .. } = status(simulation, leader);
    let mut addresses = cluster.membership.member(id).expect("a member").addresses.clone();
    addresses.http = Some("elsewhere:8080".into());
    append(simulation, leader, &MemberChange::Move(id, addresses));
}

#[test]
fn a_removed_follower_gets_entries_for_one_request_timeout() {
    let (mut simulation, leader) = idle_cluster(3);
    let removed = (leader + 1) % 3;
    remove(&mut simulation, leader, removed);

    pass(&mut simulation, REQUEST_TIMEOUT - SECOND);
    ask(&mut simulation, leader, &["SET key early"]);
    let early = status(&simulation, leader).last_index;

    // The grace period ends without a write.
    pass(&mut simulation, 3 * SECOND);
    assert_judged(&simulation, Rule::RemovedFollowers);
    let last = status(&simulation, removed).last_index;
    assert!(last >= early);

    ask(&mut simulation, leader, &["SET key late"]);
    pass(&mut simulation, SECOND);
    assert!(status(&simulation, leader).commit_index > last);
    assert_eq!(status(&simulation, removed).last_index, last);
}

#[test]
fn a_pending_change_hides_no_earlier_removal() {
    // Of two servers, only the leader is left to inform the removed one.
    // Of three, the follower must do so within the leader's grace period.
    for (servers, request_timeout) in [(2, REQUEST_TIMEOUT), (3, REQUEST_TIMEOUT), (3, 10 * SECOND)]
    {
        let plan = Plan { servers, clients: 0, request_timeout, ..calm_plan() };
        let (mut simulation, leader) = started(plan);
        let removed = (leader + 1) % servers;
        begin(&mut simulation, FaultKind::Kill, removed, 1);
        remove(&mut simulation, leader, removed);
        begin(&mut simulation, FaultKind::HungDisk, leader, 20);
        append_later_change(&mut simulation, leader);

        pass(&mut simulation, 6 * SECOND);
        assert!(!status(&simulation, leader).cluster.is_committed);
        simulation.turn_off(removed).expect("no violation");
        assert_judged(&simulation, Rule::Removals);
    }
}

#[test]
fn a_server_learns_of_its_removal_once_it_reaches_a_member() {
    let (mut simulation, leader) = idle_cluster(3);
    let removed = (leader + 1) % 3;
    let members = [leader, (leader + 2) % 3];
    begin(&mut simulation, FaultKind::Kill, removed, 100);
    remove(&mut simulation, leader, removed);
    for member in members {
        begin(&mut simulation, FaultKind::CutOff, member, 100);
    }

    simulation.end_fault(removed).expect("it starts");
    pass(&mut simulation, removals::LEARNS + SECOND);
    assert_eq!(status(&simulation, removed).removed, None);
    removals::check(&simulation.world, removed, &mut simulation.coverage)
        .expect("nobody can tell it");

    simulation.end_fault(leader).expect("no violation");
    pass(&mut simulation, removals::LEARNS + SECOND);
    removals::check(&simulation.world, removed, &mut simulation.coverage).expect("it knows");
    assert_judged(&simulation, Rule::Removals);
}
