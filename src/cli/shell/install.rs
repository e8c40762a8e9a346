//! `quorate completions` and `quorate man`: generate shell completions and man pages.

use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::help;
use crate::cli::shell::invocation::QUORATE;
use crate::cli::shell::terminal::print_unwrapped;
use clap::Command;
use clap_complete::Shell;
use std::fs;
use std::path::PathBuf;

/// Print a shell completion script
#[derive(clap::Args)]
pub(crate) struct CompletionsArguments {
    /// Shell to generate the script for
    #[arg(ignore_case = true)]
    shell: Shell,
}

/// Generate man pages
#[derive(clap::Args)]
pub(crate) struct ManArguments {
    /// Output directory; created if it does not exist
    #[arg(value_name = "DIR")]
    directory: PathBuf,
}

pub(crate) fn completions(
    arguments: &CompletionsArguments,
    mut command: Command,
) -> Result<Exit, Failure> {
    let mut script = Vec::new();
    clap_complete::generate(arguments.shell, &mut command, "quorate", &mut script);
    print_unwrapped(&String::from_utf8_lossy(&script))?;
    Ok(Exit::Holds)
}

pub(crate) fn man(arguments: &ManArguments, command: Command) -> Result<Exit, Failure> {
    let directory = &arguments.directory;
    fs::create_dir_all(directory)
        .and_then(|()| clap_mangen::generate_to(help::for_man_page(command), directory))
        .map_err(|error| {
            let show = directory.display();
            let what =
                format!("{show}: {error}; expected a directory to write to; try {QUORATE} man man");
            Failure::new(Exit::CannotWrite, what)
        })?;
    Ok(Exit::Holds)
}
