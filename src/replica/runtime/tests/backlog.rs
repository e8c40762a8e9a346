//! A long command or query takes many batches, and the protocol continues meanwhile.

use crate::common::id;
use crate::stalling::{BARRIER, Cluster};
use quorate_core::{Index, ServerSet};
use quorate_runtime::{Error, Operation, RoleName, Timer};
use std::sync::atomic::Ordering::Relaxed;

#[test]
fn heartbeats_continue_and_the_state_stays_during_a_long_query() {
    let mut cluster = Cluster::start(|_| {});
    cluster.nodes[0].machine.reads_endlessly.store(true, Relaxed);
    // The write is committed only after the read has begun.
    cluster.nodes.iter_mut().for_each(|node| node.is_disk_hung = true);
    assert_eq!(cluster.ask([Operation::Write(1), Operation::Read(false)]), []);
    cluster.nodes.iter_mut().for_each(|node| node.is_disk_hung = false);
    cluster.assert_stable_leader();
    assert_eq!(cluster.sums(), [0, 1, 1]);
    cluster.nodes[0].machine.reads_endlessly.store(false, Relaxed);
    assert_eq!(cluster.run(), [Ok(0), Ok(1)]);
}

#[test]
fn heartbeats_continue_and_requests_wait_during_long_commands() {
    let mut cluster = Cluster::start(|_| {});
    cluster.stall([2; 3]);
    assert_eq!(cluster.ask([1, 2, 4, 8].map(Operation::Write)), [Ok(1)]);
    assert_eq!(cluster.ask([Operation::Write(16)]), []);
    cluster.assert_stable_leader();
    for status in [0, 1, 2].map(|index| cluster.status(index)) {
        let indices = [status.last_applied, status.commit_index, status.last_index];
        assert_eq!((indices, status.metrics.entries_applied), ([2, 5, 5].map(Index), 2));
    }
    assert_eq!(cluster.stall([8; 3]), [Ok(3), Ok(7)]);
    assert_eq!(cluster.stall([0; 3]), [Ok(15), Ok(31)]);
    assert!(cluster.nodes.iter().all(|node| !node.server.driver_is_ready()));
}

#[test]
fn a_read_waits_for_its_read_index_and_for_its_barrier() {
    let mut cluster = Cluster::start(|_| {});
    cluster.stall([1, 0, 0]);
    // The followers commit the write, so the read reaches the core before the first slice.
    cluster.nodes[0].is_disk_hung = true;
    assert_eq!(cluster.ask([Operation::Write(1)]), []);
    assert_eq!(cluster.ask([Operation::Read(false)]), []);
    cluster.nodes[0].is_disk_hung = false;
    assert_eq!(cluster.run(), []);
    assert_eq!(cluster.stall([BARRIER, 0, 0]), [Ok(1), Ok(1)]);
    assert_eq!(cluster.ask([Operation::Read(true)]), []);
    assert_eq!(cluster.stall([0; 3]), [Ok(BARRIER + 1)]);
}

#[test]
fn a_deposed_leader_refuses_waiting_requests_and_finishes_committed_ones() {
    let mut cluster = Cluster::start(|_| {});
    cluster.stall([1; 3]);
    for command in [1, 2] {
        assert_eq!(cluster.ask([Operation::Write(command)]), []);
    }
    let outcomes = cluster.fire(1, Timer::Election);
    assert!(matches!(outcomes[..], [Err(Error::NotLeader { .. })]), "{outcomes:?}");
    assert_eq!(cluster.stall([0; 3]), [Ok(1)]);
}

#[test]
fn a_leader_with_an_overdue_backlog_refuses_waiting_and_new_requests() {
    let mut cluster = Cluster::start(|_| {});
    cluster.stall([1; 3]);
    cluster.ask([Operation::Write(1)]);
    cluster.ask([Operation::Write(8), Operation::Read(false)]);
    assert_eq!(cluster.fire(0, Timer::Requests), []);
    cluster.pass_request_timeout();
    let errors = [Error::Busy, Error::Busy, Error::InDoubt];
    assert_eq!(cluster.fire(0, Timer::Requests), errors.map(Err));
    assert_eq!(cluster.ask([Operation::Write(2)]), [Err(Error::Busy)]);
    assert_eq!(cluster.stall([0; 3]), []);
    assert_eq!(cluster.ask([Operation::Write(4)]), [Ok(5)]);
}

#[test]
fn followers_acknowledge_entries_until_their_backlog_is_overdue() {
    let mut cluster = Cluster::start(|_| {});
    cluster.stall([0, 1, 1]);
    assert_eq!(cluster.ask([Operation::Write(1)]), [Ok(1)]);
    assert_eq!(cluster.ask([Operation::Write(2)]), [Ok(3)]);
    cluster.pass_request_timeout();
    assert_eq!(cluster.ask([Operation::Write(4)]), []);
    cluster.pass_request_timeout();
    cluster.assert_stable_leader();
    assert!(cluster.nodes[1].client.problems().is_empty(), "its disk works");
    assert_eq!(cluster.stall([0; 3]), [Ok(7)]);
}

#[test]
fn the_snapshot_of_a_full_log_ends_before_the_backlog() {
    let mut cluster = Cluster::start(|config| config.limits.max_log_bytes = 1);
    cluster.stall([0, 0, 2]);
    cluster.ask([1, 2, 4].map(Operation::Write));
    assert_eq!(cluster.status(2).snapshot.last.index, Index(2));
    cluster.stall([0; 3]);
    assert_eq!(cluster.sums(), [7; 3]);
}

#[test]
fn the_snapshot_of_a_leader_is_installed_after_the_backlog() {
    let mut cluster = Cluster::start(|_| {});
    cluster.stall([0, 0, 1]);
    cluster.ask([Operation::Write(1)]);
    cluster.network.isolate(ServerSet::only(id(3)));
    cluster.ask([Operation::Write(1000)]);
    cluster.assert_stable_leader();
    cluster.network.isolate(ServerSet::EMPTY);
    cluster.assert_stable_leader();
    assert_eq!((cluster.status(2).snapshot.fetched, cluster.sums()), (1, [1001, 1001, 0]));
    cluster.stall([0; 3]);
    cluster.assert_stable_leader();
    assert_eq!(cluster.sums(), [1001; 3]);
}

#[test]
fn a_follower_with_a_stalled_snapshot_and_a_hung_disk_deposes_no_leader() {
    let mut cluster = Cluster::start(|_| {});
    cluster.network.isolate(ServerSet::only(id(3)));
    cluster.ask([Operation::Write(1000)]);
    cluster.assert_stable_leader();
    cluster.network.isolate(ServerSet::only(id(2)));
    cluster.nodes[2].is_job_stalled = true;
    for is_disk_hung in [false, false, false, false, true] {
        cluster.nodes[2].is_disk_hung = is_disk_hung;
        cluster.assert_stable_leader();
        cluster.pass_request_timeout();
    }
    cluster.fire(0, Timer::Heartbeat);
    cluster.fire(0, Timer::Election);
    assert_eq!((cluster.status(0).role, cluster.sums()[2]), (RoleName::Leader, 0));
    (cluster.nodes[2].is_disk_hung, cluster.nodes[2].is_job_stalled) = (false, false);
    cluster.run();
    for _ in 0..3 {
        cluster.fire(0, Timer::Heartbeat);
    }
    assert_eq!(cluster.ask([Operation::Write(1)]), [Ok(1001)]);
}
