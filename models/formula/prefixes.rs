//! Remembers how far two logs agree, so that an evaluation finds their common prefix only once.
//!
//! Log Matching compares two prefixes for each index. Comparing each from its first entry would
//! make one evaluation quadratic in the length of the logs, and the check of a whole run cubic.
//!
//! The promise: an evaluation compares two entries of the common prefix of two logs only once,
//! however many long prefixes of them `=`, `#` and `IsPrefix` compare. `committed` counts as a log.
//! The results are exact, because only a comparison of the entries extends a common prefix.

use crate::datum::Datum;
use quorate_cluster::Log;
use std::collections::BTreeMap;

/// The fewest entries of a long prefix. Shorter ones are compared directly, so an exhaustive
/// search, whose logs are short, allocates nothing here.
const LONG: usize = 8;

/// Identifies a log by its address, which is unique while the evaluation borrows the state. `None`
/// stands for `committed`.
type Source = Option<*const Log>;

/// A long sequence that consists of the first entries of a log.
pub(crate) struct Prefix<'d, 'a> {
    source: Source,
    entries: &'d Datum<'a>,
}

impl<'d, 'a> Prefix<'d, 'a> {
    /// Returns the value as a long prefix, if it is one.
    pub(crate) fn of(value: &'d Datum<'a>) -> Option<Prefix<'d, 'a>> {
        match *value {
            Datum::Entries { rest, skipped: 0, length: LONG.., .. } => {
                Some(Prefix { source: rest.map(std::ptr::from_ref), entries: value })
            }
            _ => None,
        }
    }
}

/// What one evaluation knows about the common prefixes of its logs.
#[derive(Default)]
pub(crate) struct CommonPrefixes {
    /// For each pair of logs, the number of first entries that are known to be equal.
    lengths: BTreeMap<[Source; 2], usize>,
}

impl CommonPrefixes {
    /// Returns whether `whole` begins with the entries of `start`.
    pub(crate) fn is_prefix<'a>(&mut self, start: &Prefix<'_, 'a>, whole: &Prefix<'_, 'a>) -> bool {
        let length = start.entries.len();
        if length > whole.entries.len() {
            return false;
        }

        let pair = [start.source.min(whole.source), start.source.max(whole.source)];
        let common = self.lengths.entry(pair).or_default();
        while *common < length && start.entries.part(*common) == whole.entries.part(*common) {
            *common += 1;
        }
        *common >= length
    }
}
