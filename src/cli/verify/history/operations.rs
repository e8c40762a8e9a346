//! Pairs the invocations of a history with their completions, and groups the operations by key.
//!
//! The rules are Jepsen's. The order of the events is that of time. `ok` means that an operation
//! took effect, and `fail` that it did not. After `info`, or without a completion, it may take
//! effect at any later time, or never.

use super::edn::Edn;
use super::notation::{Argument, Event, LineError};
use super::register::{Function, Operation, Value};
use std::collections::{BTreeMap, BTreeSet};

/// The kind of object.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Kind {
    Register,
    KeyValue,
}

/// The operations of a history.
#[derive(Debug)]
pub(super) struct Operations {
    pub(super) kind: Kind,
    /// The operations on each key that may have changed or observed it. A register has one key.
    pub(super) keys: BTreeMap<Value, Vec<Operation>>,
    /// The result of a read before the first write.
    pub(super) initial: Value,
    /// The number of invocations.
    pub(super) invoked: usize,
    /// The number of operations that completed with `ok`.
    pub(super) succeeded: usize,
    /// The number of operations that completed with `fail`.
    pub(super) failed: usize,
    /// For some keys, the first line of an update with an unknown outcome and no certain argument.
    pub(super) doubts: BTreeMap<Value, usize>,
}

/// The place of the key in an event.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Keys {
    None,
    InField,
    /// Values are `[KEY VALUE]`, as in `jepsen.independent`.
    InValue,
}

/// An operation without a completion.
struct Open<'a> {
    invocation: &'a Event<'a>,
    key: Value,
    operation: Operation,
}

impl Operations {
    /// Pairs events. They show the kind of object and the initial value, unless these are given.
    pub(super) fn of(
        events: &[Event<'_>],
        kind: Option<Kind>,
        initial: Option<&Value>,
    ) -> Result<Operations, LineError> {
        let place = place_of_keys(events, kind);
        let mut operations = Operations {
            kind: if place == Keys::None { Kind::Register } else { Kind::KeyValue },
            keys: BTreeMap::new(),
            initial: Value::Nil,
            invoked: 0,
            succeeded: 0,
            failed: 0,
            doubts: BTreeMap::new(),
        };
        let mut open = BTreeMap::new();
        for (time, event) in (1..).zip(events) {
            let read = operations.read(&mut open, event, time, place);
            read.map_err(|reason| LineError { line: event.line, reason })?;
        }
        open.into_values().for_each(|unfinished| operations.add(unfinished));
        if operations.invoked == 0 {
            let reason = "no operation of a client; expected EDN, JSON or Jepsen's log".to_owned();
            return Err(LineError { line: 1, reason });
        }
        for of_key in operations.keys.values_mut() {
            of_key.sort_by_key(|operation| operation.invoked.time);
            must_append_to_strings(of_key, initial)?;
        }
        // An explicit nil says how a key without a value reads, so nothing is left to guess.
        if initial != Some(&Value::Nil) {
            operations.find_missing_value();
        }
        operations.initial = initial.cloned().unwrap_or(operations.initial);
        Ok(operations)
    }

    /// Returns whether a read or a `cas` has succeeded. Otherwise even a store that keeps nothing holds.
    pub(super) fn has_observation(&self) -> bool {
        let mut operations = self.keys.values().flatten();
        operations.any(|one| one.completed.is_some() && one.function.observed().is_some())
    }

    /// Replaces nil by the empty string, if the store answers with that for a key without a value.
    fn find_missing_value(&mut self) {
        let empty = Value::Text(String::new());
        let observes = |value: &Value| {
            self.keys.values().flatten().any(|one| one.function.observed() == Some(value))
        };
        if self.kind == Kind::Register || observes(&Value::Nil) || !observes(&empty) {
            return;
        }
        for operation in self.keys.values_mut().flatten() {
            if let Function::Write(value @ Value::Nil) = &mut operation.function {
                *value = empty.clone();
            }
        }
        self.initial = empty;
    }

    fn read<'a>(
        &mut self,
        open: &mut BTreeMap<&'a str, Open<'a>>,
        event: &'a Event<'a>,
        time: u64,
        place: Keys,
    ) -> Result<(), String> {
        let Event { line, process, phase, .. } = event;
        match (phase.as_str(), open.remove(process.as_str())) {
            ("invoke", None) => {
                let (key, value) = key_and_value(event, place)?;
                let key = key.ok_or("no key; expected the field key in each invocation")?;
                let function = match event.argument {
                    // A read without a result has no effect.
                    Argument::Missing => Function::Read(Value::Nil),
                    Argument::Logged | Argument::Doubtful => function(event, value)?,
                };
                let operation = Operation::new(process, function, time, *line);
                open.insert(process, Open { invocation: event, key, operation });
                self.invoked += 1;
            }
            ("invoke", Some(Open { invocation: Event { line, .. }, .. })) => {
                return Err(format!(
                    "an invocation; expected process {process} to complete that of line {line} first"
                ));
            }
            ("ok" | "fail" | "info", None) => {
                return Err(format!("{phase}; expected an invocation of process {process} first"));
            }
            ("ok" | "fail" | "info", Some(Open { invocation, .. }))
                if invocation.function != event.function =>
            {
                let Event { line, function, .. } = invocation;
                return Err(format!(
                    "{:?}; expected {function}, as on line {line}",
                    event.function
                ));
            }
            ("ok", Some(mut completed)) => {
                completed.complete(event, time, place)?;
                self.succeeded += 1;
                self.add(completed);
            }
            ("fail", Some(_)) => self.failed += 1,
            ("info", Some(unknown)) => self.add(unknown),
            _ => return Err(format!("type {phase:?}; expected invoke, ok, fail or info")),
        }
        Ok(())
    }

