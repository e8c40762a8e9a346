//! Finds the built-in stories by name.

use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::invocation::QUORATE;
use crate::cli::shell::values::{find_name, nearest_name};
use crate::cli::verify::scenario_file;
use quorate_explorer::{Story, stories};
use std::path::Path;

/// Short names, and the stories that they stand for.
pub(crate) const ALIASES: [(&str, &str); 1] = [("figure-8", "figure_8_overwritten")];

/// Returns the text of a scenario file, or of the story with this name if there is no such file.
/// An error suggests a story for the subcommand.
pub(crate) fn read(file: &Path, subcommand: &str) -> Result<String, Failure> {
    let failure = match scenario_file::read(file) {
        Err(failure) if failure.exit == Exit::NoInput && (file.is_dir() || !file.exists()) => {
            failure
        }
        read => return read,
    };
    let stories = stories();
    let names = ALIASES.iter().map(|(alias, _)| *alias).chain(stories.iter().map(Story::name));
    let unaliased = |name| ALIASES.iter().find(|(alias, _)| *alias == name).map_or(name, |it| it.1);
    let name = find_name(&file.to_string_lossy(), names.clone()).map(unaliased);
    if let Some(story) = stories.iter().find(|story| Some(story.name()) == name) {
        return Ok(story.text().to_owned());
    }
    let stem = file.file_stem().unwrap_or_default().to_string_lossy();
    let Some(nearest) = nearest_name(&stem, names).map(unaliased) else { return Err(failure) };
    let expected = format!("expected a scenario file, or a story from {QUORATE} list");
    let message =
        format!("{}: no such file; {expected}; try quorate {subcommand} {nearest}", file.display());
    Err(Failure::new(Exit::NoInput, message))
}
