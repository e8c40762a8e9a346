//! The queue on three simulated servers, with crashes, lost messages and snapshots.

use replicated_queue::{Command, Queue};

#[test]
fn the_queue_survives_faults() {
    quorate_testkit::machine(Queue::default)
        .commands(|random| match random.u8(..6) {
            0 => Command::Lease(random.u64(..10)),
            1 => Command::Finish(random.u64(..10)),
            2 => Command::Expire(random.u64(..10)),
            _ => Command::Enqueue { key: random.u8(..30).to_string(), payload: "work".into() },
        })
        .queries(|_| ())
        .seeds(0..200)
        .run();
}
