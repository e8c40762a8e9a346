//! Only a change of a watched key aborts a transaction.
//!
//! This file decides for which watches that is promised, and the search for a linearization
//! enforces it.

use crate::coverage::{Coverage, Rule};
use crate::workload::Workload;
use crate::workload::history::ExactWatches;
use crate::world::World;

/// The reasons for which a case is not judged.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Excuse {
    /// The store remembers only a few removed keys, so the watch of a missing key may abort.
    ForgottenRemovals,
}

/// Returns the watches for which the promise holds.
pub(crate) fn promised(world: &World) -> ExactWatches {
    match excuse(world) {
        Some(Excuse::ForgottenRemovals) => ExactWatches::OfExistingKeys,
        None => ExactWatches::All,
    }
}

/// Counts whether the promise holds for all watches, while clients send any.
pub(crate) fn count(world: &World, workload: &Workload, coverage: &mut Coverage) {
    if workload.has_load {
        coverage.count(Rule::ExactWatches, excuse(world));
    }
}

fn excuse(world: &World) -> Option<Excuse> {
    if world.thresholds.forgets_removals {
        return Some(Excuse::ForgottenRemovals);
    }
    None
}
