//! Reports command-line errors in one line, with a corrected command.

use crate::cli::shell::command_line::CommandLine;
use crate::cli::shell::exit::Failure;
use crate::cli::shell::invocation::{QUORATE, with_servers};
use crate::cli::shell::typos::{meant_option, with_nearest_command};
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
        return format!("command: {wrong:?}; expected a build with servers; try {remedy}");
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
    format!("command: {wrong:?}; expected one that {QUORATE} help lists; try {remedy}")
}

/// Turns an error of a command into "subject: value; expected ...; try ...".
pub(crate) fn failure(mut command: clap::Command, error: &Error, line: &CommandLine) -> Failure {
    // This adds the subcommand `help`, and passes global options down.
    command.build();

    let words = |kind| match error.get(kind) {
        Some(ContextValue::String(word)) => vec![word.clone()],
        Some(ContextValue::Strings(words)) => words.clone(),
        _ => Vec::new(),
    };
    let first = |kind| words(kind).into_iter().next().unwrap_or_default();
    let (argument, value) = (first(ContextKind::InvalidArg), first(ContextKind::InvalidValue));
    // Clap adds the name of the value, as in `--threads <N>`.
    let option = argument.split(' ').next().unwrap_or_default();
    let option = if option.starts_with('-') { option } else { "" };
    let subject =
        if option.is_empty() { argument.trim_matches(['[', ']', '<', '>', '.']) } else { option };
    let message = match error.kind() {
        ErrorKind::InvalidSubcommand => {
            let wrong = first(ContextKind::InvalidSubcommand);
            unknown_command(&command, &wrong, line)
        }
        ErrorKind::UnknownArgument => {
            let similar = first(ContextKind::SuggestedArg);
            let right = meant_option(&command, line, option, &similar).unwrap_or_default();
            let expected = if option.is_empty() { "nothing more" } else { "a known option" };
            format!(
                "argument: {argument:?}; expected {expected}; try {}",
                line.suggestion("", option, right)
            )
        }
        ErrorKind::InvalidValue if value.is_empty() => {
            format!("{subject}: no value; expected one; try {}", line.help())
        }
        ErrorKind::InvalidValue | ErrorKind::ValueValidation => {
            let Expected { what, correction } = expected(error);
            let suggestion = line.suggestion(option, &value, &correction);
            format!("{subject}: {value:?}; expected {what}; try {suggestion}")
        }
        ErrorKind::TooManyValues => {
            format!("{subject}: {value:?}; expected no value; try {}", line.help())
        }
        ErrorKind::MissingRequiredArgument => {
            format!("{subject}: none; expected one; try {}", line.help())
        }
        ErrorKind::ArgumentConflict => {
            let other = first(ContextKind::PriorArg);
            format!("{subject}: together with {other}; expected one of them; try {}", line.help())
        }
        ErrorKind::InvalidUtf8 => {
            format!("argument: not UTF-8; expected text; try {}", line.help())
        }
        _ => {
            let text = error.to_string();
            let text = text.lines().next().unwrap_or_default().trim_start_matches("error: ");
            format!("arguments: {text}; expected another command line; try {}", line.help())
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
