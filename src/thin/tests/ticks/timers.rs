//! Heartbeats and elections.

use crate::cluster::{Cluster, id, others};
use crate::{get, set};
use quorate_core::{Envelope, LogPosition, Message, Term};
use quorate_thin::server::TIMEOUTS;
use quorate_thin::store::{Answer, Command};
use std::collections::BTreeSet;

const fn is_append(message: &Message<Command>) -> bool {
    matches!(message, Message::AppendEntries { .. })
}

const fn is_pre_vote_request(message: &Message<Command>) -> bool {
    matches!(message, Message::RequestPreVote { .. })
}

const fn is_vote(message: &Message<Command>) -> bool {
    matches!(message, Message::VoteGranted)
}

fn gaps(times: &[u64]) -> Vec<u64> {
    times.windows(2).map(|pair| pair[1] - pair[0]).collect()
}

#[test]
fn idle_leader_sends_each_heartbeat_on_time_and_keeps_its_followers() {
    let (mut cluster, leader) = Cluster::with_leader();
    let term = cluster.servers[leader].term();
    cluster.sent.clear();
    cluster.pass(200 * TIMEOUTS.heartbeat);

    for follower in others(leader) {
        let heartbeats = cluster.times([leader, follower], is_append);
        assert_eq!(gaps(&heartbeats), [TIMEOUTS.heartbeat; 199]);
        assert_eq!(cluster.times([follower, leader], is_pre_vote_request), [0; 0]);
    }
    assert!(cluster.servers[leader].leads() && cluster.servers[leader].term() == term);
}

#[test]
fn lonely_servers_choose_each_election_timeout_and_differ_from_each_other() {
    let mut cluster = Cluster::new();
    cluster.servers.iter_mut().for_each(|server| server.is_cut_off = true);
    cluster.pass(5_000);

    let mut schedules = BTreeSet::new();
    for server in 0..3 {
        let mut times = cluster.times([server, others(server)[0]], is_pre_vote_request);
        // The first timeout begins with the start.
        times.insert(0, 0);
        assert_eq!(BTreeSet::from_iter(gaps(&times)), TIMEOUTS.election.collect());
        schedules.insert(times);
    }
    assert_eq!(schedules.len(), 3);
}

#[test]
fn follower_asks_for_pre_votes_two_timeouts_after_the_last_heartbeat() {
    let (mut cluster, leader) = Cluster::with_leader();
    let [follower, _] = others(leader);
    let (shortest, longest) = (TIMEOUTS.election.start, TIMEOUTS.election.end - 1);

    for _ in 0..50 {
        cluster.pass(TIMEOUTS.election.end);
        let heard = *cluster.times([leader, follower], is_append).last().unwrap();
        cluster.sent.clear();
        cluster.servers[follower].is_cut_off = true;
        // Its clients must not keep a follower from standing.
        for _ in 0..2 * longest {
            cluster.submit(follower, get());
            cluster.pass(1);
        }
        cluster.servers[follower].is_cut_off = false;

        let waited = cluster.times([follower, leader], is_pre_vote_request)[0] - heard;
        assert!((2 * shortest..=2 * longest).contains(&waited), "{waited} ticks");
    }
}

#[test]
fn messages_that_a_server_ignores_do_not_delay_its_election() {
    let (mut cluster, leader) = Cluster::with_leader();
    let [follower, other] = others(leader);
    cluster.servers.iter_mut().for_each(|server| server.is_cut_off = true);
    cluster.sent.clear();

    let term = cluster.servers[follower].term();
    for _ in 0..2 * TIMEOUTS.election.end {
        let message = Message::VoteGranted;
        cluster.inject(Envelope { from: id(other), to: id(follower), term, message });
        cluster.pass(1);
    }
    assert!(!cluster.times([follower, other], is_pre_vote_request).is_empty());
}

#[test]
fn busy_leader_without_a_majority_steps_down_within_two_timeouts() {
    let (mut cluster, leader) = Cluster::with_leader();
    cluster.servers[leader].is_cut_off = true;
    let write = cluster.submit(leader, set("1"));
    let read = cluster.submit(leader, get());

    cluster.sent.clear();
    for _ in 0..2 * TIMEOUTS.election.end {
        cluster.submit(leader, set("2"));
        cluster.pass(1);
    }
    assert!(!cluster.servers[leader].leads());
    assert_eq!(write.answer(), Some(Answer::Unknown));
    assert_eq!(read.answer(), Some(Answer::NotLeader(None)));
}

#[test]
fn timers_go_on_while_a_disk_is_busy() {
    let (mut cluster, leader) = Cluster::with_leader();
    let [follower, _] = others(leader);
    cluster.servers[leader].sync = 2 * TIMEOUTS.heartbeat + 2;
    cluster.submit(leader, set("1"));
    cluster.pass(4 * TIMEOUTS.heartbeat);
    let heartbeats = cluster.times([leader, follower], is_append);
    assert!(gaps(&heartbeats).iter().all(|gap| *gap <= TIMEOUTS.heartbeat), "{heartbeats:?}");

    // A leader whose disk hangs gives way to another.
    cluster.hang_disks(&[leader], true);
    cluster.submit(leader, set("2"));
    cluster.await_leader(&others(leader));
}

#[test]
fn servers_whose_syncs_take_five_ticks_elect_a_leader_and_keep_it() {
    let mut cluster = Cluster::new();
    cluster.servers.iter_mut().for_each(|server| server.sync = 5);
    let leader = cluster.await_leader(&[0, 1, 2]);

    for _ in 0..20 {
        let write = cluster.submit(leader, set("1"));
        cluster.pass(30);
        assert_eq!(write.answer(), Some(Answer::Done));
    }
}

#[test]
fn server_votes_once_in_a_term_whatever_happens_in_between() {
    let mut cluster = Cluster::new();
    let ask = |cluster: &mut Cluster, candidate| {
        cluster.servers.iter_mut().for_each(|server| server.is_cut_off = true);
        let message = Message::RequestVote { last: LogPosition::default() };
        cluster.inject(Envelope { from: id(candidate), to: id(0), term: Term(1), message });
        cluster.times([0, candidate], is_vote).len()
    };

    assert_eq!(ask(&mut cluster, 1), 1);
    cluster.pass(3 * TIMEOUTS.election.end);
    assert_eq!(ask(&mut cluster, 2), 0);
    cluster.restart(0);
    assert_eq!(ask(&mut cluster, 2), 0);
}
