//! The requests that wait in the driver, and their answers.

use crate::cluster::{Cluster, id, others};
use crate::{cas, get, set};
use quorate_core::Parameters;
use quorate_thin::server::TIMEOUTS;
use quorate_thin::store::Answer;

fn value(text: &str) -> Option<Answer> {
    Some(Answer::Value(Some(text.into())))
}

/// Returns a cluster whose followers answer heartbeats, but make nothing durable.
fn without_commits() -> (Cluster, usize) {
    let (mut cluster, leader) = Cluster::with_leader();
    cluster.hang_disks(&others(leader), true);
    (cluster, leader)
}

#[test]
fn requests_need_no_tick() {
    let (mut cluster, leader) = Cluster::with_leader();
    assert_eq!(cluster.submit(leader, set("1")).answer(), Some(Answer::Done));
    assert_eq!(cluster.submit(leader, cas("2", "3")).answer(), Some(Answer::Mismatch));
    assert_eq!(cluster.submit(leader, get()).answer(), value("1"));

    for follower in others(leader) {
        for command in [set("2"), cas("1", "2"), get()] {
            let redirect = Answer::NotLeader(Some(id(leader)));
            assert_eq!(cluster.submit(follower, command).answer(), Some(redirect));
        }
    }
}

#[test]
fn each_write_times_out_at_its_own_deadline() {
    let (mut cluster, leader) = without_commits();
    // Three writes share a deadline, and the later ones come at every distance from a heartbeat.
    let mut waiting = Vec::new();
    for (delay, command) in
        [0, 0, 0, 1, 1, 1, 1, 7].into_iter().zip([set("1"), cas("1", "2")].iter().cycle())
    {
        cluster.pass(delay);
        waiting.push((cluster.now + TIMEOUTS.request, cluster.submit(leader, command.clone())));
    }

    for _ in 0..2 * TIMEOUTS.request {
        cluster.pass(1);
        for (deadline, client) in &waiting {
            let expected = (cluster.now == *deadline).then_some(Answer::Unknown);
            assert_eq!(client.answer(), expected, "in tick {}", cluster.now);
        }
    }
}

#[test]
fn steady_writes_and_a_busy_disk_delay_neither_timeouts_nor_heartbeats() {
    let (mut cluster, leader) = without_commits();
    cluster.servers[leader].sync = 3;
    let mut clients = Vec::new();
    for tick in 1..=2 * TIMEOUTS.request {
        clients.push(cluster.submit(leader, set("1")));
        cluster.pass(1);
        if let Some(oldest) = tick.checked_sub(TIMEOUTS.request) {
            assert_eq!(clients[oldest as usize].answer(), Some(Answer::Unknown));
        }
    }
    // The windows of the followers were soon full, so only heartbeats have kept them.
    assert!(cluster.servers[leader].leads());
}

#[test]
fn read_that_times_out_has_no_effect_and_no_value() {
    // The new leader cannot commit its no-op, so its reads wait.
    let mut cluster = Cluster::new();
    cluster.servers.iter_mut().for_each(|server| server.sync = 1);
    let leader = cluster.await_leader(&[0, 1, 2]);
    cluster.hang_disks(&others(leader), true);

    let read = cluster.submit(leader, get());
    cluster.pass(TIMEOUTS.request - 1);
    assert_eq!(read.answer(), None);
    cluster.pass(1);
    assert_eq!(read.answer(), Some(Answer::Busy));
}

#[test]
fn late_reply_reaches_no_other_client() {
    let (mut cluster, leader) = without_commits();
    let late = cluster.submit(leader, set("1"));
    cluster.pass(TIMEOUTS.request);
    assert_eq!(late.answer(), Some(Answer::Unknown));

    // One step commits all three, and each gets the result of its own entry.
    let second = cluster.submit(leader, cas("2", "3"));
    let third = cluster.submit(leader, cas("1", "2"));
    cluster.hang_disks(&others(leader), false);
    cluster.pass(1);
    assert_eq!(second.answer(), Some(Answer::Mismatch));
    assert_eq!(third.answer(), Some(Answer::Done));
    assert_eq!(late.answer(), None);
}

#[test]
fn read_overtakes_a_write_that_waits() {
    let (mut cluster, leader) = without_commits();
    let write = cluster.submit(leader, set("1"));
    assert_eq!(cluster.submit(leader, get()).answer(), Some(Answer::Value(None)));
    assert_eq!(write.answer(), None);

    cluster.hang_disks(&others(leader), false);
    cluster.pass(1);
    assert_eq!(write.answer(), Some(Answer::Done));
}

#[test]
fn first_read_of_a_new_leader_sees_the_entries_that_the_same_step_applies() {
    let (mut cluster, leader) = Cluster::with_leader();
    assert_eq!(cluster.submit(leader, set("1")).answer(), Some(Answer::Done));
    for server in 0..3 {
        cluster.restart(server);
        cluster.servers[server].sync = 1;
    }

    let leader = cluster.await_leader(&[0, 1, 2]);
    let read = cluster.submit(leader, get());
    assert_eq!(read.answer(), None);
    cluster.pass(TIMEOUTS.heartbeat);
    assert_eq!(read.answer(), value("1"));
}

#[test]
fn entry_that_was_never_committed_stays_out_of_the_store_after_a_restart() {
    let (mut cluster, first) = Cluster::with_leader();
    cluster.servers[first].is_cut_off = true;
    cluster.submit(first, set("lost"));
    let mut leader = cluster.await_leader(&others(first));
    cluster.restart(first);

    for _ in 0..50 {
        cluster.pass(TIMEOUTS.election.end);
        assert_eq!(cluster.submit(leader, get()).answer(), Some(Answer::Value(None)));
        if leader == first {
            return;
        }
        cluster.servers[leader].is_cut_off = true;
        let successor = cluster.await_leader(&others(leader));
        cluster.servers[leader].is_cut_off = false;
        leader = successor;
    }
    panic!("the first leader has never led again");
}

#[test]
fn write_beyond_the_limit_of_the_core_is_busy() {
    let (mut cluster, leader) = Cluster::with_leader();
    cluster.servers[leader].is_cut_off = true;
    cluster.hang_disks(&[leader], true);
    for _ in 0..Parameters::default().max_uncommitted {
        assert_eq!(cluster.submit(leader, set("1")).answer(), None);
    }
    assert_eq!(cluster.submit(leader, set("1")).answer(), Some(Answer::Busy));
}

#[test]
fn status_shows_an_entry_that_is_not_committed_and_forgets_a_silent_leader() {
    let (mut cluster, leader) = Cluster::with_leader();
    cluster.pass(TIMEOUTS.heartbeat);
    let [follower, _] = others(leader);
    let name = id(leader);
    for server in &mut cluster.servers {
        server.is_cut_off = true;
    }

    cluster.submit(leader, set("1"));
    let expected = format!("role=leader term=1 leader={name} last_index=2 commit_index=1");
    assert_eq!(cluster.status(leader), expected);
    let expected = format!("role=follower term=1 leader={name} last_index=1 commit_index=1");
    assert_eq!(cluster.status(follower), expected);

    cluster.pass(2 * TIMEOUTS.election.end);
    let expected = "role=follower term=1 leader=none last_index=1 commit_index=1";
    assert_eq!(cluster.status(follower), expected);
}
