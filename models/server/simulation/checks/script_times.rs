//! TIME in a script is no earlier than all right clocks, and at most a second later.

use crate::coverage::{Coverage, Rule};
use crate::time::SECOND;
use crate::violation::{REPLIES_FIT_REQUESTS, Violation};
use crate::workload::history::locks::ShownTime;
use crate::world::clock::{MAX_OFFSET, unix_time};

/// Checks a time that a client has just received.
pub(crate) fn check(time: &ShownTime, coverage: &mut Coverage) -> Result<(), Violation> {
    coverage.count_judged(Rule::ScriptTimes, 1);

    let least = unix_time(time.sent) - MAX_OFFSET as u64;
    let most = unix_time(time.answered + SECOND) + MAX_OFFSET as u64;
    if !(least..=most).contains(&time.shown) {
        let why = format!("TIME in a script is not between {least} and {most}: {time:?}");
        return Err(Violation::new(REPLIES_FIT_REQUESTS, why));
    }
    Ok(())
}
