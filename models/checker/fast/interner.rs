//! Interning: append-only tables that assign a number to each distinct value.
//!
//! Reads take no lock, because values are never moved or changed. Additions take a lock, but a
//! search adds a few thousand values and reads a billion times.

use rustc_hash::FxHashMap;
use std::sync::{Mutex, OnceLock, PoisonError};

/// The size of the first chunk. Each further chunk is twice as large as the previous one.
const FIRST_CHUNK: usize = 1_024;

/// The number of chunks, enough for 2^32 values.
const CHUNKS: usize = 23;

/// An append-only table of values by number.
#[derive(Debug)]
pub(super) struct Store<T> {
    chunks: [OnceLock<Box<[OnceLock<T>]>>; CHUNKS],
    length: Mutex<u32>,
}

impl<T> Default for Store<T> {
    fn default() -> Store<T> {
        Store { chunks: [const { OnceLock::new() }; CHUNKS], length: Mutex::new(0) }
    }
}

/// Returns the chunk of a number, and the place in it.
fn locate(number: u32) -> (usize, usize) {
    let shifted = number as usize + FIRST_CHUNK;
    let chunk = (shifted.ilog2() - FIRST_CHUNK.ilog2()) as usize;
    (chunk, shifted - (FIRST_CHUNK << chunk))
}

impl<T> Store<T> {
    /// Adds a value and returns its number.
    pub(super) fn add(&self, value: T) -> u32 {
        let mut length = self.length.lock().unwrap_or_else(PoisonError::into_inner);
        let number = *length;
        let (chunk, place) = locate(number);
        let slots = self.chunks[chunk]
            .get_or_init(|| (0..FIRST_CHUNK << chunk).map(|_| OnceLock::new()).collect());

        // The lock is held, so no other thread fills this slot.
        assert!(slots[place].set(value).is_ok(), "each number is assigned once");
        *length = number.checked_add(1).expect("fewer than 2^32 distinct parts");
        number
    }

    /// Returns the values so far, in the order of their numbers.
    pub(super) fn iter(&self) -> impl ExactSizeIterator<Item = &T> {
        let length = *self.length.lock().unwrap_or_else(PoisonError::into_inner);
        (0..length).map(|number| self.get(number))
    }

    /// Returns the value with a number that [`Store::add`] returned.
    pub(super) fn get(&self, number: u32) -> &T {
        let (chunk, place) = locate(number);
        let slot = self.chunks[chunk].get().and_then(|slots| slots[place].get());
        slot.expect("the number was assigned")
    }
}

/// A store that holds each distinct value once. It recognizes values by 128-bit hashes, so that two
/// of a million values are confused with a probability below 10^-26.
#[derive(Debug)]
pub(super) struct Interner<T> {
    store: Store<T>,
    numbers: Mutex<FxHashMap<u128, u32>>,
}

impl<T> Default for Interner<T> {
    fn default() -> Interner<T> {
        Interner { store: Store::default(), numbers: Mutex::default() }
    }
}

impl<T> Interner<T> {
    /// Returns the number of the value with this hash. Calls `make` if the value is new.
    pub(super) fn number(&self, hash: u128, make: impl FnOnce() -> T) -> u32 {
        let mut numbers = self.numbers.lock().unwrap_or_else(PoisonError::into_inner);
        *numbers.entry(hash).or_insert_with(|| self.store.add(make()))
    }

    /// Returns the values so far, in the order of their numbers.
    pub(super) fn iter(&self) -> impl ExactSizeIterator<Item = &T> {
        self.store.iter()
    }

    /// Returns the value with a number.
    pub(super) fn get(&self, number: u32) -> &T {
        self.store.get(number)
    }
}

#[cfg(test)]
mod tests {
    use super::{FIRST_CHUNK, Interner, Store, locate};

    #[test]
    fn numbers_have_distinct_places() {
        let places: Vec<_> = (0..10_000).map(locate).collect();
        for (number, (chunk, place)) in places.iter().enumerate() {
            assert!(*place < FIRST_CHUNK << chunk, "{number}");
        }
        let distinct: std::collections::BTreeSet<_> = places.iter().collect();
        assert_eq!(distinct.len(), places.len());
    }

    #[test]
    fn store_returns_added_values() {
        let store = Store::default();
        let numbers: Vec<u32> = (0..5_000_u64).map(|value| store.add(value * 3)).collect();
        assert!(numbers.iter().zip(0..).all(|(number, value)| *store.get(*number) == value * 3));
    }

    #[test]
    fn interner_stores_each_value_once() {
        let interner = Interner::default();
        let first = interner.number(7, || "a");
        assert_eq!(interner.number(8, || "b"), first + 1);
        assert_eq!(interner.number(7, || unreachable!("the value is known")), first);
        assert_eq!(interner.number(9, || "c"), first + 2);
        assert_eq!(*interner.get(first + 1), "b");
    }
}
