//! A mailbox with a waker: each push wakes an owner that sleeps outside the mailbox.

use crate::{Preemptions, in_every_order};
use quorate_runtime::mailbox::Mailbox;
use quorate_runtime::sync::{Condvar, Mutex, Thread, spawn};
use std::sync::Arc;

/// A place to sleep that remembers a wake-up until the next sleep, like `eventfd`.
struct Event {
    state: Mutex<EventState>,
    changed: Condvar,
}

#[derive(Default)]
struct EventState {
    is_set: bool,
    wake_ups: usize,
}

impl Event {
    fn new() -> Event {
        Event { state: Mutex::new(EventState::default()), changed: Condvar::new() }
    }

    fn wake(&self) {
        let mut state = self.state.lock();
        state.is_set = true;
        state.wake_ups += 1;
        drop(state);
        self.changed.notify_one();
    }

    fn sleep(&self) {
        let mut state = self.state.lock();
        while !state.is_set {
            state = self.changed.wait(state);
        }
        state.is_set = false;
    }

    fn wake_ups(&self) -> usize {
        self.state.lock().wake_ups
    }
}

struct Owner {
    event: Arc<Event>,
    mailbox: Arc<Mailbox<Vec<u32>>>,
}

impl Owner {
    fn new() -> Owner {
        let event = Arc::new(Event::new());
        let waker = Arc::clone(&event);
        Owner { event, mailbox: Arc::new(Mailbox::with_waker(move || waker.wake())) }
    }

    /// Starts a thread that pushes the numbers one by one.
    fn start_pushing(&self, numbers: &'static [u32]) -> Thread {
        let mailbox = Arc::clone(&self.mailbox);
        let push_all = move || {
            for number in numbers {
                assert_eq!(mailbox.push(|content| content.push(*number)), Ok(()));
            }
        };
        spawn("test".into(), push_all).expect("the system can start a thread")
    }

    /// Takes `count` numbers, and sleeps whenever it may. Returns them and the number of sleeps.
    fn take(&self, count: usize) -> (Vec<u32>, usize) {
        let (mut taken, mut content, mut sleeps) = (Vec::new(), Vec::new(), 0);
        while taken.len() < count {
            if self.mailbox.may_sleep() {
                self.event.sleep();
                sleeps += 1;
            }
            self.mailbox.take_now(&mut content);
            taken.append(&mut content);
        }
        (taken, sleeps)
    }
}

/// Exhaustive. After a lost wake-up, the owner would sleep forever.
#[test]
fn sleeping_owner_is_woken_and_takes_everything_in_order() {
    in_every_order(Preemptions::Any, || {
        let owner = Owner::new();
        let threads = [owner.start_pushing(&[1, 2]), owner.start_pushing(&[11])];
        let (taken, _) = owner.take(3);
        assert!(threads.into_iter().all(Thread::join));
        let of_first: Vec<u32> = taken.iter().copied().filter(|number| *number < 10).collect();
        assert_eq!((of_first, taken.contains(&11), taken.len()), (vec![1, 2], true, 3));
    });
}

/// Exhaustive.
#[test]
fn awake_owner_is_not_woken() {
    in_every_order(Preemptions::Any, || {
        let owner = Owner::new();
        let thread = owner.start_pushing(&[1, 2]);
        let (taken, sleeps) = owner.take(2);
        assert!(thread.join());
        assert_eq!(taken, [1, 2]);
        assert!(owner.event.wake_ups() <= sleeps, "{} wake-ups", owner.event.wake_ups());
    });
}

/// A late wake-up costs the owner one sleep, and no content. An exhaustive search would take more
/// than a minute.
#[test]
fn owner_that_other_events_wake_misses_nothing() {
    in_every_order(Preemptions::AtMost(4), || {
        let owner = Owner::new();
        let event = Arc::clone(&owner.event);
        let other = spawn("test".into(), move || event.wake());
        let thread = owner.start_pushing(&[1, 2]);
        assert_eq!(owner.take(2).0, [1, 2]);
        assert!(thread.join() && other.expect("the system can start a thread").join());
    });
}

/// Exhaustive.
#[test]
fn closing_wakes_a_sleeping_owner() {
    in_every_order(Preemptions::Any, || {
        let owner = Owner::new();
        let mailbox = Arc::clone(&owner.mailbox);
        let closer = spawn("test".into(), move || mailbox.close());
        while owner.mailbox.may_sleep() {
            owner.event.sleep();
            owner.mailbox.take_now(&mut Vec::new());
        }
        assert!(closer.expect("the system can start a thread").join());
    });
}
