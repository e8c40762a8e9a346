//! `--invariant`: reads a file of properties, and words their part of each report.

use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::terminal::Colour;
use crate::cli::shell::text::{count, labelled, shell_word, wrapped};
use crate::cli::shell::text_file::TextFile;
use crate::cli::verify::properties;
use quorate_specification::carrying;
use quorate_specification::custom::{EVALUATION, Properties, VacuousImplication};
use serde_json::{Value, json};
use std::fmt::Display;
use std::path::PathBuf;

const FILE: TextFile =
    TextFile { what: "properties in TLA+", remedy: "quorate help check", max_bytes: 1 << 20 };

/// The width of labels.
const WIDTH: usize = 10;

/// The option that all checking commands share.
#[derive(clap::Args, Clone, Debug)]
pub(crate) struct Invariants {
    /// Also check the invariants and step properties in this file, written in a subset of TLA+;
    /// check and ci also take temporal formulas
    #[arg(long, value_name = "FILE")]
    invariant: Option<PathBuf>,
}

impl Invariants {
    pub(crate) const fn is_given(&self) -> bool {
        self.invariant.is_some()
    }

    /// Reads the properties. Without a file, there are none.
    pub(crate) fn load(&self) -> Result<Properties, Failure> {
        let Some(file) = &self.invariant else { return Ok(Properties::default()) };
        Properties::parse(&FILE.read(file)?)
            .map_err(|why| Failure::new(Exit::BadData, format_args!("{}: {why}", file.display())))
    }

    /// Reads the properties for a command that cannot check liveness.
    pub(crate) fn load_safety(&self) -> Result<Properties, Failure> {
        let custom = self.load()?;
        custom.must_be_safety().map_err(|refusal| Failure::new(Exit::BadData, refusal.why))?;
        Ok(custom)
    }

    /// Returns the text of a scenario that carries the properties, if a file is given.
    pub(crate) fn put_into(&self, scenario: String) -> Result<String, Failure> {
        Ok(if self.is_given() { carrying(&scenario, &self.load()?) } else { scenario })
    }

    /// Returns the option as the end of a command, or an empty string.
    pub(crate) fn option(&self) -> String {
        let option =
            |file: &PathBuf| format!(" --invariant {}", shell_word(&file.to_string_lossy()));
        self.invariant.as_ref().map(option).unwrap_or_default()
    }
}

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
