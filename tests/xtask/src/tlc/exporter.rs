//! Builds and runs the program in `tests/tla/export`, which prints runs of the core in TLA+.

use crate::commands::{Line, forget_package, output};
use crate::workspace_root;
use std::path::{Path, PathBuf};
use std::process::Command;

/// The profile that builds fastest after an edit of the core. TLC takes far longer than the export.
pub(super) const PROFILE: &str = "edit";

const BUILD: [&str; 6] =
    ["build", "--quiet", "--locked", "--profile=edit", "--package=quorate-models", "--example=tlc"];

pub(super) const UNIT_TESTS: Line = Line {
    words: &[
        "cargo",
        "test",
        "--locked",
        "--profile=edit",
        "--package=quorate-models",
        "--example=tlc",
    ],
    environment: &[("CARGO_TARGET_DIR", "target")],
};

/// The exit code with which the program prints a module that omits something.
const INCOMPLETE: i32 = 2;

/// A build of the program.
pub(super) struct Exporter {
    program: PathBuf,
}

/// Exported runs.
pub(super) struct Runs {
    /// The text of the module `Runs`.
    pub(super) module: String,
    /// The number of steps in it.
    pub(super) steps: u64,
    /// What was asked for, but is not in the module.
    pub(super) omissions: Vec<String>,
}

impl Exporter {
    /// Builds the program with the core of the working tree.
    pub(super) fn build() -> Result<Exporter, String> {
        let root = workspace_root();
        Exporter::build_in(&root, &root.join("target"))
    }

    /// Builds the program of a source tree into a target directory.
    pub(super) fn build_in(tree: &Path, target: &Path) -> Result<Exporter, String> {
        let mut cargo = Command::new("cargo");
        cargo.args(BUILD).current_dir(tree).env("CARGO_TARGET_DIR", target);
        forget_package(&mut cargo);
        let built = cargo.output().map_err(|error| format!("cargo: {error}"))?;
        if !built.status.success() {
            let errors = String::from_utf8_lossy(&built.stderr);
            return Err(format!("the export does not compile:\n{errors}"));
        }
        Ok(Exporter { program: target.join(PROFILE).join("examples/tlc") })
    }

    /// Exports the runs that these arguments select. Paths are relative to the workspace.
    pub(super) fn export(&self, arguments: &[&str]) -> Result<Runs, String> {
        let mut program = Command::new(&self.program);
        let ended = program.args(arguments).current_dir(workspace_root()).output();
        let ended = ended.map_err(|error| format!("{}: {error}", self.program.display()))?;
        if !matches!(ended.status.code(), Some(0 | INCOMPLETE)) {
            let why = String::from_utf8_lossy(&ended.stderr);
            return Err(format!("cannot export: {}", why.trim_end()));
        }

        let module = String::from_utf8_lossy(&ended.stdout).into_owned();
        let header = |key: &'static str| {
            let lines = module.lines().take_while(|line| !line.starts_with("----"));
            lines.filter_map(move |line| line.strip_prefix(key))
        };
        let steps = header("steps: ").find_map(|count| count.parse().ok());
        let steps = steps.ok_or("the export does not state its number of steps")?;
        let omissions = header("omitted: ").map(String::from).collect();
        Ok(Runs { module, steps, omissions })
    }

    /// Counts the states of the abstract protocol in Rust.
    pub(super) fn count(&self, bounds: [&str; 4]) -> Result<u64, String> {
        let printed = output(Command::new(&self.program).arg("count").args(bounds))?;
        printed.trim().parse().map_err(|_| format!("{printed:?}; expected a number of states"))
    }
}
