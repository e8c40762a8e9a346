//! Evaluates the invariants that are formulas, once for each value of the variables that they read.
//!
//! A search has millions of combinations of servers, but a formula about logs sees only hundreds of
//! different values. Each server part has a number for its values, so a verdict costs one lookup.

use super::ids::ValuesId;
use super::lossy_cache::{Key, RecentKeys};
use super::state::FastState;
use super::steps::Steps;
use quorate_cluster::{Cluster, Snapshots};
use quorate_specification::custom::{Defined, Properties, Reads};

/// The binary logarithm of the number of remembered verdicts.
const CACHE_BITS: u32 = 20;

/// Returns each set of variables that an invariant reads, once.
pub(super) fn distinct_reads(custom: &Properties) -> Vec<Reads> {
    let mut distinct = Vec::new();
    for formula in custom.formulas().map(Defined::formula) {
        if !formula.is_step() && !distinct.contains(&formula.reads()) {
            distinct.push(formula.reads());
        }
    }
    distinct
}

/// The recent values for which all invariants that read them have held.
#[derive(Debug)]
pub(super) struct Invariants {
    held: RecentKeys,
}

impl Invariants {
    pub(super) fn new() -> Invariants {
        Invariants { held: RecentKeys::new(CACHE_BITS) }
    }

    /// Returns whether all invariants hold in a state.
    pub(super) fn hold(&self, steps: &Steps, state: &FastState) -> bool {
        let parts = &steps.parts;
        parts.reads.iter().enumerate().all(|(index, reads)| {
            // The committed entries stand in for those of a snapshot.
            let reads_committed = reads.logs() && steps.bounds.snapshots != Snapshots::Never;
            let past = match (reads.history(), reads_committed) {
                (true, _) => parts.past(state.ghost).0,
                (false, true) => parts.committed(state.ghost).0,
                (false, false) => ValuesId::UNREAD.0,
            };
            let values = state.servers().iter().map(|server| parts.server(*server).values[index].0);
            let key = values.fold(Key::EMPTY.and(index as u32).and(past), Key::and);
            if self.held.contains(key) {
                return true;
            }

            let holds = steps.with_cluster(state, |cluster: &Cluster| {
                let formulas = steps.checks.custom.formulas();
                let mut readers = formulas.filter(|defined| defined.formula().reads() == *reads);
                readers.all(|defined| defined.check_state(cluster).is_ok())
            });
            if holds {
                self.held.insert(key);
            }
            holds
        })
    }
}
