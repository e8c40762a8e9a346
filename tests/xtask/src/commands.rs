//! Runs command lines, shows their output and counts their tests.

use crate::tally::{HarnessCounts, Tally};
use crate::workspace_root;
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Command, Stdio};

/// A command line with environment variables.
pub(crate) struct Line {
    /// The program and its arguments.
    pub(crate) words: &'static [&'static str],
    pub(crate) environment: &'static [(&'static str, &'static str)],
}

/// Creates a command line without environment variables.
pub(crate) const fn line(words: &'static [&'static str]) -> Line {
    Line { words, environment: &[] }
}

/// The option of cargo with which the test command compiles our crates without optimisation.
pub(crate) const UNOPTIMISED: &str = "--profile=dev";

/// The command `quorate` as the tests use it, with assertions. It comes from the last build:
/// [`BUILD`] or one with [`UNOPTIMISED`].
pub(crate) const QUORATE: &str = "target/debug/quorate";

/// Builds this command with optimisation. All steps test the whole workspace, because cargo would
/// compile most packages again for a smaller selection with other features.
pub(crate) const BUILD: Line = Line {
    words: &["cargo", "test", "--workspace", "--locked", "--no-run", "--test", "guide"],
    environment: &[("CARGO_TARGET_DIR", "target")],
};

/// Runs the threads of the runtime under loom. Builds for loom have their own target directory,
/// because their flags would invalidate all other builds. They are optimised, because a server
/// would overflow the small stacks of loom's threads otherwise.
pub(crate) const LOOM: Line = Line {
    words: &["cargo", "test", "--locked", "--package", "quorate-runtime", "--test", "threads"],
    environment: &[("RUSTFLAGS", "--cfg quorate_loom"), ("CARGO_TARGET_DIR", "target/loom")],
};

/// Runs the servers of the small cluster under loom.
pub(crate) const THIN_LOOM: Line = Line {
    words: &["cargo", "test", "--locked", "--package", "quorate-thin", "--test", "thin_threads"],
    environment: LOOM.environment,
};

/// The unit tests of the peers under loom. Only those that a filter names can run there.
pub(crate) const PEERS_LOOM: Line = Line {
    words: &[
        "cargo",
        "test",
        "--locked",
        UNOPTIMISED,
        "--package=quorate-peers",
        "--lib",
        "_in_any_order",
    ],
    environment: LOOM.environment,
};

/// Returns a command line of a step, as reports show it.
pub(crate) fn shown(step: &str, words: &[&str], environment: &[(&str, &str)]) -> String {
    let variables = environment.iter().map(|(name, value)| format!("{name}={value:?} "));
    format!("{step}: {}{}", variables.collect::<String>(), words.join(" "))
}

/// Runs a command line and counts its tests.
pub(crate) fn run_line(step: &str, words: &[&str], environment: &[(&str, &str)]) -> Tally {
    let mut command = Command::new(words.first().copied().unwrap_or_default());
    command.args(words.iter().skip(1)).envs(environment.iter().copied());
    run_command(&shown(step, words, environment), &mut command)
}

/// Runs a command that reports show under this name, and counts its tests.
pub(crate) fn run_command(name: &str, command: &mut Command) -> Tally {
    println!("== {name}");
    let mut counts = HarnessCounts::default();
    let result = stream(command, |line| counts.read(line));
    if let Err(error) = &result {
        println!("{}: {error}", command.get_program().display());
    }
    counts.finish(name, result.unwrap_or(false))
}

/// Runs a command from the root of the workspace, as [`stream_in`] does.
pub(crate) fn stream(command: &mut Command, read: impl FnMut(&str)) -> std::io::Result<bool> {
    stream_in(&workspace_root(), command, read)
}

/// Runs a command from a folder, and prints its standard output. Calls `read` with each line.
/// Returns whether the command succeeds.
pub(crate) fn stream_in(
    folder: &Path,
    command: &mut Command,
    mut read: impl FnMut(&str),
) -> std::io::Result<bool> {
    command.current_dir(folder).stdin(Stdio::null()).stdout(Stdio::piped());
    forget_package(command);
    let mut child = command.spawn()?;
    if let Some(output) = child.stdout.take() {
        let mut output = BufReader::new(output);
        let mut line = Vec::new();
        // The output may contain bytes that are no text.
        while output.read_until(b'\n', &mut line)? > 0 {
            let text = String::from_utf8_lossy(&line);
            read(text.trim_end_matches(['\r', '\n']));
            print!("{text}");
            line.clear();
        }
    }
    Ok(child.wait()?.success())
}

/// Removes the variables that cargo has set for this program. Some packages depend on them, and
/// would be compiled again.
pub(crate) fn forget_package(command: &mut Command) {
    let names = std::env::vars_os().map(|(name, _)| name);
    let is_set = |name: &std::ffi::OsString| {
        let name = name.to_string_lossy();
        name.starts_with("CARGO_PKG_") || name.starts_with("CARGO_MANIFEST_")
    };
    for name in names.filter(is_set) {
        command.env_remove(name);
    }
}

/// Runs a program from the root of the workspace, and returns its standard output.
pub(crate) fn output(command: &mut Command) -> Result<String, String> {
    let name = command.get_program().to_string_lossy().into_owned();
    let output = command.current_dir(workspace_root()).output();
    let output = output.map_err(|error| format!("{name}: {error}"))?;
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    if output.status.success() {
        return Ok(text);
    }
    Err(format!("{name}: {}: {text}{}", output.status, String::from_utf8_lossy(&output.stderr)))
}

#[cfg(test)]
mod tests {
    use super::{Tally, run_line, stream};
    use std::process::Command;

    #[test]
    fn output_is_read_line_by_line() {
        let mut lines = Vec::new();
        let cargo = stream(Command::new("cargo").arg("--version"), |line| lines.push(line.into()));
        assert!(cargo.is_ok_and(|succeeded| succeeded));
        let lines: Vec<String> = lines;
        assert!(lines.len() == 1 && lines[0].starts_with("cargo "), "{lines:?}");
    }

    #[test]
    fn missing_programs_are_errors_and_failures_are_not() {
        let failure = stream(&mut Command::new("false"), |_| ());
        assert!(failure.is_ok_and(|succeeded| !succeeded));
        assert!(stream(&mut Command::new("quorate-no-such-program"), |_| ()).is_err());
    }

    #[test]
    fn each_command_line_counts_as_a_test() {
        let counted = |words| {
            let Tally { passed, failed, .. } = run_line("example", words, &[]);
            (passed, failed)
        };
        assert_eq!(counted(&["cargo", "--version"]), (1, 0));
        assert_eq!(counted(&["false"]), (0, 1));
        assert_eq!(counted(&["quorate-no-such-program"]), (0, 1));
    }
}
