//! Builds and runs the programs in `tests/coq`, which print the files that tie Coq to the code.
//!
//! Their output is never committed, because a stale copy would cut that tie.

use super::process::{Ending, TIME_LIMIT, run_into};
use crate::artifacts::Artifacts;
use crate::ci_packages;
use crate::commands::{BUILD, UNOPTIMISED, forget_package, output};
use serde_json::Value;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;

/// A program that prints a Coq file.
pub(super) struct Printer {
    /// Its name as an example of cargo.
    program: &'static str,
    /// The file that it prints, without `.v`.
    pub(super) module: &'static str,
}

pub(super) const EPR: Printer = Printer { program: "print_epr", module: "Epr" };
pub(super) const SESSION_RUNS: Printer =
    Printer { program: "print_session_runs", module: "SessionRuns" };
pub(super) const PRINTERS: [Printer; 2] = [EPR, SESSION_RUNS];

/// The compiled printers and their libraries.
pub(super) struct Build {
    files: BTreeMap<String, PathBuf>,
    /// The options with which rustc finds the dependencies of the libraries.
    pub(super) search_paths: Vec<String>,
}

impl Build {
    /// Builds the printers with the options of the test command, whose libraries they reuse.
    pub(super) fn run() -> Result<Build, String> {
        println!("== coq: cargo build of the printers");
        let mut cargo = Command::new("cargo");
        cargo.args(["build", "--locked", UNOPTIMISED]);
        cargo.args(ci_packages::select_others());
        cargo.args(PRINTERS.map(|printer| format!("--example={}", printer.program)));
        cargo.arg("--message-format=json-render-diagnostics");
        cargo.envs(BUILD.environment.iter().copied());
        forget_package(&mut cargo);
        let messages = output(&mut cargo)?;
        Ok(Build {
            files: messages.lines().filter_map(artifact).collect(),
            search_paths: Artifacts::read(&messages).search_paths().collect(),
        })
    }

    /// Returns the file of a program or a library.
    pub(super) fn file(&self, name: &str) -> Result<&Path, String> {
        let file = self.files.get(name).map(PathBuf::as_path);
        file.ok_or_else(|| format!("cargo has not built {name}"))
    }

    /// Runs a printer, and writes its file into a folder.
    pub(super) fn print(
        &self,
        printer: &Printer,
        arguments: &[&Path],
        folder: &Path,
    ) -> Result<(), String> {
        let file = folder.join(format!("{}.v", printer.module));
        let mut command = Command::new(self.file(printer.program)?);
        match run_into(command.args(arguments), &file, TIME_LIMIT)? {
            Ending::Succeeded => Ok(()),
            ending => Err(format!("{}: {ending}", printer.program)),
        }
    }
}

/// Returns the name and the file in a message of cargo, if it is about an artifact.
fn artifact(message: &str) -> Option<(String, PathBuf)> {
    let message: Value = serde_json::from_str(message).ok()?;
    let name = message["target"]["name"].as_str()?;
    let file = message["filenames"][0].as_str()?;
    Some((name.into(), file.into()))
}
