//! An ordered map whose clones share structure: a copy-on-write B+ tree.
//!
//! A large store spends its time on cache misses, and its memory on nodes. So each node is one
//! allocation with few empty slots, and is searched linearly. The nodes of `imbl::OrdMap` have a fixed
//! size, of which a third to a half is empty.
//!
//! A hash table would pause to grow. It would also rely on the hash of the store, which has no
//! secret. The depth of this tree is logarithmic for all keys.

use slots::Slots;
use std::cmp::Ordering;
use std::fmt::{self, Debug};
use std::{iter, mem};

/// The maximum number of entries in a node. Lookups prefer large nodes. Insertions, and the first
/// changes after a clone, copy nodes and prefer small ones.
const MAX: usize = 32;
/// The minimum number of entries in a node other than the root.
const MIN: usize = MAX / 4;

/// A map in the order of its keys. The default key must be the least one.
#[derive(Clone, Default)]
pub(super) struct Tree<K, V> {
    root: Node<K, V>,
    len: usize,
}

#[derive(Clone)]
enum Node<K, V> {
    Leaf(Slots<(K, V)>),
    /// The children, each with a lower bound of its keys. The first bound is that of the branch.
    Branch(Slots<(K, Node<K, V>)>),
}

impl<K: Ord + Clone + Default, V: Clone + Default> Tree<K, V> {
    pub(super) fn len(&self) -> usize {
        self.len
    }

    pub(super) fn get(&self, key: &K) -> Option<&V> {
        let (entries, _) = self.leaf(key);
        search(entries, key).ok().map(|index| &entries[index].1)
    }

    /// Returns the key that the map holds, and its value.
    pub(super) fn get_mut(&mut self, key: &K) -> Option<(&K, &mut V)> {
        let mut node = &mut self.root;
        loop {
            match node {
                Node::Branch(children) => node = child_mut(children, key).1,
                Node::Leaf(entries) => {
                    let index = search(entries, key).ok()?;
                    let (key, value) = &mut entries.make_mut()[index];
                    return Some((key, value));
                }
            }
        }
    }

    /// Adds a key. Does nothing if it exists.
    pub(super) fn insert(&mut self, key: K, value: V) {
        self.len += usize::from(self.root.insert(key, value));
        if let Some(right) = self.root.split() {
            let left = (K::default(), mem::take(&mut self.root));
            self.root = Node::Branch(Slots::take(&mut [left, right], 2));
        }
    }

    pub(super) fn remove(&mut self, key: &K) -> Option<V> {
        let value = self.root.remove(key)?;
        self.len -= 1;
        if let Node::Branch(children) = &self.root
            && let [(_, only)] = &children[..]
        {
            self.root = only.clone();
        }
        Some(value)
    }

    pub(super) fn first_key(&self) -> Option<&K> {
        self.leaf(&K::default()).0.first().map(|(key, _)| key)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &(K, V)> {
        self.iter_from(K::default())
    }

    /// Returns the entries whose keys are not less than this one.
    pub(super) fn iter_from(&self, first: K) -> impl Iterator<Item = &(K, V)> {
        let (entries, next) = self.leaf(&first);
        let (Ok(index) | Err(index)) = search(entries, &first);
        iter::successors(Some((&entries[index..], next)), |(_, next)| Some(self.leaf((*next)?)))
            .flat_map(|(entries, _)| entries)
    }

    /// Changes the values in the order of their keys, until the first error.
    pub(super) fn try_for_each_mut<E>(
        &mut self,
        mut change: impl FnMut(&mut V) -> Result<(), E>,
    ) -> Result<(), E> {
        let mut stack = vec![&mut self.root];
        while let Some(node) = stack.pop() {
            match node {
                Node::Leaf(entries) => {
                    entries.make_mut().iter_mut().try_for_each(|(_, value)| change(value))?
                }
                Node::Branch(children) => {
                    stack.extend(children.make_mut().iter_mut().rev().map(|(_, child)| child))
                }
            }
        }
        Ok(())
    }

    /// Returns the leaf to which a key belongs, and the lower bound of the next leaf.
    fn leaf(&self, key: &K) -> (&[(K, V)], Option<&K>) {
        let (mut node, mut next) = (&self.root, None);
        loop {
            match node {
                Node::Leaf(entries) => return (entries, next),
                Node::Branch(children) => {
                    let index = child_index(children, key);
                    next = children.get(index + 1).map(|(bound, _)| bound).or(next);
                    node = &children[index].1;
                }
            }
        }
    }
}

impl<K: Ord + Clone + Default, V: Clone + Default> Node<K, V> {
    fn len(&self) -> usize {
        match self {
            Node::Leaf(entries) => entries.len(),
            Node::Branch(children) => children.len(),
        }
    }

