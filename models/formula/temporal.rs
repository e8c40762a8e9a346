//! Recognises the three forms of temporal formulas, and words the refusal of all others.

use crate::error::{Error, Position};
use crate::syntax::{Definition, Expression, Form};

/// The form of a temporal formula.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Shape {
    /// `<>[]P`.
    Persistence,
    /// `[]<>P`.
    Recurrence,
    /// `P ~> Q`, with the position of its sign.
    LeadsTo(Position),
}

/// Returns the form and the conditions of a definition that is a temporal property.
pub(crate) fn split(definition: &Definition) -> Option<(Shape, &[Expression])> {
    if definition.is_local || !definition.parameters.is_empty() {
        return None;
    }
    let Form::Operator(outer, operands) = &definition.body.form else { return None };
    match (outer.as_str(), &operands.first()?.form) {
        ("~>", _) => Some((Shape::LeadsTo(definition.body.position), operands)),
        ("<>", Form::Operator(inner, one)) if inner == "[]" => Some((Shape::Persistence, one)),
        ("[]", Form::Operator(inner, one)) if inner == "<>" => Some((Shape::Recurrence, one)),
        _ => None,
    }
}

/// Returns the error for a temporal operator in any other place.
pub(crate) fn misplaced(sign: &str, operand: &Expression, at: Position) -> Error {
    let is_pair =
        matches!(&operand.form, Form::Operator(inner, _) if inner == "[]" || inner == "<>");
    let remedy = match sign {
        "[]" if !is_pair => "write `Name == P` for `[]P`, and `P ~> Q` for `[](P => <>Q)`",
        "<>" if !is_pair => "`quorate show --until` finds one run to a situation",
        _ => {
            "give each its own definition, which has no parameters or LOCAL and is used nowhere, \
             and keep quantifiers and LET inside the parentheses"
        }
    };
    at.error(format!(
        "temporal formulas must be whole definitions of the form `<>[](P)`, `[]<>(P)` or \
         `(P) ~> (Q)`, where P and Q describe one state; {remedy}"
    ))
}
