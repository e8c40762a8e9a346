//! Key deadlines, and the logical time with which they are compared.
//!
//! Only commands advance the store's time. All servers therefore expire a key at the same log
//! index, even when they replay the log. A command from a server with a slow clock does not turn
//! the time back; only an operator does.

use super::tree::Tree;
use super::{Place, Stored};
use std::mem;
use std::num::NonZeroU64;

/// An index of the keys that have a deadline. All times are in milliseconds since 1970.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct Deadlines {
    /// The latest timestamp that any command has carried.
    now: u64,
    /// The deadlines with their keys, the earliest one first.
    in_order: Tree<(u64, Place), ()>,
    /// The number of those that have passed.
    passed: usize,
}

impl Deadlines {
    pub(super) fn now(&self) -> u64 {
        self.now
    }

    pub(super) fn len(&self) -> usize {
        self.in_order.len()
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
        let later = || self.in_order.iter_from((self.now + 1, Place::default()));
        let later = may_have_any.then(later).into_iter().flatten().map(|(entry, ())| entry);
        later.take_while(move |(deadline, _)| *deadline <= now).map(|(_, place)| place)
    }

    /// Moves the time and all deadlines back by the same distance. No deadline has passed.
    pub(super) fn set_back(&mut self, distance: u64, values: &mut Tree<Place, Stored>) {
        let before = mem::replace(self, Deadlines { now: self.now - distance, ..Self::default() });
        for ((deadline, place), ()) in before.in_order.iter() {
            if let Some((place, stored)) = values.get_mut(place) {
                stored.deadline = None;
                self.set(place, stored, Some(deadline - distance));
            }
        }
    }

    /// Removes all deadlines.
    pub(super) fn clear(&mut self) {
        *self = Deadlines { now: self.now, ..Deadlines::default() };
    }

    pub(super) fn has_passed(&self, deadline: Option<u64>) -> bool {
        deadline.is_some_and(|deadline| deadline <= self.now)
    }

    /// Returns the earliest deadline and its key.
    pub(super) fn first(&self) -> Option<&(u64, Place)> {
        self.in_order.first_key()
    }

    /// Sets or removes the deadline of a key. Ignores one that has passed: the caller then removes
    /// the key.
    pub(super) fn set(&mut self, place: &Place, stored: &mut Stored, deadline: Option<u64>) {
        if stored.deadline() == deadline || self.has_passed(deadline) {
            return;
        }
        if let Some(before) = stored.deadline() {
            self.passed -= usize::from(before <= self.now);
            self.in_order.remove(&(before, place.clone()));
        }
        if let Some(deadline) = deadline {
            self.in_order.insert((deadline, place.clone()), ());
        }
        stored.deadline = deadline.and_then(NonZeroU64::new);
    }
}

#[cfg(test)]
mod tests;
