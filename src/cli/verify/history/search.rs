//! Searches for an order of the operations on each key, with `quorate-linearizability`.
//!
//! Concurrent appends have a different result in each of their orders. Most results are no prefix of
//! a value that a client has observed, and then no further append can make them one. The search
//! merges all of these into one state, so it visits sets of appends instead of their orders.

use super::register::{Function, Operation, Value};
use super::sources::{self, Unexplained};
use quorate_cluster::cold_sort;
use quorate_linearizability::{Access, Effect, History, Object, OperationId, Refutation, Verdict};
use std::collections::BTreeMap;
use std::fmt;

/// The budget of the first round, which also suffices for a readable refutation.
const FIRST_BUDGET: u64 = 200_000;

/// The factor by which the budget grows in each round.
const GROWTH: u64 = 10;

/// The most unknown outcomes with which a search is tried only for the report. Each slows all steps.
const FEW_UNKNOWN: usize = 100;

/// The result for all keys.
#[derive(Debug)]
pub(super) enum Outcome<'a> {
    Linearizable,
    Refuted(Refuted<'a>),
    /// The budget ran out on these keys. The others are linearizable.
    Undecided(Vec<&'a Value>),
}

/// A [`Refutation`] with the operations of the history.
#[derive(Debug)]
pub(super) struct Refuted<'a> {
    pub(super) key: &'a Value,
    pub(super) unexplained: &'a Operation,
    pub(super) order: Vec<&'a Operation>,
    pub(super) open: Vec<&'a Operation>,
    /// The refutation that needed no search, if there is no order to show.
    pub(super) direct: Option<Unexplained<'a>>,
}

/// Searches all keys in rounds with a growing budget, so that a hard key hides no easy refutation.
pub(super) fn check<'a>(
    keys: &'a BTreeMap<Value, Vec<Operation>>,
    initial: &Value,
    budget: u64,
) -> Outcome<'a> {
    for (key, operations) in keys {
        let direct = sources::unexplained(operations, initial);
        let Some(Unexplained { read: unexplained, .. }) = direct else { continue };
        // The verdict is certain. A short search may still find an order that illustrates it.
        let unknown = operations.iter().filter(|one| one.completed.is_none()).count();
        let search = || check_key(operations, initial, FIRST_BUDGET.min(budget));
        return Outcome::Refuted(match (unknown <= FEW_UNKNOWN).then(search) {
            Some(Verdict::NotLinearizable(found)) => refuted(key, operations, &found),
            _ => Refuted { key, unexplained, order: Vec::new(), open: Vec::new(), direct },
        });
    }
    let (mut undecided, mut allowed) = (keys.keys().collect::<Vec<&Value>>(), FIRST_BUDGET);
    loop {
        for key in std::mem::take(&mut undecided) {
            match check_key(&keys[key], initial, allowed.min(budget)) {
                Verdict::Linearizable { .. } => {}
                Verdict::Incomplete { .. } => undecided.push(key),
                Verdict::NotLinearizable(found) => {
                    return Outcome::Refuted(refuted(key, &keys[key], &found));
                }
            }
        }
        if undecided.is_empty() {
            return Outcome::Linearizable;
        } else if allowed >= budget {
            return Outcome::Undecided(undecided);
        }
        allowed = allowed.saturating_mul(GROWTH);
    }
}

/// Checks one key. Operation 0 of its history writes the initial value.
fn check_key(operations: &[Operation], initial: &Value, budget: u64) -> Verdict {
    let observed = Observed::of(operations);
    let mut history = History::default();
    let mut record = |(request, response), invoked, completed: Option<u64>| {
        let id = history.invoke(0, request, invoked);
        if let Some(at) = completed {
            history.complete(id, at, response).expect("a completion follows its invocation");
        }
    };
    record((Request::Write(observed.state(initial)), Response::Done), 0, Some(0));
    for Operation { function, invoked, completed, .. } in operations {
        record(observed.exchange(function), invoked.time, completed.map(|moment| moment.time));
    }
    quorate_linearizability::check::<Request<'_>>(&history, budget)
}

