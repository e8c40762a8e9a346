//! Compares the states that the fast model reaches with those of the plain model.
//!
//! Equal numbers of states would not prove that a reduction is correct: one missing state and one
//! extra state cancel out. So both models are explored, every state is written as a whole cluster,
//! and the two sets are compared. The comparison uses none of the fast model's own machinery. It
//! renames whole clusters instead of parts, and the least hash over all renamings represents the
//! states that differ only in names.
//!
//! The sets hold 128-bit hashes, so that models with millions of states fit. Two of a million
//! states share a hash with a probability below 10^-24.

use super::model::FastModel;
use super::reductions::Reductions;
use crate::hashing::hash128;
use crate::{BudgetUse, PlainModel, PlainState, SearchStatus, Stopper};
use quorate_cluster::{Cluster, Permute};
use quorate_core::ServerId;
use quorate_search::Fingerprint;
use quorate_specification::Refinement;
use quorate_specification::assumptions::permutations;
use stateright::Model;
use std::collections::BTreeSet;
use std::collections::btree_map::{BTreeMap, Entry};

/// The result of a successful comparison.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Comparison {
    /// The reductions of the fast model.
    pub reductions: Reductions,
    /// The number of states of the plain model.
    pub plain: usize,
    /// The number of states of the fast model.
    pub fast: usize,
}

/// A state without names.
struct NamelessState {
    /// The least hash over all renamings of the servers.
    hash: u128,
    /// The number of different states among the renamed ones.
    orbit: usize,
}

/// A state of either model.
struct WholeState<'a> {
    cluster: &'a Cluster,
    refinement: Option<&'a Refinement>,
    budget_use: BudgetUse,
    is_violated: bool,
}

impl WholeState<'_> {
    fn nameless(&self) -> NamelessState {
        let ids: Vec<ServerId> =
            self.cluster.servers.iter().map(|server| server.state.id).collect();
        let hash_under = |order: Vec<ServerId>| {
            let names = |server: ServerId| order[server.get() as usize - 1];
            let refinement = self.refinement.map(|refinement| refinement.permute(&names));
            let cluster = self.cluster.permute(&names);
            hash128(&(cluster, refinement, self.budget_use, self.is_violated))
        };
        let hashes: BTreeSet<u128> = permutations(&ids).into_iter().map(hash_under).collect();
        let least = hashes.first().copied();
        NamelessState { hash: least.expect("one permutation at least"), orbit: hashes.len() }
    }
}

/// The states that a fast model reaches.
pub(super) struct ReachedStates {
    /// The hashes of the states, each with whether the plain model has reached it too.
    pub(super) states: BTreeMap<u128, bool>,
    /// The number of states that differ from these only in names, themselves included.
    pub(super) in_orbits: usize,
    /// The same number for the initial state. It is one unless only some servers vote at first.
    initial_orbit: usize,
}

impl FastModel {
    /// Explores every state.
    pub(super) fn reached_states(&self) -> Result<ReachedStates, String> {
        let mut reached = ReachedStates { states: BTreeMap::new(), in_orbits: 0, initial_orbit: 0 };
        let mut fingerprints: BTreeSet<Fingerprint> = BTreeSet::new();
        let mut pending = self.init_states();
        while let Some(state) = pending.pop() {
            if !fingerprints.insert(state.fingerprint()) {
                continue;
            }

            let cluster = self.steps.parts.cluster(&state);
            let whole = WholeState {
                cluster: &cluster,
                refinement: self.steps.parts.ghost(state.ghost).refinement.as_ref(),
                budget_use: state.budget_use.unpack(),
                is_violated: state.is_violated,
            };
            let NamelessState { hash, orbit } = whole.nameless();
            match reached.states.entry(hash) {
                Entry::Occupied(_) => {
                    return Err(format!("this state has two fingerprints:\n{cluster}"));
                }
                Entry::Vacant(entry) => entry.insert(false),
            };

            reached.in_orbits += orbit;
            if fingerprints.len() == 1 {
                reached.initial_orbit = orbit;
            }
            pending.extend(self.next_states(&state));
        }
        Ok(reached)
    }

    /// Marks the state that corresponds to a state of the plain model.
    fn mark(&self, reached: &mut ReachedStates, state: &PlainState) -> Result<(), String> {
        let PlainState { cluster, budget_use, refinement, violated } = state;
        let reduced = self.reduce(cluster, budget_use);
        let whole = WholeState {
            cluster: &reduced,
            refinement: refinement.as_ref(),
            budget_use: *budget_use,
            is_violated: violated.is_some(),
        };
        match reached.states.get_mut(&whole.nameless().hash) {
            Some(is_marked) => {
                *is_marked = true;
                Ok(())
            }
            None => Err(format!("{:?}: the fast model misses\n{reduced}", self.reductions)),
        }
    }

    /// Checks that the plain model has reached all states of this model.
    fn compare(&self, reached: &ReachedStates, plain: usize) -> Result<Comparison, String> {
        let fast = reached.states.len();
        let comparison = Comparison { reductions: self.reductions, plain, fast };
        let extra = reached.states.values().filter(|is_marked| !**is_marked).count();
        if extra > 0 {
            return Err(format!("{comparison:?}: the plain model misses {extra} states"));
        }

        // Without other reductions, the renamed fast states are exactly the states that the plain
        // model reaches from all renamed initial states.
        let expected = plain * reached.initial_orbit;
        if self.reductions == Reductions::NONE && reached.in_orbits != expected {
            return Err(format!("{comparison:?}: {} states in the orbits", reached.in_orbits));
        }
        Ok(comparison)
    }
}

/// Compares the states of fast models with those of the plain model within the same bounds.
///
/// # Errors
/// The first state that only one of two models reaches, or that has two fingerprints.
pub fn compare(models: &[FastModel]) -> Result<Vec<Comparison>, String> {
    let Some(first) = models.first() else { return Ok(Vec::new()) };
    let mut all: Vec<ReachedStates> =
        models.iter().map(FastModel::reached_states).collect::<Result<_, _>>()?;

    // The fast models must have each state of the plain model.
    let status = SearchStatus::new(Stopper::default());
    let plain = PlainModel::new(first.steps.bounds, None, status);
    let mut seen: BTreeSet<u128> = BTreeSet::new();
    let mut pending = plain.init_states();
    while let Some(state) = pending.pop() {
        if seen.insert(hash128(&state)) {
            let mut pairs = models.iter().zip(&mut all);
            pairs.try_for_each(|(model, reached)| model.mark(reached, &state))?;
            pending.extend(plain.next_states(&state));
        }
    }

    // They must have no other state.
    let pairs = models.iter().zip(&all);
    pairs.map(|(model, reached)| model.compare(reached, seen.len())).collect()
}
