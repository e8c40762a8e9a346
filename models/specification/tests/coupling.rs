//! Tests that each coupling predicate can fail.

use crate::runs::{Run, assert_is_notation, n, setup};
use quorate_cluster::{Action, Cluster, Command, Server, State};
use quorate_core::{Candidate, Index, Role, ServerId, Term};
use quorate_specification::{Abstract, COUPLING, coupled, coupled_server};
use std::collections::BTreeSet;

/// Returns a cluster of three. n1 is leader, all servers have applied three entries, and n1 and n2
/// are writing the fourth.
fn led() -> Run {
    let mut run = Run::new(setup(3));
    run.elect(n(1));
    run.propose(n(1), 2);
    run.settle();
    run.propose(n(1), 1);
    let batch = run.cluster.network.in_flight.keys().find(|batch| batch.to == n(2)).cloned();
    run.play([Action::Deliver(batch.expect("n2 gets the entry"))]);
    run
}

/// Returns the same cluster, with n3 as candidate of the next term and its vote on disk.
fn contested() -> Run {
    let mut run = led();
    run.play([Action::ElectionTimeout(n(3)), Action::Sync { server: n(3), count: 1 }]);
    run
}

/// Returns the same cluster, in which n1 also begins to remove n3.
fn joint() -> Run {
    let mut run = led();
    let current = *run.cluster.servers[0].state.configuration();
    let next = current.joint([n(1), n(2)].into_iter().collect()).expect("two voters");
    run.play([Action::Change { server: n(1), next }]);
    run
}

fn server(cluster: &mut Cluster, id: ServerId) -> &mut State {
    &mut cluster.servers[id.get() as usize - 1].state
}

