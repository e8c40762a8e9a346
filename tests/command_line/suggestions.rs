//! Each command that a report suggests is accepted. [`Session`] checks that after every run.

use crate::session::{Run, Session, quorate};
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
fn suggested(report: &str) -> Vec<&str> {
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

/// An invariant that holds, and a temporal formula that models with snapshots refuse.
const MIXED: &str = r"Fine == TRUE
Grows == <>[](\E i \in Server : Len(log[i]) > 0)";

#[test]
fn suggestions_respect_the_other_options() {
    let mut session = Session::new("suggestions");
    session.write("mixed.tla", MIXED);
    let wiped = "small --elections 2 --wipes 1 --crashes 0 --commands 0 --sync at-once";
    for (arguments, expected) in [
        ("small --elections 0 --crashes any --search covering", "check single"),
        ("small --elections 0 --crashes 63 --search covering", "check single"),
        ("small --elections 0 --crashes 254 --validate", "check single"),
        ("small --elections 0 --crashes 2", "--crashes 3"),
        ("single --invariant mixed.tla --property Fine", "--property Fine"),
        ("pre-vote --servers 1 --crashes any --invariant mixed.tla", "--snapshots never"),
        (format!("{wiped} --refinement yes --formulas").as_str(), "--property end-to-end"),
    ] {
        let run = session.run(&format!("check {arguments}"));
        let last = suggested(&run.stdout).pop().expect(arguments);
        assert!(last.ends_with(expected), "{arguments}: {last}");
    }
}

#[test]
fn a_simulation_accepts_the_file_with_which_ci_has_simulated() {
    let mut session = Session::new("suggestions_simulate");
    for (text, code) in [(MIXED.to_owned(), 2), (MIXED.replace("TRUE", "Len(committed) = 0"), 1)] {
        session.write("mixed.tla", text);
        let run = session.run("simulate --steps 1000 --faults none --invariant mixed.tla");
        assert_eq!(run.code, Some(code), "{}{}", run.stdout, run.stderr);
        assert!(run.stdout.contains("unchecked  Grows"), "{}", run.stdout);
    }
}
