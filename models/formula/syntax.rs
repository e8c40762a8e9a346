//! The syntax tree of a file.

use crate::error::{Error, Position};
use crate::limits::MAX_DEPTH;
use std::ops::Range;
use std::sync::Arc;

/// A name, and the place where it stands.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Name {
    pub(crate) text: String,
    pub(crate) position: Position,
}

/// `name(parameters) == body`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Definition {
    pub(crate) name: Name,
    pub(crate) parameters: Vec<Name>,
    pub(crate) body: Expression,
    /// Whether it is marked `LOCAL`, and so is no property.
    pub(crate) is_local: bool,
    /// Its bytes in the text.
    pub(crate) span: Range<usize>,
}

/// The content of a file.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct File {
    /// The names after `VARIABLES` and `CONSTANTS`.
    pub(crate) declared: Vec<Name>,
    pub(crate) definitions: Vec<Definition>,
}

/// An expression. Its position is that of its operator.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Expression {
    pub(crate) form: Form,
    pub(crate) position: Position,
    /// How a report names it, if it is a conjunct.
    pub(crate) quote: Option<Arc<str>>,
    depth: usize,
}

/// The forms of expressions.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Form {
    Number(i64),
    /// A name and its arguments, or a string with its quotes.
    Call(String, Vec<Expression>),
    /// A sign or a keyword, and its operands. Brackets go by their opening sign. `CASE` has pairs
    /// of a condition and a result, and perhaps a last result; `IF` is written as `CASE`.
    Operator(String, Vec<Expression>),
    /// `record.field`.
    Field(Box<Expression>, String),
    /// `[field |-> value, ...]`.
    Record(Vec<(Name, Expression)>),
    /// A binder, its variables, and its body.
    Bind(Binder, Vec<Bounds>, Box<Expression>),
    /// `LET definitions IN body`.
    Let(Vec<Definition>, Box<Expression>),
}

/// `names \in set`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Bounds {
    pub(crate) names: Vec<Name>,
    pub(crate) set: Expression,
}

/// The forms that evaluate a body for each element of a set.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Binder {
    /// `\A x \in S : body`.
    All,
    /// `\E x \in S : body`.
    Exists,
    /// `CHOOSE x \in S : body`.
    Choose,
    /// `{x \in S : body}`.
    Filter,
    /// `{body : x \in S}`.
    Map,
    /// `[x \in S |-> body]`.
    Function,
}

impl Expression {
    /// Returns its operands, if it is this operator.
    pub(crate) fn operands(&self, sign: &str) -> Option<&[Expression]> {
        let Form::Operator(own, operands) = &self.form else { return None };
        (own == sign).then_some(operands)
    }

    /// Returns an expression, unless it is too deep for the functions that recurse on it.
    pub(crate) fn new(form: Form, position: Position) -> Result<Expression, Error> {
        let below = match &form {
            Form::Number(_) => None,
            Form::Call(_, parts) | Form::Operator(_, parts) => {
                parts.iter().map(|part| part.depth).max()
            }
            Form::Field(record, _) => Some(record.depth),
            Form::Record(fields) => fields.iter().map(|(_, value)| value.depth).max(),
            Form::Bind(_, bounds, body) => {
                bounds.iter().map(|bounds| bounds.set.depth).chain([body.depth]).max()
            }
            Form::Let(definitions, body) => {
                definitions.iter().map(|defined| defined.body.depth).chain([body.depth]).max()
            }
        };
        match below.unwrap_or(0) {
            MAX_DEPTH.. => Err(too_deep(position)),
            below => Ok(Expression { form, position, quote: None, depth: below + 1 }),
        }
    }
}

pub(crate) fn too_deep(position: Position) -> Error {
    position.error(format!("more than {MAX_DEPTH} levels of nesting; simplify the formula"))
}
