//! Understands what people type for another command.

use crate::cli::input::stories;
use crate::cli::shell::command_line::CommandLine;
use crate::cli::shell::values::find_name;
use quorate_specification::GOALS;

/// Returns the command line that is meant.
pub(crate) fn resolve(mut line: CommandLine) -> CommandLine {
    let words = Vec::from_iter(line.0.iter().map(|word| word.to_str()));
    let meant = match words[..] {
        [Some("version")] => "--version",
        [Some("show"), Some(name), ..] if is_only_a_story(name) => "replay",
        _ => return line,
    };
    line.0[0] = meant.into();
    line
}

fn is_only_a_story(name: &str) -> bool {
    let goal = find_name(name, GOALS.iter().map(|goal| goal.name));
    goal.is_none() && stories::find(name).is_some()
}
