//! Prints sorts, terms and formulas in Coq.
//!
//! Each construct either keeps its meaning, or is refused:
//!
//! - Each compound expression has parentheses, so precedence never matters.
//! - Each name that this file adds begins with a capital, and no name of a description does. So a
//!   description cannot shadow one.
//! - Terms, indices and requests become natural numbers, as in the proof of the core. The solvers
//!   prove the claims for all total orders, which includes this one.

use quorate_proofs::ast::{Description, Expression, Sort, Variable, When};

/// Text in Coq, or the reason why a construct has no translation.
pub(crate) type Printed = Result<String, String>;

/// Returns the type of Coq that replaces a sort. The other sorts stay abstract.
pub(crate) fn builtin_sort(name: &str) -> Option<&'static str> {
    matches!(name, "term" | "index" | "request").then_some("Datatypes.nat")
}

/// Returns the constant of Coq that replaces a static symbol. The other symbols stay abstract.
pub(crate) fn builtin_symbol(name: &str) -> Option<&'static str> {
    match name {
        "tle" | "ile" => Some("Peano.le"),
        "t0" | "i0" => Some("0"),
        _ => None,
    }
}

/// Prints the sort of a result.
pub(crate) fn sort(sort: &Sort) -> &str {
    match sort {
        Sort::Bool => "Prop",
        Sort::Named(name) => builtin_sort(name).unwrap_or(name),
    }
}

/// Prints the sort of a variable, or of an argument of a symbol. It cannot be `Bool`, because
/// equivalent propositions need not be equal in Coq.
pub(crate) fn argument_sort(owner: &str, argument: &Sort) -> Printed {
    if *argument == Sort::Bool {
        return Err(format!("{owner}: ranges over Bool; expected a declared sort"));
    }
    Ok(sort(argument).to_owned())
}

/// Prints variables with their sorts, each after a space.
pub(crate) fn binders(variables: &[Variable]) -> Printed {
    let mut text = String::new();
    for Variable { name, sort } in variables {
        text += &format!(" ({name} : {})", argument_sort(name, sort)?);
    }
    Ok(text)
}

/// Prints a formula or a term about the states `Now` and `Next`.
pub(crate) fn expression(description: &Description, whole: &Expression) -> Printed {
    let print = |part: &Expression| expression(description, part);
    let join = |parts: &[Expression], operator: &str| -> Printed {
        let parts = parts.iter().map(print).collect::<Result<Vec<_>, _>>()?;
        Ok(format!("({})", parts.join(operator)))
    };
    let apply = |mut text: String, arguments: &[Expression]| -> Printed {
        for argument in arguments {
            text += &format!(" {}", print(argument)?);
        }
        Ok(format!("({text})"))
    };
    let quantify = |quantifier: &str, variables: &[Variable], body: &Expression| -> Printed {
        if variables.is_empty() {
            return print(body);
        }
        Ok(format!("({quantifier}{}, {})", binders(variables)?, print(body)?))
    };

    match whole {
        Expression::Constant(true) => Ok("True".into()),
        Expression::Constant(false) => Ok("False".into()),
        Expression::Variable(name) => Ok(name.clone()),
        Expression::Apply { symbol, when, arguments } => {
            apply(symbol_in_state(description, symbol, *when), arguments)
        }
        Expression::Call { definition, when, arguments } => {
            apply(definition_in_state(description, definition, *when), arguments)
        }
        Expression::Not(part) => Ok(format!("(~ {})", print(part)?)),
        Expression::And(parts) if parts.is_empty() => Ok("True".into()),
        Expression::Or(parts) if parts.is_empty() => Ok("False".into()),
        Expression::And(parts) => join(parts, r" /\ "),
        Expression::Or(parts) => join(parts, r" \/ "),
        Expression::Implies(premise, conclusion) => {
            Ok(format!("({} -> {})", print(premise)?, print(conclusion)?))
        }
        Expression::Equal(left, right) => equation(description, left, right),
        Expression::IfThenElse(..) if is_term(description, whole) => {
            Err("ite: a choice of terms; expected it only as the right side of =".into())
        }
        Expression::IfThenElse(condition, yes, no) => {
            Ok(cases(&print(condition)?, &print(yes)?, &print(no)?))
        }
        Expression::Forall(variables, body) => quantify("forall", variables, body),
        Expression::Exists(variables, body) => quantify("exists", variables, body),
    }
}

/// Prints an equality of terms, or an equivalence of formulas.
fn equation(description: &Description, left: &Expression, right: &Expression) -> Printed {
    // Coq cannot compute a value from a proposition, so the equation moves into both branches.
    if let Expression::IfThenElse(condition, yes, no) = right {
        let yes = equation(description, left, yes)?;
        let no = equation(description, left, no)?;
        return Ok(cases(&expression(description, condition)?, &yes, &no));
    }

    let operator = if is_term(description, left) { "=" } else { "<->" };
    let left = expression(description, left)?;
    let right = expression(description, right)?;
    Ok(format!("({left} {operator} {right})"))
}

fn cases(condition: &str, yes: &str, no: &str) -> String {
    format!(r"(({condition} /\ {yes}) \/ ((~ {condition}) /\ {no}))")
}

/// Returns whether an expression has a declared sort. Each variable has one, by [`argument_sort`].
fn is_term(description: &Description, expression: &Expression) -> bool {
    match expression {
        Expression::Variable(_) => true,
        Expression::Apply { symbol, .. } => {
            description.symbol(symbol).is_some_and(|symbol| symbol.result != Sort::Bool)
        }
        Expression::IfThenElse(_, yes, _) => is_term(description, yes),
        _ => false,
    }
}

fn symbol_in_state(description: &Description, name: &str, when: When) -> String {
    if description.symbol(name).is_some_and(|symbol| symbol.is_state) {
        return format!("{name} {}", state(when));
    }
    builtin_symbol(name).unwrap_or(name).to_owned()
}

fn definition_in_state(description: &Description, name: &str, when: When) -> String {
    if description.definition(name).is_some_and(|definition| !definition.modifies.is_empty()) {
        return format!("{name} Now Next");
    }
    format!("{name} {}", state(when))
}

fn state(when: When) -> &'static str {
    match when {
        When::Now => "Now",
        When::After => "Next",
    }
}
