//! Runs the tests that record outputs: the states of scenarios, golden files and pictures.
//!
//! With [`UPDATE`], each of them rewrites its files, but fails instead of changing what it expects.

use super::Leftovers;
use crate::jobs::{self, AT_ONCE};
use crate::test_lists::{PINNED, require_all};
use crate::test_processes;
use crate::test_targets::{self, Build, Target};
use crate::workspace_root;
use std::fs;

/// The environment of these tests.
const UPDATE: &[(&str, &str)] = &[("UPDATE", "renew")];

/// The test that records the states of scenarios.
const SCENARIOS: (&str, &str) =
    ("scenarios", "scenario_files_have_a_heading_and_the_current_record");

/// The other tests that read those scenarios, besides the tests of the golden files.
const READERS: [(&str, &str); 2] = [
    ("scenarios", "scripts_of_messages_fit_the_core"),
    ("guide", "pictures::pictures_show_the_stories"),
];

const GOLDEN: &str = "tests/command_line/golden";

/// The start of a golden file. The name of its test follows.
const GOLDEN_HEADING: &str = "# The output of the test ";

/// Runs these tests in the build of the test command.
pub(super) fn renew() -> Result<Leftovers, String> {
    // The command contains the scenarios, so it is built again after they have changed.
    let mut leftovers = Leftovers::default();
    run(&[SCENARIOS], &mut leftovers)?;
    if !leftovers.refused.is_empty() {
        return Ok(leftovers);
    }

    let golden_tests = golden_tests()?;
    let mut readers = Vec::from(READERS);
    readers.extend(golden_tests.iter().map(|name| ("command_line", name.as_str())));
    run(&readers, &mut leftovers)?;
    Ok(leftovers)
}

/// Builds and runs some tests, and adds their failures to the leftovers.
fn run(ids: &[(&str, &str)], leftovers: &mut Leftovers) -> Result<(), String> {
    let targets = test_targets::list()?;
    let is_needed = |target: &&Target| ids.iter().any(|(program, _)| *program == target.name);
    let programs = Build::Unoptimised.only(&Vec::from_iter(targets.iter().filter(is_needed)))?;

    let mut tests = test_processes::list(&programs)?;
    tests.retain(|test| ids.contains(&test.id()));
    require_all(ids.iter().copied(), &tests)?;
    tests.retain(|test| !test.is_ignored);

    let pinned = PINNED.ids()?;
    for finished in jobs::side_by_side(tests, AT_ONCE, |test| test.run_with(UPDATE)) {
        if pinned.contains(&finished.test.id()) {
            leftovers.for_later.extend(finished.tally.failures);
        } else {
            leftovers.refused.extend(finished.tally.failures);
        }
    }
    Ok(())
}

/// Returns the names of the tests that have a golden file.
fn golden_tests() -> Result<Vec<String>, String> {
    let in_folder = |error| format!("{GOLDEN}: {error}");
    let mut names = Vec::new();
    for entry in fs::read_dir(workspace_root().join(GOLDEN)).map_err(in_folder)? {
        let path = entry.map_err(in_folder)?.path();
        if path.extension().is_none_or(|extension| extension != "txt") {
            continue;
        }
        let text = fs::read_to_string(&path).map_err(in_folder)?;
        let name = text.lines().next().and_then(|line| line.strip_prefix(GOLDEN_HEADING));
        let name = name.ok_or(format!("{}: the first line names no test", path.display()))?;
        names.push(name.to_owned());
    }
    names.sort();
    names.dedup();
    Ok(names)
}

#[test]
fn each_golden_file_names_its_test() {
    assert!(golden_tests().unwrap().len() > 20);
}
