//! Tests that the first check of the README finds the best-known bugs of Raft.
//!
//! A newcomer who deletes a famous rule expects a violation. So the check runs as the README has it,
//! with the default search and with the check of recovery, which one of these bugs needs.

use std::path::Path;
use std::process::Command;

const CHECK: [&str; 2] = ["check", "leader-change"];

/// The mutation whose counterexample the README shows.
const SHOWN: &str = "vote_without_comparing_logs";

/// The property that this counterexample violates.
const SHOWN_PROPERTY: &str = "LeaderCompleteness";

/// The mutations that the check must find.
const MUTATIONS: [&str; 7] = [
    SHOWN,
    "vote_twice_in_a_term",
    "grant_a_vote_before_it_is_durable",
    "acknowledge_before_durable",
    "count_the_leader_before_its_disk",
    "compare_only_the_previous_index",
    "obey_a_leader_of_an_older_term",
];

/// Runs the check with a mutated command, if it must find this mutation.
pub(super) fn must_find(mutation: &str, program: &Path, tree: &Path) -> Result<(), String> {
    let must_print = |options: [&str; 2], beginning: &str| {
        let arguments = [CHECK, options].concat();
        let output = Command::new(program).args(&arguments).current_dir(tree).output();
        let output = output.map_err(|error| format!("{}: {error}", program.display()))?;
        let report = String::from_utf8_lossy(&output.stdout);
        if report.starts_with(beginning) {
            return Ok(());
        }
        Err(format!("quorate {}:\n{report}expected:\n{beginning}", arguments.join(" ")))
    };

    if MUTATIONS.contains(&mutation) {
        // The search for harm to clients only follows the verdict.
        must_print(["--end-to-end", "no"], "VIOLATED ")?;
    }
    if mutation == SHOWN {
        must_print(["--property", SHOWN_PROPERTY], &shown_counterexample(tree)?)?;
    }
    Ok(())
}

/// Returns the block of the README with the counterexample.
fn shown_counterexample(tree: &Path) -> Result<String, String> {
    let readme = std::fs::read_to_string(tree.join("README.md"))
        .map_err(|error| format!("README.md: {error}"))?;
    let verdict = format!("VIOLATED {SHOWN_PROPERTY}");

    let mut blocks = readme.split("```").filter_map(|block| block.strip_prefix("text\n"));
    let block = blocks.find(|block| block.starts_with(&verdict));
    block.map(str::to_owned).ok_or_else(|| format!("README.md: no block begins with {verdict}"))
}

#[test]
fn the_mutations_exist_and_the_readme_shows_one() {
    let root = crate::workspace_root();
    for name in MUTATIONS {
        assert!(root.join(super::FOLDER).join(format!("{name}.patch")).is_file(), "{name}");
    }
    let shown = shown_counterexample(&root).unwrap();
    assert!(shown.ends_with(&format!("violates {SHOWN_PROPERTY}\n")), "{shown}");
}
