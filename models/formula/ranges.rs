//! Identifies the quantifiers that an evaluation can resume, instead of beginning them again.
//!
//! Log Matching is also written as `\A m \in 1..n : log[i][m] = log[j][m]`, for each index `n`.
//! The body does not read `n`, so it has the same value at `m` in all these ranges. Beginning at 1
//! each time would make one evaluation quadratic in the length of the logs.
//!
//! The promise: if two quantifiers have equal [`LongRange`]s, their bodies have the same result at
//! each offset that both have. So the evaluator skips the first elements that have left the earlier
//! one undecided. Each of them is evaluated once, whichever quantifier comes first, so the count of
//! operations still does not depend on the order of the servers.

use crate::code::Binding;
use crate::datum::Datum;
use crate::types::Type;

/// The fewest elements of a long range. Shorter ones cost less to evaluate than to remember.
const LONG: usize = 16;

/// All that decides the results of a quantifier's body over many consecutive integers.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct LongRange {
    /// Identifies the quantifier by its address, which is unique while its code is borrowed.
    binding: *const Binding,
    first: i64,
    /// The values of the outer variables that the body reads.
    outer: Vec<i64>,
}

impl LongRange {
    /// Returns the long range of a quantifier over `set`, if it has one. `slots` are the values of
    /// the variables around it.
    pub(crate) fn of(binding: &Binding, set: &Datum<'_>, slots: &[Datum<'_>]) -> Option<LongRange> {
        if set.len() < LONG || binding.of != Type::Int {
            return None;
        }

        // The elements of a set are sorted and distinct.
        let first = set.part(0).scalar();
        let last = set.part(set.len() - 1).scalar();
        if last.abs_diff(first) >= set.len() as u64 {
            return None;
        }

        let mut outer = Vec::new();
        for &slot in &binding.outer_slots {
            // A larger value, such as a log, can take as long to compare as the range to evaluate.
            let Datum::Scalar(value) = slots[slot] else { return None };
            outer.push(value);
        }
        Some(LongRange { binding, first, outer })
    }
}
