//! Tests that rules judge the cases for which they exist, on three servers.
//!
//! A rule that is missing here has such an assertion in the test of its own fault or load.

use super::{Simulation, run_with_coverage};
use crate::coverage::{Coverage, Rule};
use crate::plan::changes::{Change, ChangeKind};
use crate::plan::{Choices, FaultKind, Plan};
use crate::testing::{assert_judged, begin, calm_plan, started};
use crate::time::{SECOND, Span, Time};
use crate::workload::client::UNREAD;
use crate::workload::history::Call;
use quorate_runtime::Budget;

/// Returns a cluster whose clients have all their replies, and send nothing by themselves.
fn with_idle_clients() -> (Simulation, usize) {
    let (mut simulation, leader) = started(Plan { rate: 20, ..calm_plan() });
    simulation.workload.clients.iter_mut().for_each(|client| client.next_at = Time::MAX);
    simulation.run_for(3 * SECOND).expect("no violation");
    (simulation, leader)
}

#[test]
fn the_history_of_a_busy_cluster_is_judged() {
    let (mut simulation, _) = started(Plan { clients: 6, rate: 150, ..calm_plan() });
    simulation.run_until(9 * SECOND).expect("no violation");
    simulation.end_load().expect("no violation");
    simulation.check_history().expect("no violation");

    for rule in [
        Rule::ClockRefusals,
        Rule::EarlyExpiry,
        Rule::ExactWatches,
        Rule::LateExpiry,
        Rule::Linearizability,
        Rule::ScriptTimes,
        Rule::Waits,
    ] {
        assert_judged(&simulation, rule);
    }
}

#[test]
fn the_service_of_a_majority_is_judged_while_a_follower_is_down() {
    // The syncs are so slow that ticks meet waiting clients.
    let sync = Span::exactly(SECOND / 50);
    let (mut simulation, leader) = started(Plan { sync, rate: 20, ..calm_plan() });
    begin(&mut simulation, FaultKind::Kill, (leader + 1) % 3, 20);
    simulation.coverage = Coverage::default();
    simulation.run_for(7 * SECOND).expect("no violation");

    for rule in [
        Rule::ClientConnections,
        Rule::ClientService,
        Rule::Commits,
        Rule::PeerConnections,
        Rule::RequestTimeouts,
        Rule::Stops,
    ] {
        assert_judged(&simulation, rule);
    }
}

#[test]
fn the_end_of_a_calm_run_is_judged() {
    let mut simulation = Simulation::new(Plan { is_audited: true, ..calm_plan() });
    simulation.world.thresholds.budget = Some(Budget::of(1 << 30, None));
    simulation.world.start_all().expect("all servers start");
    simulation.run_until(3 * SECOND).expect("no violation");
    simulation.run_to_the_end().expect("no violation");

    for rule in [Rule::Bystanders, Rule::MemoryShares, Rule::Protocol, Rule::StableLeader] {
        assert_judged(&simulation, rule);
    }
}

#[test]
fn a_client_that_reads_nothing_is_judged() {
    let (mut simulation, leader) = with_idle_clients();
    let length = simulation.world.thresholds.unread_reply_length();
    simulation.workload.clients[leader].stop_reading(length, simulation.world.now);
    simulation.run_for(UNREAD + SECOND).expect("no violation");
    assert_judged(&simulation, Rule::SilentClients);
}

#[test]
fn a_write_in_doubt_is_judged() {
    let (mut simulation, leader) = with_idle_clients();
    begin(&mut simulation, FaultKind::CutOff, leader, 20);

    let client = &mut simulation.workload.clients[leader];
    let words = ["SET", "key", "value"].map(String::from);
    client.request(Call::Status("OK"), &words, simulation.world.now);
    client.flush();
    simulation.run_for(simulation.world.plan.request_timeout + SECOND).expect("no violation");
    assert_judged(&simulation, Rule::Decisions);
}

#[test]
fn damage_to_a_sealed_log_is_judged() {
    let (mut simulation, leader) = with_idle_clients();
    begin(&mut simulation, FaultKind::DamagedDisk, leader, 1);
    simulation.run_for(2 * SECOND).expect("no violation");
    assert_judged(&simulation, Rule::DamagedLogs);
}

#[test]
fn a_replaced_server_is_judged() {
    // The operator turns it off at a random time, which can be too early for the rule.
    let replace = Change {
        number: 0,
        at: 3 * SECOND,
        kind: ChangeKind::Replace,
        place: 0,
        newcomer_lasts: None,
    };
    let is_judged = |seed| {
        let (mut simulation, _) = started(Plan { seed, changes: vec![replace], ..calm_plan() });
        simulation.run_until(15 * SECOND).expect("no violation");
        simulation.coverage.judged(Rule::Removals) > 0
    };
    assert!((1..=8).any(is_judged));
}

/// Returns the plan of a seed without the faults that would hit a cluster before it has recovered.
fn with_spaced_faults(seed: u64) -> Plan {
    const RECOVERY: Time = 3 * SECOND;

    let mut plan = Plan::new(seed, &Choices::default());
    for fault in std::mem::take(&mut plan.faults) {
        if plan.faults.last().is_none_or(|last| fault.at > last.end() + RECOVERY) {
            plan.faults.push(fault);
        }
    }
    plan
}

/// Dense faults test safety, but excuse most waits. Spaced ones test the promises of time.
#[test]
fn runs_with_spaced_faults_keep_their_promises() {
    let mut sum = Coverage::default();
    for seed in 1..=40 {
        let (outcome, coverage) = run_with_coverage(with_spaced_faults(seed));
        assert_eq!(outcome.violation, None, "seed {seed}");
        assert!(!outcome.is_undecided, "seed {seed}");
        sum.add(&coverage);
    }
    println!("{sum}");
}
