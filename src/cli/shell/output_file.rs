//! Output files that a command writes when it finishes. Their paths are checked up front, so that
//! an hour of work is not lost to a typo. `quorate_text::output` has the rule for links and pipes.

use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::text::shell_word;
use quorate_text::output::{self, Destination};
use std::path::Path;

/// The suggested file name for a counterexample.
pub(crate) const COUNTEREXAMPLE: &str = "counterexample.txt";

/// Returns the place to which the path of an option leads, if a file could be written there.
pub(crate) fn destination(option: &str, file: &Path) -> Result<Destination, Failure> {
    let error = match Destination::of(file) {
        Ok(destination) => return Ok(destination),
        Err(error) => error,
    };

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
        format!("{option}: {show:?}: {error}")
    };
    Err(Failure::new(Exit::CannotWrite, message))
}

/// Returns whether a path leads to a device or a pipe, which has no earlier output to read.
pub(crate) fn is_stream(file: &Path) -> bool {
    matches!(Destination::of(file), Ok(Destination::Stream(_)))
}

/// Writes a file.
pub(crate) fn write(file: &Path, text: &str) -> Result<(), Failure> {
    let fail = |error| Failure::new(Exit::CannotWrite, format_args!("{}: {error}", file.display()));
    output::write(file, text.as_bytes(), output::PUBLIC).map_err(fail)
}
