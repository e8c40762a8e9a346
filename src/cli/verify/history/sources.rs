//! Finds a read that no write can explain, without a search. A successful `cas` reads too.
//!
//! The *source* of a read is the last write before it, or the initial value. Only appends and reads
//! lie between the two, and all of them agree with the result. So if any other operation precedes
//! the read, the source does not precede that operation. Lost data usually leaves a read without a
//! possible source, which a search notices only after all subsets of the unknown outcomes.

use super::register::{Function, Operation, Value};
use quorate_cluster::cold_sort;
use std::collections::{BTreeMap, BTreeSet};

/// A read without a possible source.
#[derive(Debug)]
pub(super) struct Unexplained<'a> {
    pub(super) read: &'a Operation,
    /// An operation that separates the read from all earlier writes.
    pub(super) after: Option<&'a Operation>,
}

/// Returns the first such read of a key. The operations are in the order of their invocations.
pub(super) fn unexplained<'a>(all: &'a [Operation], initial: &Value) -> Option<Unexplained<'a>> {
    let mut completed: Vec<&Operation> = all.iter().filter(|one| one.completed.is_some()).collect();
    cold_sort(&mut completed, |one| end(one));
    let (mut sources, mut uninvoked) = (Sources::default(), all.iter().peekable());
    sources.deadlines.insert(spelling(initial), (0, 1));
    for read in &completed {
        while let Some(operation) = uninvoked.next_if(|one| one.invoked.time <= end(read)) {
            sources.add(operation);
        }
        let Some(value) = read.function.observed() else { continue };
        let earlier = &completed[..completed.partition_point(|one| end(one) < read.invoked.time)];
        let after = sources.last_conflict(earlier, value);
        if sources.deadline(value) < Some(after.map_or(0, |one| one.invoked.time)) {
            return Some(Unexplained { read, after });
        }
        // The only write of a value has taken effect once it is read, even if its outcome is unknown.
        if sources.suffixes.is_empty()
            && let Some((deadline, 1)) = sources.deadlines.get_mut(&spelling(value))
        {
            *deadline = end(read).min(*deadline);
        }
    }
    None
}

fn end(operation: &Operation) -> u64 {
    operation.completed.map_or(u64::MAX, |moment| moment.time)
}

/// Returns whether a value is a string, and its text.
fn spelling(value: &Value) -> (bool, &[u8]) {
    match value {
        Value::Nil => (false, &[]),
        Value::Text(text) => (true, text.as_bytes()),
        Value::Other(text) => (false, text.as_bytes()),
    }
}

/// The writes and appends that have been invoked so far.
#[derive(Default)]
struct Sources<'a> {
    /// For each value, the last time at which a write of it can take effect, and their number.
    deadlines: BTreeMap<(bool, &'a [u8]), (u64, usize)>,
    /// The appended strings, by their length.
    suffixes: BTreeMap<usize, BTreeSet<&'a [u8]>>,
}

impl<'a> Sources<'a> {
    fn add(&mut self, operation: &'a Operation) {
        if let Some(value) = operation.function.written() {
            let (deadline, writes) = self.deadlines.entry(spelling(value)).or_default();
            (*deadline, *writes) = (end(operation).max(*deadline), *writes + 1);
        } else if let Function::Append(suffix) = &operation.function {
            self.suffixes.entry(suffix.len()).or_default().insert(suffix.as_bytes());
        }
    }

    /// Returns the last time at which a source of a value can take effect.
    fn deadline(&self, value: &Value) -> Option<u64> {
        let of = |spelling| self.deadlines.get(&spelling).map(|(deadline, _)| *deadline);
        let (is_text, text) = spelling(value);
        if !is_text || self.suffixes.is_empty() {
            return of((is_text, text));
        }
        // The lengths of the prefixes that appends can extend to the whole text.
        let (mut lengths, mut latest) = (BTreeSet::from([text.len()]), None);
        while let Some(length) = lengths.pop_last() {
            let nil = if length == 0 { of(spelling(&Value::Nil)) } else { None };
            latest = latest.max(of((true, &text[..length]))).max(nil);
            for (bytes, suffixes) in self.suffixes.range(1..length + 1) {
                let start = length - bytes;
                lengths.extend(suffixes.contains(&text[start..length]).then_some(start));
            }
        }
        latest
    }

    /// Returns the last invoked operation that cannot lie between a read and its source.
    fn last_conflict<'b>(&self, earlier: &[&'b Operation], read: &Value) -> Option<&'b Operation> {
        let (mut last, mut horizon) = (None::<&Operation>, 0);
        for operation in earlier.iter().rev() {
            // An operation before a write is superseded, and one before a read was compared with it.
            if end(operation) < horizon {
                break;
            } else if !matches!(operation.function, Function::Append(_)) {
                horizon = horizon.max(operation.invoked.time);
            }
            let agrees = match (&operation.function, read) {
                (Function::Append(suffix), Value::Text(text)) => text.contains(suffix),
                (Function::Read(seen), Value::Text(text)) if !self.suffixes.is_empty() => {
                    text.as_bytes().starts_with(spelling(seen).1)
                }
                (Function::Read(seen), _) => seen == read,
                _ => false,
            };
            if !agrees && last.is_none_or(|last| last.invoked.time < operation.invoked.time) {
                last = Some(operation);
            }
        }
        last
    }
}
