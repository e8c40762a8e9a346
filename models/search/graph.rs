//! A graph as a model, for tests.

use crate::{Fingerprint, Resumable, Searchable};
use stateright::{Model, Property};
use std::sync::Arc;

/// A directed graph of numbered nodes. The search begins at node 0.
#[derive(Clone, Default)]
pub(crate) struct Graph {
    /// The successors of each node. `None` is an action without a next state.
    pub(crate) edges: Vec<Vec<Option<u64>>>,
    /// The nodes that violate each of the two properties.
    pub(crate) bad: [Vec<u64>; 2],
    /// The nodes outside the boundary.
    pub(crate) outside: Vec<u64>,
    /// The node where a visit panics.
    pub(crate) panics_at: Option<u64>,
    /// A callback for each visit.
    pub(crate) on_visit: Option<Arc<dyn Fn(u64) + Send + Sync>>,
}

/// The names of the two properties.
pub(crate) const NAMES: [&str; 2] = ["first", "second"];

impl Model for Graph {
    type State = u64;
    type Action = usize;

    fn init_states(&self) -> Vec<u64> {
        vec![0]
    }

    fn actions(&self, state: &u64, actions: &mut Vec<usize>) {
        assert!(self.panics_at != Some(*state), "panic of the test model");
        self.on_visit.iter().for_each(|on_visit| on_visit(*state));
        actions.extend(0..self.edges[*state as usize].len());
    }

    fn next_state(&self, last: &u64, action: usize) -> Option<u64> {
        self.edges[*last as usize][action]
    }

    fn properties(&self) -> Vec<Property<Graph>> {
        vec![
            Property::always(NAMES[0], |graph: &Graph, state| !graph.bad[0].contains(state)),
            Property::always(NAMES[1], |graph: &Graph, state| !graph.bad[1].contains(state)),
        ]
    }

    fn within_boundary(&self, state: &u64) -> bool {
        !self.outside.contains(state)
    }
}

impl Searchable for Graph {
    fn fingerprint(state: &u64) -> Fingerprint {
        let mixed = (state + 1).wrapping_mul(0x9E37_79B9_7F4A_7C15);
        Fingerprint::new(mixed as u16, mixed)
    }
}

impl Resumable for Graph {
    /// Returns the next node. Other processes could list the actions in another order.
    fn action_name(&self, state: &u64, action: &usize, _: usize) -> u32 {
        self.edges[*state as usize][*action].map_or(u32::MAX, |next| next as u32)
    }

    fn follow(&self, state: &u64, name: u32) -> Option<(usize, u64)> {
        let next = u64::from(name);
        Some((self.edges[*state as usize].iter().position(|edge| *edge == Some(next))?, next))
    }

    fn repeat_steps(&self, _: bool) {}

    fn notes(&self) -> Vec<u8> {
        self.edges.len().to_le_bytes().into()
    }

    fn restore_notes(&self, notes: &[u8]) -> bool {
        notes == self.edges.len().to_le_bytes()
    }
}
