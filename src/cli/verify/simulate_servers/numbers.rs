//! Reads and writes the lists that select faults and changes, such as `3,8-12`.

use crate::cli::shell::values::{Expected, find_name, number};
use std::collections::BTreeSet;

/// The most numbers that a list may expand to. It bounds the memory that a range takes.
const MAX_NUMBERS: usize = 1_000_000;

/// The numbers of selected faults or changes. `None` selects all of them.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Numbers(pub(super) Option<Vec<usize>>);

/// Parses `all`, `none`, or numbers and ranges.
pub(super) fn parse(text: &str) -> Result<Numbers, Expected> {
    if let Some(name) = find_name(text, ["all", "none"]) {
        return Ok(Numbers((name == "none").then(Vec::new)));
    }

    let malformed = || Expected::new("all, none, or numbers like 3,8-12", "");
    let parse_number = number::<usize>(0..=u64::MAX, 3);
    let mut numbers = Vec::new();
    for item in text.split(',') {
        let (first, last) = item.split_once('-').unwrap_or((item, item));
        let first = parse_number(first).map_err(|_| malformed())?;
        let last = parse_number(last).map_err(|_| malformed())?;
        if last < first {
            return Err(malformed());
        }
        if last - first >= MAX_NUMBERS - numbers.len() {
            return Err(Expected::new("at most a million numbers", ""));
        }
        numbers.extend(first..=last);
    }
    Ok(Numbers(Some(numbers)))
}

/// Writes a list, with a range for consecutive numbers.
pub(super) fn list(numbers: impl IntoIterator<Item = usize>) -> String {
    let sorted = Vec::from_iter(BTreeSet::from_iter(numbers));
    let mut items = Vec::new();
    for run in sorted.chunk_by(|one, next| one + 1 == *next) {
        match run {
            [first, _, .., last] => items.push(format!("{first}-{last}")),
            _ => items.extend(run.iter().map(usize::to_string)),
        }
    }
    if items.is_empty() { "none".into() } else { items.join(",") }
}

#[test]
fn each_written_list_is_read_back() {
    assert_eq!(list((5..346).chain([0, 2, 3])), "0,2,3,5-345");
    for subset in 0..64_usize {
        let numbers: Vec<usize> = (0..6_usize).filter(|bit| (subset >> *bit) & 1 == 1).collect();
        let text = list(numbers.iter().copied());
        assert_eq!(parse(&text), Ok(Numbers(Some(numbers))));
    }
}

#[test]
fn malformed_and_huge_ranges_are_refused() {
    for wrong in ["3-", "-3", "8-3", "1-2-3", "0-18446744073709551615", "1-600000,1-600000"] {
        assert!(parse(wrong).is_err(), "{wrong}");
    }
}
