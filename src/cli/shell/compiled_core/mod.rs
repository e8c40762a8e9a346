//! Refuses a verdict that would not be about the core in the user's clone.
//!
//! The core is compiled into the command. So an installed `quorate` would pass every check in a
//! clone whose core is broken. `src/build.rs` records what was compiled.

mod digest;

use crate::cli::shell::command_line::CommandLine;
use crate::cli::shell::exit::Failure;
use crate::cli::shell::invocation::{IN_A_CLONE, WITHOUT_ALIAS};
use crate::cli::shell::terminal::note;
use crate::cli::shell::text::shown;
use std::env;
use std::path::{Path, PathBuf};

/// `PATH=DIGEST` for each source file of the compiled core, separated by semicolons. A command that
/// was built from its published package knows none.
const SOURCES: &str = env!("QUORATE_CORE_SOURCES");

/// What a command does in a clone with another core.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum OnDifference {
    Refuse,
    Warn,
}

/// Compares the compiled core with that of the clone around the working directory, if there is one.
/// `rebuild` is the cargo command that builds and starts the command of that clone.
pub(crate) fn compare(
    rebuild: &str,
    line: &CommandLine,
    on_difference: OnDifference,
) -> Result<(), Failure> {
    let Some((depth, clone)) = surrounding_clone() else { return Ok(()) };
    let Some(difference) = difference(&clone) else { return Ok(()) };

    let message = format!(
        "this command checks the core that it was built with, and {difference}; to check the core \
         in {}, try {}{}",
        shown(&clone),
        remedy(rebuild, depth),
        line.arguments()
    );
    // Without digests, the two cores may well be equal.
    if on_difference == OnDifference::Warn || SOURCES.is_empty() {
        note(&format!("warning: {message}"));
        return Ok(());
    }
    Err(Failure::usage(message))
}

/// Returns the root of the clone around the working directory, and how many folders it is above.
pub(crate) fn surrounding_clone() -> Option<(usize, PathBuf)> {
    let directory = env::current_dir().ok()?;
    let (depth, clone) = directory.ancestors().enumerate().find(|(_, folder)| is_clone(folder))?;
    Some((depth, clone.to_owned()))
}

/// Returns the form of `rebuild` that works `depth` folders below the root of the clone.
fn remedy(rebuild: &str, depth: usize) -> String {
    let root = "../".repeat(depth);
    let mut command = rebuild.to_owned();
    if depth > 0 {
        // Cargo would choose the package of the working directory, and an alias takes no options.
        command = command
            .replace(IN_A_CLONE, WITHOUT_ALIAS)
            .replace("cargo run", &format!("cargo run --manifest-path {root}Cargo.toml"));
    }

    // Cargo has just started a stale program. It overlooks a file that was replaced by an older one.
    if env::var_os("CARGO_PKG_NAME").is_some_and(|package| package == env!("CARGO_PKG_NAME")) {
        return format!("touch {root}src/core/lib.rs && {command}");
    }
    command
}

/// The maximum size of the core's manifest.
const MAX_MANIFEST_BYTES: u64 = 1 << 20;

fn is_clone(folder: &Path) -> bool {
    let manifest = quorate_text::read(&folder.join("src/core/Cargo.toml"), MAX_MANIFEST_BYTES);
    manifest.is_ok_and(|text| text.contains("name = \"quorate-core\""))
}

/// Says how the core of a clone differs from the compiled one, if it does. A new file belongs to
/// the core only through a `mod` line, so it changes a known file too.
fn difference(clone: &Path) -> Option<String> {
    if SOURCES.is_empty() {
        return Some("src/core may differ from it".to_owned());
    }
    let mut sources = SOURCES.split(';').filter_map(|source| source.rsplit_once('='));
    let (file, _) = sources.find(|(file, compiled)| {
        !digest::of_file(&clone.join(file)).is_ok_and(|found| found == *compiled)
    })?;
    Some(format!("{file} differs from it"))
}
