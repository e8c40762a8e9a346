//! The entries of a node: a copy-on-write vector in one allocation, with little spare capacity.
//!
//! An `Arc<Vec<T>>` would cost another cache miss at each level of the tree.

use std::ops::Deref;
use std::sync::Arc;
use std::{iter, mem};

/// The step in which the capacity changes, and the maximum number of spare slots.
const STEP: usize = 4;

/// A vector whose clones share their items until one changes.
#[derive(Clone, Default)]
pub(super) struct Slots<T> {
    /// The items, followed by default values.
    slots: Arc<[T]>,
    len: usize,
}

impl<T: Clone + Default> Slots<T> {
    /// Moves items into a new vector with at least this capacity. Cloning them would miss the cache
    /// at each reference count.
    pub(super) fn take(items: &mut [T], capacity: usize) -> Self {
        let slots = iter::repeat_with(T::default).take(capacity.next_multiple_of(STEP)).collect();
        let mut taken = Slots { slots, len: items.len() };
        taken.make_mut().swap_with_slice(items);
        taken
    }

    /// Returns the items. Copies them first if they are shared.
    pub(super) fn make_mut(&mut self) -> &mut [T] {
        &mut Arc::make_mut(&mut self.slots)[..self.len]
    }

    pub(super) fn insert(&mut self, index: usize, item: T) {
        self.resize(self.len + 1);
        let later = &mut self.make_mut()[index..];
        later.rotate_right(1);
        later[0] = item;
    }

    pub(super) fn remove(&mut self, index: usize) -> T {
        let later = &mut self.make_mut()[index..];
        let item = mem::take(&mut later[0]);
        later.rotate_left(1);
        self.resize(self.len - 1);
        item
    }

    pub(super) fn append(&mut self, mut other: Self) {
        let end = self.len;
        self.resize(end + other.len);
        self.make_mut()[end..].swap_with_slice(other.make_mut());
    }

    pub(super) fn split_off(&mut self, index: usize) -> Self {
        let count = self.len - index;
        let later = Slots::take(&mut self.make_mut()[index..], count);
        self.resize(index);
        later
    }

    /// Adds or removes default values at the end.
    fn resize(&mut self, len: usize) {
        if !(len..=len + STEP).contains(&self.slots.len()) {
            self.len = self.len.min(len);
            *self = Slots::take(self.make_mut(), len);
        }
        self.len = len;
    }
}

impl<T> Deref for Slots<T> {
    type Target = [T];

    fn deref(&self) -> &[T] {
        &self.slots[..self.len]
    }
}
