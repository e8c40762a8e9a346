//! The share of the log, and the queue of the writes that wait for it.

use crate::common::id;
use crate::stalling::{Cluster, WEIGHT};
use quorate_core::{Index, ServerSet};
use quorate_runtime::{Budget, Error, Operation, Timer, Timing};

/// Starts servers whose logs have room for about a dozen commands.
fn limited() -> Cluster {
    let mut cluster = Cluster::start(|_| {});
    let budget = Budget { store: 0, log: 12 * WEIGHT, unapplied: 6 * WEIGHT, ..Budget::UNLIMITED };
    cluster.nodes.iter().for_each(|node| node.client.set_budget(budget));
    cluster.run();
    cluster
}

#[test]
fn writes_wait_in_order_for_a_snapshot_and_are_refused_in_time() {
    let mut cluster = limited();
    cluster.nodes[0].is_job_stalled = true;
    let written = (0..20).take_while(|_| !cluster.ask([Operation::Write(1)]).is_empty()).count();
    assert_eq!((written, cluster.status(0).refuses_writes), (12, Some(Error::Busy)));
    assert_eq!(cluster.ask([Operation::Read(false)]), [Ok(12)]);
    cluster.nodes[0].clock.advance(Timing::default().request_timeout / 2);
    // At a heartbeat, the leader would hand over by now.
    assert_eq!(cluster.submit([2, 4].map(Operation::Write)), [Err(Error::Busy)]);
    cluster.nodes[0].is_job_stalled = false;
    assert_eq!([cluster.run(), cluster.fire(0, Timer::Heartbeat)].concat(), [Ok(14), Ok(18)]);
    assert!(cluster.nodes[0].client.memory().log() < 6 * WEIGHT);
}

#[test]
fn the_core_refuses_no_write_that_a_later_one_could_overtake() {
    let mut cluster = Cluster::start(|_| {});
    cluster.nodes[0].is_disk_hung = true;
    for _ in 0..16 {
        assert_eq!(cluster.ask([(); 1024].map(|()| Operation::Write(1))), []);
    }
    assert_eq!(cluster.ask([1, 2].map(Operation::Write)), []);
    cluster.nodes[0].is_disk_hung = false;
    assert_eq!(cluster.run()[16_384..], [Ok(16_385), Ok(16_387)]);
}

#[test]
fn servers_take_snapshots_at_the_same_index_whatever_their_batches() {
    let mut cluster = limited();
    cluster.network.isolate(ServerSet::only(id(3)));
    // The leader keeps its entries, because its snapshot does not end.
    cluster.nodes[0].is_job_stalled = true;
    (0..6).for_each(|_| assert_eq!(cluster.ask([Operation::Write(1)]).len(), 1));
    cluster.network.isolate(ServerSet::EMPTY);
    cluster.assert_stable_leader();
    assert_eq!([1, 2].map(|server| cluster.status(server).snapshot.last.index), [Index(5); 2]);
    assert_eq!(cluster.sums(), [6; 3]);
}

/// Forwarding relies on this: a retry of the refused writes must not come after a later one.
#[test]
fn a_leader_appends_only_a_prefix_of_a_batch() {
    for earlier_writes in 0..8 {
        let mut cluster = limited();
        cluster.nodes[0].is_job_stalled = true;
        for _ in 0..earlier_writes {
            cluster.ask([Operation::Write(1)]);
        }

        // Each write sets one bit of the sum.
        cluster.ask::<20>(std::array::from_fn(|bit| Operation::Write(1 << bit)));
        cluster.nodes[0].clock.advance(Timing::default().request_timeout / 2);
        cluster.fire(0, Timer::Heartbeat);
        cluster.nodes[0].is_job_stalled = false;
        cluster.run();
        cluster.fire(0, Timer::Heartbeat);

        let sum = cluster.sums()[0] - earlier_writes;
        assert!((1..20).contains(&sum.count_ones()), "the limit cuts the batch: {sum:b}");
        assert_eq!(sum.count_ones(), sum.trailing_ones(), "{sum:b}");
    }
}