    /// Returns whether the key is new. The caller splits this node if it becomes too large.
    fn insert(&mut self, key: K, value: V) -> bool {
        match self {
            Node::Leaf(entries) => {
                let Err(index) = search(entries, &key) else { return false };
                entries.insert(index, (key, value));
                true
            }
            Node::Branch(children) => {
                let (index, child) = child_mut(children, &key);
                let is_new = child.insert(key, value);
                if let Some(right) = child.split() {
                    children.insert(index + 1, right);
                }
                is_new
            }
        }
    }

    /// Removes a key. The caller merges this node with a sibling if it becomes too small.
    fn remove(&mut self, key: &K) -> Option<V> {
        match self {
            Node::Leaf(entries) => {
                let index = search(entries, key).ok()?;
                Some(entries.remove(index).1)
            }
            Node::Branch(children) => {
                let (index, child) = child_mut(children, key);
                let value = child.remove(key)?;
                if child.len() < MIN {
                    Node::merge(children, index.saturating_sub(1));
                }
                Some(value)
            }
        }
    }

    /// If the node is too large, splits off its upper half, and returns that with its lower bound.
    fn split(&mut self) -> Option<(K, Self)> {
        let half = self.len() / 2;
        (self.len() > MAX).then(|| match self {
            Node::Leaf(entries) => {
                let right = entries.split_off(half);
                (right[0].0.clone(), Node::Leaf(right))
            }
            Node::Branch(children) => {
                let right = children.split_off(half);
                (right[0].0.clone(), Node::Branch(right))
            }
        })
    }

    /// Merges a child with the next one, and splits the result if it is too large.
    fn merge(children: &mut Slots<(K, Self)>, index: usize) {
        let (_, right) = children.remove(index + 1);
        let (_, left) = &mut children.make_mut()[index];
        match (&mut *left, right) {
            (Node::Leaf(left), Node::Leaf(right)) => left.append(right),
            (Node::Branch(left), Node::Branch(right)) => left.append(right),
            _ => unreachable!("all leaves have the same depth"),
        }
        if let Some(right) = left.split() {
            children.insert(index + 1, right);
        }
    }
}

/// Returns the index of a key, or else the index at which it belongs. The CPU overlaps the cache
/// misses of a linear search, while each step of a binary search waits for the previous one.
fn search<K: Ord, T>(entries: &[(K, T)], key: &K) -> Result<usize, usize> {
    const STRIDE: usize = 4;
    let mut index = 0;
    while index + STRIDE <= entries.len() && entries[index + STRIDE - 1].0 < *key {
        index += STRIDE;
    }
    while index < entries.len() {
        match entries[index].0.cmp(key) {
            Ordering::Less => index += 1,
            Ordering::Equal => return Ok(index),
            Ordering::Greater => break,
        }
    }
    Err(index)
}

fn child_index<K: Ord, T>(children: &[(K, T)], key: &K) -> usize {
    search(children, key).unwrap_or_else(|next| next - 1)
}

/// Returns the child to which a key belongs, with its index. Copies the branch if it is shared.
fn child_mut<'a, K: Ord + Clone + Default, T: Clone + Default>(
    children: &'a mut Slots<(K, T)>,
    key: &K,
) -> (usize, &'a mut T) {
    let index = child_index(children, key);
    (index, &mut children.make_mut()[index].1)
}

impl<K: Default, V: Default> Default for Node<K, V> {
    fn default() -> Self {
        Node::Leaf(Slots::default())
    }
}

/// Compares only the entries, because the shape depends on the history.
impl<K: Ord + Clone + Default, V: Clone + Default + Eq> PartialEq for Tree<K, V> {
    fn eq(&self, other: &Self) -> bool {
        self.iter().eq(other.iter())
    }
}

impl<K: Ord + Clone + Default, V: Clone + Default + Eq> Eq for Tree<K, V> {}

impl<K: Ord + Clone + Default + Debug, V: Clone + Default + Debug> Debug for Tree<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.iter()).finish()
    }
}

mod slots;
#[cfg(test)]
mod tests;
