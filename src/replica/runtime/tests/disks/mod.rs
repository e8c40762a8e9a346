//! Leadership with hung and slow disks. Each case names the rule of `slow_disks.rs` that it needs.

mod cluster;
mod early_elections;
mod histories;
#[allow(dead_code, reason = "the simulated transport needs two functions of the real one")]
#[path = "../../../peers/rewrite.rs"]
mod rewrite;

use crate::common::id;
use cluster::{Cluster, Faults, HUNG};
use quorate_core::{StepDown, Term};
use quorate_runtime::{Config, Problem, RoleName};
use std::time::Duration;

fn five_servers(configure: fn(&mut Config)) -> Cluster {
    Cluster::start(5, 1, configure)
}

/// Rule 1.
#[test]
fn no_election_overtakes_a_hung_disk() {
    let mut cluster = five_servers(|_| {});
    cluster.run(10_000, &Faults { down: vec![0, 1], ..Faults::of(&[0, 0, HUNG, 0, 0]) });
    assert!(cluster.status(4).term <= Term(2), "{}", cluster.status(4).term);
    cluster.run(1000, &Faults { down: vec![0, 1], ..Faults::of(&[0; 5]) });
    assert!(matches!(cluster.leader(), Some((2.., _))));
}

/// Rule 1.
#[test]
fn hung_follower_returns_without_an_election() {
    let mut cluster = five_servers(|config| {
        (config.parameters.pre_vote, config.limits.pending_writes) = (false, 4);
    });
    cluster.run(7000, &Faults::of(&[0, HUNG, 0, 0, 0]));
    cluster.run(500, &Faults::of(&[0; 5]));
    assert_eq!(cluster.leader(), Some((0, Term(1))));
}

/// Rule 2.
#[test]
fn fast_candidate_learns_how_slow_its_voters_are() {
    let mut cluster = five_servers(|_| {});
    cluster.run(12_000, &Faults { down: vec![0, 4], ..Faults::of(&[0, 0, 0, 1600, 0]) });
    assert!(matches!(cluster.leader(), Some((1..=3, Term(2..=4)))), "{:?}", cluster.leader());
}

/// Rule 2.
#[test]
fn a_lost_vote_request_does_not_cost_the_wait_for_slow_votes() {
    let without_third = |syncs: &[u64]| Faults { down: vec![2], ..Faults::of(syncs) };
    let mut cluster = Cluster::start(3, 1, |_| {});
    cluster.shortest_sync = 100;

    // Only n1 gets the last entries, so only n1 can win. Its own vote is slow, and its request lost.
    cluster.run(1000, &without_third(&[0; 3]).cut(0, 1));
    cluster.run(500, &without_third(&[2400, 0, 0]));
    cluster.run(2500, &without_third(&[2400, 0, 0]).cut(0, 1));
    assert_eq!(cluster.status(0).role, RoleName::Candidate);

    cluster.run(500, &without_third(&[0; 3]));
    assert_eq!(cluster.leader(), Some((0, Term(2))));
}

/// Rule 3.
#[test]
fn slow_leader_steps_down_for_a_faster_quorum_and_reports_its_disk() {
    let mut cluster = five_servers(|config| config.limits.pending_writes = 4);
    let faults = Faults::of(&[1600, 1600, 0, 0, 0]);
    cluster.run(3000, &faults);
    assert!(matches!(cluster.leader(), Some((2.., Term(2)))));
    assert_eq!(cluster.status(0).stepped_down, Some(StepDown::DiskHung));
    for (duration, problems) in [(55_000, &[Problem::DiskSlow][..]), (5000, &[])] {
        cluster.run(duration, &faults);
        assert_eq!(cluster.nodes[0].client.problems(), problems);
    }
}

/// Rule 3.
#[test]
fn a_single_stall_of_the_leader_leaves_no_problem() {
    let mut cluster = five_servers(|_| {});
    cluster.run(2000, &Faults::of(&[HUNG, 0, 0, 0, 0]));
    cluster.run(200, &Faults::of(&[0; 5]));
    assert!(matches!(cluster.leader(), Some((1.., _))));
    assert_eq!(cluster.nodes[0].client.problems(), []);
}

/// Rule 3.
#[test]
fn leader_stays_if_no_quorum_is_much_faster() {
    let hung = [HUNG, HUNG, HUNG, 0, 0];
    for syncs in [[1600, 1600, 1600, 0, 0], [1600; 5], [1600, 900, 900, 900, 900], hung] {
        let mut cluster = five_servers(|_| {});
        cluster.run(15_000, &Faults::of(&syncs));
        assert_eq!(cluster.leader(), Some((0, Term(1))), "{syncs:?}");
        let problems = cluster.nodes[0].client.problems();
        assert_eq!(problems.contains(&Problem::DiskHung), syncs == hung, "{syncs:?}");
    }
}

/// Rule 3.
#[test]
fn leader_stays_after_short_stalls_or_with_a_slightly_slower_disk() {
    let mut cluster = five_servers(|_| {});
    for _ in 0..5 {
        cluster.run(4000, &Faults::of(&[50, 0, 0, 0, 0]));
        cluster.run(200, &Faults::of(&[HUNG, 0, 0, 0, 0]));
    }
    assert_eq!(cluster.leader(), Some((0, Term(1))));
}

/// Rule 3. The followers hear this leader, so none of them asks for pre-votes.
#[test]
fn hung_leader_that_hears_no_majority_steps_down() {
    let mut cluster = five_servers(|_| {});
    let faults = Faults::of(&[HUNG, HUNG, HUNG, 0, 0]);
    cluster.run(1000, &faults);
    let cuts = (1..5).map(|follower| [follower, 0]).collect();
    cluster.run(2500, &Faults { cuts, ..Faults::of(&[HUNG, 0, 0, 0, 0]) });
    assert!(matches!(cluster.leader(), Some((1.., _))));
}

/// Rule 4.
#[test]
fn hung_follower_does_not_keep_a_cut_leader_in_office() {
    let mut cluster = five_servers(|_| {});
    cluster.run(2500, &Faults::of(&[0, 0, HUNG, 0, 0]).cut(0, 3).cut(0, 4));
    assert_eq!(cluster.leader(), Some((1, Term(2))));
    cluster.run(100, &Faults::of(&[0; 5]));
    assert_eq!(cluster.status(2).pending_writes, 0);
    assert_eq!(cluster.nodes[2].forwards_to(), Some(id(2)));
}

#[test]
fn a_hung_follower_keeps_answering() {
    let mut cluster = Cluster::start(3, 1, |config| {
        config.timing.request_timeout = Duration::from_secs(1);
    });
    cluster.run(2000, &Faults { down: vec![1], ..Faults::of(&[0, 0, HUNG]) });
    assert_eq!(cluster.nodes[2].client.problems(), [Problem::DiskHung]);
    assert_eq!(cluster.nodes[2].forwards_to(), Some(id(1)));
    assert!(cluster.leader().is_some());
}

#[test]
fn a_disk_that_stays_slow_is_not_hung_even_if_requests_expire() {
    let mut cluster = Cluster::start(3, 1, |config| {
        config.timing.request_timeout = Duration::from_millis(250);
    });
    let faults = Faults { down: vec![1], ..Faults::of(&[0, 0, 1200]) };
    cluster.run(15_000, &faults);
    let leader = cluster.leader().expect("a leader");
    for _ in 0..100 {
        cluster.run(100, &faults);
        assert_eq!((cluster.leader(), cluster.nodes[2].client.problems()), (Some(leader), vec![]));
    }
}
