//! Local reads after `catch_up`.

use crate::{begin, block_on, configs, find, open_all};
use quorate_replica::{HandleError, Index, Replica, StateMachine};
use quorate_support::wait_until;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread;
use std::time::Duration;

/// Counts its commands where the test can see them. A command is the time that it takes.
#[derive(Clone, Default)]
struct Published(Arc<AtomicU64>);

impl StateMachine for Published {
    type Command = Duration;
    type Query = ();
    type Reply = ();

    fn apply(&mut self, _: Index, time: &Duration) {
        thread::sleep(*time);
        self.0.fetch_add(1, Ordering::SeqCst);
    }

    fn query(&self, (): &()) {}
}

#[test]
fn a_follower_has_every_acknowledged_write_also_after_a_restart() {
    let configs = configs("catch_up", 3);
    let mut replicas = open_all::<Published>(&configs);
    let follower = find(&replicas, false);
    drop(replicas.remove(follower));
    for _ in 0..100 {
        replicas[0].write(Duration::from_millis(1)).expect("a majority runs");
    }

    let copy = Published::default();
    let restarted = Replica::open(configs[follower].clone(), copy.clone()).expect("it opens");
    for count in 100..130 {
        block_on(restarted.handle().catch_up()).expect("a majority runs");
        assert_eq!(copy.0.load(Ordering::SeqCst), count);
        replicas[0].write(Duration::ZERO).expect("a majority runs");
    }
}

#[test]
fn concurrent_calls_share_entries_and_a_stopped_server_says_so() {
    let replica = open_all::<Published>(&configs("shared_barrier", 1)).remove(0);
    replica.catch_up().expect("it leads");
    let handle = replica.handle();
    let before = handle.status().last_index;
    block_on(async {
        let call = |_| {
            let handle = handle.clone();
            tokio::spawn(async move { handle.catch_up().await })
        };
        for task in Vec::from_iter((0..1000).map(call)) {
            task.await.expect("no panic").expect("it leads");
        }
    });
    assert!(handle.status().last_index.beyond(before) < 500);

    block_on(handle.stop()).expect("it has not failed");
    assert!(matches!(replica.catch_up(), Err(HandleError::Stopped(_))));
}

#[test]
fn each_call_after_the_first_costs_one_entry() {
    let replica = open_all::<Published>(&configs("cost_of_a_call", 1)).remove(0);
    replica.catch_up().expect("it leads");
    for _ in 0..10 {
        // The thread of the last call ends during this write.
        replica.write(Duration::ZERO).expect("it leads");
        let before = replica.client().status().last_index;
        replica.catch_up().expect("it leads");
        assert_eq!(replica.client().status().last_index.beyond(before), 1);
    }
}

/// A barrier that has left the handle may precede a write that is acknowledged before the next call.
#[test]
fn a_call_never_relies_on_a_barrier_that_was_sent_before_it() {
    let replica = open_all::<Published>(&configs("late_call", 1)).remove(0);
    replica.catch_up().expect("it leads");
    let handle = replica.handle();
    let first_barrier = handle.status().last_index.next();

    // The driver waits meanwhile, so the first barrier stays under way.
    let calls = replica.client().read_machine(|_| {
        let early = begin(handle.catch_up());
        wait_until("the barrier is sent", || replica.client().queues().requests > 0);
        [early, begin(handle.catch_up())]
    });
    for call in calls.expect("it runs") {
        block_on(call).expect("it leads");
    }
    assert!(handle.status().last_applied > first_barrier);
}

#[test]
fn overlapping_calls_at_all_servers_see_each_acknowledged_write() {
    let replicas = open_all::<Published>(&configs("overlapping_calls", 3));
    let acknowledged = AtomicU64::new(0);
    let write_and_check = |replica: &Replica<Published>| {
        let copy = replica.client().read_machine(|state| state.machine().clone()).expect("it runs");
        for _ in 0..10 {
            // Another call is at some stage of its barrier when the write ends.
            let handle = replica.handle();
            let earlier = begin(handle.catch_up());
            replica.write(Duration::from_millis(1)).expect("a majority runs");
            let must_see = acknowledged.fetch_add(1, Ordering::SeqCst) + 1;

            replica.catch_up().expect("a majority runs");
            assert!(copy.0.load(Ordering::SeqCst) >= must_see);
            block_on(earlier).expect("a majority runs");
        }
    };
    thread::scope(|scope| {
        for replica in &replicas {
            scope.spawn(|| write_and_check(replica));
        }
    });
}
