//! Tests that the core treats all names of servers alike.
//!
//! A step passes if renaming the servers before it gives the same result as renaming them after it.
//! The test of one step also covers all of its renamed versions, so it remembers them.

use super::Stepped;
use core::hash::{BuildHasher, Hash};
use quorate_cluster::notation::Notation;
use quorate_cluster::{Command, Permute, Setup, State};
use quorate_core::{Input, Parameters, ServerId};
use rustc_hash::{FxBuildHasher, FxHashSet};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

/// The greatest number of servers for which the test tries every renaming. Five servers have 120.
const ALL_RENAMINGS: usize = 4;

/// The number of remembered cases at which the test forgets them all.
const REMEMBERED: usize = 1 << 20;

/// Returns all orders of some servers, the given one first.
pub fn permutations(ids: &[ServerId]) -> Vec<Vec<ServerId>> {
    if ids.len() <= 1 {
        return vec![ids.to_vec()];
    }
    let mut all = Vec::new();
    for place in 0..ids.len() {
        let mut others = ids.to_vec();
        let first = others.remove(place);
        for mut rest in permutations(&others) {
            rest.insert(0, first);
            all.push(rest);
        }
    }
    all
}

/// Returns whether these new names of the servers leave the first configuration as it is. Every server
/// stores that configuration, so no other renaming turns a reachable state into a reachable one.
pub fn keeps_first_configuration(setup: &Setup, names: &[ServerId]) -> bool {
    let first = setup.configuration();
    first.permute(&|id| names[id.get() as usize - 1]) == first
}

/// The test of one check, which its threads share.
#[derive(Debug)]
pub struct SymmetryTest {
    ids: Vec<ServerId>,
    /// The new name of each server, for each renaming but the identity.
    renamings: Vec<Vec<ServerId>>,
    /// The hashes of the cases that have passed.
    passed: Mutex<FxHashSet<u64>>,
    asymmetry: Arc<OnceLock<String>>,
}

impl SymmetryTest {
    /// Creates a test. For more than four servers, it tries only the rotations of their names, in
    /// both directions. These give each name to each server, and put each pair in both orders.
    pub fn new(setup: &Setup) -> SymmetryTest {
        let ids: Vec<ServerId> = setup.ids().collect();
        let mut renamings = permutations(&ids[..ids.len().min(ALL_RENAMINGS)]);
        if ids.len() > ALL_RENAMINGS {
            let rotated = |by: usize| [&ids[by..], &ids[..by]].concat();
            let mirrored = |by: usize| rotated(by).into_iter().rev().collect();
            renamings = (0..ids.len()).flat_map(|by| [rotated(by), mirrored(by)]).collect();
        }
        renamings.remove(0);
        SymmetryTest { ids, renamings, passed: Mutex::default(), asymmetry: Arc::default() }
    }

    /// Returns a test that shares only its failures with this one. A case that has passed elsewhere
    /// may have had other parameters, or fewer tests.
    pub fn fork(&self) -> Arc<SymmetryTest> {
        self.fork_with(self.renamings.clone())
    }

    /// Returns a [fork](Self::fork) for a search that takes only steps of reachable states, and merges
    /// only these. It omits the renamings that [change the first configuration](keeps_first_configuration).
    pub fn fork_for_reachable_states(&self, setup: &Setup) -> Arc<SymmetryTest> {
        let mut renamings = self.renamings.clone();
        if self.ids.len() <= ALL_RENAMINGS {
            renamings.retain(|order| keeps_first_configuration(setup, order));
        }
        self.fork_with(renamings)
    }

    fn fork_with(&self, renamings: Vec<Vec<ServerId>>) -> Arc<SymmetryTest> {
        let ids = self.ids.clone();
        let asymmetry = self.asymmetry.clone();
        Arc::new(SymmetryTest { ids, renamings, passed: Mutex::default(), asymmetry })
    }

