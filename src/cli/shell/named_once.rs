//! Refuses a second value of an option that names what is checked.
//!
//! The last value of any other option overrides the earlier ones. Here, that would drop a property,
//! and the command could pass without it.

use crate::cli::shell::command_line::CommandLine;
use crate::cli::shell::exit::Failure;
use clap::{ArgAction, ArgMatches, Command};

/// Each such option, and a way to check both of its values.
const OPTIONS: [(&str, &str); 7] = [
    ("invariant", "put all formulas into one file, or run one command for each"),
    ("mapping", "put all definitions into one file"),
    ("property", "run one command for each"),
    ("until", r"join the expressions with /\ or \/"),
    ("convergence", "list all faults in one value, with commas"),
    ("query", "run one command for each"),
    ("mutation", "run one command for each"),
];

/// Lets these options of all subcommands keep each of their values.
pub(crate) fn keeping_all_values(command: Command) -> Command {
    command.mut_subcommands(|subcommand| {
        subcommand.mut_args(|option| {
            let is_listed = OPTIONS.iter().any(|(name, _)| option.get_id() == name);
            if is_listed { option.action(ArgAction::Append) } else { option }
        })
    })
}

/// Fails if one of these options was given with two different values.
pub(crate) fn check(matches: &ArgMatches, line: &CommandLine) -> Result<(), Failure> {
    let Some((_, given)) = matches.subcommand() else { return Ok(()) };
    for (name, remedy) in OPTIONS {
        let Ok(Some(occurrences)) = given.try_get_raw_occurrences(name) else { continue };
        let values = Vec::from_iter(occurrences.map(Vec::from_iter));
        if values.iter().any(|value| *value != values[0]) {
            return Err(Failure::usage(format_args!(
                "--{name} has two values; expected one, so {remedy}; try {}",
                line.help()
            )));
        }
    }
    Ok(())
}
