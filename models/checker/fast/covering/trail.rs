//! The trail of a search: for each explored state, its core and the state from which it came.
//!
//! Each thread keeps the trail of the states that it has explored. The id of a state, divided by
//! the number of threads, gives its index there, and the remainder is the thread.

use super::cores::EXPLORED;
use crate::fast::ids::StateId;
use quorate_search::Fingerprint;
use std::collections::BTreeSet;

/// The origin of the initial state.
pub(super) const START: StateId = StateId(EXPLORED.0 - 1);

/// A short name for a core. If two share it, a counterexample is searched in both.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct CoreTag(u32);

/// Returns the tag of a core.
pub(super) fn tag(core: Fingerprint) -> CoreTag {
    let [.., first, second, third, fourth] = core.bytes();
    CoreTag(u32::from_le_bytes([first, second, third, fourth]))
}

/// The trail of one thread.
#[derive(Debug)]
pub(super) struct Trail {
    thread: usize,
    threads: usize,
    /// The origin of each state.
    origins: Vec<StateId>,
    /// For each visit, the index of its first state and the tag of its core.
    visits: Vec<(u32, CoreTag)>,
}

impl Trail {
    pub(super) const fn new(thread: usize, threads: usize) -> Trail {
        Trail { thread, threads, origins: Vec::new(), visits: Vec::new() }
    }

    /// Records the states of a visit, and replaces their origins by their own ids. Fails if no
    /// ids are left.
    pub(super) fn record(&mut self, core: Fingerprint, origins: &mut [StateId]) -> Option<()> {
        self.visits.push((u32::try_from(self.origins.len()).ok()?, tag(core)));
        for origin in origins {
            let number = u32::try_from(self.origins.len() * self.threads + self.thread).ok();
            let id = StateId(number.filter(|number| *number < START.0)?);
            self.origins.push(std::mem::replace(origin, id));
        }
        Some(())
    }
}

/// Returns the tags of the cores on the way to a state, including its own.
pub(super) fn cores_before(trails: &[Trail], mut state: StateId) -> BTreeSet<CoreTag> {
    let mut tags = BTreeSet::new();
    while state != START {
        let trail = &trails[state.0 as usize % trails.len()];
        let index = state.0 as usize / trails.len();
        let visits = trail.visits.partition_point(|(first, _)| *first as usize <= index);
        tags.insert(trail.visits[visits - 1].1);
        state = trail.origins[index];
    }
    tags
}
