//! A burst of short calls takes many batches, so that heartbeats can pass between them.

use crate::common::{config, id};
use quorate_core::Index;
use quorate_runtime::memory::{Disk, ManualClock, Network};
use quorate_runtime::simulation::ManualServer;
use quorate_runtime::{
    Clock, Leadership, Operation, Parts, Preparation, Proposer, ReplySlot, Request, StateMachine,
    Timer,
};
use std::sync::Arc;
use std::time::Duration;

/// Each call takes the time that it names.
struct Slow(ManualClock);

impl StateMachine for Slow {
    type Command = Duration;
    type Query = Duration;
    type Reply = ();

    fn apply(&mut self, _: Index, time: &Duration) {
        self.0.advance(*time);
    }

    fn query(&self, time: &Duration) {
        self.0.advance(*time);
    }
}

impl Proposer<Slow> for Slow {
    fn begin(&mut self, _: &Leadership) {}

    fn prepare(&mut self, _: &Slow, time: &mut Duration) -> Preparation<Duration> {
        self.0.advance(*time);
        Preparation::Ready
    }

    fn needs_barrier(&mut self, _: &mut Duration) -> bool {
        false
    }

    fn barrier(&mut self) -> Duration {
        Duration::ZERO
    }
}

/// Lets a single server answer 200 requests. Returns the time of its longest batch.
fn longest_batch(operation: impl Fn() -> Operation<Slow>) -> Duration {
    let disk = Disk::new();
    let clock = ManualClock::new();
    let parts = Parts {
        machine: Slow(clock.clone()),
        storage: disk.storage(),
        recovered: disk.recovered(),
        transport: Network::new().transport(id(1)),
        clock: clock.clone(),
        recorder: None,
    };
    let proposer = Box::new(Slow(clock.clone()));
    let (mut server, client) =
        ManualServer::start_with(config(1, 1), parts, Some(proposer)).unwrap();
    let mut run = || {
        let mut longest = Duration::ZERO;
        loop {
            let begun = clock.now();
            if server.driver_is_ready() {
                assert_eq!(server.run_driver(), None);
            } else if server.log_is_ready() {
                server.take_writes();
                assert!(server.finish_writes(Duration::ZERO));
            } else {
                return longest;
            }
            longest = longest.max(clock.now() - begun);
        }
    };
    clock.fire(Timer::Election);
    run();

    let slots = [(); 200].map(|()| Arc::new(ReplySlot::default()));
    let requests = slots.iter().map(|slot| Request {
        operation: operation(),
        sink: Arc::clone(slot) as _,
        tag: 0,
    });
    client.push(&mut requests.collect(), false).expect("there is room");
    let longest = run();
    assert!(slots.iter().all(|slot| slot.take() == Some(Ok(()))));
    longest
}

#[test]
fn a_batch_works_for_half_a_heartbeat_or_for_one_call() {
    let heartbeat = config(1, 1).timing.heartbeat;
    for (call, expected) in [(heartbeat / 10, heartbeat / 2), (heartbeat, heartbeat)] {
        assert_eq!(longest_batch(|| Operation::Read(call)), expected);
        assert_eq!(longest_batch(|| Operation::Write(call)), expected);
    }
}
