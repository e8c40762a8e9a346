//! Finds the built-in stories by name.

use crate::cli::input::scenario_file;
use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::invocation::QUORATE;
use crate::cli::shell::values::{find_name, nearest_name};
use quorate_explorer::{Story, stories};
use std::path::Path;

/// Short names, and the stories that they stand for.
pub(crate) const ALIASES: [(&str, &str); 1] = [("figure-8", "figure_8_overwritten")];

fn names(stories: &[Story]) -> impl Iterator<Item = &'static str> + Clone {
    ALIASES.iter().map(|(alias, _)| *alias).chain(stories.iter().map(Story::name))
}

fn unaliased(name: &str) -> &str {
    ALIASES.iter().find(|(alias, _)| *alias == name).map_or(name, |(_, story)| story)
}

/// Returns the text of the story with this name, in any spelling.
pub(crate) fn find(name: &str) -> Option<String> {
    let stories = stories();
    let name = unaliased(find_name(name, names(&stories))?);
    stories.iter().find(|story| story.name() == name).map(|story| story.text().to_owned())
}

/// Returns the text of a scenario file, or of the story with this name if there is no such file.
/// An error suggests a story for the subcommand.
pub(crate) fn read(file: &Path, subcommand: &str) -> Result<String, Failure> {
    let failure = match scenario_file::read(file) {
        Err(failure) if failure.exit == Exit::NoInput && (file.is_dir() || !file.exists()) => {
            failure
        }
        read => return read,
    };
    if let Some(text) = find(&file.to_string_lossy()) {
        return Ok(text);
    }

    let stem = file.file_stem().unwrap_or_default().to_string_lossy();
    let stories = stories();
    let Some(nearest) = nearest_name(&stem, names(&stories)).map(unaliased) else {
        return Err(failure);
    };
    let expected = format!("expected a scenario file, or a story from {QUORATE} list");
    let message =
        format!("{}: no such file; {expected}; try quorate {subcommand} {nearest}", file.display());
    Err(Failure::new(Exit::NoInput, message))
}

/// `quorate explore NAME` prefers a model, which would hide the story.
#[test]
fn no_model_has_the_name_of_a_story() {
    let stories = stories();
    for model in quorate_models::NAMED {
        assert_eq!(find_name(model.name, stories.iter().map(Story::name)), None);
    }
}
