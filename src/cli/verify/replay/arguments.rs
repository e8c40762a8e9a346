//! The arguments of `quorate replay`.

use crate::cli::input::invariant_files::Invariants;
use crate::cli::report::export::Export;
use crate::cli::report::page;
use crate::cli::shell::files::Files;
use std::path::PathBuf;

/// Run a scenario, a saved counterexample or a built-in story step by step
#[derive(clap::Args)]
#[command(mut_arg("invariant", |option| option.help(
    "Check the properties in this file, written in a subset of TLA+, or those that this .cfg file \
     of TLC names, instead of those that the scenario carries"
)))]
pub(crate) struct ReplayArguments {
    /// Scenario file, or story from `quorate list`, such as figure-8; a file of that name has
    /// precedence
    #[arg(value_name = "FILE|STORY")]
    pub(super) file: PathBuf,
    #[command(flatten)]
    pub(super) invariants: Invariants,
    /// Print every effect of each line instead of a diagram
    #[arg(long, short)]
    pub(super) verbose: bool,
    /// Save a counterexample, with the schedule behind a violation of liveness
    #[arg(long, value_name = "FILE")]
    pub(super) save: Option<PathBuf>,
    /// Save the run as an HTML page
    #[arg(long, value_name = "FILE")]
    pub(super) html: Option<PathBuf>,
    #[command(flatten)]
    pub(super) export: Export,
}

impl ReplayArguments {
    /// Returns the files that the command reads and writes.
    pub(crate) fn files(&self) -> Files {
        self.export
            .files()
            .reads([self.file.clone()])
            .reads(self.invariants.files())
            .writes("--save", self.save.as_deref())
            .writes("--html", self.html.as_deref())
    }

    /// Returns the command that opens the file with the same properties.
    pub(super) fn explore_command(&self) -> String {
        page::explore_command(&self.file) + &self.invariants.option()
    }
}
