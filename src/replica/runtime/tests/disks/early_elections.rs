//! Who wins an early election, and what follows if it fails. Each case names its rule of
//! `early_election.rs`, if it has one.

use super::cluster::{Cluster, DISTANCE, Faults, HUNG};
use crate::common::id;
use quorate_core::Term;
use quorate_runtime::ElectionCause;

/// The number of failovers from which odds are estimated.
const FAILOVERS: usize = 200;

#[derive(Clone, Copy, PartialEq)]
enum Election {
    Early,
    Timed,
}

/// Returns a cluster without writes, so that all logs are equally long.
fn quiet_cluster(count: usize) -> Cluster {
    let mut cluster = Cluster::start(count as u8, 1, |_| {});
    cluster.write_interval = u64::MAX;
    cluster.run(200, &Faults::of(&vec![0; count]));
    cluster
}

/// Stops the leader until it has a successor. Returns that, and the time until its election.
fn replace_leader(cluster: &mut Cluster, faults: &Faults, election: Election) -> (usize, u64) {
    let (old, _) = cluster.leader().expect("a leader");
    let faults = Faults { down: vec![old], ..faults.clone() };
    for elapsed in (0..5000).step_by(10) {
        if let Some((new, _)) = cluster.leader().filter(|(leader, _)| *leader != old) {
            return (new, elapsed);
        }
        if election == Election::Early {
            // A report takes the end of a connection, and the round trip of the next attempt.
            let delay = |server| if cluster.distant == Some(server) { 3 * DISTANCE } else { 0 };
            let servers = 0..cluster.nodes.len();
            cluster.report_exit(old, servers.filter(|server| delay(*server) == elapsed));
        }
        cluster.run(10, &faults);
    }
    panic!("n{} has no successor", old + 1)
}

/// Returns how often a server succeeds another one.
fn wins(mut cluster: Cluster, server: usize, faults: &Faults, election: Election) -> usize {
    let mut winners = Vec::new();
    while winners.len() < FAILOVERS {
        let can_win = cluster.leader().is_some_and(|(leader, _)| leader != server);
        let (winner, _) = replace_leader(&mut cluster, faults, election);
        if can_win {
            winners.push(winner);
        }
        cluster.run(600, faults);
    }
    winners.into_iter().filter(|winner| *winner == server).count()
}

/// Rule 6.
#[test]
fn a_slow_disk_wins_no_more_often_than_by_timers() {
    // With writes, the slow server is still syncing at the kill.
    for (syncs, write_interval) in [(&[100, 0, 0][..], 100), (&[100, 0, 0, 0, 0], u64::MAX)] {
        let [early, timed] = [Election::Early, Election::Timed].map(|election| {
            let mut cluster = quiet_cluster(syncs.len());
            cluster.write_interval = write_interval;
            wins(cluster, 0, &Faults::of(syncs), election)
        });
        println!("{syncs:?}: {early} early wins, and {timed} timed ones");
        assert!(early <= timed);
    }
}

/// Rule 6.
#[test]
fn a_distant_server_wins_no_more_often_than_by_timers() {
    for (count, distant) in [(3, 0), (5, 0)] {
        let [early, timed] = [Election::Early, Election::Timed].map(|election| {
            let mut cluster = quiet_cluster(count);
            cluster.distant = Some(distant);
            wins(cluster, distant, &Faults::of(&vec![0; count]), election)
        });
        println!("n{} of {count}: {early} early wins, and {timed} timed ones", distant + 1);
        assert!(early <= timed);
    }
}

#[test]
fn the_lot_prefers_no_server() {
    for server in 0..3 {
        let early = wins(quiet_cluster(3), server, &Faults::of(&[0; 3]), Election::Early);
        assert!(
            (FAILOVERS * 2 / 5..FAILOVERS * 3 / 5).contains(&early),
            "n{}: {early}",
            server + 1
        );
    }
}

#[test]
fn the_requests_of_a_cut_off_server_do_not_split_the_vote() {
    let faults = Faults::of(&[0; 5]).cut(0, 4);
    for seed in 0..10 {
        let mut cluster = Cluster::start(5, seed, |_| {});
        cluster.run(1000, &faults);
        replace_leader(&mut cluster, &faults, Election::Early);

        let elections = |server| cluster.status(server).metrics.elections_started;
        assert_eq!((1..5).map(elections).sum::<u64>(), 1, "seed {seed}");
    }
}

/// Rule 7.
#[test]
fn timers_finish_the_election_if_the_highest_rank_fails() {
    let healthy = Faults::of(&[0; 5]);
    let (highest, time) = replace_leader(&mut quiet_cluster(5), &healthy, Election::Early);
    assert!(time < 100, "{time}");

    let deaf = Faults { cuts: (0..5).map(|from| [from, highest]).collect(), ..healthy.clone() };
    let mut hung = healthy;
    hung.syncs[highest] = HUNG;
    for faults in [deaf, hung] {
        let (winner, time) = replace_leader(&mut quiet_cluster(5), &faults, Election::Early);
        assert_ne!(winner, highest);
        assert!((150..700).contains(&time), "{time}: {faults:?}");
    }
}

#[test]
fn only_a_follower_with_pre_vote_acts_and_only_on_the_exit_of_its_leader() {
    for (has_pre_vote, exited) in [(true, 0), (true, 2), (false, 0)] {
        let mut cluster = Cluster::start(3, 1, |config| config.parameters.pre_vote = has_pre_vote);
        cluster.report_exit(exited, [0, 1]);
        cluster.run(1000, &Faults::of(&[0; 3]));
        assert_eq!(cluster.leader(), Some((0, Term(1))));

        let expected = (has_pre_vote && exited == 0).then_some(ElectionCause::LeaderExited(id(1)));
        assert_eq!(cluster.nodes[0].client.take_election_causes(), []);
        assert_eq!(cluster.nodes[1].client.take_election_causes(), expected.as_slice());
    }
}
