//! The mailbox: every push is taken exactly once, and no wake-up is lost.

use crate::{Preemptions, in_every_order};
use quorate_runtime::mailbox::{Closed, Mailbox};
use quorate_runtime::sync::{Mutex, Thread, spawn};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

type Numbers = Arc<Mailbox<Vec<u32>>>;

fn thread(body: impl FnOnce() + Send + 'static) -> Thread {
    spawn("test".into(), body).expect("the system can start a thread")
}

fn push(mailbox: &Mailbox<Vec<u32>>, number: u32) -> Result<(), Closed> {
    mailbox.push(|content| content.push(number))
}

/// Waits for content and returns it.
fn take(mailbox: &Mailbox<Vec<u32>>) -> Vec<u32> {
    let mut content = Vec::new();
    mailbox.take(&mut content).expect("the mailbox is open");
    content
}

/// Takes until the mailbox is closed and empty.
fn take_all(mailbox: &Mailbox<Vec<u32>>) -> Vec<u32> {
    let (mut all, mut content) = (Vec::new(), Vec::new());
    while mailbox.take(&mut content).is_ok() {
        assert!(!content.is_empty(), "the owner was woken without content");
        all.append(&mut content);
    }
    all
}

/// Starts an owner that forwards the content of one mailbox to another.
fn start_forwarding(from: &Numbers, to: &Numbers) -> Thread {
    let (from, to) = (Arc::clone(from), Arc::clone(to));
    thread(move || {
        let mut content = Vec::new();
        while from.take(&mut content).is_ok() {
            assert_eq!(to.push(|numbers| numbers.append(&mut content)), Ok(()));
        }
    })
}

/// Exhaustive.
#[test]
fn pushes_of_two_threads_are_taken_once_and_in_order() {
    in_every_order(Preemptions::Any, || {
        let mailbox: Numbers = Arc::default();
        let threads = [[1, 2], [11, 12]].map(|numbers| {
            let mailbox = Arc::clone(&mailbox);
            thread(move || numbers.into_iter().for_each(|n| assert_eq!(push(&mailbox, n), Ok(()))))
        });
        let mut taken = Vec::new();
        while taken.len() < 4 {
            taken.append(&mut take(&mailbox));
        }
        assert!(threads.into_iter().all(Thread::join));
        let of = |range: std::ops::Range<u32>| -> Vec<u32> {
            taken.iter().copied().filter(|number| range.contains(number)).collect()
        };
        assert_eq!((of(0..10), of(10..20)), (vec![1, 2], vec![11, 12]));
    });
}

/// Exhaustive.
#[test]
fn waiting_owner_is_woken_by_each_push() {
    in_every_order(Preemptions::Any, || {
        let (mailbox, forwarded) = (Numbers::default(), Numbers::default());
        let owner = start_forwarding(&mailbox, &forwarded);
        for number in 0..3 {
            assert_eq!(push(&mailbox, number), Ok(()));
            assert_eq!(take(&forwarded), [number]);
        }
        mailbox.close();
        assert!(owner.join());
    });
}

/// Exhaustive.
#[test]
fn closing_wakes_the_owner_and_keeps_the_content() {
    in_every_order(Preemptions::Any, || {
        let (mailbox, result) = (Numbers::default(), Numbers::default());
        let owner = {
            let (mailbox, result) = (Arc::clone(&mailbox), Arc::clone(&result));
            thread(move || {
                let numbers = take_all(&mailbox);
                assert_eq!(result.push(|content| content.extend(numbers)), Ok(()));
                result.close();
            })
        };
        let closer = {
            let mailbox = Arc::clone(&mailbox);
            thread(move || mailbox.close())
        };
        let accepted: Vec<u32> = (1..=2).filter(|n| push(&mailbox, *n).is_ok()).collect();
        assert!(closer.join() && owner.join());
        assert_eq!(take_all(&result), accepted);
        assert_eq!(mailbox.push(|_| panic!("the mailbox is closed")), Err::<(), _>(Closed));
    });
}

