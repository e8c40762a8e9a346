//! Local reads after `catch_up`.

use crate::{block_on, configs, find, open_all};
use quorate_replica::{HandleError, Index, Replica, StateMachine};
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
