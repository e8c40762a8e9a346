//! Tests that `LogParts` is a list.
//!
//! Each change of a list that was built by `push` must give the list that `push` builds for the
//! result. So the test covers sequences of changes of any length, for lists of up to four parts.

#[path = "../../parts.rs"]
mod source;

use source::LogParts;

fn build<const SIZE: usize>(start: usize, list: &[usize]) -> LogParts<usize, SIZE> {
    let mut parts = LogParts::starting_at(start as u64);
    list.iter().for_each(|element| parts.push(*element));
    parts
}

fn compare_with_list<const SIZE: usize>(start: usize, len: usize) {
    let list: Vec<usize> = (0..len).collect();
    let parts = build::<SIZE>(start, &list);
    let case = format!("{len} elements from place {start} in parts of {SIZE}");
    assert_eq!((parts.len(), parts.last()), (len, list.last()), "{case}");
    assert!(parts.as_slice().is_none_or(|slice| slice == list), "{case}");
    assert_eq!(parts.clone().into_parts().concat(), list, "{case}");

    let positions = || (0..=len + 1).chain([usize::MAX]);
    for position in positions() {
        assert_eq!(parts.get(position), list.get(position), "get({position}) of {case}");
        for end in positions() {
            let expected = list.iter().take(end).skip(position);
            assert!(parts.range(position, end).eq(expected), "range({position}, {end}) of {case}");
        }
        let (front, back) = list.split_at(position.min(len));
        let mut changed = parts.clone();
        changed.truncate(position);
        assert_eq!(changed, build(start, front), "truncate({position}) of {case}");

        let mut changed = parts.clone();
        let removed = changed.remove_first(position).concat();
        let rest = build(start + front.len(), back);
        assert_eq!((&removed[..], changed), (front, rest), "remove_first({position}) of {case}");
    }
}

fn compare_all<const SIZE: usize>() {
    for start in 0..=2 * SIZE {
        (0..=4 * SIZE).for_each(|len| compare_with_list::<SIZE>(start, len));
    }
}

#[test]
fn log_parts_equal_a_list() {
    compare_all::<1>();
    compare_all::<2>();
    compare_all::<5>();
}
