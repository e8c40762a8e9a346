//! An order of all requests explains their results, and keeps the bounds of each deadline.

use crate::checks::deadlines::Deadlines;
use crate::coverage::{Coverage, Rule};
use crate::violation::Violation;
use crate::workload::history::Recorder;
use crate::world::World;

/// The reasons for which a case is not judged.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Excuse {
    /// The search has given up, which makes the whole series incomplete.
    LongSearch,
}

/// Checks the history of a run. Returns whether the search has come to an end.
pub(crate) fn check(
    world: &World,
    recorder: &Recorder,
    coverage: &mut Coverage,
) -> Result<bool, Violation> {
    let deadlines = Deadlines::new(world);
    let is_decided = recorder.check(&|life| deadlines.errors(life))?;

    if is_decided {
        deadlines.count(recorder, coverage);
    }
    coverage.count(Rule::Linearizability, (!is_decided).then_some(Excuse::LongSearch));
    Ok(is_decided)
}
