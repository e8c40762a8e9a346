//! Renders a counterexample of `quorate ci` as a self-contained HTML page.

use crate::cli::verify::ci::junit::escaped;
use crate::cli::verify::ci::outcome::Outcome;
use quorate_explorer::{Steps, saved};

/// Returns the explorer with the run of a counterexample. If it is no run of the core from the
/// start, the page has its report as text.
pub(crate) fn html(Outcome { name, details, script, .. }: &Outcome) -> String {
    match Steps::of(script) {
        Ok(run) => saved(name, &run),
        Err(_) => format!(
            "<!doctype html>\n<html lang=\"en\">\n<meta charset=\"utf-8\">\n\
             <meta name=\"viewport\" content=\"width=device-width\">\n\
             <meta name=\"color-scheme\" content=\"light dark\">\n\
             <title>quorate: {name}</title>\n<h1>{name}</h1>\n\
             <pre style=\"white-space: pre-wrap\">{}</pre>\n</html>\n",
            escaped(details)
        ),
    }
}
