//! A key-value store for byte strings, with the basic commands of Redis.

use super::object::{Access, Effect, Object};
use core::fmt;
use std::sync::Arc;

/// A key or a value.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Bytes(pub Arc<[u8]>);

/// Returns the bytes of a string.
pub fn bytes(text: &str) -> Bytes {
    Bytes(Arc::from(text.as_bytes()))
}

impl fmt::Display for Bytes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "\"{}\"", self.0.escape_ascii())
    }
}

/// A key-value store.
#[derive(Clone, Copy, Debug)]
pub enum KeyValue {}

/// A request to a [`KeyValue`] store.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Request {
    /// Returns the value of a key: [`Response::Value`].
    Get(Bytes),
    /// Returns the values of several keys: [`Response::Values`].
    GetAll(Vec<Bytes>),
    /// Sets a key to a value: [`Response::Done`].
    Set(Bytes, Bytes),
    /// Sets several keys: [`Response::Done`]. If a key occurs twice, the last value counts.
    SetAll(Vec<(Bytes, Bytes)>),
    /// Sets a key if it has the expected value: [`Response::Done`] or [`Response::NotDone`].
    SetIfEqual {
        /// The key.
        key: Bytes,
        /// The value that the key must have.
        expected: Bytes,
        /// The new value.
        value: Bytes,
    },
    /// Deletes keys, and returns how many of them existed: [`Response::Number`].
    Delete(Vec<Bytes>),
    /// Deletes a key if it has the expected value, and returns whether it had, as 1 or 0:
    /// [`Response::Number`].
    DeleteIfEqual {
        /// The key.
        key: Bytes,
        /// The value that the key must have.
        expected: Bytes,
    },
    /// Adds to the number at a key, or to 0 if the key has no value, and returns the sum:
    /// [`Response::Number`], [`Response::NotANumber`] or [`Response::TooLarge`].
    Increment(Bytes, i64),
}

/// The response to a [`Request`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Response {
    /// The request succeeded.
    Done,
    /// The key did not have the expected value.
    NotDone,
    /// The value of a key, if it has one.
    Value(Option<Bytes>),
    /// The value of each key.
    Values(Vec<Option<Bytes>>),
    /// A count or a sum.
    Number(i64),
    /// The value is not a decimal 64-bit number.
    NotANumber,
    /// The sum does not fit into 64 bits.
    TooLarge,
}

/// The content of a [`KeyValue`] store: pairs of keys and values, sorted by key.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Contents(Vec<(Bytes, Bytes)>);

impl Contents {
    /// Returns the value of a key.
    pub fn get(&self, key: &Bytes) -> Option<&Bytes> {
        self.find(key).ok().map(|position| &self.0[position].1)
    }

    /// Sets a key to a value.
    pub fn set(&mut self, key: &Bytes, value: &Bytes) {
        match self.find(key) {
            Ok(position) => self.0[position].1 = value.clone(),
            Err(position) => self.0.insert(position, (key.clone(), value.clone())),
        }
    }

    /// Deletes a key. Returns whether it existed.
    pub fn delete(&mut self, key: &Bytes) -> bool {
        self.find(key).map(|position| self.0.remove(position)).is_ok()
    }

    /// Returns the position of a key, or the position at which to insert it.
    fn find(&self, key: &Bytes) -> Result<usize, usize> {
        self.0.binary_search_by(|(existing, _)| existing.cmp(key))
    }

    /// Returns the contents after a change, or `None` if they are the same.
    fn changed(&self, change: impl FnOnce(&mut Contents)) -> Option<Contents> {
        let mut after = self.clone();
        change(&mut after);
        (after != *self).then_some(after)
    }

    fn increment(&self, key: &Bytes, by: i64) -> Result<i64, Response> {
        let number = self.get(key).map_or(Some(0), number).ok_or(Response::NotANumber)?;
        number.checked_add(by).ok_or(Response::TooLarge)
    }
}

/// Parses a decimal number without leading zeros or white space.
fn number(value: &Bytes) -> Option<i64> {
    let text = core::str::from_utf8(&value.0).ok()?;
    text.parse().ok().filter(|number: &i64| number.to_string() == text)
}

impl Request {
    /// Returns the keys in the order in which the request names them, with repetitions.
    fn keys(&self) -> Vec<&Bytes> {
        match self {
            Request::Get(key) | Request::Set(key, _) | Request::Increment(key, _) => vec![key],
            Request::SetIfEqual { key, .. } | Request::DeleteIfEqual { key, .. } => vec![key],
            Request::GetAll(keys) | Request::Delete(keys) => keys.iter().collect(),
            Request::SetAll(pairs) => pairs.iter().map(|(key, _)| key).collect(),
        }
    }

    pub(crate) const fn is_read(&self) -> bool {
        matches!(self, Request::Get(_) | Request::GetAll(_))
    }
}

