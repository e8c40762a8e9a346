//! The simulated time.

use std::ops::Range;

/// The simulated time since the start, in nanoseconds.
pub(crate) type Time = u64;

pub(crate) const MILLISECOND: Time = 1_000_000;
pub(crate) const SECOND: Time = 1_000_000_000;

/// The shortest and the longest time that something takes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Span {
    pub(crate) least: Time,
    pub(crate) most: Time,
}

impl Span {
    pub(crate) fn exactly(time: Time) -> Span {
        Span { least: time, most: time }
    }

    /// Draws a time from a uniform distribution.
    pub(crate) fn draw(self, random: &mut fastrand::Rng) -> Time {
        random.u64(self.least..=self.most)
    }
}

/// Returns whether two periods overlap or touch.
pub(crate) fn overlap(one: &Range<Time>, other: &Range<Time>) -> bool {
    one.start <= other.end && other.start <= one.end
}
