//! Bounds the replies to a batch by the memory that its owner has reserved: its *allowance*.
//!
//! The leader takes the size of each reply from the allowance: that of a read when it has the reply,
//! and an upper bound for a write before it appends it. The first request without room is *cut*,
//! and so are all later ones. A cut request has no effect, and its result names the memory that it
//! needs. The owner writes the other replies to its client, reserves more, and resumes the batch.

use crate::encoding::MAX_REPLY;
use crate::forwarding::error::{RouteError, RouteResult};
use std::sync::atomic::{AtomicU64, Ordering};

/// The allowance that is enough for a batch, unless its first reply needs more. In bytes.
pub const USUAL_ALLOWANCE: u64 = 4 * 1024 * 1024;

/// What is left of an allowance after a request was cut. Not even an empty reply fits.
const CUT: u64 = u64::MAX;

/// The rest of an allowance, if the batch has one. Only the driver changes it.
pub(crate) struct Allowance(Option<AtomicU64>);

impl Allowance {
    pub(crate) fn new(bytes: Option<u64>) -> Allowance {
        Allowance(bytes.map(AtomicU64::new))
    }

    /// Takes the memory of a reply, or returns the error of a cut request.
    pub(crate) fn take(&self, bytes: u64) -> Result<(), RouteError> {
        let Allowance(Some(left)) = self else { return Ok(()) };
        let bytes = bytes.min(MAX_REPLY as u64);
        let before = left.load(Ordering::Relaxed);
        if before == CUT || before < bytes {
            left.store(CUT, Ordering::Relaxed);
            return Err(RouteError::Cut { needs: bytes });
        }
        left.store(before - bytes, Ordering::Relaxed);
        Ok(())
    }
}

/// Returns the memory that a request needs, if it was cut.
fn needed_by<R>(result: &RouteResult<R>) -> Option<u64> {
    match result {
        Err(RouteError::Cut { needs }) => Some(*needs),
        _ => None,
    }
}

/// Returns the allowance for the rest of a batch, whose first result is a cut.
pub(crate) fn for_rest<R>(results: &[RouteResult<R>]) -> u64 {
    // Values can grow until the next attempt.
    let mut needs = results.iter().filter_map(needed_by).map(|bytes| bytes + bytes / 8);
    let first = needs.next().unwrap_or(0);
    (first + needs.sum::<u64>()).min(USUAL_ALLOWANCE).max(first).min(MAX_REPLY as u64)
}

#[test]
fn the_first_reply_without_room_cuts_the_rest_and_then_fits() {
    for size in [101, 1 << 20, MAX_REPLY as u64, 1 << 40] {
        let allowance = Allowance::new(Some(100));
        let results = [60, 40, size, 0, size].map(|bytes| allowance.take(bytes));
        assert_eq!(
            results.each_ref().map(|result| needed_by(result).is_some()),
            [false, false, true, true, true]
        );
        assert_eq!(Allowance::new(Some(for_rest(&results[2..]))).take(size), Ok(()));
        assert_eq!(Allowance::new(None).take(size), Ok(()));
    }
}
