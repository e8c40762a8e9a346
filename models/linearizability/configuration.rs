//! Configurations: the progress of a search, in a form that is compact enough to memoize.
//!
//! A configuration is a position in the events, the open operations that the search has placed, and
//! the state. Other operations need no mention. Those that completed earlier are placed, and those
//! that begin later are not. So a configuration takes one bit for each open operation, not for each
//! operation of the history.
//!
//! # Pruning
//! Take two configurations that differ only in the placed operations of unknown outcome, where one
//! has placed a superset of the other. Every order that continues the superset also continues the
//! subset, because an operation of unknown outcome need not be placed. So the search skips
//! supersets of visited configurations.

use rustc_hash::FxHashMap;
use smallvec::SmallVec;
use std::hash::Hash;
use std::rc::Rc;

/// A set of slots, as bits.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Slots(SmallVec<u64, 2>);

impl Slots {
    /// Returns an empty set with room for `width` slots.
    pub(super) fn empty(width: usize) -> Slots {
        Slots(std::iter::repeat_n(0, width.div_ceil(64)).collect())
    }

    pub(super) fn contains(&self, slot: usize) -> bool {
        self.0[slot / 64] >> (slot % 64) & 1 == 1
    }

    pub(super) fn insert(&mut self, slot: usize) {
        self.0[slot / 64] |= 1 << (slot % 64);
    }

    pub(super) fn remove(&mut self, slot: usize) {
        self.0[slot / 64] &= !(1 << (slot % 64));
    }

    fn is_subset(&self, other: &Slots) -> bool {
        self.0.iter().zip(&other.0).all(|(a, b)| a & !b == 0)
    }
}

/// A configuration without its position.
#[derive(Clone, Debug)]
pub(super) struct Configuration {
    /// The number of the state in [`States`].
    pub(super) state: usize,
    /// The placed operations among the open ones of known outcome.
    pub(super) known: Slots,
    /// The placed operations among the open ones of unknown outcome.
    pub(super) unknown: Slots,
    /// The latest placement, as an index into all placements of the search.
    pub(super) last: Option<usize>,
}

/// Assigns a number to each different state.
pub(super) struct States<S> {
    numbers: FxHashMap<Rc<S>, usize>,
    states: Vec<Rc<S>>,
}

impl<S: Eq + Hash> States<S> {
    pub(super) fn new() -> States<S> {
        States { numbers: FxHashMap::default(), states: Vec::new() }
    }

    /// Returns the number of a state.
    pub(super) fn number(&mut self, state: S) -> usize {
        if let Some(number) = self.numbers.get(&state) {
            return *number;
        }
        let (number, state) = (self.states.len(), Rc::new(state));
        self.states.push(Rc::clone(&state));
        self.numbers.insert(state, number);
        number
    }

    /// Returns the state with a number.
    pub(super) fn get(&self, number: usize) -> &S {
        &self.states[number]
    }
}

/// The position, the state, and the placed operations of known outcome.
type KnownPart = (usize, usize, Slots);

/// The visited configurations.
#[derive(Default)]
pub(super) struct Visited {
    /// The minimal sets of placed operations of unknown outcome.
    minimal: FxHashMap<KnownPart, SmallVec<Slots, 1>>,
}

impl Visited {
    /// Records a configuration. Returns whether the search must visit it.
    pub(super) fn insert(&mut self, position: usize, configuration: &Configuration) -> bool {
        let Configuration { state, known, unknown, last: _ } = configuration;
        let minimal = self.minimal.entry((position, *state, known.clone())).or_default();
        if minimal.iter().any(|visited| visited.is_subset(unknown)) {
            return false;
        }
        minimal.retain(|visited| !unknown.is_subset(visited));
        minimal.push(unknown.clone());
        true
    }
}

#[cfg(test)]
mod tests {
    use super::{Configuration, Slots, States, Visited};

    fn slots(members: &[usize]) -> Slots {
        let mut slots = Slots::empty(130);
        members.iter().for_each(|slot| slots.insert(*slot));
        slots
    }

    #[test]
    fn slots_behave_like_a_set() {
        let mut set = slots(&[0, 63, 64, 129]);
        set.remove(64);
        let members: Vec<usize> = (0..130).filter(|slot| set.contains(*slot)).collect();
        assert_eq!(members, [0, 63, 129]);
        assert!(slots(&[63]).is_subset(&set) && slots(&[]).is_subset(&set));
        assert!(!slots(&[64]).is_subset(&set) && !set.is_subset(&slots(&[63])));
        [0, 63, 129].into_iter().for_each(|slot| set.remove(slot));
        assert_eq!(set, slots(&[]));
    }

    #[test]
    fn equal_states_have_the_same_number() {
        let mut states = States::new();
        assert_eq!(["a", "b", "a"].map(|state| states.number(state)), [0, 1, 0]);
        assert_eq!(*states.get(1), "b");
    }

    #[test]
    fn supersets_of_visited_configurations_are_skipped() {
        let mut visited = Visited::default();
        let mut insert = |position, state, known: &[usize], unknown: &[usize]| {
            let (known, unknown) = (slots(known), slots(unknown));
            visited.insert(position, &Configuration { state, known, unknown, last: None })
        };
        assert!(insert(1, 0, &[3], &[1, 2]));
        assert!(!insert(1, 0, &[3], &[1, 2, 64]), "a superset");
        assert!(!insert(1, 0, &[3], &[1, 2]), "the same set");
        assert!(insert(1, 0, &[3], &[1]), "a subset");
        assert!(insert(1, 0, &[3], &[2]), "a different set");
        assert!(insert(1, 0, &[3, 4], &[1]) && insert(1, 0, &[], &[1]), "other known outcomes");
        assert!(insert(2, 0, &[3], &[1]) && insert(1, 1, &[3], &[1]), "another position or state");
        assert!(!insert(1, 0, &[3], &[1, 2]), "a superset of two minimal sets");
        assert!(!insert(1, 0, &[3], &[1]) && !insert(1, 0, &[3], &[2]), "both minimal sets");
    }
}
