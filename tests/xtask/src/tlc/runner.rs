//! Runs TLC on a copy of `proofs/tla`, and reads its verdict.

use super::{file_stems, installation, read, write};
use crate::workspace_root;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// The folder of the modules and their configurations.
pub(super) const MODULES: &str = "proofs/tla";

/// Each search keeps its input and its output in a subfolder of this one.
const SEARCHES: &str = "target/tlc/searches";

/// TLC recurses deeply when it parses and evaluates long runs.
pub(super) const STACK_OPTION: &str = "-Xss16m";

// The exit codes of TLC that are verdicts.
const NO_ERROR: i32 = 0;
const DEADLOCK: i32 = 11;
const INVARIANT_VIOLATED: i32 = 12;
const PROPERTY_VIOLATED: i32 = 13;

/// Reads a file of [`MODULES`].
pub(super) fn source(file: &str) -> Result<String, String> {
    read(&workspace_root().join(MODULES).join(file))
}

/// The input of one run of TLC.
pub(super) struct Search<'a> {
    /// The name of its folder.
    pub(super) name: &'a str,
    pub(super) module: &'a str,
    /// The text of the configuration.
    pub(super) config: String,
    /// The name and the text of a module that is added or replaced.
    pub(super) other_module: Option<(&'a str, &'a str)>,
    /// Whether it takes long enough for Java's optimising compiler to pay off.
    pub(super) is_long: bool,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Verdict {
    /// TLC has explored all states, and found no error.
    Holds {
        states: u64,
    },
    /// An invariant or another property is false.
    Violated {
        property: String,
    },
    Deadlock,
}

/// The result of a search.
pub(super) struct Report {
    pub(super) verdict: Verdict,
    /// Everything that TLC has printed.
    pub(super) output: String,
    /// The file that has this output, relative to the workspace.
    pub(super) log: String,
}

/// An installation of TLC.
pub(super) struct Tlc {
    jar: PathBuf,
}

impl Tlc {
    /// Finds Java and TLC, and fetches the latter if necessary.
    pub(super) fn find() -> Result<Tlc, String> {
        Ok(Tlc { jar: installation::find_jar()? })
    }

    /// Runs TLC with one worker, so that its counterexample is always the same. Fails if TLC
    /// reaches no verdict.
    pub(super) fn run(&self, search: &Search<'_>) -> Result<Report, String> {
        let relative = format!("{SEARCHES}/{}", search.name);
        let folder = workspace_root().join(&relative);
        prepare(&folder, search)?;

        // The garbage collector is left to the user: Java refuses to start if two are selected.
        let mut java = Command::new("java");
        java.args([STACK_OPTION, "-Duser.home=.", "-Djava.io.tmpdir=."]);
        if !search.is_long {
            java.arg("-XX:TieredStopAtLevel=1");
        }
        java.arg("-cp").arg(&self.jar).args(["tlc2.TLC", "-difftrace", search.module]);
        let ended = java.current_dir(&folder).stdin(Stdio::null()).output();
        let ended = ended.map_err(|error| format!("java: {error}"))?;

        let output = String::from_utf8_lossy(&[ended.stdout, ended.stderr].concat()).into_owned();
        let log = format!("{relative}/output.txt");
        write(&workspace_root().join(&log), &output)?;
        match verdict(&output, ended.status.code()) {
            Some(verdict) => Ok(Report { verdict, output, log }),
            None => Err(format!("TLC has no verdict: {}; see {log}", first_error(&output))),
        }
    }
}

/// Fills a new folder with the input of a search.
fn prepare(folder: &Path, search: &Search<'_>) -> Result<(), String> {
    if folder.exists() {
        fs::remove_dir_all(folder).map_err(|error| format!("{}: {error}", folder.display()))?;
    }
    for module in file_stems(&workspace_root().join(MODULES), ".tla")? {
        let file = format!("{module}.tla");
        write(&folder.join(&file), &source(&file)?)?;
    }
    if let Some((module, text)) = search.other_module {
        write(&folder.join(format!("{module}.tla")), text)?;
    }
    write(&folder.join(format!("{}.cfg", search.module)), &search.config)?;

    // Without this file in the home folder, recent versions of TLC use the network for statistics.
    write(&folder.join(".tlaplus/esc.txt"), "NO_STATISTICS\n")
}

/// Takes the kind of verdict from the exit code, because the wording differs between versions.
fn verdict(output: &str, exit_code: Option<i32>) -> Option<Verdict> {
    match exit_code? {
        NO_ERROR => {
            let (before, _) = output.rsplit_once(" distinct states found, 0 states left")?;
            let states: u64 = before.rsplit(' ').next()?.parse().ok()?;
            // TLC also finds no error if there is no initial state.
            (states > 0).then_some(Verdict::Holds { states })
        }
        DEADLOCK => Some(Verdict::Deadlock),
        INVARIANT_VIOLATED | PROPERTY_VIOLATED => {
            let property = violated_name(output).unwrap_or("a property");
            Some(Verdict::Violated { property: property.to_owned() })
        }
        _ => None,
    }
}

/// Returns the name of the violated formula. Older versions of TLC name no temporal property.
fn violated_name(output: &str) -> Option<&str> {
    let error = output.lines().find_map(|line| line.strip_prefix("Error: "))?;
    let kinds = ["Invariant ", "Property ", "Action property ", "Temporal property "];
    let rest = kinds.iter().find_map(|kind| error.strip_prefix(kind))?;
    let (name, _) = rest.split_once(" is violated").or_else(|| rest.split_once(" was violated"))?;
    Some(name)
}

fn first_error(output: &str) -> &str {
    output.lines().find(|line| line.contains("Error")).unwrap_or("it has not finished a search")
}

#[cfg(test)]
mod tests {
    use super::{Verdict, verdict};

    fn completed(states: u64) -> String {
        format!(
            "Model checking completed. No error has been found.\n\
             9 states generated, {states} distinct states found, 0 states left on queue.\n"
        )
    }

    #[test]
    fn only_a_finished_search_of_some_states_holds() {
        assert_eq!(verdict(&completed(7), Some(0)), Some(Verdict::Holds { states: 7 }));
        assert_eq!(verdict(&completed(7), Some(1)), None);
        assert_eq!(verdict(&completed(7), None), None);
        assert_eq!(verdict(&completed(0), Some(0)), None);
        assert_eq!(verdict("", Some(0)), None);
    }

    #[test]
    fn only_violations_and_deadlocks_are_refutations() {
        for (output, exit_code, name) in [
            ("Error: Invariant LogMatching is violated.", 12, "LogMatching"),
            ("Error: Action property NoVote is violated.", 13, "NoVote"),
            ("Error: Temporal properties were violated.", 13, "a property"),
        ] {
            let violated = Verdict::Violated { property: name.to_owned() };
            assert_eq!(verdict(output, Some(exit_code)), Some(violated));
        }
        assert_eq!(verdict("", Some(11)), Some(Verdict::Deadlock));
        assert_eq!(verdict("Error: Could not find or load main class tlc2.TLC", Some(1)), None);
        assert_eq!(verdict("Error: Assumption line 3 of module Raft is false.", Some(10)), None);
    }
}
