//! Words the part of each report that is about the user's properties.

use crate::cli::report::conclusion::UNKNOWN_MESSAGES;
use crate::cli::report::properties;
use crate::cli::report::stale_read::Harm;
use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::terminal::{Colour, note};
use crate::cli::shell::text::{count, labelled, wrapped};
use quorate_cluster::CollectMap;
use quorate_specification::Scenario;
use quorate_specification::custom::{EVALUATION, Properties, VacuousImplication};
use serde_json::{Map, Value, json};
use std::fmt::Display;

/// The width of labels.
const WIDTH: usize = 10;

/// The subject of every check but that of a trace.
const PROTOCOL: &str = "quorate's protocol";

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

/// Returns the end of the report of a violation that has no scenario.
pub(crate) fn violation(custom: &Properties, property: &str, why: &str) -> String {
    explained(custom, property, why, "") + &left_out(custom)
}

/// Describes a violation. If the user has written the formula, it follows with its hints. For a
/// stale read, a row says whether a client saw the harm.
pub(crate) fn explained(custom: &Properties, property: &str, why: &str, script: &str) -> String {
    let mut out = match custom.contains(property) {
        true => wrapped(&format!("VIOLATED {property}: {why}"), 2),
        false => properties::violation(property, why, WIDTH),
    };
    let defined = custom.defined().find(|defined| defined.name() == property);
    out.extend(defined.map(|defined| formula_rows("property", defined.formula().text())));
    out.extend(Harm::of(property, script).map(|harm| labelled("clients", WIDTH, &harm.text())));
    out.extend(hints(custom, property, script).iter().map(|hint| labelled("hint", WIDTH, hint)));
    out
}

/// Returns the rows of a formula. It keeps its own lines, because their alignment has a meaning.
pub(crate) fn formula_rows(label: &str, formula: &str) -> String {
    let labels = std::iter::once(label).chain(std::iter::repeat(""));
    let lines = formula.trim_end().lines().skip_while(|line| line.trim().is_empty());

    let mut out = String::new();
    for (label, line) in labels.zip(lines) {
        out.push_str(format!("  {label:WIDTH$} {line}").trim_end());
        out.push('\n');
    }
    out
}

/// Returns why a formula may fail without a bug. `script` is the run, if it is a scenario.
pub(crate) fn hints(custom: &Properties, property: &str, script: &str) -> Vec<String> {
    quorate_specification::hints(custom, property, Scenario::parse(script).ok().as_ref())
}

/// Returns the rows about the parts of a specification that a check has not covered.
pub(crate) fn left_out(custom: &Properties) -> String {
    let unchecked = custom.unchecked().iter();
    let unchecked = unchecked.map(|(name, why)| ("unchecked", format!("{name}: {why}")));
    let rows = unchecked.chain(custom.remarks().iter().cloned());
    rows.map(|(label, text)| labelled(label, WIDTH, &text)).collect()
}

/// Warns of each unchecked property, so that the user need not wait for the report.
pub(crate) fn warn_of_unchecked(unchecked: &[(String, String)]) {
    for (name, why) in unchecked {
        note(&format!("warning: {name} is not checked: {why}"));
    }
}

/// Returns the words that keep a verdict from reading as one about a whole specification, whose
/// actions never run. They are empty for other properties.
pub(crate) fn checked_protocol(custom: &Properties) -> String {
    checked(custom, PROTOCOL)
}

fn checked(custom: &Properties, subject: &str) -> String {
    if custom.is_specification() {
        format!(" (for {subject}, not your Next)")
    } else {
        String::new()
    }
}

/// Returns a verdict that everything holds in quorate's protocol, and its colour.
pub(crate) fn holds(custom: &Properties, verdict: &str) -> (String, Colour) {
    holds_in(PROTOCOL, custom, verdict)
}

/// Returns a verdict that everything holds in a subject, and its colour. It counts vacuous
/// implications and warnings, and becomes INCOMPLETE if a property is unchecked.
pub(crate) fn holds_in(subject: &str, custom: &Properties, verdict: &str) -> (String, Colour) {
    let checked = checked(custom, subject);
    if let Err(unchecked) = custom.must_all_be_checked() {
        let number = unchecked.properties.len();
        let text = match unchecked.has_unknown_messages() {
            true => UNKNOWN_MESSAGES.to_owned(),
            false => {
                format!("INCOMPLETE: no violation, but {number} of your properties went unchecked")
            }
        };
        return (text + &checked, Colour::Yellow);
    }
    let verdict = verdict.to_owned() + &checked;
    let doubts =
        [(custom.vacuous().len(), "vacuous implication"), (custom.warnings().len(), "warning")];
    let doubts = doubts.into_iter().filter(|&(number, _)| number > 0);
    match Vec::from_iter(doubts.map(|(number, noun)| count(number, noun))).as_slice() {
        [] => (verdict, Colour::Green),
        doubts => (format!("{verdict}, with {}", doubts.join(" and ")), Colour::Yellow),
    }
}

/// Returns the rows of a report without a violation: the properties, the vacuous implications, and
/// the warnings.
pub(crate) fn rows(custom: &Properties) -> String {
    if custom.is_empty() {
        return left_out(custom);
    }
    let vacuous = custom.vacuous().into_iter();
    let vacuous = vacuous.map(|implication| labelled("vacuous", WIDTH, &implication.to_string()));
    labelled("your own", WIDTH, &Vec::from_iter(custom.names()).join(", "))
        + &vacuous.collect::<String>()
        + &warning_rows(custom)
        + &left_out(custom)
}

/// Returns the rows that warn of formulas about steps, after a search or a run without a violation.
pub(crate) fn warning_rows(custom: &Properties) -> String {
    custom.warnings().iter().map(|warning| labelled("warning", WIDTH, warning)).collect()
}

/// Returns the field `invariant` of a report. A violation ends a run too early to judge vacuity.
pub(crate) fn json(custom: &Properties, is_violated: bool) -> Value {
    if custom.is_empty() && custom.must_all_be_checked().is_ok() {
        return Value::Null;
    }
    let vacuous = custom.vacuous().into_iter().filter(|_| !is_violated);
    let vacuous = vacuous.map(|VacuousImplication { property, position, .. }| {
        let (file, line, column) = (position.file(), position.line, position.column);
        json!({ "property": property, "file": file, "line": line, "column": column })
    });
    let unchecked = custom.unchecked().iter().map(|(name, why)| (name.clone(), json!(why)));
    let remarks = custom.remarks().iter().map(|(label, text)| format!("{label}: {text}"));
    json!({
        "properties": Vec::from_iter(custom.names()),
        "unchecked": unchecked.collect_map::<Map<String, Value>>(),
        "remarks": Vec::from_iter(remarks),
        "vacuous": Vec::from_iter(vacuous),
        "warnings": if is_violated { Vec::new() } else { custom.warnings() },
    })
}

#[test]
fn a_check_that_does_not_know_a_message_is_incomplete() {
    for property in [quorate_specification::REFINEMENT, quorate_specification::FORMULAS] {
        let mut custom = Properties::default();
        custom.give_up(property, "extend rules.rs");
        assert_eq!(holds(&custom, "EXHAUSTED").0, UNKNOWN_MESSAGES);
        assert_eq!(super::conclusion::Conclusion::of_finished(&custom).exit(), Exit::Incomplete);
        assert!(rows(&custom).contains("extend rules.rs"));
    }
}
