//! A key-value store with transactions, watched keys and deadlines, as Redis defines them.
//!
//! A transaction is one operation with several steps. So a linearizable history of this object is
//! strictly serializable \[HerlihyWing90\]. A single command is a transaction with one step.
//!
//! # Watched keys
//! [`Request::Watch`] is an operation of its own. A transaction that names it takes effect only if
//! no watched key was written, deleted or has expired in between, whatever values the keys have
//! now. If a store may also abort without such a reason, discard its aborted transactions.
//!
//! # Deadlines
//! The object has no clock. Each deadline has a number instead, and two operations that no client
//! sends confine the expiry to an interval:
//!
//! | operation | invoked | completed |
//! |---|---|---|
//! | [`Request::Expire`] | when the deadline can pass at the earliest | never |
//! | [`Request::IsPending`] | when it has passed at the latest | at once, with [`Response::Pending`]`(false)` |
//!
//! Here a client reads a key after its deadline, which lies between the times 100 and 110:
//!
//! ```
//! use quorate_linearizability::key_value::{self, bytes};
//! use quorate_linearizability::transactions::{Deadline, Request, Response, Step, Transactions};
//! use quorate_linearizability::{BUDGET, History, Verdict, check};
//!
//! let (key, value) = (bytes("lock"), bytes("mine"));
//! let deadline = Deadline::new(key.clone(), 1);
//! let mut history = History::default();
//! let set = history.invoke(1, Step::SetExpiring(deadline.clone(), value.clone()).into(), 0);
//! history.complete(set, 10, Response::Committed(vec![key_value::Response::Done]))?;
//! history.invoke(1, Request::Expire(deadline.clone()), 100);
//! let passed = history.invoke(1, Request::IsPending(deadline), 110);
//! history.complete(passed, 110, Response::Pending(false))?;
//!
//! let get = history.invoke(2, Step::Basic(key_value::Request::Get(key)).into(), 111);
//! history.complete(get, 112, Response::Committed(vec![key_value::Response::Value(Some(value))]))?;
//! assert!(matches!(check::<Transactions>(&history, BUDGET), Verdict::NotLinearizable(_)));
//! # Ok::<(), quorate_linearizability::RecordError>(())
//! ```

use super::key_value::{self as basic, Bytes, Contents, KeyValue};
use super::object::{Access, Effect, Object};
use core::fmt;
use std::collections::{BTreeMap, BTreeSet};

/// A key-value store with transactions, watched keys and deadlines.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub enum Transactions {}

/// One deadline of one key.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Deadline {
    /// The key.
    pub key: Bytes,
    /// A number that no other deadline of the key has.
    pub number: u64,
}

impl Deadline {
    /// Returns the deadline of a key with this number.
    pub fn new(key: Bytes, number: u64) -> Deadline {
        Deadline { key, number }
    }
}

/// The keys of one `WATCH`.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Watch {
    /// The keys.
    pub keys: Vec<Bytes>,
    /// A number that no other watch has.
    pub number: u64,
}

impl Watch {
    /// Returns the watch of some keys with this number.
    pub fn new(keys: Vec<Bytes>, number: u64) -> Watch {
        Watch { keys, number }
    }
}

/// A command in a transaction.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Step {
    /// A command of [`KeyValue`]. An increment keeps the deadline, and other writes remove it.
    Basic(basic::Request),
    /// Sets a key to a value, with a deadline: [`Done`](basic::Response::Done).
    SetExpiring(Deadline, Bytes),
    /// The same, if the key has no value. Otherwise: [`NotDone`](basic::Response::NotDone).
    Lock(Deadline, Bytes),
    /// Removes the deadline of a key, and returns whether there was one, as 1 or 0:
    /// [`Number`](basic::Response::Number).
    Persist(Bytes),
}

/// A request to a store with [`Transactions`].
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Request {
    /// Begins to watch keys: [`Response::Done`].
    Watch(Watch),
    /// Executes all steps at once, unless a watched key has changed: [`Response::Committed`] or
    /// [`Response::Aborted`]. A step that fails does not stop the others.
    Execute(Option<Watch>, Vec<Step>),
    /// Deletes the key if it still has this deadline: [`Response::Done`].
    Expire(Deadline),
    /// Returns whether the key still has this deadline: [`Response::Pending`].
    IsPending(Deadline),
}

impl From<Step> for Request {
    fn from(step: Step) -> Request {
        Request::Execute(None, vec![step])
    }
}

/// The response to a [`Request`].
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Response {
    /// The request has no result.
    Done,
    /// The response to each step.
    Committed(Vec<basic::Response>),
    /// A watched key has changed, and no step was executed.
    Aborted,
    /// Whether the key still has the deadline.
    Pending(bool),
}

/// The state of a store with [`Transactions`].
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct State {
    contents: Contents,
    /// The number of each key's deadline.
    deadlines: BTreeMap<Bytes, u64>,
    /// Each key, with the watches that have begun since it last changed.
    unchanged: BTreeSet<(Bytes, u64)>,
}