impl Object for KeyValue {
    type Key = Bytes;
    type Op = Request;
    type Response = Response;
    type Value = Bytes;
    type State = Contents;

    fn keys(op: &Request) -> Vec<Bytes> {
        op.keys().into_iter().cloned().collect()
    }

    fn initial(_keys: &[Bytes]) -> Contents {
        Contents::default()
    }

    fn apply(state: &Contents, op: &Request) -> (Option<Contents>, Response) {
        match op {
            Request::Get(key) => (None, Response::Value(state.get(key).cloned())),
            Request::GetAll(keys) => {
                (None, Response::Values(keys.iter().map(|key| state.get(key).cloned()).collect()))
            }
            Request::Set(key, value) => {
                (state.changed(|contents| contents.set(key, value)), Response::Done)
            }
            Request::SetAll(pairs) => {
                let set_all = |contents: &mut Contents| {
                    pairs.iter().for_each(|(key, value)| contents.set(key, value));
                };
                (state.changed(set_all), Response::Done)
            }
            Request::SetIfEqual { key, expected, value } => match state.get(key) {
                Some(found) if found == expected => {
                    (state.changed(|contents| contents.set(key, value)), Response::Done)
                }
                Some(_) | None => (None, Response::NotDone),
            },
            Request::Delete(keys) => {
                let mut after = state.clone();
                let deleted = keys.iter().filter(|key| after.delete(key)).count();
                ((deleted > 0).then_some(after), Response::Number(deleted as i64))
            }
            Request::DeleteIfEqual { key, expected } => {
                let is_equal = state.get(key) == Some(expected);
                let after = state.changed(|contents| _ = is_equal && contents.delete(key));
                (after, Response::Number(i64::from(is_equal)))
            }
            Request::Increment(key, by) => match state.increment(key, *by) {
                Err(refused) => (None, refused),
                Ok(sum) => {
                    let value = bytes(&sum.to_string());
                    (state.changed(|contents| contents.set(key, &value)), Response::Number(sum))
                }
            },
        }
    }

    fn is_read_only(op: &Request, response: &Response) -> bool {
        match response {
            Response::Value(_) | Response::Values(_) => op.is_read(),
            Response::NotDone | Response::NotANumber | Response::TooLarge => true,
            Response::Number(0) => {
                matches!(op, Request::Delete(_) | Request::DeleteIfEqual { .. })
            }
            Response::Number(_) => false,
            Response::Done => false,
        }
    }

    fn accesses(op: &Request, response: Option<&Response>) -> Vec<Access<Bytes>> {
        let access = |read, effect| vec![Access { key: 0, read, effect }];
        match (op, response) {
            (Request::Get(_), Some(Response::Value(value))) => {
                access(value.clone(), Effect::Unchanged)
            }
            (Request::GetAll(_), Some(Response::Values(values))) => {
                let read = |(key, value): (usize, &Option<Bytes>)| Access {
                    key,
                    read: value.clone(),
                    effect: Effect::Unchanged,
                };
                values.iter().enumerate().map(read).collect()
            }
            (Request::Set(_, value), _) => access(None, Effect::Set(value.clone())),
            (Request::SetAll(pairs), _) => {
                let position = |key: &Bytes| pairs.iter().position(|(other, _)| other == key);
                let write = |(key, value): &(Bytes, Bytes)| Access {
                    key: position(key).unwrap_or_default(),
                    read: None,
                    effect: Effect::Set(value.clone()),
                };
                last_pairs(pairs).map(write).collect()
            }
            (Request::SetIfEqual { expected, value, .. }, Some(Response::Done)) => {
                access(Some(expected.clone()), Effect::Set(value.clone()))
            }
            (Request::SetIfEqual { value, .. }, None) => {
                access(None, Effect::MaybeSet(value.clone()))
            }
            (Request::Delete(keys), _) => {
                let remove = |key| Access { key, read: None, effect: Effect::Removed };
                (0..keys.len()).map(remove).collect()
            }
            (Request::DeleteIfEqual { expected, .. }, Some(Response::Number(1))) => {
                access(Some(expected.clone()), Effect::Removed)
            }
            (Request::DeleteIfEqual { .. }, None) => access(None, Effect::MaybeRemoved),
            (Request::Increment(_, by), Some(Response::Number(sum))) => {
                // If the sum equals the addend, the key may have had no value.
                let read = sum.checked_sub(*by).filter(|read| *read != 0);
                let value = |number: i64| bytes(&number.to_string());
                access(read.map(value), Effect::Set(value(*sum)))
            }
            (Request::Increment(..), None) => access(None, Effect::Unknown),
            _ => Vec::new(),
        }
    }