/// A predicate, a cluster, and a change that violates the predicate.
type Corruption = (&'static str, fn() -> Run, fn(&mut Abstract<Command>, &mut Cluster));

/// Changes that violate each predicate.
fn corruptions() -> Vec<Corruption> {
    [disks_and_votes(), leaders_and_followers(), commits_and_pending_writes()].concat()
}

fn disks_and_votes() -> Vec<Corruption> {
    vec![
        ("nodes_are_disks", led, |_, cluster| cluster.servers[1].disk.term = Term(9)),
        ("nodes_are_disks", led, |state, _| {
            state.voted.remove(&(Term(1), n(2)));
        }),
        ("volatile_is_settled", led, |_, cluster| server(cluster, n(2)).current_term = Term(9)),
        ("volatile_is_settled", led, |_, cluster| server(cluster, n(2)).voted_for = None),
        ("volatile_is_settled", led, |_, cluster| {
            server(cluster, n(2)).log.truncate_after(Index(2));
        }),
        ("unfinished_is_mirrored", led, |_, cluster| server(cluster, n(1)).pending_writes.clear()),
        ("unfinished_is_mirrored", led, |_, cluster| {
            server(cluster, n(2)).pending_writes[0].length = Index(9);
        }),
        ("confirmed_is_durable", led, |_, cluster| server(cluster, n(2)).durable.index = Index(4)),
        ("confirmed_is_durable", led, |_, cluster| server(cluster, n(2)).durable.term = Term(0)),
        ("candidate_log_matches", contested, |state, _| {
            state.candidates.insert((Term(2), n(3)), Vec::new());
        }),
        ("counted_votes_were_cast", contested, |_, cluster| {
            let Role::Candidate(candidate) = &mut server(cluster, n(3)).role else { panic!() };
            candidate.votes.insert(n(2));
        }),
        ("counted_votes_were_cast", led, |state, _| {
            state.leaders.get_mut(&Term(1)).expect("n1 is leader").votes.insert(n(7));
        }),
    ]
}

fn leaders_and_followers() -> Vec<Corruption> {
    vec![
        ("leader_log_matches", led, |state, _| {
            state.leaders.get_mut(&Term(1)).expect("n1 is leader").log.pop();
        }),
        ("leader_log_matches", led, |state, _| {
            state.leaders.get_mut(&Term(1)).expect("n1 is leader").server = n(2);
        }),
        // The leader of a term becomes a candidate of it.
        ("candidate_does_not_lead", led, |_, cluster| {
            server(cluster, n(1)).role = Role::Candidate(Candidate::default());
        }),
        ("first_index_begins_the_term", led, |_, cluster| {
            let Role::Leader(leader) = &mut server(cluster, n(1)).role else { panic!() };
            leader.first_index = leader.first_index.next();
        }),
        ("reign_begins_with_the_last_change", led, |_, cluster| {
            let Role::Leader(leader) = &mut server(cluster, n(1)).role else { panic!() };
            leader.reign = leader.reign.next();
        }),
        ("joint_configuration_is_pending", joint, |_, cluster| {
            let Role::Leader(leader) = &mut server(cluster, n(1)).role else { panic!() };
            leader.reign = leader.first_index;
        }),
        ("members_are_tracked", led, |_, cluster| {
            let Role::Leader(leader) = &mut server(cluster, n(1)).role else { panic!() };
            leader.progress.pop();
        }),
        ("members_are_tracked", led, |_, cluster| {
            let Role::Leader(leader) = &mut server(cluster, n(1)).role else { panic!() };
            leader.progress[0].server = n(1);
        }),
        ("next_is_within_reach", led, |_, cluster| {
            let Role::Leader(leader) = &mut server(cluster, n(1)).role else { panic!() };
            leader.progress[0].next_index = leader.progress[0].match_index;
        }),
        ("next_is_within_reach", led, |_, cluster| {
            let end = server(cluster, n(1)).log.last_index().next();
            let Role::Leader(leader) = &mut server(cluster, n(1)).role else { panic!() };
            leader.progress[0].next_index = end.next();
        }),
        ("match_is_acknowledged", led, |_, cluster| {
            let Role::Leader(leader) = &mut server(cluster, n(1)).role else { panic!() };
            leader.progress[0].match_index = Index(4);
        }),
        ("match_is_acknowledged", led, |state, _| {
            state.acked.remove(&(Term(1), n(1)));
        }),
        ("verified_is_the_leaders", led, |_, cluster| {
            let Role::Follower(follower) = &mut server(cluster, n(3)).role else { panic!() };
            follower.verified = Index(4);
        }),
        ("verified_is_the_leaders", led, |_, cluster| {
            let Role::Follower(follower) = &mut server(cluster, n(3)).role else { panic!() };
            follower.leader = None;
        }),
        ("verified_is_the_leaders", led, |_, cluster| {
            let Role::Follower(follower) = &mut server(cluster, n(3)).role else { panic!() };
            follower.leader = Some(n(2));
        }),
    ]
}

fn commits_and_pending_writes() -> Vec<Corruption> {
    vec![
        ("commit_is_chosen", led, |_, cluster| server(cluster, n(2)).commit_index = Index(4)),
        ("commit_is_chosen", led, |state, _| state.chosen.clear()),
        ("last_applied_is_applied", led, |_, cluster| {
            server(cluster, n(2)).last_applied = Index(4);
        }),
        ("last_applied_is_applied", led, |state, _| {
            state.applied.remove(&(n(2), Index(2)));
        }),
        ("last_applied_is_applied", led, |state, _| {
            state.applied.remove(&(n(2), Index(3)));
        }),
        // The leader lacks the entry of a pending write.
        ("pending_writes_refine", led, |state, _| {
            state.leaders.get_mut(&Term(1)).expect("n1 is leader").log.pop();
        }),
        // A pending write names an action of another server.
        ("pending_writes_refine", led, |_, cluster| {
            let write = cluster.servers[1].disk.pending_writes[0].clone();
            cluster.servers[0].disk.pending_writes[0].action = write.action;
        }),
        // A pending write lacks the entries of its action.
        ("pending_writes_refine", led, |_, cluster| {
            cluster.servers[0].disk.pending_writes[0].entries.clear();
        }),
        // The pending writes do not lead to the log in memory.
        ("pending_writes_refine", led, |_, cluster| {
            server(cluster, n(2)).log.truncate_after(Index(3));
        }),
        // The candidate has no write that starts its election.
        ("pending_writes_refine", led, |_, cluster| {
            server(cluster, n(2)).role = Role::Candidate(Candidate::default());
        }),
        // The leader will count entries that it has not acknowledged.
        ("pending_writes_refine", led, |_, cluster| {
            let leader = cluster.servers[0].state.role.clone();
            server(cluster, n(2)).role = leader;
            server(cluster, n(2)).log.truncate_after(Index(3));
        }),
        // No pending write casts the vote.
        ("pending_writes_refine", led, |_, cluster| server(cluster, n(2)).voted_for = Some(n(3))),
    ]
}

/// Replaces the first entry of each log by a snapshot.
fn compact(run: &mut Run) {
    let compact = |number| Action::Compact { server: n(number), index: Index(1) };
    run.play((1..=3).map(compact));
}

#[test]
fn every_predicate_can_fail() {
    let mut failed: BTreeSet<&str> = BTreeSet::new();
    for (name, run, corrupt) in corruptions() {
        let Run { mut cluster, refinement, .. } = run();
        let mut state = refinement.abstract_state;
        coupled(&state, &cluster).expect("the cluster is coupled");
        corrupt(&mut state, &mut cluster);
        let coupling = COUPLING.iter().find(|coupling| coupling.name == name);
        let holds = coupling.expect("a predicate of this name").holds;
        let fails = |server: &Server| holds(&state, server).is_err();
        assert!(cluster.servers.iter().any(fails), "{name} holds for a corrupt cluster");
        for server in &cluster.servers {
            holds(&state, server).unwrap_or_else(|why| assert_is_notation(&why));
            let seen = coupled_server(&state, server, &cluster.history.committed).is_err();
            assert!(seen || !fails(server), "{name} is not among those of one server");
        }
        let violation = coupled(&state, &cluster).expect_err("one predicate fails");
        assert_eq!(violation.property, "Coupling");
        assert!(violation.why.contains("does not hold"), "{}", violation.why);
        failed.insert(name);
    }
    let all: BTreeSet<&str> = COUPLING.iter().map(|coupling| coupling.name).collect();
    assert_eq!(failed, all);
    assert_eq!(all.len(), COUPLING.len(), "two predicates have the same name");
}

#[test]
fn predicates_can_fail_for_logs_with_snapshots() {
    for (name, run, corrupt) in corruptions() {
        let mut run = run();
        let whole = run.refinement.abstract_state.clone();
        compact(&mut run);
        let Run { mut cluster, refinement, .. } = run;
        let mut state = refinement.abstract_state;
        assert_eq!(state, whole, "a snapshot changes nothing in the abstract protocol");
        corrupt(&mut state, &mut cluster);
        let violation = coupled(&state, &cluster).expect_err(name);
        assert_eq!(violation.property, "Coupling");
    }
}

#[test]
fn coupling_survives_crashes() {
    for keep in 0..=1 {
        for id in [n(1), n(2)] {
            let mut run = led();
            run.play([Action::Crash { server: id, keep }]);
            run.settle();
            run.elect(n(3));
            run.elect(n(1));
        }
    }
}
