//! Output files that a command writes when it finishes. Their paths are checked up front, so that
//! an hour of work is not lost to a typo.

use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::text::shell_word;
use std::path::{Path, PathBuf};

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

/// Checks that no output would overwrite an input or another output.
pub(crate) fn must_differ(
    inputs: &[PathBuf],
    outputs: &[(&str, Option<&Path>)],
) -> Result<(), Failure> {
    let resolve = |file: &Path| {
        let absolute = std::path::absolute(file).ok()?;
        let new = || Some(absolute.parent()?.canonicalize().ok()?.join(absolute.file_name()?));
        absolute.canonicalize().ok().or_else(new)
    };
    // Devices such as /dev/stdout lose nothing.
    let can_lose = |file: &&Path| file.is_file() || !file.exists();
    let mut used: Vec<PathBuf> =
        inputs.iter().filter_map(|file| file.canonicalize().ok()).collect();
    for (option, file) in outputs {
        let Some(path) = file.filter(can_lose).and_then(resolve) else { continue };
        if used.contains(&path) {
            let found = format!("{option}: {:?}, which this command also uses", path.display());
            return Err(Failure::usage(format_args!("{found}; expected another file")));
        }
        used.push(path);
    }
    Ok(())
}

/// Writes a file.
pub(crate) fn write(file: &Path, text: &str) -> Result<(), Failure> {
    let fail = |error| Failure::new(Exit::CannotWrite, format_args!("{}: {error}", file.display()));
    std::fs::write(file, text).map_err(fail)
}