impl State {
    fn has_deadline(&self, deadline: &Deadline) -> bool {
        self.deadlines.get(&deadline.key) == Some(&deadline.number)
    }

    fn is_unchanged(&self, watch: &Watch) -> bool {
        watch.keys.iter().all(|key| self.unchanged.contains(&(key.clone(), watch.number)))
    }

    /// Records that a key has changed, and has this deadline now.
    fn change(&mut self, key: &Bytes, deadline: Option<u64>) {
        self.unchanged.retain(|(watched, _)| watched != key);
        match deadline {
            Some(number) => self.deadlines.insert(key.clone(), number),
            None => self.deadlines.remove(key),
        };
    }

    fn execute(&mut self, step: &Step) -> basic::Response {
        match step {
            Step::Basic(request) => self.execute_basic(request),
            Step::Lock(Deadline { key, .. }, _) if self.contents.get(key).is_some() => {
                basic::Response::NotDone
            }
            Step::SetExpiring(deadline, value) | Step::Lock(deadline, value) => {
                self.contents.set(&deadline.key, value);
                self.change(&deadline.key, Some(deadline.number));
                basic::Response::Done
            }
            Step::Persist(key) => {
                let had_deadline = self.deadlines.contains_key(key);
                if had_deadline {
                    self.change(key, None);
                }
                basic::Response::Number(i64::from(had_deadline))
            }
        }
    }

    fn execute_basic(&mut self, request: &basic::Request) -> basic::Response {
        let (after, response) = KeyValue::apply(&self.contents, request);
        if KeyValue::is_read_only(request, &response) {
            return response;
        }
        // A write of the same value is a change, but a deletion of a missing key is none.
        for key in KeyValue::keys(request) {
            match request {
                basic::Request::Delete(_) if self.contents.get(&key).is_none() => {}
                basic::Request::Increment(..) => {
                    self.change(&key, self.deadlines.get(&key).copied());
                }
                _ => self.change(&key, None),
            }
        }
        if let Some(after) = after {
            self.contents = after;
        }
        response
    }
}

impl Step {
    fn keys(&self) -> Vec<Bytes> {
        match self {
            Step::Basic(request) => KeyValue::keys(request),
            Step::SetExpiring(Deadline { key, .. }, _)
            | Step::Lock(Deadline { key, .. }, _)
            | Step::Persist(key) => vec![key.clone()],
        }
    }

    fn is_read_only(&self, response: &basic::Response) -> bool {
        match self {
            Step::Basic(request) => KeyValue::is_read_only(request, response),
            Step::SetExpiring(..) => false,
            Step::Lock(..) => *response == basic::Response::NotDone,
            Step::Persist(_) => *response == basic::Response::Number(0),
        }
    }

    /// Returns the accesses to the keys of this step.
    fn accesses(&self, response: Option<&basic::Response>) -> Vec<Access<Bytes>> {
        let effect = match (self, response) {
            (Step::Basic(request), _) => return KeyValue::accesses(request, response),
            (Step::Lock(_, value), None) => Effect::MaybeSet(value.clone()),
            (Step::Lock(..), Some(basic::Response::NotDone)) | (Step::Persist(_), _) => {
                Effect::Unchanged
            }
            (Step::SetExpiring(_, value) | Step::Lock(_, value), _) => Effect::Set(value.clone()),
        };
        vec![Access { key: 0, read: None, effect }]
    }
}

impl Request {
    /// Returns whether the request changes nothing, whatever its response.
    pub fn is_read(&self) -> bool {
        match self {
            Request::Execute(_, steps) => {
                steps.iter().all(|step| matches!(step, Step::Basic(request) if request.is_read()))
            }
            Request::IsPending(_) => true,
            Request::Watch(_) | Request::Expire(_) => false,
        }
    }
}

impl Object for Transactions {
    type Key = Bytes;
    type Op = Request;
    type Response = Response;
    type Value = Bytes;
    type State = State;

    fn keys(op: &Request) -> Vec<Bytes> {
        match op {
            Request::Watch(watch) => watch.keys.clone(),
            Request::Execute(watch, steps) => {
                let watched = watch.iter().flat_map(|watch| watch.keys.iter().cloned());
                steps.iter().flat_map(Step::keys).chain(watched).collect()
            }
            Request::Expire(deadline) | Request::IsPending(deadline) => vec![deadline.key.clone()],
        }
    }

    fn initial(_keys: &[Bytes]) -> State {
        State::default()
    }

