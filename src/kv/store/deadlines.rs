//! Key deadlines, and the logical time with which they are compared.
//!
//! Only commands advance the store's time. All servers therefore expire a key at the same log
//! index, even when they replay the log. A command from a server with a slow clock does not turn
//! the time back; only an operator does.

use super::Place;
use imbl::{OrdMap, OrdSet};
use std::mem;

/// The deadlines of the keys that have one. All times are in milliseconds since 1970.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct Deadlines {
    /// The latest timestamp that any command has carried.
    now: u64,
    of_keys: OrdMap<Place, u64>,
    /// The same deadlines, the earliest one first.
    in_order: OrdSet<(u64, Place)>,
    /// The number of those that have passed.
    passed: usize,
}

impl Deadlines {
    pub(super) fn now(&self) -> u64 {
        self.now
    }

    pub(super) fn len(&self) -> usize {
        self.of_keys.len()
    }

    /// Advances the time. An earlier time has no effect.
    pub(super) fn advance(&mut self, now: u64) {
        self.passed = self.passed_at(now);
        self.now = self.now.max(now);
    }

    /// Returns the number of deadlines that have passed at this time, or at the own one.
    pub(super) fn passed_at(&self, now: u64) -> usize {
        self.passed + self.due(now).count()
    }

    /// Returns the keys whose deadlines pass between the own time and this one.
    pub(super) fn due(&self, now: u64) -> impl Iterator<Item = &Place> {
        let may_have_any = now > self.now && self.first().is_some_and(|(first, _)| *first <= now);
        let later = || self.in_order.range((self.now + 1, Place { hash: 0, key: "".into() })..);
        let later = may_have_any.then(later).into_iter().flatten();
        later.take_while(move |(deadline, _)| *deadline <= now).map(|(_, place)| place)
    }

    /// Moves the time and all deadlines back by the same distance. No deadline has passed.
    pub(super) fn set_back(&mut self, distance: u64) {
        let before = mem::replace(self, Deadlines { now: self.now - distance, ..Self::default() });
        before.of_keys.iter().for_each(|(place, deadline)| self.set(place, deadline - distance));
    }

    /// Removes all deadlines.
    pub(super) fn clear(&mut self) {
        *self = Deadlines { now: self.now, ..Deadlines::default() };
    }

    /// Returns the deadline of a key, even if it has passed.
    pub(super) fn get(&self, place: &Place) -> Option<u64> {
        self.of_keys.get(place).copied()
    }

    /// Returns whether the deadline of a key has passed.
    pub(super) fn has_passed(&self, place: &Place) -> bool {
        self.get(place).is_some_and(|deadline| deadline <= self.now)
    }

    /// Returns the keys that have expired at this time, in the order of the store.
    pub(super) fn expired(&self, now: u64) -> impl Iterator<Item = &Place> {
        self.of_keys.iter().filter(move |(_, deadline)| **deadline <= now).map(|(place, _)| place)
    }

    /// Returns the earliest deadline and its key.
    pub(super) fn first(&self) -> Option<&(u64, Place)> {
        self.in_order.get_min()
    }

    /// Sets a deadline that has not passed.
    pub(super) fn set(&mut self, place: &Place, deadline: u64) {
        if let Some(before) = self.of_keys.insert(place.clone(), deadline) {
            self.passed -= usize::from(before <= self.now);
            self.in_order.remove(&(before, place.clone()));
        }
        self.in_order.insert((deadline, place.clone()));
    }

    /// Removes the deadline of a key. Returns whether it had one.
    pub(super) fn remove(&mut self, place: &Place) -> bool {
        // Most keys have none, and a lookup does not copy memory that is shared with a snapshot.
        let Some(deadline) = self.get(place) else { return false };
        self.passed -= usize::from(deadline <= self.now);
        self.of_keys.remove(place);
        self.in_order.remove(&(deadline, place.clone()));
        true
    }
}

#[cfg(test)]
mod tests;
