//! Reports command-line errors in one line, with a corrected command.

use crate::cli::shell::command_line::CommandLine;
use crate::cli::shell::exit::Failure;
use crate::cli::shell::invocation::{QUORATE, with_servers};
use crate::cli::shell::typos::{innermost, meant_option, with_nearest_command};
use crate::cli::shell::values::{Expected, nearest_name};
use clap::Error;
use clap::error::{ContextKind, ContextValue, ErrorKind};
use std::error::Error as _;

/// The subcommands that a build without the feature `servers` lacks.
pub(crate) const SERVER_COMMANDS: [&str; 13] = [
    "cluster",
    "serve",
    "status",
    "health",
    "member",
    "transfer",
    "reset-time",
    "log",
    "snapshot",
    "backup",
    "restore",
    "certificates",
    "simulate-servers",
];

/// The commands that people most likely try without a Redis client.
const REDIS_COMMANDS: [&str; 4] = ["get", "set", "del", "ping"];

/// Returns the expected value and a correction, for an error about a value.
pub(crate) fn expected(error: &Error) -> Expected {
    if let Some(expected) = error.source().and_then(|source| source.downcast_ref::<Expected>()) {
        return expected.clone();
    }
    match error.get(ContextKind::ValidValue) {
        Some(ContextValue::Strings(known)) => {
            let nearest = match error.get(ContextKind::InvalidValue) {
                Some(ContextValue::String(word)) => {
                    nearest_name(word, known.iter().map(String::as_str))
                }
                _ => None,
            };
            Expected::maybe(format_args!("one of {}", known.join(", ")), nearest)
        }
        _ => Expected::new("another value", ""),
    }
}

/// Describes an unknown command or subcommand.
fn unknown_command(command: &clap::Command, wrong: &str, line: &CommandLine) -> String {
    let first = line.0.first().map(|word| word.to_string_lossy()).unwrap_or_default();
    if first == wrong && SERVER_COMMANDS.contains(&wrong) {
        let remedy = with_servers(&line.arguments());
        return format!("the command {wrong} needs a build with servers; try {remedy}");
    }

    let is_for_redis = REDIS_COMMANDS.iter().any(|name| name.eq_ignore_ascii_case(&first));
    let remedy = if is_for_redis {
        format!("redis-cli with a server of {QUORATE} cluster")
    } else if let Some(corrected) = with_nearest_command(command, line, wrong) {
        corrected.to_string()
    } else if first == "help" || command.find_subcommand(&*first).is_none() {
        // The help of an unknown command would fail in the same way.
        format!("{QUORATE} help")
    } else {
        line.help()
    };
    format!("unknown command {wrong:?}; try {remedy}")
}

/// Describes a word that the command does not take. `similar` is a known option, or empty.
fn unknown_argument(
    command: &clap::Command,
    wrong: &str,
    similar: &str,
    line: &CommandLine,
) -> String {
    // Neither a negative number nor `-` is an option.
    let name = wrong.trim_start_matches('-');
    if name == wrong || !name.starts_with(char::is_alphabetic) {
        return format!("unexpected argument {wrong:?}; try {}", line.help());
    }
    let right = meant_option(command, line, wrong, similar).unwrap_or_default();
    format!("unknown option {wrong}; try {}", line.suggestion("", wrong, right))
}

/// Returns the name in clap's notation of an argument, such as `--threads <N>` or `<FILE>...`.
fn name_in(notation: &str) -> &str {
    let word = notation.split(' ').next().unwrap_or_default().trim_end_matches("...");
    let inner = word.strip_prefix(['<', '[']).and_then(|rest| rest.strip_suffix(['>', ']']));
    inner.unwrap_or(word)
}

/// Returns the first clause of the help for an argument, for use inside a sentence.
fn description(command: &clap::Command, name: &str) -> Option<String> {
    let mut arguments = command.get_arguments();
    let argument = arguments.find(|argument| name_in(&argument.to_string()) == name)?;
    let help = argument.get_help()?.to_string();
    let clause = help.split("; ").next()?;

    let (initial, rest) = clause.split_at_checked(1)?;
    let is_acronym = rest.starts_with(char::is_uppercase);
    Some(if is_acronym { clause.to_owned() } else { initial.to_lowercase() + rest })
}

/// Turns an error of a command into a sentence and a remedy.
pub(crate) fn failure(mut command: clap::Command, error: &Error, line: &CommandLine) -> Failure {
    // This adds the subcommand `help`, and passes global options down.
    command.build();

    let first = |kind| match error.get(kind) {
        Some(ContextValue::String(word)) => word.as_str(),
        Some(ContextValue::Strings(words)) => words.first().map_or("", String::as_str),
        _ => "",
    };
    let argument = first(ContextKind::InvalidArg);
    let value = first(ContextKind::InvalidValue);
    let name = name_in(argument);
    let help = line.help();

    let message = match error.kind() {
        ErrorKind::InvalidSubcommand => {
            unknown_command(&command, first(ContextKind::InvalidSubcommand), line)
        }
        ErrorKind::MissingSubcommand => format!("missing command; try {help}"),
        ErrorKind::UnknownArgument => {
            unknown_argument(&command, argument, first(ContextKind::SuggestedArg), line)
        }
        ErrorKind::InvalidValue if value.is_empty() => format!("{name} needs a value; try {help}"),
        ErrorKind::InvalidValue | ErrorKind::ValueValidation => {
            let Expected { what, correction } = expected(error);
            let option = if name.starts_with('-') { name } else { "" };
            let suggestion = line.suggestion(option, value, &correction);
            format!("{name}: {value:?}; expected {what}; try {suggestion}")
        }
        ErrorKind::TooManyValues => format!("{name} takes no value, but got {value:?}; try {help}"),
        ErrorKind::MissingRequiredArgument => match description(innermost(&command, &line.0), name)
        {
            Some(what) => format!("missing {name}: {what}; try {help}"),
            None => format!("missing {name}; try {help}"),
        },
        ErrorKind::ArgumentConflict => {
            let other = name_in(first(ContextKind::PriorArg));
            format!("{name} cannot be used together with {other}; try {help}")
        }
        ErrorKind::InvalidUtf8 => format!("an argument is not valid UTF-8; try {help}"),
        _ => {
            let text = error.to_string();
            let text = text.lines().next().unwrap_or_default().trim_start_matches("error: ");
            format!("{text}; try {help}")
        }
    };
    Failure::usage(message)
}

#[test]
fn commands_that_are_not_compiled_in_have_a_remedy() {
    let checker = clap::Command::new("quorate").subcommand(clap::Command::new("prove"));
    let error =
        checker.clone().try_get_matches_from(["quorate", "serve"]).expect_err("no such command");
    let message = failure(checker, &error, &CommandLine(vec!["serve".into()])).message;
    assert!(message.ends_with("try cargo install without --no-default-features"), "{message}");
}
