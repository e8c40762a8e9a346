//! Reads scenario files.

use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::text_file::TextFile;
use quorate_specification::ScenarioError;
use std::fmt::Display;
use std::path::Path;

const SCENARIO: TextFile =
    TextFile { what: "a scenario", remedy: "quorate help replay", max_bytes: 64 << 20 };

/// Reads the text of a scenario.
pub(crate) fn read(file: &Path) -> Result<String, Failure> {
    SCENARIO.read(file)
}

/// Returns the failure of a scenario that has no verdict.
pub(crate) fn failure(name: impl Display, error: &ScenarioError) -> Failure {
    let exit = if error.is_incomplete() { Exit::Incomplete } else { Exit::BadData };
    Failure::new(exit, format_args!("{name}: {error}"))
}
