//! The share of the memory. All tests are exhaustive.

use crate::common::TIMEOUT;
use crate::{Preemptions, in_every_order};
use quorate_runtime::sync::{Mutex, Thread, spawn};
use quorate_runtime::{Charge, ReplySlot, Share};
use std::sync::Arc;

const LIMIT: u64 = 100_000;
/// One request of this size fits, and two do not.
const LARGE: u64 = 50_000;
/// A request of this size needs the turn.
const HUGE: u64 = 2 * LIMIT;

fn limited_share() -> Arc<Share> {
    let share = Arc::new(Share::default());
    share.set_limit(LIMIT);
    share
}

fn thread(work: impl FnOnce() + Send + 'static) -> Thread {
    spawn("holder".into(), work).expect("it starts")
}

/// Asks for memory. Returns the place of the wake-up, if the holder must wait.
fn ask(charge: &mut Charge, bytes: u64) -> Option<Arc<ReplySlot<()>>> {
    let woken = Arc::new(ReplySlot::default());
    let slot = Arc::clone(&woken);
    if charge.acquire(0, bytes, || move || slot.put(())) { None } else { Some(woken) }
}

/// Waits for memory. One wake-up must be enough.
fn acquire(mut charge: Charge, bytes: u64) -> Charge {
    if let Some(woken) = ask(&mut charge, bytes) {
        woken.wait(TIMEOUT).expect("a wake-up");
        assert!(ask(&mut charge, bytes).is_none(), "another holder has taken the memory");
    }
    charge
}

fn assert_free(share: &Share) {
    assert_eq!((share.used(), share.is_turn_taken(), share.has_waiters()), (0, false, false));
}

/// Lets two threads ask for something that only one can have.
fn compete(take: fn(&mut Charge) -> bool) {
    in_every_order(Preemptions::Any, move || {
        let share = limited_share();
        let winners = Arc::new(Mutex::new(Vec::new()));
        let threads = [(); 2].map(|()| {
            let mut charge = Charge::new(&share);
            let winners = Arc::clone(&winners);
            thread(move || {
                if take(&mut charge) {
                    winners.lock().push(charge);
                }
            })
        });
        assert!(threads.into_iter().all(Thread::join));
        let count = winners.lock().drain(..).count();
        assert_eq!(count, 1);
        assert_free(&share);
    });
}

#[test]
fn one_holder_gets_the_last_bytes() {
    compete(|charge| charge.try_set(LARGE));
}

#[test]
fn one_holder_gets_the_turn() {
    compete(Charge::take_turn);
}

#[test]
fn each_release_during_an_attempt_wakes_the_waiter() {
    let releases: [fn(&Share, &mut [Charge; 2]); 4] = [
        |_, [bytes, _]| bytes.set(0),
        |_, [_, turn]| turn.end_turn(0),
        |share, _| share.set_limit(2 * LIMIT),
        |share, _| share.set_limit(u64::MAX),
    ];
    for release in releases {
        in_every_order(Preemptions::Any, move || {
            let share = limited_share();
            let holders = [LARGE, HUGE].map(|bytes| acquire(Charge::new(&share), bytes));
            let holders = Arc::new(Mutex::new(holders));
            let released = Arc::clone(&share);
            let kept = Arc::clone(&holders);
            let releaser = thread(move || release(&released, &mut kept.lock()));

            // The waiter does not sleep, because a deadlock would abort all tests of this program.
            let mut waiter = Charge::new(&share);
            let woken = ask(&mut waiter, LARGE);
            assert!(releaser.join());
            if let Some(woken) = woken {
                assert!(woken.take().is_some(), "the wake-up is lost");
                assert!(ask(&mut waiter, LARGE).is_none(), "it has no memory");
            }

            drop(waiter);
            drop(holders);
            assert_free(&share);
        });
    }
}

#[test]
fn a_waiter_that_leaves_during_a_handover_passes_the_turn_on() {
    in_every_order(Preemptions::Any, || {
        let share = limited_share();
        let holder = acquire(Charge::new(&share), HUGE);
        let mut leaving = Charge::new(&share);
        assert!(ask(&mut leaving, HUGE).is_some());

        let threads = [holder, leaving].map(|charge| thread(move || drop(charge)));
        drop(acquire(Charge::new(&share), HUGE));
        assert!(threads.into_iter().all(Thread::join));
        assert_free(&share);
    });
}

#[test]
fn the_thread_that_frees_the_turn_cannot_take_it_back() {
    in_every_order(Preemptions::Any, || {
        let share = limited_share();
        let mut holder = acquire(Charge::new(&share), HUGE);
        let mut waiter = Charge::new(&share);
        assert!(ask(&mut waiter, HUGE).is_some());
        let was_served = Arc::new(Mutex::new(false));
        let served = Arc::clone(&was_served);
        let other = thread(move || {
            let _turn = acquire(waiter, HUGE);
            *served.lock() = true;
        });

        holder.end_turn(0);
        holder.end_request();
        let _turn = acquire(holder, HUGE);
        assert!(*was_served.lock());
        assert!(other.join());
    });
}