    /// Adds an operation, unless it is a read without a result.
    fn add(&mut self, Open { invocation, key, operation }: Open<'_>) {
        if invocation.argument != Argument::Logged {
            let first = self.doubts.entry(key.clone()).or_insert(invocation.line);
            *first = invocation.line.min(*first);
        }
        if operation.completed.is_some() || !matches!(operation.function, Function::Read(_)) {
            self.keys.entry(key).or_default().push(operation);
        }
    }
}

impl Open<'_> {
    fn complete(&mut self, event: &Event<'_>, time: u64, place: Keys) -> Result<(), String> {
        self.operation.complete(time, event.line);
        let Function::Read(result) = &mut self.operation.function else { return Ok(()) };
        let (key, value) = key_and_value(event, place)?;
        must_be_same_key(key, &self.key, self.invocation.line)?;
        *result = Value::of(value.ok_or("no value; expected the result of the read")?)?;
        Ok(())
    }
}

/// Refuses a completion that names another key than its invocation on this line.
pub(super) fn must_be_same_key(
    key: Option<Value>,
    invoked: &Value,
    line: usize,
) -> Result<(), String> {
    match key {
        Some(key) if key != *invoked => {
            Err(format!("the key {key}; expected {invoked}, as on line {line}"))
        }
        _ => Ok(()),
    }
}

pub(super) fn pair<'e, 'a>(value: &'e Edn<'a>) -> Option<(&'e Edn<'a>, &'e Edn<'a>)> {
    match value {
        Edn::List(parts) if parts.len() == 2 => Some((&parts[0], &parts[1])),
        _ => None,
    }
}

pub(super) fn place_of_keys(events: &[Event<'_>], kind: Option<Kind>) -> Keys {
    // On a register, the invocation of a read has no value, and that of `cas` has one pair.
    let has_key_in_value = |event: &Event<'_>| match event.value.as_ref().and_then(pair) {
        Some((_, rest)) => event.function != "cas" || pair(rest).is_some(),
        None => false,
    };
    // `cas [1 nil]` lacks its argument if the completion is `[1 [OLD NEW]]`.
    let completes_keyed_cas = |event: &Event<'_>| {
        event.phase != "invoke" && event.function == "cas" && has_key_in_value(event)
    };
    let has_keyed_cas = events.iter().any(completes_keyed_cas);
    let has_key = |event: &Event<'_>| match event.value.as_ref().and_then(pair) {
        Some((_, Edn::Nil)) if has_keyed_cas => true,
        _ => has_key_in_value(event),
    };
    let mut invocations = events.iter().filter(|event| event.phase == "invoke");
    match kind {
        Some(Kind::Register) => Keys::None,
        _ if events.iter().any(|event| event.key.is_some()) => Keys::InField,
        None if !invocations.all(has_key) => Keys::None,
        _ => Keys::InValue,
    }
}

