//! The command-line interface. Each subcommand has its own file or directory, with its arguments
//! and a `run` function.

mod allocator;
mod audit;
mod audit_trace;
mod check;
mod ci;
mod command_line;
mod coverage;
mod diagram;
mod end_to_end;
mod escape;
mod exit;
mod explore;
mod explore_models;
mod export;
mod formulas;
mod history;
mod inductive;
mod install;
mod interrupt;
mod invariants;
mod list;
mod memory;
mod open_files;
mod output_file;
mod program;
mod properties;
mod prove;
mod replay;
mod scenario_file;
mod show;
mod simulate;
mod stories;
mod terminal;
mod text;
mod text_file;
mod usage;
mod values;

// The path keeps the modules of `servers` in this directory.
#[cfg(feature = "servers")]
#[path = "servers.rs"]
mod servers;
#[cfg(feature = "servers")]
use servers::*;

use clap::error::ErrorKind;
use clap::{CommandFactory, FromArgMatches, Parser, Subcommand};
use command_line::CommandLine;
use exit::{EXIT_CODES, Exit, Failure};
use std::ffi::OsString;
use std::fmt::Write;
use std::process::ExitCode;

/// Leader-follower replication (Raft): proved, exhaustively checked, and ready to run
#[derive(Parser)]
#[command(name = "quorate", version, arg_required_else_help = true, max_term_width = 100)]
#[command(args_override_self = true, after_help = EXIT_CODES)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

/// The subcommands.
#[derive(Subcommand)]
enum Command {
    Check(check::arguments::CheckArguments),
    Explore(explore::ExploreArguments),
    Show(show::ShowArguments),
    Simulate(simulate::arguments::SimulateArguments),
    #[cfg(feature = "servers")]
    #[command(flatten)]
    Servers(Box<ServerCommand>),
    List(list::ListArguments),
    Replay(replay::ReplayArguments),
    Ci(ci::CiArguments),
    Audit(audit::AuditArguments),
    History(history::HistoryArguments),
    Inductive(inductive::arguments::InductiveArguments),
    Prove(prove::arguments::ProveArguments),
    Coverage(coverage::CoverageArguments),
    Completions(install::CompletionsArguments),
    Man(install::ManArguments),
}

/// The subcommands that the help text lists first, for newcomers.
const FIRST: [&str; 6] = ["check", "explore", "show", "simulate", "cluster", "list"];

/// Runs the command with the arguments that follow the program name.
pub(crate) fn run(words: Vec<OsString>) -> ExitCode {
    interrupt::respect_nohup();
    let line = CommandLine(words);
    let program = std::iter::once(OsString::from("quorate"));
    let ended = match command().try_get_matches_from(program.chain(line.0.iter().cloned())) {
        Ok(matches) => {
            let cli = Cli::from_arg_matches(&matches).expect("the matches belong to this command");
            dispatch(cli.command, &line)
        }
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
            terminal::note(&format!("quorate: {}", failure.message));
            failure.exit.into()
        }
    }
}

fn dispatch(subcommand: Command, line: &CommandLine) -> Result<Exit, Failure> {
    match subcommand {
        Command::Check(arguments) => check::run(&arguments, line),
        Command::Explore(arguments) => explore::run(&arguments),
        Command::Show(arguments) => show::run(&arguments),
        Command::Simulate(arguments) => simulate::run(&arguments, line),
        #[cfg(feature = "servers")]
        Command::Servers(subcommand) => subcommand.run(line),
        Command::List(_) => list::run(),
        Command::Replay(arguments) => replay::run(&arguments),
        Command::Ci(arguments) => ci::run(&arguments),
        Command::Audit(arguments) => audit::run(&arguments),
        Command::History(arguments) => history::run(&arguments, line),
        Command::Inductive(arguments) => inductive::run(&arguments, line),
        Command::Prove(arguments) => prove::run(&arguments, line),
        Command::Coverage(arguments) => coverage::run(&arguments),
        Command::Completions(arguments) => install::completions(&arguments, command()),
        Command::Man(arguments) => install::man(&arguments, command()),
    }
}

/// Returns the clap definition of the command line, with the subcommands listed in two groups.
fn command() -> clap::Command {
    let command = values::with_expanded_paths(Cli::command());
    let (mut first, mut others) = (String::new(), String::new());
    for subcommand in command.get_subcommands() {
        let name = subcommand.get_name();
        let part = if FIRST.contains(&name) { &mut first } else { &mut others };
        let about = subcommand.get_about().map(ToString::to_string).unwrap_or_default();
        let _ = writeln!(part, "  {name:12} {about}");
    }
    command.help_template(format!(
        "{{about-with-newline}}\nUsage: quorate COMMAND [OPTIONS]\n\nStart with:\n{first}\n\
         Other commands:\n{others}  help         Show help for a command, as in: quorate help \
         check{{after-help}}\n"
    ))
}
