//! Finds the command or the option that a user has meant by an unknown word.

use crate::cli::shell::command_line::CommandLine;
use crate::cli::shell::values::nearest_name;
use clap::Command;
use clap::error::ContextKind;
use std::ffi::OsString;

/// The names that other tools and other subcommands have for an option.
const SYNONYMS: [(&str, &str); 7] = [
    ("--nodes", "--servers"),
    ("--replicas", "--servers"),
    ("--max-states", "--state-limit"),
    ("--max-time", "--time-limit"),
    ("--timeout", "--time-limit"),
    ("--max-memory", "--memory-limit"),
    ("--memory-limit", "--max-memory"),
];

/// Returns the innermost subcommand that these words name.
pub(crate) fn innermost<'a>(command: &'a Command, words: &[OsString]) -> &'a Command {
    words.iter().fold(command, |outer, word| outer.find_subcommand(word).unwrap_or(outer))
}

/// Replaces an unknown command by the nearest one that is allowed in its position.
pub(crate) fn with_nearest_command(
    command: &Command,
    line: &CommandLine,
    wrong: &str,
) -> Option<CommandLine> {
    let position = line.0.iter().position(|word| word == wrong)?;
    let parent = innermost(command, &line.0[..position]);
    let names: Vec<&str> = parent.get_subcommands().map(Command::get_name).collect();

    // Similarity alone misses typos in short names, such as `og` for `log`.
    let mut one_edit_away = names.clone();
    one_edit_away.retain(|name| strsim::osa_distance(wrong, name) == 1);
    let right = match one_edit_away.len() {
        0 => nearest_name(wrong, names)?,
        1 => one_edit_away[0],
        _ => nearest_name(wrong, one_edit_away)?,
    };

    let mut corrected = line.clone();
    corrected.0[position] = right.into();
    Some(corrected)
}

/// Returns the option that the command accepts in place of an unknown one. A synonym has precedence
/// over `similar`, which only has a similar spelling.
pub(crate) fn meant_option<'a>(
    command: &Command,
    line: &CommandLine,
    wrong: &str,
    similar: &'a str,
) -> Option<&'a str> {
    let synonym = SYNONYMS.iter().find(|(other, _)| *other == wrong).map(|(_, ours)| *ours);
    let similar = (!are_different_limits(wrong, similar)).then_some(similar);
    let mut candidates = [synonym, similar].into_iter().flatten();
    candidates.find(|right| !refuses(command.clone(), &line.corrected("", wrong, right), right))
}

/// Returns whether two options are similar only because both begin with `--max-`.
fn are_different_limits(one: &str, other: &str) -> bool {
    let Some(one) = one.strip_prefix("--max-") else { return false };
    let Some(other) = other.strip_prefix("--max-") else { return false };
    strsim::osa_distance(one, other) > 1 && nearest_name(one, [other]).is_none()
}

/// Returns whether a command would refuse an option of this line, for example for lack of a value.
fn refuses(command: Command, line: &CommandLine, option: &str) -> bool {
    let error = command.no_binary_name(true).try_get_matches_from(&line.0).err();
    let refused = error.as_ref().and_then(|error| error.get(ContextKind::InvalidArg));
    refused.is_some_and(|refused| refused.to_string().split(' ').next() == Some(option))
}

#[test]
fn each_deletion_of_one_letter_leads_back_to_its_command() {
    let line = |text: String| CommandLine(text.split_whitespace().map(Into::into).collect());
    let mut root = crate::cli::command();
    root.build();

    let mut parents = vec![(String::new(), &root)];
    while let Some((path, parent)) = parents.pop() {
        for command in parent.get_subcommands() {
            let name = command.get_name();
            for position in 0..name.len() {
                let mut typo = name.to_owned();
                typo.remove(position);
                let corrected = with_nearest_command(&root, &line(format!("{path} {typo}")), &typo);
                assert_eq!(corrected, Some(line(format!("{path} {name}"))), "{path} {typo}");
            }
            parents.push((format!("{path} {name}"), command));
        }
    }
}
