//! Reads scenario files.

use crate::cli::shell::exit::Failure;
use crate::cli::shell::text_file::TextFile;
use std::path::Path;

const SCENARIO: TextFile =
    TextFile { what: "a scenario", remedy: "quorate help replay", max_bytes: 64 << 20 };

/// Reads the text of a scenario.
pub(crate) fn read(file: &Path) -> Result<String, Failure> {
    SCENARIO.read(file)
}