fn refuted<'a>(key: &'a Value, operations: &'a [Operation], found: &Refutation) -> Refuted<'a> {
    let operation = |id: &OperationId| operations.get(id.0.checked_sub(1)?);
    let mut open: Vec<&Operation> = found.open.iter().filter_map(operation).collect();
    cold_sort(&mut open, |operation| operation.invoked.time);
    Refuted {
        key,
        unexplained: operation(&found.unexplained).expect("the initial write is possible"),
        order: found.order.iter().filter_map(operation).collect(),
        open,
        direct: None,
    }
}

/// The content of a register, as far as the history can observe it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum State {
    Nil,
    /// The observed value at this position, which is no string.
    Other(usize),
    /// A prefix of the observed string at position `first`, and of none before it.
    Prefix {
        first: usize,
        length: usize,
    },
    /// A string that is no such prefix, or another value that is not observed.
    Unobserved,
}

/// The values that reads and comparisons have found, sorted.
#[derive(Default, Debug)]
struct Observed<'a> {
    strings: Vec<&'a [u8]>,
    others: Vec<&'a [u8]>,
}

impl<'a> Observed<'a> {
    fn of(operations: &'a [Operation]) -> Observed<'a> {
        let mut observed = Observed::default();
        for value in operations.iter().filter_map(|operation| operation.function.observed()) {
            match value {
                Value::Nil => {}
                Value::Text(text) => observed.strings.push(text.as_bytes()),
                Value::Other(text) => observed.others.push(text.as_bytes()),
            }
        }
        observed.strings.sort_unstable();
        observed.strings.dedup();
        observed.others.sort_unstable();
        observed.others.dedup();
        observed
    }

    fn state(&self, value: &Value) -> State {
        match value {
            Value::Nil => State::Nil,
            Value::Text(text) => self.appended(State::Nil, text),
            Value::Other(text) => {
                self.others.binary_search(&text.as_bytes()).map_or(State::Unobserved, State::Other)
            }
        }
    }

    fn appended(&self, state: State, suffix: &str) -> State {
        let prefix = match state {
            State::Prefix { first, length } => &self.strings[first][..length],
            State::Unobserved => return state,
            State::Nil | State::Other(_) => &[],
        };
        let whole = [prefix, suffix.as_bytes()].concat();
        let first = self.strings.partition_point(|string| **string < *whole);
        match self.strings.get(first).is_some_and(|string| string.starts_with(&whole)) {
            true => State::Prefix { first, length: whole.len() },
            false => State::Unobserved,
        }
    }

    /// Returns the request of a function, and its response if it succeeds.
    fn exchange(&'a self, function: &'a Function) -> (Request<'a>, Response) {
        match function {
            Function::Read(value) => (Request::Read, Response::Found(self.state(value))),
            Function::Write(value) => (Request::Write(self.state(value)), Response::Done),
            Function::Cas { old, new } => {
                (Request::Cas { old: self.state(old), new: self.state(new) }, Response::Done)
            }
            Function::Append(suffix) => (Request::Append(suffix, self), Response::Done),
        }
    }
}

/// A [`Function`] on states.
enum Request<'a> {
    Read,
    Write(State),
    Cas { old: State, new: State },
    Append(&'a str, &'a Observed<'a>),
}

#[derive(PartialEq, Debug)]
enum Response {
    Done,
    /// The result of a read, or the reason why a comparison fails.
    Found(State),
}

impl<'a> Object for Request<'a> {
    type Key = u8;
    type Op = Request<'a>;
    type Response = Response;
    type Value = State;
    type State = State;

    fn keys(_op: &Request<'a>) -> Vec<u8> {
        vec![0]
    }

    fn initial(_keys: &[u8]) -> State {
        State::Unobserved
    }

    fn apply(state: &State, op: &Request<'a>) -> (Option<State>, Response) {
        match *op {
            Request::Write(new) => (Some(new), Response::Done),
            Request::Cas { old, new } if old == *state => (Some(new), Response::Done),
            Request::Read | Request::Cas { .. } => (None, Response::Found(*state)),
            Request::Append(suffix, observed) => {
                (Some(observed.appended(*state, suffix)), Response::Done)
            }
        }
    }

    fn is_read_only(_op: &Request<'a>, response: &Response) -> bool {
        *response != Response::Done
    }

