//! Output files that a command writes when it finishes. Their paths are checked up front, so that
//! an hour of work is not lost to a typo.

use crate::cli::exit::{Exit, Failure};
use crate::cli::text::shell_word;
use std::path::Path;

/// The suggested file name for a counterexample.
pub(crate) const COUNTEREXAMPLE: &str = "counterexample.txt";

/// Checks that a file could be written to the path that an option names.
pub(crate) fn must_be_writable(option: &str, file: Option<&Path>) -> Result<(), Failure> {
    let Some(file) = file else { return Ok(()) };
    let parent = file.parent().filter(|parent| !parent.as_os_str().is_empty());
    let parent = parent.unwrap_or(Path::new("."));
    let show = file.display();
    let message = if file.is_dir() {
        let word = shell_word(&file.to_string_lossy());
        format!("{option}: {show:?}; expected a file, not a directory; try ls {word}")
    } else if !parent.is_dir() {
        let parent = shell_word(&parent.to_string_lossy());
        format!("{option}: {show:?}; expected a directory that exists; try mkdir -p {parent}")
    } else {
        return Ok(());
    };
    Err(Failure::new(Exit::CannotWrite, message))
}

/// Writes a file.
pub(crate) fn write(file: &Path, text: &str) -> Result<(), Failure> {
    let fail = |error| Failure::new(Exit::CannotWrite, format_args!("{}: {error}", file.display()));
    std::fs::write(file, text).map_err(fail)
}