pub(super) fn key_and_value<'a>(
    event: &'a Event<'a>,
    place: Keys,
) -> Result<(Option<Value>, Option<&'a Edn<'a>>), String> {
    let value = event.value.as_ref();
    match place {
        Keys::None => Ok((Some(Value::Nil), value)),
        Keys::InField => Ok((event.key.as_ref().map(Value::of).transpose()?, value)),
        Keys::InValue => {
            let expected =
                "no key; expected the field key, a value [KEY VALUE], or --object register";
            let (key, value) = value.and_then(pair).ok_or(expected)?;
            Ok((Some(Value::of(key)?), Some(value)))
        }
    }
}

/// Returns the function of an invocation. A read gets its result later.
fn function<'a>(event: &Event<'_>, value: Option<&'a Edn<'a>>) -> Result<Function, String> {
    let name = event.function.as_str();
    let value = || value.ok_or_else(|| format!("no value; expected the argument of {name}"));
    match name {
        "read" | "get" => Ok(Function::Read(Value::Nil)),
        "write" | "put" | "set" => Ok(Function::Write(Value::of(value()?)?)),
        "delete" => Ok(Function::Write(Value::Nil)),
        "cas" => {
            let (old, new) = pair(value()?).ok_or("cas without a pair; expected [OLD NEW]")?;
            Ok(Function::Cas { old: Value::of(old)?, new: Value::of(new)? })
        }
        "append" => match Value::of(value()?)? {
            Value::Text(suffix) => Ok(Function::Append(suffix)),
            other => Err(format!("append {other}; expected a string")),
        },
        _ => Err(format!("f {name:?}; expected read, get, write, put, set, cas, append or delete")),
    }
}

/// Checks that a key with appends holds only strings.
fn must_append_to_strings(
    operations: &[Operation],
    initial: Option<&Value>,
) -> Result<(), LineError> {
    let appends = |operation: &&Operation| matches!(operation.function, Function::Append(_));
    let Some(append) = operations.iter().find(appends) else { return Ok(()) };
    if let Some(Value::Other(value)) = initial {
        let reason = format!("an append to the initial {value}; expected a string with --initial");
        return Err(LineError { line: append.invoked.line, reason });
    }
    for Operation { function, invoked, .. } in operations {
        if let Some(Value::Other(value)) = function.written() {
            let line = append.invoked.line;
            let reason = format!("{value}; expected a string, because line {line} appends to it");
            return Err(LineError { line: invoked.line, reason });
        }
    }
    Ok(())
}

/// Refuses the reads of other objects, which would look like violations.
pub(super) fn must_be_registers(
    events: &[Event<'_>],
    kind: Option<Kind>,
    initial: &Value,
) -> Result<(), LineError> {
    let bracket = |value: &dyn ToString| value.to_string().pop().filter(|c| "]}".contains(*c));
    let (place, mut arguments) = (place_of_keys(events, kind), BTreeMap::new());
    let values = events.iter().filter_map(|one| Some((one, key_and_value(one, place).ok()?.1?)));
    let mut written = BTreeSet::from([None, bracket(initial)]);
    for (event, value) in values.clone().filter(|(event, _)| event.phase == "invoke") {
        written.insert(function(event, Some(value)).ok().and_then(|one| bracket(one.written()?)));
    }
    for (event, value) in values.filter(|(event, _)| matches!(&*event.function, "read" | "get")) {
        let reason = match (&*event.phase, arguments.remove(&event.process)) {
            ("ok", _) if !written.contains(&bracket(value)) => {
                "a read of a collection that no client writes, as from a bank or a set; \
                 expected a register, or this value with --initial"
            }
            ("ok", Some(argument)) if argument != value && kind.is_none() => {
                "a read with arguments, as in a transaction; expected nil in its invocation"
            }
            ("invoke", _) if bracket(value).is_some() => {
                arguments.insert(&event.process, value);
                continue;
            }
            _ => continue,
        };
        return Err(LineError { line: event.line, reason: reason.into() });
    }
    Ok(())
}