    fn can_observe(op: &Request<'a>, response: Option<&Response>, earlier: &Request<'a>) -> bool {
        let needed = match (op, response) {
            (Request::Write(_), _) => return false,
            (Request::Read, Some(Response::Found(state)))
            | (Request::Cas { old: state, .. }, _) => state,
            _ => return true,
        };
        match earlier {
            Request::Write(new) => new == needed,
            // Of two comparisons with the same value, only the first may succeed.
            Request::Cas { old, new } => new == needed || (response.is_none() && old == needed),
            Request::Read | Request::Append(..) => true,
        }
    }

    fn accesses(op: &Request<'a>, response: Option<&Response>) -> Vec<Access<State>> {
        let (read, effect) = match (op, response) {
            (Request::Read | Request::Cas { .. }, Some(Response::Found(state))) => {
                (Some(*state), Effect::Unchanged)
            }
            (Request::Read, _) => (None, Effect::Unchanged),
            (Request::Write(new), _) => (None, Effect::Set(*new)),
            (Request::Cas { old, new }, Some(_)) => (Some(*old), Effect::Set(*new)),
            (Request::Cas { new, .. }, None) => (None, Effect::MaybeSet(*new)),
            (Request::Append(..), _) => (None, Effect::Unknown),
        };
        vec![Access { key: 0, read, effect }]
    }
}

// The checker requires these texts. Reports describe the operations of the file instead.

impl fmt::Display for State {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{self:?}")
    }
}

impl fmt::Display for Response {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{self:?}")
    }
}

impl fmt::Display for Request<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Request::Read => write!(f, "read"),
            Request::Write(new) => write!(f, "write {new}"),
            Request::Cas { old, new } => write!(f, "cas {old} {new}"),
            Request::Append(suffix, _) => write!(f, "append {suffix:?}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{Function, Operation, Value, Verdict, check_key, sources};

    /// Tries every order on the real values.
    fn is_linearizable(register: &Value, rest: &[&Operation]) -> bool {
        let Some(deadline) = rest.iter().filter_map(|one| Some(one.completed?.time)).min() else {
            return true;
        };
        (0..rest.len()).filter(|first| rest[*first].invoked.time <= deadline).any(|first| {
            let (mut register, mut rest) = (register.clone(), rest.to_vec());
            rest.remove(first).function.apply(&mut register) && is_linearizable(&register, &rest)
        })
    }

    fn value(random: &mut fastrand::Rng, appends: bool) -> Value {
        match random.usize(..6) {
            0 => Value::Nil,
            pick if appends => Value::Text(["", "a", "b", "ab", "ba"][pick - 1].to_owned()),
            pick => Value::Other((pick % 3).to_string()),
        }
    }

    fn operation(random: &mut fastrand::Rng, appends: bool) -> Operation {
        let function = match random.u8(..if appends { 7 } else { 4 }) {
            0 => Function::Read(value(random, appends)),
            1 => Function::Cas { old: value(random, appends), new: value(random, appends) },
            2 | 3 => Function::Write(value(random, appends)),
            pick => Function::Append(["a", "b", ""][usize::from(pick) - 4].to_owned()),
        };
        let (is_known, time) = (matches!(function, Function::Read(_)), random.u64(1..12));
        let mut operation = Operation::new("0", function, time, 0);
        if is_known || random.bool() {
            operation.complete(time + random.u64(..5), 0);
        }
        operation
    }

    #[test]
    fn merged_states_hints_and_sources_change_no_verdict() {
        let (mut verdicts, mut direct) = ([0, 0], 0);
        for seed in 0..6_000 {
            let (random, appends) = (&mut fastrand::Rng::with_seed(seed), seed % 2 == 0);
            let mut operations: Vec<_> = (0..7).map(|_| operation(random, appends)).collect();
            operations.sort_by_key(|operation| operation.invoked.time);
            let initial = value(random, appends);
            let expected = is_linearizable(&initial, &operations.iter().collect::<Vec<_>>());
            let verdict = check_key(&operations, &initial, u64::MAX);
            let found = matches!(verdict, Verdict::Linearizable { .. });
            assert_eq!(found, expected, "seed {seed}: from {initial}: {operations:#?}");
            verdicts[usize::from(expected)] += 1;
            if sources::unexplained(&operations, &initial).is_some() {
                assert!(!expected, "seed {seed}: from {initial}: {operations:#?}");
                direct += 1;
            }
        }
        assert!(direct > verdicts[0] * 3 / 4, "{direct} of {verdicts:?}");
        assert!(verdicts.iter().all(|count| *count > 1_000), "{verdicts:?}");
    }
}
