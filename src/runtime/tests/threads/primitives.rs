//! The slot for a reply, the watch of the status, and the timed wait and the end of a mailbox.

use crate::common::TIMEOUT;
use crate::servers::SingleServer;
use crate::{Preemptions, in_every_order};
use quorate_runtime::ReplySlot;
use quorate_runtime::mailbox::{Closed, Mailbox};
use quorate_runtime::sync::spawn;
use std::sync::Arc;
use std::task::{Wake, Waker};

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

struct Task(ReplySlot<()>);

impl Wake for Task {
    fn wake(self: Arc<Self>) {
        self.0.put(());
    }
}

/// At most 2 preemptions.
#[test]
fn a_task_that_watches_the_status_learns_of_the_end() {
    in_every_order(Preemptions::AtMost(2), || {
        let server = SingleServer::start().server;
        let client = server.client();
        let watch = move || {
            let task = Arc::new(Task(ReplySlot::default()));
            while client.watch_status(&Waker::from(Arc::clone(&task))).stopped.is_none() {
                task.0.wait(TIMEOUT).expect("a wake-up");
            }
        };
        let watcher = spawn("task".into(), watch).expect("it starts");
        assert_eq!(server.shutdown(), Ok(()));
        assert!(watcher.join());
    });
}
