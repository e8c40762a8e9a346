//! Tests which events lead to an early election, and that it costs no other promise.

use crate::coverage::Rule;
use crate::plan::changes::{Change, ChangeKind};
use crate::plan::{FaultKind, Plan};
use crate::run::Simulation;
use crate::testing::{assert_judged, begin, calm_plan, pass, started};
use crate::time::{MILLISECOND, SECOND, Time};
use quorate_runtime::Timing;
use std::time::Duration;

/// A time that suffices for an early election, but not for a timed one.
const EARLY: Time = 10 * MILLISECOND;
/// The least time that a timed election takes.
const TIMED: Time = 95 * MILLISECOND;

/// Waits for a leader, and returns how long that took.
fn await_leader(simulation: &mut Simulation) -> Time {
    let begun = simulation.world.now;
    let has_leader = |simulation: &Simulation| simulation.world.leader().is_some();
    simulation.run(begun + 2 * SECOND, has_leader).expect("no violation");
    assert!(has_leader(simulation));
    simulation.world.now - begun
}

/// Kills the leader behind the back of the checks, and returns the time until there is another.
fn failover_time(simulation: &mut Simulation) -> Time {
    let leader = simulation.world.leader().expect("a leader");
    simulation.world.kill(leader);
    simulation.world.transmit();
    await_leader(simulation)
}

/// Resets the connections of the leader, while its port briefly refuses some followers. Returns
/// whether it stays.
fn survives_resets(plan: Plan, rejected_followers: usize) -> bool {
    let (mut simulation, leader) = started(plan);
    let terms = simulation.world.committed.lock().leaders.len();
    for distance in 1..=rejected_followers {
        let follower = (leader + distance) % simulation.world.plan.servers;
        simulation.world.rejected.extend([[follower, leader], [leader, follower]]);
    }
    begin(&mut simulation, FaultKind::BrokenConnections, leader, 1);
    simulation.settle().expect("no violation");
    pass(&mut simulation, EARLY);

    simulation.world.rejected.clear();
    pass(&mut simulation, SECOND);
    simulation.world.committed.lock().leaders.len() == terms
}

#[test]
fn a_healthy_leader_survives_resets_and_a_minority_of_rejecting_links() {
    assert!(survives_resets(calm_plan(), 0));
    assert!(survives_resets(calm_plan(), 1));
    assert!(survives_resets(Plan { servers: 5, ..calm_plan() }, 2));
}

#[test]
fn a_healthy_leader_survives_a_restart_of_its_proxies() {
    assert!(survives_resets(Plan { has_proxies: true, ..calm_plan() }, 2));
}

#[test]
fn a_firewall_that_rejects_all_links_of_the_leader_looks_like_an_exit() {
    assert!(!survives_resets(calm_plan(), 2));
}

#[test]
fn only_a_majority_of_false_reports_deposes_the_leader() {
    for reaches_all in [false, true] {
        let (mut simulation, leader) = started(Plan { clients: 0, ..calm_plan() });
        begin(&mut simulation, FaultKind::FalseExit { reaches_all }, leader, 0);
        simulation.settle().expect("no violation");
        pass(&mut simulation, SECOND);
        assert_eq!(simulation.world.leader().map(|last| last != leader), Some(reaches_all));
    }
}

#[test]
fn timers_replace_a_silent_leader_and_one_behind_proxies() {
    for (kind, has_proxies) in [(FaultKind::SilentKill, false), (FaultKind::Kill, true)] {
        let (mut simulation, leader) = started(Plan { has_proxies, ..calm_plan() });
        begin(&mut simulation, kind, leader, 9);
        assert!(await_leader(&mut simulation) > TIMED, "{kind:?}");
    }
}

#[test]
fn one_voter_with_other_timeouts_keeps_the_timed_election() {
    let usual = Timing::default();
    let millisecond = Duration::from_millis(1);
    for timing in [
        usual,
        Timing { election_min: usual.election_min + millisecond, ..usual },
        Timing { election_max: usual.election_max + millisecond, ..usual },
    ] {
        // The three other followers would be a majority.
        let (mut simulation, leader) = started(Plan { servers: 5, ..calm_plan() });
        let world = &mut simulation.world;
        let follower = (leader + 1) % 5;
        let mut settings = world.settings(follower);
        settings.timing = timing;
        world.kill(follower);
        world.machines[follower].start(&settings, world.now).expect("it starts");
        world.wake(follower);
        pass(&mut simulation, SECOND);

        let time = failover_time(&mut simulation);
        assert!(if timing == usual { time < EARLY } else { time > TIMED }, "{time}: {timing:?}");
    }
}

#[test]
fn a_follower_that_has_just_connected_checks_for_an_exit_without_a_backoff() {
    let (mut simulation, leader) = started(calm_plan());
    let follower = (leader + 1) % 3;
    simulation.world.kill(follower);
    simulation.world.start(follower, false).expect("it starts");
    // Its first attempts fail, so its backoff grows.
    simulation.world.rejected.push([follower, leader]);
    pass(&mut simulation, SECOND / 10);
    simulation.world.rejected.clear();
    pass(&mut simulation, 2 * SECOND / 5);

    assert!(failover_time(&mut simulation) < EARLY);
}

/// Returns the number of connections that have one end on a machine.
fn connections_of(simulation: &Simulation, machine: usize) -> usize {
    let wires = simulation.world.network.wires();
    wires.directions().filter(|direction| wires.hosts(*direction)[0] == machine).count()
}

#[test]
fn a_removed_server_does_not_dial_the_peers_that_hang_up() {
    for place in 0..3 {
        let change = |number, at, kind| Change { number, at, kind, place, newcomer_lasts: None };
        let removal = change(1, 6 * SECOND, ChangeKind::Remove);
        // The operator removes no server from a cluster that has its planned size.
        let changes = vec![change(0, 3 * SECOND, ChangeKind::Add), removal];
        let (mut simulation, _) = started(Plan { clients: 0, changes, ..calm_plan() });
        simulation.run_until(removal.at - 1).expect("no violation");

        let mut before = connections_of(&simulation, place);
        let observe = |simulation: &Simulation| {
            let now = connections_of(simulation, place);
            assert!(now <= before, "the server at place {place} has a new connection");
            before = now;
            false
        };
        simulation.run(removal.at + EARLY, observe).expect("no violation");

        // Only the leader, which still sends its log, has not hung up.
        let world = &simulation.world;
        let peers = world.network.wires().neighbours(place);
        assert!(peers.iter().all(|peer| Some(*peer) == world.leader()), "{peers:?}");
        assert!(world.machines[place].process.is_some(), "the removed server still runs");
    }
}

#[test]
fn early_elections_keep_locks_single_effects_and_the_audit() {
    let (mut simulation, _) =
        started(Plan { clients: 6, rate: 40, is_audited: true, ..calm_plan() });
    let kills = 4;
    for _ in 0..kills {
        let leader = simulation.world.leader().expect("a leader");
        begin(&mut simulation, FaultKind::Kill, leader, 1);
        pass(&mut simulation, 3 * SECOND);
    }
    assert_eq!(simulation.coverage.judged(Rule::EarlyElections), kills);

    simulation.run_to_the_end().expect("no violation");
    for rule in [Rule::EarlyExpiry, Rule::Linearizability, Rule::Protocol] {
        assert_judged(&simulation, rule);
    }
}
