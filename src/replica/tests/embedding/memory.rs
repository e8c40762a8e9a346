//! The rule for snapshots, and the bound of the requests that are under way.

use crate::application::{Counter, Data, SUM};
use crate::{block_on, configs, open_all};
use quorate_replica::{Frozen, HandleError, Index, Replica, SnapshotRule, StateMachine};
use quorate_support::wait_until;
use std::io::{self, Read};
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::{Context, Waker};
use std::time::{Duration, Instant};

const MIB: usize = 1 << 20;

/// A state machine whose snapshots have `MEBIBYTES`, or that has none if this is 0.
#[derive(Clone, Default)]
struct Sink<const MEBIBYTES: usize> {
    freezes: Arc<AtomicU64>,
}

impl<const MEBIBYTES: usize> StateMachine for Sink<MEBIBYTES> {
    type Command = String;
    type Query = ();
    type Reply = ();

    fn apply(&mut self, _: Index, _: &String) {}

    fn query(&self, (): &()) {}

    fn snapshot_rule() -> SnapshotRule {
        SnapshotRule::BoundedMemory
    }

    fn freeze(&self) -> Option<Frozen> {
        self.freezes.fetch_add(1, Ordering::SeqCst);
        (MEBIBYTES > 0).then(|| {
            Box::new(|out: &mut dyn io::Write| out.write_all(&vec![0; MEBIBYTES * MIB])) as _
        })
    }

    fn read(_: &mut dyn Read) -> io::Result<Self> {
        Ok(Self::default())
    }

    fn replace(&mut self, state: Self) -> Self {
        state
    }
}

/// Writes this many MiB, and returns how often the state was frozen so far.
fn freezes_after<const MEBIBYTES: usize>(
    replica: &Replica<Sink<MEBIBYTES>>,
    machine: &Sink<MEBIBYTES>,
    mebibytes: usize,
) -> u64 {
    for _ in 0..mebibytes / 4 {
        replica.write("x".repeat(4 * MIB)).expect("it leads");
    }

    // A snapshot has a low priority, so on a busy machine only each step of it has a time limit.
    let progress = || replica.client().status().snapshot.progress;
    while let Some(last) = progress() {
        wait_until("the snapshot makes progress", || progress() != Some(last));
    }
    machine.freezes.load(Ordering::SeqCst)
}

#[test]
fn a_snapshot_is_due_by_the_memory_of_the_commands_and_the_length_of_the_last_one() {
    let config = configs("snapshot_rule", 1).remove(0);
    let machine = Sink::<56>::default();
    let replica = Replica::open(config.clone(), machine.clone()).expect("it opens");
    assert_eq!(freezes_after(&replica, &machine, 92), 0);
    assert_eq!(freezes_after(&replica, &machine, 4), 1);
    assert_eq!(freezes_after(&replica, &machine, 104), 1);

    drop(replica);
    let replica = Replica::open(config, machine.clone()).expect("it opens");
    assert_eq!(freezes_after(&replica, &machine, 4), 1);
    assert_eq!(freezes_after(&replica, &machine, 8), 2);
}

#[test]
fn a_state_machine_without_snapshots_is_asked_once_in_each_interval() {
    let machine = Sink::<0>::default();
    let replica =
        Replica::open(configs("declined", 1).remove(0), machine.clone()).expect("it opens");
    assert_eq!(freezes_after(&replica, &machine, 112), 1);
}

#[test]
fn writes_beyond_the_queue_wait_for_room() {
    let handle = open_all::<Counter>(&configs("full_queue", 1))[0].handle();
    let write = |_| {
        let handle = handle.clone();
        tokio::spawn(async move { handle.write(Data::Text("x".repeat(4 * MIB))).await })
    };
    block_on(async {
        for task in Vec::from_iter((0..12).map(write)) {
            task.await.expect("no panic").expect("it gets room");
        }
        assert_eq!(handle.read(SUM).await, Ok(Data::Number(12)));
    });
}

#[test]
fn without_a_leader_they_fail_at_the_timeout_and_have_no_effect() {
    let timeout = Duration::from_millis(500);
    let mut configs = configs("leaderless", 2);
    configs.iter_mut().for_each(|config| config.timing.request_timeout = timeout);
    let handle = open_all::<Counter>(&configs)[0].handle();
    block_on(handle.wait(|status| status.leader.is_none())).expect("it runs");

    let write = |_| {
        let handle = handle.clone();
        tokio::spawn(async move {
            let begun = Instant::now();
            (handle.write(Data::Text("x".repeat(4 * MIB))).await, begun.elapsed())
        })
    };
    block_on(async {
        for task in Vec::from_iter((0..12).map(write)) {
            let (result, time) = task.await.expect("no panic");
            assert!(matches!(result, Err(HandleError::Unavailable(_))), "{result:?}");
            assert!(time >= timeout, "{time:?}");
        }
    });
}

#[test]
fn dropped_futures_do_not_pile_up_without_a_leader() {
    let configs = configs("dropped_futures", 2);
    let replica = open_all::<Counter>(&configs).remove(0);
    let handle = replica.handle();
    block_on(handle.wait(|status| status.leader.is_none())).expect("it runs");
    for _ in 0..32 {
        let write = pin!(handle.write(Data::Text("x".repeat(4 * MIB))));
        assert!(write.poll(&mut Context::from_waker(Waker::noop())).is_pending());
    }

    // Whatever the handle has kept takes effect now, before the write that reads the sum.
    let _peer = Replica::open(configs[1].clone(), Counter::default()).expect("it opens");
    let Ok(Data::Number(kept)) = replica.write(Data::Number(0)) else { panic!("no sum") };
    assert!(kept < 16, "{kept} of 32 writes were kept, and only 7 fit");
}
