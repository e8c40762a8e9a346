//! The time of a store is never ahead of all right clocks, whatever a minority of clocks shows.

use crate::checks::deadlines::old_lead;
use crate::time::{MILLISECOND, Time};
use crate::violation::{TIME_IS_NOT_AHEAD, Violation};
use crate::world::clock::{MAX_OFFSET, unix_time};
use crate::world::readers::AppliedStore;

/// Checks one store. The cluster has had bounds of the time since `exact_since`.
pub(crate) fn check(
    applied: &AppliedStore<'_>,
    exact_since: Option<Time>,
    now: Time,
) -> Result<(), Violation> {
    let ahead = applied.store.time().saturating_sub(unix_time(now));
    let allowed = (old_lead(exact_since, now) / MILLISECOND).max(MAX_OFFSET as u64);
    if ahead > allowed {
        let why = format!("the store of {} is {ahead} ms ahead", applied.id);
        return Err(Violation::new(TIME_IS_NOT_AHEAD, why));
    }
    Ok(())
}
