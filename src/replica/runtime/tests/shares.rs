//! The promises of a share of the memory, on one thread.

use quorate_runtime::sync::Flag;
use quorate_runtime::{Charge, SMALL_REQUEST, Share};
use std::sync::Arc;

/// The size of the share, in small requests. Large ones may use 30.
const SIZE: u64 = 40;

struct Holder {
    charge: Charge,
    is_woken: Arc<Flag>,
}

impl Holder {
    fn new(share: &Arc<Share>) -> Holder {
        Holder { charge: Charge::new(share), is_woken: Arc::default() }
    }

    /// Asks for the memory of this many small requests.
    fn ask(&mut self, size: u64) -> bool {
        self.is_woken.set(false);
        let flag = Arc::clone(&self.is_woken);
        self.charge.acquire(self.charge.bytes(), size * SMALL_REQUEST, || move || flag.set(true))
    }
}

fn share_with<const N: usize>() -> (Arc<Share>, [Holder; N]) {
    let share = Arc::new(Share::default());
    share.set_limit(SIZE * SMALL_REQUEST);
    let holders = [(); N].map(|()| Holder::new(&share));
    (share, holders)
}

#[test]
fn large_requests_are_served_by_age_and_small_ones_pass() {
    let (_, [mut oldest, mut turn, mut first, mut second, mut small]) = share_with();
    assert!(oldest.ask(20) && turn.ask(20) && turn.charge.has_turn());
    assert!(!first.ask(20));
    assert!(!second.ask(2), "it fits, but is younger");
    assert!(small.ask(1) && turn.ask(1000) && oldest.ask(25));

    oldest.charge.end_request();
    assert!(!oldest.ask(26), "its next request is the youngest");
    drop(turn);
    assert!([&first, &second, &oldest].iter().all(|holder| holder.is_woken.get()));
    assert!(first.ask(20) && first.charge.has_turn());
}

#[test]
fn a_request_that_needs_the_turn_keeps_no_bytes_from_others() {
    let (_, [mut turn, mut huge, mut large]) = share_with();
    assert!(turn.ask(SIZE) && !huge.ask(SIZE));
    assert!(large.ask(20));
}

#[test]
fn waiting_requests_leave_the_reserve_until_they_have_overdrawn_a_whole_share() {
    let (share, [mut large, mut turn]) = share_with();
    assert!(large.ask(30) && turn.ask(30));
    let begin_upload = |_| {
        let mut holder = Holder::new(&share);
        holder.ask(1).then(|| {
            assert!(!holder.ask(20));
            holder
        })
    };
    let uploads: Vec<Holder> = (0..1000).map_while(begin_upload).collect();
    assert_eq!(uploads.len() as u64, 2 * SIZE - 30);
    assert_eq!(share.overdraft(), share.limit());
}

#[test]
fn spare_memory_leaves_half_of_the_room_for_what_requests_need() {
    let (_, [mut needy, mut greedy @ ..]) = share_with::<10>();
    let most =
        |holder: &mut Holder| (2..SIZE).rfind(|size| holder.charge.try_spare(size * SMALL_REQUEST));
    assert_eq!(Vec::from_iter(greedy.iter_mut().filter_map(most)), [7, 4, 2]);
    assert!(needy.ask(15) && !needy.charge.has_turn());
}

#[test]
fn random_holders_stay_within_the_share_and_return_it() {
    let (share, mut holders) = share_with::<8>();
    let mut random = fastrand::Rng::with_seed(1);
    let mut waits = 0;
    for _ in 0..5000 {
        let size = if random.bool() { 1 } else { random.u64(2..=SIZE) };
        let holder = &mut holders[random.usize(..8)];
        match random.u8(..6) {
            0 => *holder = Holder::new(&share),
            1 => holder.charge.end_turn(0),
            2 => _ = holder.charge.try_spare(size * SMALL_REQUEST),
            _ if holder.ask(size) => {}
            _ => {
                assert!(size > 1, "large holders leave room for small ones");
                waits += 1;
            }
        }
        assert!(share.used() <= share.limit());
        assert!(share.is_turn_taken() || !share.has_waiters());
        assert!(holders.iter().filter(|holder| holder.charge.has_turn()).count() <= 1);
    }
    drop(holders);
    assert!(waits > 100);
    assert_eq!((share.used(), share.is_turn_taken(), share.has_waiters()), (0, false, false));
}