    /// Returns the first failure of the test, in words.
    pub fn asymmetry(&self) -> Option<&str> {
        self.asymmetry.get().map(String::as_str)
    }

    /// Returns whether a case has passed, under any names.
    pub fn has_passed(&self, case: &impl Hash) -> bool {
        self.passed().contains(&FxBuildHasher.hash_one(case))
    }

    /// Returns whether a step of the core passes.
    pub fn step(&self, parameters: &Parameters, case: &(State, Input<Command>)) -> bool {
        let step = |(state, input)| Stepped::of(parameters, state, input);
        let what = || format!("{} takes another step on {}", case.0.id, in_words(&case.1));
        self.commutes(case, &step, &what)
    }

    /// Returns whether `compute` gives the renamed result for each renaming of a case. `what`
    /// describes a failure.
    pub fn commutes<T: Permute + Clone + Hash, R: Permute + PartialEq>(
        &self,
        case: &T,
        compute: &dyn Fn(T) -> R,
        what: &dyn Fn() -> String,
    ) -> bool {
        self.has_passed(case) || self.commutes_with(case, &compute(case.clone()), compute, what)
    }

    /// Does the same for a case whose own `result` is known.
    pub fn commutes_with<T: Permute + Hash, R: Permute + PartialEq>(
        &self,
        case: &T,
        result: &R,
        compute: &dyn Fn(T) -> R,
        what: &dyn Fn() -> String,
    ) -> bool {
        let mut hashes = vec![FxBuildHasher.hash_one(case)];
        for order in &self.renamings {
            let names = &|id: ServerId| *order.get(id.get() as usize - 1).unwrap_or(&id);
            let renamed = case.permute(names);
            hashes.push(FxBuildHasher.hash_one(&renamed));
            if compute(renamed) != result.permute(names) {
                let [old, new] = [&self.ids, order].map(|ids| list(ids));
                self.asymmetry.get_or_init(|| format!("{} if {old} are renamed to {new}", what()));
                return false;
            }
        }
        let mut passed = self.passed();
        if passed.len() >= REMEMBERED {
            passed.clear();
        }
        passed.extend(hashes);
        true
    }

    fn passed(&self) -> MutexGuard<'_, FxHashSet<u64>> {
        self.passed.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn list(ids: &[ServerId]) -> String {
    Vec::from_iter(ids.iter().map(ServerId::to_string)).join(", ")
}

fn in_words(input: &Input<Command>) -> String {
    match input {
        Input::Receive(envelope) => format!("`{}`", envelope.to_notation()),
        other => format!("`{other:?}`"),
    }
}

#[cfg(test)]
mod tests {
    use super::{Parameters, ServerId, Setup, SymmetryTest};
    use quorate_cluster::NetworkKind;

    fn n(number: u8) -> ServerId {
        ServerId::new(number.into()).expect("a server")
    }

    #[test]
    fn a_privileged_name_or_an_order_of_names_fails_from_every_case() {
        for servers in 2..=7 {
            let setup = Setup::new(servers, NetworkKind::InFlight, Parameters::default());
            let pairs = setup.ids().flat_map(|a| setup.ids().map(move |b| (a, b)));
            for case in pairs.filter(|(a, b)| a != b) {
                let test = SymmetryTest::new(&setup);
                let passes = |compute: &dyn Fn((ServerId, ServerId)) -> bool| {
                    test.commutes(&case, compute, &|| "it differs".to_owned())
                };
                assert!(!passes(&|(a, _)| a == n(servers)) && !passes(&|(a, b)| a < b));
                assert!(
                    test.asymmetry().is_some_and(|why| why.starts_with("it differs if n1, n2"))
                );
                assert_eq!(test.fork().asymmetry(), test.asymmetry());
                assert!(!test.has_passed(&case) && passes(&|(a, b)| a == b));
                assert!(test.has_passed(&case) && (servers > 4 || test.has_passed(&(n(2), n(1)))));
                assert!(!test.fork().has_passed(&case));
            }
        }
    }
}
