//! The step `product`: compares the product search with the covering search, on edited cores.
//!
//! The gate trusts a verdict SAFE of the product search. So with each of these edits, no model may be
//! SAFE in which the covering search finds a violation.

use super::{BUILDS, INCREMENTAL, Runner, read_with_variants};
use crate::commands::forget_package;
use crate::passed::Passed;
use crate::tally::Tally;
use crate::workspace_root;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// The edits that aim at the assumptions of the product search.
const FOLDER: &str = "models/edits/product";

/// Mutations and variants that harm a client in a small model.
const HARMFUL: [&str; 10] = [
    "answer_a_read_as_a_follower",
    "append_a_command_twice",
    "apply_the_whole_log_again",
    "commit_with_half",
    "let_a_leader_accept_entries",
    "read_at_once_with_one_voter",
    "read_without_asking_a_majority",
    "restart_with_an_empty_disk",
    "vote_twice_in_a_term",
    "vote_without_comparing_logs",
];

/// The edits that violate nothing in these models. They test that the product search ends.
const HARMLESS: [&str; 2] = ["notify_an_observer", "return_replies_with_a_hop_count"];

/// Builds and runs the comparison.
const COMPARE: [&str; 6] = [
    "run",
    "--quiet",
    "--locked",
    "--profile=edit-optimised",
    "--package=quorate-gate",
    "--example=compare_searches",
];

/// Compares the searches with each edit. Each is one test.
pub(crate) fn run(passed: &Passed) -> Tally {
    try_run(passed).unwrap_or_else(|problem| Tally::failure(&problem))
}

fn try_run(passed: &Passed) -> Result<Tally, String> {
    let runner = Runner::new(&BUILDS)?;
    let mut tally = Tally::default();
    for path in edits()? {
        let name = path.file_stem().unwrap_or_default().to_string_lossy();
        let part = format!("product: {name}");
        tally.add(passed.or_run(&part, || Tally::of(&part, compare(&runner, &path, &name))));
    }
    Ok(tally)
}

fn edits() -> Result<Vec<PathBuf>, String> {
    let mut paths = super::patch::paths_in(&workspace_root().join(FOLDER))?;
    let harmful = read_with_variants()?.into_iter().filter(|patch| HARMFUL.contains(&&*patch.name));
    paths.extend(harmful.map(|patch| patch.path));
    Ok(paths)
}

fn compare(runner: &Runner, patch: &Path, name: &str) -> Result<(), String> {
    println!("== edit {name}");
    runner.tree.restore()?;
    runner.tree.apply(&[patch])?;

    let mut cargo = Command::new("cargo");
    cargo.args(COMPARE).current_dir(runner.tree.path()).stderr(Stdio::inherit());
    cargo.env("CARGO_TARGET_DIR", &runner.build).envs([INCREMENTAL]);
    forget_package(&mut cargo);
    let output = cargo.output().map_err(|error| format!("cargo: {error}"))?;

    let report = String::from_utf8_lossy(&output.stdout);
    print!("{report}");
    if !output.status.success() {
        return Err(format!("the comparison has ended with {}", output.status));
    }
    if !HARMLESS.contains(&name) && !report.contains("both searches find") {
        return Err("no model shows the edit, so the comparison is vacuous".to_owned());
    }
    Ok(())
}

#[test]
fn each_listed_edit_exists() {
    let paths = edits().unwrap();
    for name in HARMFUL.into_iter().chain(HARMLESS) {
        assert!(paths.iter().any(|path| path.ends_with(format!("{name}.patch"))), "{name}");
    }
}
