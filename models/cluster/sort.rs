//! One sort for all code that runs rarely, to keep builds short.
//!
//! The compiler generates a whole merge sort for each call of `sort_by_key`.

use std::cmp::Ordering;

/// Gives the same order as `sort_by_key`. It is slower, but has little code for each call site.
#[doc(hidden)]
pub fn cold_sort<T, K: Ord>(items: &mut Vec<T>, key: impl Fn(&T) -> K) {
    let places = sorted_places(items.len(), &|a, b| key(&items[a]).cmp(&key(&items[b])));

    // The options let each item move out of its place without a clone.
    let mut unsorted = Vec::new();
    for item in std::mem::take(items) {
        unsorted.push(Some(item));
    }
    for place in places {
        items.push(unsorted[place].take().expect("each place occurs once"));
    }
}

fn sorted_places(count: usize, compare: &dyn Fn(usize, usize) -> Ordering) -> Vec<usize> {
    let mut places: Vec<usize> = (0..count).collect();
    places.sort_by(|a, b| compare(*a, *b));
    places
}

#[test]
fn items_with_equal_keys_keep_their_order() {
    let mut words = vec!["three", "two", "four", "one"];
    cold_sort(&mut words, |word| word.len());
    assert_eq!(words, ["two", "one", "four", "three"]);
}
