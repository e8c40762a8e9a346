//! Validates the commands that a report suggests.

use super::{Run, quorate};
use quorate_support::shell;
use std::path::Path;

/// The exit code for invalid arguments.
const USAGE: i32 = 64;

/// The words with which `check` may write files, start processes or refuse a limit.
const ONLY_PARSED: [&str; 11] = [
    "--save",
    "--html",
    "--itf",
    "--mermaid",
    "--coverage",
    "--update-counts",
    "--checkpoint",
    "--memory-limit",
    "--process",
    "--search disk",
    "quorum-without-leader",
];

/// Returns the arguments of the commands in the rows `next` of a report.
pub(crate) fn suggested(report: &str) -> Vec<&str> {
    let mut commands = Vec::new();
    let mut is_in_row = false;
    for line in report.lines() {
        let first = line.strip_prefix("  next ");
        is_in_row = first.is_some() || (is_in_row && line.starts_with("   "));
        if is_in_row {
            commands.extend(first.unwrap_or(line).trim_start().strip_prefix("quorate "));
        }
    }
    commands
}

/// Checks the arguments of each command that a report suggests, without changing any file.
pub(crate) fn must_be_accepted(report: &str, directory: &Path) {
    // `shell::words` cannot read quotes with escapes.
    for line in suggested(report).into_iter().filter(|line| !line.contains("$'")) {
        let mut command = quorate();
        command.args(shell::words(line)).current_dir(directory);
        if line.starts_with("check ") && !ONLY_PARSED.iter().any(|word| line.contains(word)) {
            // Only a run finds options that exclude each other.
            command.args(["--state-limit", "1", "--time-limit", "1ms"]);
        } else {
            command.arg("--help");
        }
        let run = Run::of(&command.output().expect("the command was built"));
        assert_ne!(run.code, Some(USAGE), "the suggestion `{line}` is refused: {}", run.stderr);
    }
}
