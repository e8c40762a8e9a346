//! The time of a store is never ahead of all right clocks, whatever a minority of clocks shows.

use crate::time::Time;
use crate::violation::{TIME_IS_NOT_AHEAD, Violation};
use crate::world::clock::{MAX_OFFSET, unix_time};
use crate::world::readers::AppliedStore;

/// Checks one store.
pub(crate) fn check(applied: &AppliedStore<'_>, now: Time) -> Result<(), Violation> {
    let ahead = applied.store.time().saturating_sub(unix_time(now));
    if ahead > MAX_OFFSET as u64 {
        let why = format!("the store of {} is {ahead} ms ahead", applied.id);
        return Err(Violation::new(TIME_IS_NOT_AHEAD, why));
    }
    Ok(())
}
