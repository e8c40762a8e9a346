//! The command-line interface, in five folders. Each may import only those above it:
//!
//! - `shell` deals with the process: arguments, output, files, memory, signals and exit codes.
//! - `input` reads bounds, properties, scenarios and stories.
//! - `report` has the parts of reports, and the saved files, that several subcommands share.
//! - `verify` has the subcommands that check the protocol and show its runs.
//! - `operate` has the subcommands that run and operate servers.
//!
//! Each subcommand has its own file or directory, with its arguments and a `run` function.

mod input;
#[cfg(feature = "servers")]
mod operate;
mod report;
mod shell;
mod verify;

use clap::error::ErrorKind;
use clap::{CommandFactory, FromArgMatches, Parser, Subcommand};
use shell::command_line::CommandLine;
use shell::exit::{EXIT_CODES, Exit, Failure};
use shell::invocation::{QUORATE, adapt_remedy};
use shell::{help, install, named_once, terminal, usage, values};
use std::ffi::OsString;
use std::process::ExitCode;
use verify::explore::FetchStatus;

/// The command line.
#[derive(Parser)]
#[command(name = "quorate", version, arg_required_else_help = true, max_term_width = 100)]
#[command(args_override_self = true, about = help::ABOUT, after_help = EXIT_CODES)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

/// The subcommands.
#[derive(Subcommand)]
enum Command {
    #[command(flatten)]
    Verify(Box<verify::VerifyCommand>),
    #[cfg(feature = "servers")]
    #[command(flatten)]
    Operate(Box<operate::OperateCommand>),
    Completions(install::CompletionsArguments),
    Man(install::ManArguments),
}

/// The function with which `explore` queries live servers, if this build has one.
#[cfg(feature = "servers")]
const FETCH_STATUS: Option<FetchStatus> = Some(operate::status_page::fetch);
#[cfg(not(feature = "servers"))]
const FETCH_STATUS: Option<FetchStatus> = None;

/// Runs the command with the arguments that follow the program name.
pub(crate) fn run(words: Vec<OsString>) -> ExitCode {
    #[cfg(unix)]
    shell::hangup::respect_nohup();
    // A console of Windows prints escape sequences as text until a program turns them on.
    #[cfg(windows)]
    anstyle_query::windows::enable_ansi_colors();

    let line = input::aliases::resolve(CommandLine(words));
    let program = std::iter::once(OsString::from("quorate"));
    let ended = match command().try_get_matches_from(program.chain(line.0.iter().cloned())) {
        Ok(matches) => named_once::check(&matches, &line).and_then(|()| {
            let cli = Cli::from_arg_matches(&matches).expect("the matches belong to this command");
            dispatch(cli.command, &line)
        }),
        Err(error) => match error.kind() {
            ErrorKind::DisplayHelp
            | ErrorKind::DisplayVersion
            | ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand => {
                terminal::print(&error.render().to_string()).map(|()| Exit::Holds)
            }
            _ => Err(usage::failure(command(), &error, &line)),
        },
    };
    match ended {
        Ok(exit) => exit.into(),
        Err(failure) => {
            let message = adapt_remedy(&failure.message, QUORATE);
            terminal::note_error(&format!("quorate: {message}"));
            failure.exit.into()
        }
    }
}

fn dispatch(subcommand: Command, line: &CommandLine) -> Result<Exit, Failure> {
    match subcommand {
        Command::Verify(subcommand) => subcommand.run(line, FETCH_STATUS),
        #[cfg(feature = "servers")]
        Command::Operate(subcommand) => subcommand.run(line),
        Command::Completions(arguments) => install::completions(&arguments, command()),
        Command::Man(arguments) => install::man(&arguments, command()),
    }
}

/// Returns the clap definition of the command line.
fn command() -> clap::Command {
    let command = named_once::keeping_all_values(Cli::command());
    help::with_groups(values::with_expanded_paths(command))
}
