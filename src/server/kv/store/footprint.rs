//! Estimates the memory of a store, and what a command adds to it.
//!
//! The estimate depends only on the keys. So it is equal on all servers, and it falls when a key is
//! deleted, which the resident memory of a process does not.

use super::Store;
use super::parts::Parts;
use crate::log::extension::Step;
use crate::{Bytes, Command};

/// An upper bound on the memory of a key besides its name and value, in bytes: a place in a tree,
/// and two allocations unless both are short.
const KEY: u64 = 176;
/// An upper bound on the memory of a deadline, in bytes: a place in another tree.
const DEADLINE: u64 = 160;
/// The maximum length of a counter.
pub(super) const COUNTER: usize = 20;

impl Store {
    /// Returns the estimated memory of the keys, values and deadlines, in bytes.
    pub fn footprint(&self) -> u64 {
        self.size + KEY * self.len() as u64 + DEADLINE * self.expiring() as u64
    }

    /// Returns the bytes that a plain command adds to the footprint if its conditions hold.
    ///
    /// INCR and EXPIRE of an existing key count as 0. They add little, and only once, and a full
    /// store needs both.
    pub fn growth(&self, command: &Command) -> u64 {
        growth(Some(self), command)
    }

    /// Returns the greatest [growth](Store::growth) of a command in any store.
    pub fn max_growth(command: &Command) -> u64 {
        growth(None, command)
    }
}

impl Command {
    /// Returns the plain writes that make up this command, each with at most this number of keys.
    /// It decodes a transaction step by step.
    pub fn plain_writes(&self, keys: usize) -> impl Iterator<Item = Command> + Send + use<> {
        let steps = self.open_head().map(|(_, steps)| steps);
        let whole = steps.is_none().then(|| Step::Write(self.clone()));
        let parts = steps.into_iter().flatten().chain(whole).flat_map(move |step| {
            let mut parts = Parts::of(step);
            std::iter::from_fn(move || parts.next(keys))
        });
        parts.filter_map(|part| if let Step::Write(write) = part { Some(write) } else { None })
    }
}

fn footprint(key: &Bytes, length: usize, has_deadline: bool) -> u64 {
    KEY + (key.len() + length) as u64 + DEADLINE * u64::from(has_deadline)
}

/// Returns the growth of a store. Without one, no key exists.
fn growth(store: Option<&Store>, command: &Command) -> u64 {
    let length = |key: &Bytes| store.and_then(|store| store.get(key)).map(|value| value.len());
    let expires = |key: &Bytes| store.is_some_and(|store| store.deadline(key).is_some());
    let set = |key: &Bytes, new: usize, has_deadline: bool| {
        let before = length(key).map_or(0, |old| footprint(key, old, expires(key)));
        footprint(key, new, has_deadline).saturating_sub(before)
    };
    match command {
        Command::Set { key, value, .. } | Command::SetIfAbsent { key, value } => {
            set(key, value.len(), false)
        }
        Command::SetExpiring { key, value, deadline, .. } => {
            set(key, value.len(), deadline.is_some() || expires(key))
        }
        Command::SetMany(pairs) => {
            pairs.iter().map(|(key, value)| set(key, value.len(), false)).sum()
        }
        Command::Append { key, value, .. } => {
            set(key, length(key).unwrap_or(0) + value.len(), expires(key))
        }
        Command::Add { key, .. } if length(key).is_none() => footprint(key, COUNTER, false),
        Command::Add { .. }
        | Command::Delete(_)
        | Command::DeleteIfEqual { .. }
        | Command::SetDeadline { .. }
        | Command::Expire { .. } => 0,
    }
}

#[test]
fn the_growth_predicts_the_footprint() {
    use crate::{Condition, Deadline, Expiry};
    let set = |value: &str, deadline| Command::SetExpiring {
        key: "a".into(),
        value: value.into(),
        condition: Condition::Always,
        get: false,
        deadline,
    };
    let append = |key: &str| Command::Append { key: key.into(), value: "12".into(), max_length: 9 };
    let mut store = Store::new();
    for command in [
        set("1", None),
        set("2", Some(Deadline { now: 1, expiry: Expiry::After(9) })),
        set("345", None),
        append("a"),
        append("b"),
        Command::SetMany(vec![("b".into(), "34".into()), ("c".into(), "".into())]),
        Command::Delete(vec!["a".into(), "b".into(), "c".into()]),
    ] {
        let (before, growth) = (store.footprint(), store.growth(&command));
        store.apply(&command);
        assert_eq!(store.footprint().saturating_sub(before), growth, "{command:?}");
        assert!(growth <= Store::max_growth(&command), "{command:?}");
    }
    assert_eq!(store.footprint(), 0);
}
