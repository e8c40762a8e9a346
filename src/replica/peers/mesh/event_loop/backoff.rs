//! Exponential backoff with jitter, for reconnecting.
//!
//! The delay doubles from a minimum to a maximum. Each delay is randomly shortened by up to a half.
//! Servers that have lost the same peer therefore do not dial it at the same moment.

use std::time::Duration;

/// The delays before consecutive attempts.
pub(crate) struct Backoff {
    min: Duration,
    max: Duration,
    next: Duration,
    random: fastrand::Rng,
}

impl Backoff {
    /// Creates delays from `min` to `max`. Each server needs its own seed.
    pub(crate) fn new(min: Duration, max: Duration, seed: u64) -> Backoff {
        Backoff { min, max: max.max(min), next: min, random: fastrand::Rng::with_seed(seed) }
    }

    /// Returns the delay before the next attempt.
    pub(crate) fn next(&mut self) -> Duration {
        let delay = self.next;
        self.next = (delay * 2).min(self.max);
        delay - delay / 2 * self.random.u32(..1000) / 1000
    }

    /// Starts again with the minimum.
    pub(crate) fn reset(&mut self) {
        self.next = self.min;
    }
}

#[test]
fn delays_double_to_the_maximum_and_differ() {
    let milliseconds = Duration::from_millis;
    let backoff = |seed| Backoff::new(milliseconds(10), milliseconds(500), seed);
    for seed in 0..1000 {
        let mut backoff = backoff(seed);
        for whole in [10, 20, 40, 80, 160, 320, 500, 500, 500] {
            let next = backoff.next();
            assert!(next <= milliseconds(whole) && next >= milliseconds(whole) / 2, "{next:?}");
        }
        backoff.reset();
        assert!(backoff.next() <= milliseconds(10));
    }
    assert!((2..100).any(|seed| backoff(seed).next() != backoff(0).next()));
}
