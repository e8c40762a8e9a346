//! The slot for a reply, the watch of the status, and the timed wait and the end of a mailbox.

use crate::common::TIMEOUT;
use crate::fixture::{SingleServer, watch_until};
use crate::{Preemptions, in_every_order};
use quorate_core::Index;
use quorate_runtime::mailbox::{Closed, Mailbox};
use quorate_runtime::sync::spawn;
use quorate_runtime::{ReplySlot, Status, Timer};
use std::sync::Arc;

/// Exhaustive.
#[test]
fn a_reply_reaches_the_thread_that_waits_for_it() {
    in_every_order(Preemptions::Any, || {
        let slot = Arc::new(ReplySlot::default());
        let filled = Arc::clone(&slot);
        let sender = spawn("sender".into(), move || filled.put(7)).expect("it starts");
        assert_eq!(slot.wait(TIMEOUT), Some(7));
        assert!(sender.join());
    });
}

/// Exhaustive.
#[test]
fn a_timed_wait_ends_with_a_push_and_with_the_end() {
    in_every_order(Preemptions::Any, || {
        let mailbox = Arc::new(Mailbox::<Vec<u8>>::new());
        let shared = Arc::clone(&mailbox);
        let push = move || shared.push(|content| content.push(7)).expect("it is open");
        let sender = spawn("sender".into(), push).expect("it starts");
        assert_eq!(mailbox.wait_for(TIMEOUT), Ok(()));
        let mut content = Vec::new();
        mailbox.take_now(&mut content);
        assert_eq!(content, [7]);

        let shared = Arc::clone(&mailbox);
        let closer = spawn("closer".into(), move || shared.close()).expect("it starts");
        assert_eq!(mailbox.wait_for(TIMEOUT), Err(Closed));
        assert!(sender.join() && closer.join());
    });
}

/// Exhaustive.
#[test]
fn a_push_during_the_end_is_taken_or_refused() {
    in_every_order(Preemptions::Any, || {
        let mailbox = Arc::new(Mailbox::<Vec<u8>>::new());
        let last = Arc::new(ReplySlot::default());
        let shared = Arc::clone(&mailbox);
        let taken = Arc::clone(&last);
        let owner = spawn("owner".into(), move || taken.put(shared.close_and_take()));

        let is_accepted = mailbox.push(|content| content.push(7)).is_ok();
        assert!(owner.expect("it starts").join());
        assert_eq!(last.take() == Some(vec![7]), is_accepted);
    });
}

/// At most 2 preemptions.
#[test]
fn a_task_that_watches_the_status_learns_of_the_end() {
    in_every_order(Preemptions::AtMost(2), || {
        let server = SingleServer::start().server;
        let client = server.client();
        let watch = move || watch_until(&client, |status| status.stopped.is_some());
        let watcher = spawn("task".into(), watch).expect("it starts");
        assert_eq!(server.shutdown(), Ok(()));
        assert!(watcher.join());
    });
}

/// At most 1 preemption. The server is idle after the awaited change, so no later one makes up for
/// a lost wake-up.
#[test]
fn all_tasks_that_watch_the_status_learn_of_its_last_change() {
    in_every_order(Preemptions::AtMost(1), || {
        let SingleServer { server, clock, .. } = SingleServer::start();
        let has_applied = |status: &Status| status.last_applied == Index(1);
        let client = server.client();
        let watch = move || watch_until(&client, has_applied);
        let watcher = spawn("task".into(), watch).expect("it starts");

        assert!(clock.fire(Timer::Election));
        watch_until(&server, has_applied);
        assert!(watcher.join());
        assert_eq!(server.shutdown(), Ok(()));
    });
}

/// At most 1 preemption.
#[test]
fn an_event_wakes_its_reader_while_another_thread_waits_for_the_end() {
    in_every_order(Preemptions::AtMost(1), || {
        let SingleServer { server, clock, .. } = SingleServer::start();
        let client = server.client();
        let wait = move || assert_eq!(Some(client.wait_stopped()), client.status().stopped);
        let waiter = spawn("waiter".into(), wait).expect("it starts");

        assert!(clock.fire(Timer::Election));
        while !server.status().leads() {
            server.wait_events().expect("the server runs");
        }
        assert_eq!(server.shutdown(), Ok(()));
        assert!(waiter.join());
    });
}

/// At most 2 preemptions.
#[test]
fn the_reader_of_events_gets_all_of_them_before_the_end() {
    in_every_order(Preemptions::AtMost(2), || {
        let SingleServer { server, clock, .. } = SingleServer::start();
        let client = server.client();
        let read = move || {
            let batches = std::iter::from_fn(|| client.wait_events());
            let events = Vec::from_iter(batches.flat_map(|(events, _)| events));
            assert_eq!(events, client.take_logged_events().0);
        };
        let reader = spawn("reader".into(), read).expect("it starts");

        assert!(clock.fire(Timer::Election));
        assert_eq!(server.shutdown(), Ok(()));
        assert!(reader.join());
    });
}
