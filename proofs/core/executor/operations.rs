//! The built-ins whose result depends only on their arguments. `lib.rs` describes them.
//!
//! Integers are unbounded here. `harness/library.rs` builds Rust's arithmetic from them.

use super::refusal::Remedy;
use super::syntax::Width;
use super::term::{INT, Name, Operator, Term, ZERO, intern, node};
use super::value::Value::{Data, Items, List, Scalar, Text};
use super::value::{Run, SymbolicList, Value, refuse};

/// Calls a built-in, if there is one with this name for such arguments.
pub(super) fn compute(name: Name, arguments: &[Value]) -> Run<Option<Value>> {
    let truth = |value| Value::from(Term::Bool(value));
    Ok(Some(match (name, arguments) {
        ("ite", [condition, then, otherwise]) => then.merge(condition.formula()?, otherwise)?,

        ("sum", [left @ Scalar { width, .. }, right @ Scalar { width: other, .. }]) => {
            Scalar { term: left.integer()? + right.integer()?, width: width.unify(*other) }
        }
        ("negative", [number @ Scalar { width, .. }]) => {
            Scalar { term: -number.integer()?, width: *width }
        }
        ("quotient", [Scalar { term, width }, Scalar { term: divisor, .. }]) => {
            Scalar { term: quotient(*term, *divisor)?, width: *width }
        }
        ("product", [Scalar { term, width }, Scalar { term: factor, width: other }]) => {
            Scalar { term: product(*term, *factor), width: width.unify(*other) }
        }

        ("length", [list]) => list.clone().load()?.length()?.into(),
        ("base", [list]) => list.clone().load()?.base()?.into(),
        ("window", [List(list), from, len]) => {
            let len = len.integer()?;
            let base = list.base + from.integer()?;
            List(SymbolicList { len, base, element: list.element.clone() }.into())
        }
        ("window", [list, from, len]) => {
            let from = from.integer()?;
            Value::list(len.integer()?, ZERO, |k| list.at(from + k))?
        }
        ("joined", [front, back]) => joined(front, back)?,

        // These ask about the form of a value, so their answers are constants.
        ("same", [left, right]) => truth(left == right),
        ("is_constant", [value]) => {
            truth(matches!(value, Scalar { term, .. } if term.is_constant()))
        }
        ("is_absent", [value]) => truth(*value == Value::Absent),
        ("is_option", [value]) => truth(value.type_name() == "Option"),
        ("borrows", [value]) => truth(value.borrows()),
        ("is_wide", [value]) => truth(matches!(value, Scalar { width: Width::Wide, .. })),

        // The call runs later than in Rust, so it must have no access to a variable.
        ("pending", [Text(function), argument]) if !argument.borrows() => {
            Value::Pending { function, arguments: [argument.clone()].into() }
        }
        ("pending", _) => return refuse("a conversion of a `&mut` or closure", Remedy::LOOP),

        ("text", parts) => Text(intern(&parts.iter().map(text).collect::<Run<String>>()?)),
        ("variant", [Data { shape, tag: Term::Int(tag), .. }]) => {
            Text(shape.variants[*tag as usize])
        }
        ("with_variant", [Data { shape, fields, .. }, Text(wanted)])
            if let Some(variant) = shape.variants.iter().position(|name| name == wanted) =>
        {
            Data { shape, tag: variant.into(), fields: fields.clone() }
        }
        _ => return Ok(None),
    }))
}

/// Returns the content of a string.
pub(super) fn text(value: &Value) -> Run<Name> {
    if let Text(text) = value { Ok(text) } else { refuse("expected a string", Remedy::HARNESS) }
}

/// Divides and rounds down, as Rust does for unsigned integers. Rust panics if the divisor is zero,
/// so it must be a positive constant.
fn quotient(dividend: Term, divisor: Term) -> Run<Term> {
    let Term::Int(constant @ 1..) = divisor else { return refuse("this divisor", Remedy::DIVISOR) };
    Ok(match dividend {
        Term::Int(dividend) => Term::Int(dividend.div_euclid(constant)),
        _ => node(Operator::Smt("div"), vec![dividend, divisor], INT),
    })
}

/// Multiplies. A constant that is too large for a [`Term::Int`] is left to the solver.
fn product(left: Term, right: Term) -> Term {
    match (left, right) {
        (Term::Int(left), Term::Int(right)) if let Some(product) = left.checked_mul(right) => {
            Term::Int(product)
        }
        _ => node(Operator::Smt("*"), vec![left, right], INT),
    }
}

/// Returns the concatenation of two lists.
fn joined(front: &Value, back: &Value) -> Run<Value> {
    let middle = front.length()?;
    let len = middle + back.length()?;
    let base = match front {
        Items(items) if items.is_empty() => back.base()?,
        _ => front.base()?,
    };
    Value::list(len, base, |k| front.at(k)?.merge(k.below(middle), &back.at(k - middle)?))
}
