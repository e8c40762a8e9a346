//! The sequential specification of one key: a register with compare-and-set and append.

use super::edn::{Edn, decoded};
use std::fmt;

/// A key, or the content of a register.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Value {
    Nil,
    Text(String),
    /// Any other value, in EDN.
    Other(String),
}

impl Value {
    /// Converts a value, unless a part of it was lost in decoding.
    pub(super) fn of(value: &Edn<'_>) -> Result<Value, String> {
        Ok(match value {
            Edn::Nil => Value::Nil,
            Edn::Str(text) => Value::Text(decoded(text.to_string())?),
            other => Value::Other(decoded(other.to_string())?),
        })
    }
}

impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Value::Nil => write!(f, "nil"),
            Value::Text(text) => write!(f, "{text:?}"),
            Value::Other(text) => write!(f, "{text}"),
        }
    }
}

/// A successful request.
#[derive(Clone, Debug)]
pub(super) enum Function {
    /// Returns this value.
    Read(Value),
    Write(Value),
    Cas {
        old: Value,
        new: Value,
    },
    Append(String),
}

impl Function {
    /// Returns the value that the register must have.
    pub(super) const fn observed(&self) -> Option<&Value> {
        match self {
            Function::Read(value) | Function::Cas { old: value, .. } => Some(value),
            Function::Write(_) | Function::Append(_) => None,
        }
    }

    /// Returns the value that replaces that of the register.
    pub(super) const fn written(&self) -> Option<&Value> {
        match self {
            Function::Write(value) | Function::Cas { new: value, .. } => Some(value),
            Function::Read(_) | Function::Append(_) => None,
        }
    }

    /// Changes a register. Returns whether the request succeeds.
    pub(super) fn apply(&self, register: &mut Value) -> bool {
        if self.observed().is_some_and(|value| value != register) {
            return false;
        }
        match (self, register) {
            (Function::Read(_), _) => {}
            (Function::Write(new) | Function::Cas { new, .. }, register) => *register = new.clone(),
            (Function::Append(suffix), Value::Text(text)) => text.push_str(suffix),
            (Function::Append(suffix), register) => *register = Value::Text(suffix.clone()),
        }
        true
    }
}

/// The place of an event in a history.
#[derive(Clone, Copy, Debug)]
pub(super) struct Moment {
    /// The number of the event, from 1.
    pub(super) time: u64,
    pub(super) line: usize,
}

/// An operation on a register.
#[derive(Clone, Debug)]
pub(super) struct Operation {
    pub(super) process: String,
    pub(super) function: Function,
    pub(super) invoked: Moment,
    /// `None` if the outcome is unknown.
    pub(super) completed: Option<Moment>,
}

impl Operation {
    pub(super) fn new(process: &str, function: Function, time: u64, line: usize) -> Operation {
        let invoked = Moment { time, line };
        Operation { process: process.to_owned(), function, invoked, completed: None }
    }

    pub(super) const fn complete(&mut self, time: u64, line: usize) {
        self.completed = Some(Moment { time, line });
    }
}
