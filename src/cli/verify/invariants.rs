//! Words the part of each report that is about the user's properties.

pub(crate) use super::invariant_files::Invariants;

use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::terminal::Colour;
use crate::cli::shell::text::{count, labelled, wrapped};
use crate::cli::verify::properties;
use quorate_specification::custom::{EVALUATION, Properties, VacuousImplication};
use serde_json::{Value, json};
use std::fmt::Display;

/// The width of labels.
const WIDTH: usize = 10;

/// Fails if a violation is an error of evaluation, which is no verdict.
pub(crate) fn must_be_verdict(
    property: &str,
    why: &str,
    next: impl Display,
) -> Result<(), Failure> {
    match property {
        EVALUATION => Err(Failure::new(Exit::BadData, format_args!("{}; try {next}", error(why)))),
        _ => Ok(()),
    }
}

/// Describes an error of evaluation.
pub(crate) fn error(why: &str) -> String {
    format!("cannot evaluate {why}")
}

/// Returns the end of a violation report, with the formula if the user has written it.
pub(crate) fn violation(custom: &Properties, property: &str, why: &str) -> String {
    let mut out = match custom.contains(property) {
        true => wrapped(&format!("VIOLATED {property}: {why}"), 2),
        false => properties::violation(property, why, WIDTH),
    };
    let defined = custom.defined().find(|defined| defined.name() == property);
    let lines = defined.map_or("", |defined| defined.formula().text()).trim_end().lines();
    // The lines are not wrapped, because their alignment has a meaning.
    for (label, line) in std::iter::once("property").chain(std::iter::repeat("")).zip(lines) {
        out.push_str(format!("  {label:WIDTH$} {line}").trim_end());
        out.push('\n');
    }
    out
}

/// Returns a verdict that everything holds, and its colour. It warns of vacuous implications.
pub(crate) fn holds(custom: &Properties, verdict: &str) -> (String, Colour) {
    match custom.vacuous().len() {
        0 => (verdict.to_owned(), Colour::Green),
        some => (format!("{verdict}, with {}", count(some, "vacuous implication")), Colour::Yellow),
    }
}

/// Returns the rows of a report without a violation: the properties, and the vacuous implications.
pub(crate) fn rows(custom: &Properties) -> String {
    if custom.is_empty() {
        return String::new();
    }
    let vacuous = custom.vacuous().into_iter();
    let vacuous = vacuous.map(|implication| labelled("vacuous", WIDTH, &implication.to_string()));
    labelled("your own", WIDTH, &Vec::from_iter(custom.names()).join(", "))
        + &vacuous.collect::<String>()
}

/// Returns the field `invariant` of a report. A violation ends a run too early to judge vacuity.
pub(crate) fn json(custom: &Properties, is_violated: bool) -> Value {
    if custom.is_empty() {
        return Value::Null;
    }
    let vacuous = custom.vacuous().into_iter().filter(|_| !is_violated);
    let vacuous = vacuous.map(|VacuousImplication { property, position, .. }| {
        json!({ "property": property, "line": position.line, "column": position.column })
    });
    json!({ "properties": Vec::from_iter(custom.names()), "vacuous": Vec::from_iter(vacuous) })
}
