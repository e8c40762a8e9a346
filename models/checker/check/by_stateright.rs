//! Starts stateright's own depth-first checker on a model, and predicts the growth of its memory.
//!
//! The checker gets no `timeout` and no `target_state_count`, because a search that they end looks
//! like a complete one. Limits and interrupts stop the model instead, as with our engines: it lists
//! no more actions, and records that the search is cut. The workers then run out of states.
//!
//! The model turns a panic in the core into a violation. Any other panic ends its worker, which
//! closes stateright's job queue and so ends the other workers.

use crate::model::protocol_model::ProtocolModel;
use stateright::{Checker, HasDiscoveries};

/// The bytes of a bucket in stateright's set of visited states: a fingerprint and a control byte.
const BUCKET_BYTES: u64 = 9;

/// The least number of shards in that set, which is a `DashSet`.
const LEAST_SHARDS: u64 = 4;

/// Starts a search that ends after the last state, or soon after the first violation.
pub(super) fn spawn<M: ProtocolModel>(model: M, threads: usize) -> impl Checker<M> {
    // By default, stateright continues until every property is violated.
    model.checker().threads(threads).finish_when(HasDiscoveries::AnyFailures).spawn_dfs()
}

/// Estimates the bytes that a set with this number of visited states is about to allocate.
///
/// stateright does not expose the capacity of the set. Each shard is a hashbrown table, which
/// doubles when it is 7/8 full. Fingerprints are uniform, so all shards double almost at once.
pub(super) fn impending_growth(states: u64) -> u64 {
    let buckets = (states * 8).div_ceil(7).next_power_of_two();
    let capacity = buckets / 8 * 7;

    // The margin covers the states between two polls, and the shards that fill first.
    let margin = capacity / 16;
    if states + margin < capacity {
        return 0;
    }

    // A shard keeps its old table until it has filled the new one.
    let bytes = buckets * BUCKET_BYTES;
    bytes + bytes / LEAST_SHARDS
}

#[cfg(test)]
mod tests {
    use super::impending_growth;

    #[test]
    fn growth_is_announced_only_before_the_set_doubles() {
        // 4 Mi buckets take 36 MiB.
        let capacity = (4 << 20) / 8 * 7;
        assert_eq!(impending_growth(capacity * 9 / 10), 0);
        assert_eq!(impending_growth(capacity * 19 / 20), 45 << 20);
        assert_eq!(impending_growth(capacity), 45 << 20);
        assert_eq!(impending_growth(capacity + 1), 0);
    }
}
