//! A share of the memory for requests, and its gate.
//!
//! Large requests may fill three quarters of the share, so that locks keep working. A request that
//! does not fit can take the *turn*, which one holder at a time may have. Its memory then lies outside
//! the share. So the largest request can run, and half-read ones cannot wait for each other forever.

use crate::sync::counters::{AtomicBool, AtomicU64, Ordering};
use std::sync::Arc;

/// The memory up to which a holder may use the last quarter of a share, in bytes.
pub const SMALL_REQUEST: u64 = 8 * 1024;

/// A number of bytes that threads share. The default has no limit, and counts nothing.
#[derive(Debug)]
pub struct Share {
    limit: AtomicU64,
    used: AtomicU64,
    is_turn_taken: AtomicBool,
}

impl Default for Share {
    fn default() -> Share {
        Share { limit: u64::MAX.into(), used: 0.into(), is_turn_taken: false.into() }
    }
}

impl Share {
    /// Returns the size of the share in bytes.
    pub fn limit(&self) -> u64 {
        self.limit.load(Ordering::Relaxed)
    }

    /// Changes that size. `u64::MAX` is no limit.
    pub fn set_limit(&self, bytes: u64) {
        self.limit.store(bytes, Ordering::Relaxed);
    }

    /// Returns whether there is a limit.
    pub fn is_limited(&self) -> bool {
        self.limit() < u64::MAX
    }

    /// Returns the bytes of all holders but the one with the turn.
    pub fn used(&self) -> u64 {
        self.used.load(Ordering::Relaxed)
    }

    /// Returns whether a holder has the turn.
    pub fn is_turn_taken(&self) -> bool {
        self.is_turn_taken.load(Ordering::Relaxed)
    }

    /// Returns whether a holder could now grow from one size to another.
    pub fn has_room(&self, from: u64, to: u64) -> bool {
        self.fits(self.used(), from, to)
    }

    fn fits(&self, used: u64, from: u64, to: u64) -> bool {
        let limit = if to <= SMALL_REQUEST { self.limit() } else { self.limit() / 4 * 3 };
        used.saturating_sub(from).saturating_add(to) <= limit
    }
}

/// The bytes of one holder in a [`Share`]. Dropping it returns them, and the turn.
#[derive(Debug)]
pub struct Charge {
    share: Arc<Share>,
    bytes: u64,
    has_turn: bool,
}

impl Charge {
    /// Creates a holder of nothing.
    pub fn new(share: &Arc<Share>) -> Charge {
        Charge { share: Arc::clone(share), bytes: 0, has_turn: false }
    }

    /// Returns the bytes that count in the share.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Returns whether this holder has the turn.
    pub fn has_turn(&self) -> bool {
        self.has_turn
    }

    /// Asks the gate whether the holder may have this size, and counts it if so.
    pub fn try_set(&mut self, bytes: u64) -> bool {
        if self.has_turn || !self.share.is_limited() {
            return true;
        }
        let Charge { share, bytes: own, .. } = self;
        let grow = |used: u64| share.fits(used, *own, bytes).then(|| used - *own + bytes);
        let fits = share.used.fetch_update(Ordering::Relaxed, Ordering::Relaxed, grow).is_ok();
        if fits {
            *own = bytes;
        }
        fits
    }

    /// Counts the size that the holder has after a step, even if the share has no room for it.
    pub fn set(&mut self, bytes: u64) {
        let bytes = if self.has_turn || !self.share.is_limited() { 0 } else { bytes };
        if bytes != self.bytes {
            // The addition wraps, so it can subtract too.
            self.share.used.fetch_add(bytes.wrapping_sub(self.bytes), Ordering::Relaxed);
            self.bytes = bytes;
        }
    }

    /// Takes the turn if it is free. Returns whether this holder has it.
    pub fn take_turn(&mut self) -> bool {
        if !self.has_turn && !self.share.is_turn_taken.swap(true, Ordering::Relaxed) {
            self.set(0);
            self.has_turn = true;
        }
        self.has_turn
    }

    /// Gives the turn back. The holder keeps this many bytes.
    pub fn end_turn(&mut self, bytes: u64) {
        let had_turn = std::mem::take(&mut self.has_turn);
        self.set(bytes);
        if had_turn {
            self.share.is_turn_taken.store(false, Ordering::Relaxed);
        }
    }
}

impl Drop for Charge {
    fn drop(&mut self) {
        self.end_turn(0);
    }
}

#[test]
fn random_holders_stay_within_the_share_and_return_it() {
    let (share, mut random) = (Arc::new(Share::default()), fastrand::Rng::with_seed(1));
    share.set_limit(40 * SMALL_REQUEST);
    let mut holders = Vec::from_iter((0..8).map(|_| Charge::new(&share)));
    let mut refused = 0;
    for _ in 0..5000 {
        let most = [1, 20][random.usize(..2)] * SMALL_REQUEST;
        let bytes = random.u64(..=most);
        let holder = &mut holders[random.usize(..8)];
        if random.u8(..4) == 0 {
            *holder = Charge::new(&share);
        } else if !holder.try_set(bytes) {
            assert!(bytes > SMALL_REQUEST, "large holders leave room for small ones");
            refused += usize::from(!holder.take_turn());
        }
        assert!(share.used() <= share.limit());
        assert_eq!(share.used(), holders.iter().map(Charge::bytes).sum::<u64>());
        let turns = holders.iter().filter(|holder| holder.has_turn()).count();
        assert_eq!(turns, usize::from(share.is_turn_taken()));
    }
    drop(holders);
    assert_eq!((share.used(), share.is_turn_taken(), refused > 100), (0, false, true));
}
