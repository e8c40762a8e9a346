//! Collects maps without sorting, to keep builds short.
//!
//! `collect` into a `BTreeMap` sorts the pairs first, and the compiler generates a whole merge sort
//! for each call site. Insertion needs one copy of its code for each type of map.

/// An iterator of keys and values.
#[doc(hidden)]
pub trait CollectMap<K, V>: Iterator<Item = (K, V)> + Sized {
    /// Returns the same map as `collect`: the last value of a key wins.
    fn collect_map<M: Default + Extend<(K, V)>>(self) -> M {
        let mut map = M::default();
        map.extend(self);
        map
    }
}

impl<K, V, I: Iterator<Item = (K, V)>> CollectMap<K, V> for I {}

#[test]
fn the_map_equals_that_of_collect() {
    let pairs = [(2, 'a'), (1, 'b'), (2, 'c')].into_iter();
    let map: std::collections::BTreeMap<u8, char> = pairs.clone().collect_map();
    assert_eq!(map, pairs.collect());
}
