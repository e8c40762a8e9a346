//! Renders the counterexample of a row as a self-contained HTML page.

use super::junit::escaped;
use super::row::Row;
use quorate_explorer::{Steps, saved};
use quorate_specification::custom::Properties;

/// Returns the explorer with the run of a counterexample. If it is no run of the core from the
/// start, the page has its report as text.
pub(super) fn html(row: &Row, custom: &Properties) -> String {
    let Row { name, script, .. } = row;
    match row.property().map(|property| Steps::of_counterexample(script, property, custom)) {
        Some(Ok(run)) => saved(name, &run),
        _ => format!(
            "<!doctype html>\n<html lang=\"en\">\n<meta charset=\"utf-8\">\n\
             <meta name=\"viewport\" content=\"width=device-width\">\n\
             <meta name=\"color-scheme\" content=\"light dark\">\n\
             <title>quorate: {name}</title>\n<h1>{name}</h1>\n\
             <pre style=\"white-space: pre-wrap\">{}</pre>\n</html>\n",
            escaped(&row.text())
        ),
    }
}