/// Exhaustive.
#[test]
fn push_decides_atomically_whether_there_is_room() {
    in_every_order(Preemptions::Any, || {
        let mailbox: Numbers = Arc::default();
        let threads = [1, 2].map(|number| {
            let (mailbox, rejected) = (Arc::clone(&mailbox), Numbers::default());
            let result = Arc::clone(&rejected);
            let thread = thread(move || {
                let has_room = mailbox.push(|content| {
                    let has_room = content.is_empty();
                    content.extend(has_room.then_some(number));
                    has_room
                });
                if has_room != Ok(true) {
                    assert_eq!(push(&rejected, number), Ok(()));
                }
                rejected.close();
            });
            (thread, result)
        });
        let mut numbers = take(&mailbox);
        assert_eq!(numbers.len(), 1, "the bound was exceeded");
        for (thread, rejected) in threads {
            assert!(thread.join());
            numbers.extend(take_all(&rejected));
        }
        mailbox.close();
        numbers.extend(take_all(&mailbox));
        numbers.sort_unstable();
        assert_eq!(numbers, [1, 2]);
    });
}

/// The data of an owner and of the threads that replace it.
#[derive(Default)]
struct Work {
    is_running: bool,
    done: Vec<u32>,
}

/// Does the owner's work once. Fails if another thread does it at the same time.
fn work(mailbox: &Mailbox<Vec<u32>>, work: &Mutex<Work>) {
    let was_running = std::mem::replace(&mut work.lock().is_running, true);
    assert!(!was_running, "two threads do the owner's work");
    let mut content = Vec::new();
    mailbox.take_now(&mut content);
    let mut work = work.lock();
    work.is_running = false;
    work.done.append(&mut content);
}

/// Exhaustive.
#[test]
fn owner_and_its_replacements_never_work_at_the_same_time() {
    // In some order a thread replaces the owner. Random runs on real threads may miss it.
    let was_replaced = Arc::new(AtomicBool::new(false));
    let seen = Arc::clone(&was_replaced);
    in_every_order(Preemptions::Any, move || {
        let (mailbox, shared) = (Numbers::default(), Arc::new(Mutex::new(Work::default())));
        let owner = {
            let (mailbox, shared) = (Arc::clone(&mailbox), Arc::clone(&shared));
            thread(move || {
                while mailbox.wait().is_ok() {
                    work(&mailbox, &shared);
                }
            })
        };
        let push_or_run = |number| {
            let (mailbox, shared) = (Arc::clone(&mailbox), Arc::clone(&shared));
            let seen = Arc::clone(&seen);
            move || {
                let pushed = mailbox.push_or_run(|content| content.push(number));
                if pushed == Ok(((), true)) {
                    seen.store(true, Ordering::Relaxed);
                    work(&mailbox, &shared);
                    mailbox.finish_run(false);
                }
            }
        };
        let other = thread(push_or_run(1));
        push_or_run(2)();
        assert_eq!(push(&mailbox, 3), Ok(()));
        assert!(other.join());
        mailbox.close();
        assert!(owner.join());
        let mut done = std::mem::take(&mut shared.lock().done);
        done.sort_unstable();
        assert_eq!(done, [1, 2, 3]);
    });
    assert!(was_replaced.load(Ordering::Relaxed) || cfg!(not(quorate_loom)), "never replaced");
}

/// Exhaustive.
#[test]
fn pushes_during_a_run_are_left_to_the_owner() {
    in_every_order(Preemptions::Any, || {
        let (mailbox, forwarded) = (Numbers::default(), Numbers::default());
        let owner = start_forwarding(&mailbox, &forwarded);
        let ((), must_run) = mailbox.push_or_run(|content| content.push(1)).expect("it is open");
        let mut done = Vec::new();
        if must_run {
            mailbox.take_now(&mut done);
        }
        assert_eq!(push(&mailbox, 2), Ok(()));
        if must_run {
            mailbox.finish_run(false);
        }
        while done.len() < 2 {
            done.append(&mut take(&forwarded));
        }
        assert_eq!(done, [1, 2]);
        mailbox.close();
        assert!(owner.join());
    });
}

/// Exhaustive.
#[test]
fn finished_run_can_wake_the_owner_without_content() {
    in_every_order(Preemptions::Any, || {
        let (mailbox, end) = (Numbers::default(), Numbers::default());
        let owner = {
            let (mailbox, end) = (Arc::clone(&mailbox), Arc::clone(&end));
            thread(move || {
                let mut content = Vec::new();
                assert_eq!(mailbox.wait(), Ok(()));
                mailbox.take_now(&mut content);
                assert!(content.is_empty() || content == [1]);
                end.close();
            })
        };
        let ((), must_run) = mailbox.push_or_run(|content| content.push(1)).expect("it is open");
        if must_run {
            mailbox.take_now(&mut Vec::new());
            mailbox.finish_run(true);
        }
        assert_eq!(end.take(&mut Vec::new()), Err(Closed));
        assert!(owner.join());
    });
}