    fn can_observe(op: &Request, response: Option<&Response>, earlier: &Request) -> bool {
        let can_observe = |part: &Request| can_observe_part(op, response, part);
        match earlier {
            Request::SetAll(pairs) => last_pairs(pairs)
                .any(|(key, value)| can_observe(&Request::Set(key.clone(), value.clone()))),
            Request::Delete(keys) => {
                keys.iter().any(|key| can_observe(&Request::Delete(vec![key.clone()])))
            }
            Request::Get(_) | Request::GetAll(_) => false,
            Request::Set(..)
            | Request::SetIfEqual { .. }
            | Request::DeleteIfEqual { .. }
            | Request::Increment(..) => can_observe(earlier),
        }
    }
}

/// Returns the last pair of each key.
fn last_pairs(pairs: &[(Bytes, Bytes)]) -> impl Iterator<Item = &(Bytes, Bytes)> {
    let is_last = |(position, (key, _)): &(usize, &(Bytes, Bytes))| {
        pairs[position + 1..].iter().all(|(later, _)| later != key)
    };
    pairs.iter().enumerate().filter(is_last).map(|(_, pair)| pair)
}

/// Returns whether `op` could observe an earlier write to a single key.
fn can_observe_part(op: &Request, response: Option<&Response>, earlier: &Request) -> bool {
    let (keys, changed) = (op.keys(), earlier.keys());
    if !keys.iter().any(|key| changed.contains(key)) {
        return false;
    }
    match (op, response) {
        // These overwrite the key, and their response does not depend on it.
        (Request::Set(..) | Request::SetAll(_), _) | (Request::Delete(_), None) => false,
        // These commute with it, unless it is about the expected value.
        (Request::DeleteIfEqual { expected, .. }, None) => match earlier {
            Request::Set(_, value) => value == expected,
            Request::Delete(_) | Request::DeleteIfEqual { .. } => false,
            _ => true,
        },
        (_, None) => !op.is_read(),
        (_, Some(response)) => !contradicts(op, response, earlier),
    }
}

/// Returns whether `op` can never return `response` immediately after `earlier` has changed its
/// only key.
fn contradicts(op: &Request, response: &Response, earlier: &Request) -> bool {
    let (key, written) = match earlier {
        Request::Set(key, value) => (key, Some(value)),
        Request::Delete(keys) => (&keys[0], None),
        // If the key did not have the expected value, the request had no effect to observe.
        Request::SetIfEqual { key, value, .. } if op.is_read() => (key, Some(value)),
        Request::DeleteIfEqual { key, .. } if op.is_read() => (key, None),
        _ => return false,
    };
    match (op, response) {
        (Request::GetAll(keys), Response::Values(values)) => {
            let mut reads = keys.iter().zip(values);
            reads.any(|(read, value)| read == key && value.as_ref() != written)
        }
        // The operation depends on this key only, so its response is known.
        _ if op.keys().iter().all(|other| *other == key) => {
            let mut contents = Contents::default();
            written.iter().for_each(|value| contents.set(key, value));
            KeyValue::apply(&contents, op).1 != *response
        }
        _ => false,
    }
}

impl fmt::Display for Request {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let listed =
            |keys: &[Bytes]| keys.iter().map(ToString::to_string).collect::<Vec<_>>().join(" ");
        match self {
            Request::Get(key) => write!(f, "GET {key}"),
            Request::GetAll(keys) => write!(f, "MGET {}", listed(keys)),
            Request::Set(key, value) => write!(f, "SET {key} {value}"),
            Request::SetAll(pairs) => {
                let pairs = pairs.iter().flat_map(|(key, value)| [key.clone(), value.clone()]);
                write!(f, "MSET {}", listed(&pairs.collect::<Vec<_>>()))
            }
            Request::SetIfEqual { key, expected, value } => {
                write!(f, "SET {key} {value} IFEQ {expected}")
            }
            Request::Delete(keys) => write!(f, "DEL {}", listed(keys)),
            Request::DeleteIfEqual { key, expected } => write!(f, "DELEX {key} IFEQ {expected}"),
            Request::Increment(key, by) => write!(f, "INCRBY {key} {by}"),
        }
    }
}

/// Returns the text of a value, or `nil`.
fn value_or_nil(value: &Option<Bytes>) -> String {
    value.as_ref().map_or("nil".into(), ToString::to_string)
}

impl fmt::Display for Response {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Response::Done => write!(f, "OK"),
            Response::NotDone => write!(f, "nil"),
            Response::Value(value) => write!(f, "{}", value_or_nil(value)),
            Response::Values(values) => {
                let values: Vec<String> = values.iter().map(value_or_nil).collect();
                write!(f, "[{}]", values.join(" "))
            }
            Response::Number(number) => write!(f, "{number}"),
            Response::NotANumber => write!(f, "error: not a number"),
            Response::TooLarge => write!(f, "error: too large"),
        }
    }
}

impl fmt::Display for Contents {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.0.is_empty() {
            return write!(f, "nothing");
        }
        let pairs: Vec<String> =
            self.0.iter().map(|(key, value)| format!("{key}={value}")).collect();
        write!(f, "{}", pairs.join(" "))
    }
}