    fn apply(state: &State, op: &Request) -> (Option<State>, Response) {
        match op {
            Request::Watch(Watch { keys, number }) => {
                let mut after = state.clone();
                after.unchanged.extend(keys.iter().map(|key| (key.clone(), *number)));
                (Some(after), Response::Done)
            }
            Request::Execute(Some(watch), _) if !state.is_unchanged(watch) => {
                (None, Response::Aborted)
            }
            Request::Execute(_, steps) => {
                let mut after = state.clone();
                let responses = steps.iter().map(|step| after.execute(step)).collect();
                ((after != *state).then_some(after), Response::Committed(responses))
            }
            Request::Expire(deadline) if state.has_deadline(deadline) => {
                let mut after = state.clone();
                after.contents.delete(&deadline.key);
                after.change(&deadline.key, None);
                (Some(after), Response::Done)
            }
            Request::Expire(_) => (None, Response::Done),
            Request::IsPending(deadline) => (None, Response::Pending(state.has_deadline(deadline))),
        }
    }

    fn is_read_only(op: &Request, response: &Response) -> bool {
        match (op, response) {
            (Request::Execute(_, steps), Response::Committed(responses)) => {
                steps.iter().zip(responses).all(|(step, response)| step.is_read_only(response))
            }
            (_, response) => matches!(response, Response::Aborted | Response::Pending(_)),
        }
    }

    fn can_observe(op: &Request, response: Option<&Response>, earlier: &Request) -> bool {
        if earlier.is_read() || response.is_none() && op.is_read() {
            return false;
        }
        let changed = Transactions::keys(earlier);
        Transactions::keys(op).iter().any(|key| changed.contains(key))
    }

    fn accesses(op: &Request, response: Option<&Response>) -> Vec<Access<Bytes>> {
        let (watch, steps, responses) = match (op, response) {
            (Request::Execute(watch, steps), Some(Response::Committed(responses))) => {
                (watch, steps, &responses[..])
            }
            (Request::Execute(watch, steps), None) => (watch, steps, &[][..]),
            (Request::Expire(_), _) => {
                return vec![Access { key: 0, read: None, effect: Effect::MaybeRemoved }];
            }
            _ => return Vec::new(),
        };
        let (keys, mut all) = (Transactions::keys(op), BTreeMap::new());
        let may_abort = watch.is_some() && response.is_none();
        for (position, step) in steps.iter().enumerate() {
            let own = step.keys();
            for Access { key, read, effect } in step.accesses(responses.get(position)) {
                let Some(key) = keys.iter().position(|other| Some(other) == own.get(key)) else {
                    continue;
                };
                // Only the first step with a key sees its value before the transaction.
                let access =
                    all.entry(key).or_insert(Access { key, read, effect: Effect::Unchanged });
                access.effect = followed_by(&access.effect, effect, may_abort);
            }
        }
        all.into_values().collect()
    }
}

/// Returns the effect of two steps on one key.
fn followed_by(first: &Effect<Bytes>, second: Effect<Bytes>, may_abort: bool) -> Effect<Bytes> {
    match (first, second) {
        (first, Effect::Unchanged) => first.clone(),
        (_, Effect::Set(value)) if may_abort => Effect::MaybeSet(value),
        (_, Effect::Removed) if may_abort => Effect::MaybeRemoved,
        (_, second @ (Effect::Set(_) | Effect::Removed)) | (Effect::Unchanged, second) => second,
        _ => Effect::Unknown,
    }
}

/// Returns the texts of some items, with a separator between them.
fn listed(items: impl IntoIterator<Item = impl ToString>, separator: &str) -> String {
    items.into_iter().map(|item| item.to_string()).collect::<Vec<_>>().join(separator)
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Step::Basic(request) => write!(f, "{request}"),
            Step::SetExpiring(Deadline { key, number }, value) => {
                write!(f, "SET {key} {value} with deadline {number}")
            }
            Step::Lock(Deadline { key, number }, value) => {
                write!(f, "SET {key} {value} NX with deadline {number}")
            }
            Step::Persist(key) => write!(f, "PERSIST {key}"),
        }
    }
}

impl fmt::Display for Request {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Request::Watch(Watch { keys, number }) => {
                write!(f, "WATCH {} as watch {number}", listed(keys, " "))
            }
            Request::Execute(None, steps) => write!(f, "{}", listed(steps, "; ")),
            Request::Execute(Some(watch), steps) => {
                write!(f, "under watch {}: {}", watch.number, listed(steps, "; "))
            }
            Request::Expire(Deadline { key, number }) => {
                write!(f, "deadline {number} of {key} passes")
            }
            Request::IsPending(Deadline { key, number }) => {
                write!(f, "does {key} still have deadline {number}")
            }
        }
    }
}

impl fmt::Display for Response {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Response::Done => write!(f, "OK"),
            Response::Committed(responses) => write!(f, "{}", listed(responses, "; ")),
            Response::Aborted => write!(f, "aborted"),
            Response::Pending(is_pending) => {
                write!(f, "{}", if *is_pending { "yes" } else { "no" })
            }
        }
    }
}

impl fmt::Display for State {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.contents)?;
        for (key, number) in &self.deadlines {
            write!(f, ", {key} with deadline {number}")?;
        }
        for (key, number) in &self.unchanged {
            write!(f, ", {key} unchanged since watch {number}")?;
        }
        Ok(())
    }
}
