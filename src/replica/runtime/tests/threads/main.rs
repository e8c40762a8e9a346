//! Concurrency tests of the runtime, which loom runs under different thread interleavings.
//!
//! With `--cfg quorate_loom`, each test body runs once for every order in which its threads can
//! take locks and wake up, except for orders that are equivalent \[NorrisDemsky13\]. A deadlock, an
//! endless thread or a failed assertion fails the test. Each test states how often its threads may
//! be preempted. A test without such a bound tries all orders and is called exhaustive. Without
//! loom, the same bodies run many times on real threads.
//!
//! The tests run the four primitives, and the driver, the log writer and the snapshot job of one
//! server, whose peers they play. Its disk, network and clock are those of
//! `quorate_runtime::memory`. One test runs the thread of the real clock by itself.
//!
//! `cargo xtask test loom` runs these tests. `models/mutants` contains bugs that they must find.

mod fixture;
mod mailbox;
mod outcomes;
mod peers;
mod played_peers;
mod primitives;
mod servers;
mod share;
mod snapshots;
mod stops;
mod wake_ups;
mod waker;

#[path = "../common/mod.rs"]
mod common;

#[cfg(not(quorate_loom))]
use std::sync::mpsc::RecvTimeoutError;

/// The maximum number of preemptions in one interleaving.
#[derive(Clone, Copy)]
enum Preemptions {
    /// Any number. The test is exhaustive.
    Any,
    /// At most this number.
    AtMost(usize),
}

/// Runs the body under every interleaving within the bound.
#[cfg(quorate_loom)]
fn in_every_order(preemptions: Preemptions, body: impl Fn() + Send + Sync + 'static) {
    let mut model = loom::model::Builder::new();
    model.preemption_bound = match preemptions {
        Preemptions::Any => None,
        Preemptions::AtMost(bound) => Some(bound),
    };
    // No environment variable may silently limit the search.
    (model.max_duration, model.max_permutations) = (None, None);
    // A run with more lock operations is treated as a livelock.
    model.max_branches = 20_000;
    let orders = std::sync::Arc::new(std::sync::atomic::AtomicU64::new(0));
    let count = std::sync::Arc::clone(&orders);
    let start = std::time::Instant::now();
    model.check(move || {
        count.fetch_add(1, std::sync::atomic::Ordering::Relaxed);
        body();
    });
    let orders = orders.load(std::sync::atomic::Ordering::Relaxed);
    println!("{orders} orders in {:.1} s", start.elapsed().as_secs_f64());
}

/// Runs the body many times. Fails after a timeout, which means a deadlock.
#[cfg(not(quorate_loom))]
fn in_every_order(preemptions: Preemptions, body: impl Fn() + Send + Sync + 'static) {
    let _bound = match preemptions {
        Preemptions::Any => None,
        Preemptions::AtMost(bound) => Some(bound),
    };
    let (finished, runs) = std::sync::mpsc::channel();
    let thread = std::thread::spawn(move || {
        for run in 1..=300 {
            body();
            finished.send(run).expect("the test waits");
        }
    });
    let mut last = 0;
    loop {
        match runs.recv_timeout(common::TIMEOUT) {
            Ok(run) => last = run,
            Err(RecvTimeoutError::Disconnected) => break,
            Err(RecvTimeoutError::Timeout) => panic!("deadlock after {last} successful runs"),
        }
    }
    if let Err(panic) = thread.join() {
        std::panic::resume_unwind(panic);
    }
}
