//! Stops: a failure is never reported as a clean shutdown, and leaves no caller waiting.

use crate::common::TIMEOUT;
use crate::fixture::{OnOutcome, SingleServer, this_thread};
use crate::{Preemptions, in_every_order};
use quorate_core::Successor;
use quorate_runtime::sync::Gauge;
use quorate_runtime::{ChangeError, Error, Operation, ReplySlot, Request, Timer};
use std::panic::resume_unwind;
use std::sync::Arc;

const DISK_FAILURE: &str = "the storage failed: the disk was told to fail";

/// Starts an election, whose first write will fail.
fn start_failing() -> SingleServer {
    let single = SingleServer::start();
    single.disk.fail_after(0);
    assert!(single.clock.fire(Timer::Election));
    single
}

/// At most 2 preemptions.
#[test]
fn disk_failure_during_a_shutdown_is_reported() {
    in_every_order(Preemptions::AtMost(2), || {
        let server = start_failing().server;
        assert_eq!(server.shutdown(), Err(Error::Stopped { reason: DISK_FAILURE.into() }));
    });
}

/// At most 2 preemptions.
#[test]
fn operator_is_answered_during_a_disk_failure() {
    in_every_order(Preemptions::AtMost(2), || {
        let server = start_failing().server;
        match server.transfer(Successor::Any) {
            Err(ChangeError::Failed(Error::NotLeader { .. } | Error::Stopped { .. })) => {}
            other => panic!("{other:?}"),
        }
        assert_eq!(server.shutdown(), Err(Error::Stopped { reason: DISK_FAILURE.into() }));
    });
}

/// At most 2 preemptions. A sink panics here, because the panic of a query would fail only its
/// read.
#[test]
fn panic_of_the_driver_on_a_clients_thread_stops_the_server() {
    static PANICS_ON_CLIENT: Gauge = Gauge::new(0);

    in_every_order(Preemptions::AtMost(2), || {
        let server = SingleServer::start().server;
        let client_thread = this_thread();
        let panicking = OnOutcome(move |_: Result<u64, Error>| {
            if this_thread() == client_thread {
                PANICS_ON_CLIENT.add(1);
            }
            // Unlike `panic!`, this prints nothing.
            resume_unwind(Box::new("a broken sink"));
        });
        let other = Arc::new(ReplySlot::<Result<u64, Error>>::default());

        let mut reads = vec![
            Request { operation: Operation::Read(()), sink: Arc::new(panicking), tag: 0 },
            Request { operation: Operation::Read(()), sink: other.clone(), tag: 0 },
        ];
        assert_eq!(server.submit(&mut reads), Ok(()));

        assert_eq!(other.wait(TIMEOUT), Some(Err(Error::NotLeader { hint: None })));
        let reason = "it panicked: a broken sink".into();
        assert_eq!(server.shutdown(), Err(Error::Stopped { reason }));
    });
    assert!(PANICS_ON_CLIENT.get() > 0 || cfg!(not(quorate_loom)));
}
