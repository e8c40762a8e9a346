//! Saves a run as an HTML page, and suggests the command that opens a saved scenario.

use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::invocation::QUORATE;
use crate::cli::shell::output_file::write;
use crate::cli::shell::text::shell_word;
use quorate_explorer::{Steps, saved};
use quorate_specification::ScenarioError;
use quorate_specification::custom::{EVALUATION, Properties};
use std::path::Path;

/// Saves a page on which a scenario can be viewed without a server, if a file is named.
pub(crate) fn save(file: Option<&Path>, name: &str, text: &str) -> Result<(), Failure> {
    let Some(file) = file else { return Ok(()) };
    write(file, &saved(name, &run_of(name, text)?))
}

/// Saves the page of a counterexample, if a file is named. Its button Save writes `script`.
pub(crate) fn save_counterexample(
    file: Option<&Path>,
    script: &str,
    property: &str,
    why: &str,
    custom: &Properties,
) -> Result<(), Failure> {
    let Some(file) = file else { return Ok(()) };
    let title = match why.split_once(": ") {
        Some((formula, _)) if property == EVALUATION => format!("Cannot evaluate {formula}"),
        _ => property.to_owned(),
    };
    let run = Steps::of_counterexample(script, property, custom);
    write(file, &saved(&title, &run.map_err(|error| invalid(&title, &error))?))
}

/// Returns the command that shows a scenario.
pub(crate) fn explore_command(file: &Path) -> String {
    format!("{QUORATE} explore {}", shell_word(&file.display().to_string()))
}

/// Runs a scenario.
pub(crate) fn run_of(name: &str, text: &str) -> Result<Steps, Failure> {
    Steps::of(text).map_err(|error| invalid(name, &error))
}

/// Returns the failure for a scenario that cannot run, or has no verdict.
pub(crate) fn invalid(name: &str, error: &ScenarioError) -> Failure {
    let exit = if error.is_incomplete() { Exit::Incomplete } else { Exit::BadData };
    Failure::new(exit, format_args!("{name}: {error}"))
}
