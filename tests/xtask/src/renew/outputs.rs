//! Runs the tests that record outputs: the states of scenarios, golden files and pictures.
//!
//! With [`UPDATE`], each of them rewrites its files, but fails instead of changing what it expects.

use super::Leftovers;
use crate::jobs::{self, AT_ONCE};
use crate::test_lists::PINNED;
use crate::test_processes::{self, Test};
use crate::test_targets::Build;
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
    let programs = Build::Unoptimised.all()?;
    let tests = test_processes::list(&programs)?;
    let find = |id: (&str, &str)| {
        let test = tests.iter().find(|test| test.id() == id).cloned();
        test.ok_or(format!("{} has no test {}", id.0, id.1))
    };

    let golden_tests = golden_tests()?;
    let of_golden_files = golden_tests.iter().map(|name| ("command_line", name.as_str()));
    let readers = READERS.into_iter().chain(of_golden_files).map(find);
    let mut readers = readers.collect::<Result<Vec<Test<'_>>, String>>()?;
    readers.retain(|test| !test.is_ignored);

    let mut finished = vec![find(SCENARIOS)?.run_with(UPDATE)];
    finished.extend(jobs::side_by_side(readers, AT_ONCE, |test| test.run_with(UPDATE)));

    let pinned = PINNED.ids()?;
    let mut leftovers = Leftovers::default();
    for failed in finished {
        if pinned.contains(&failed.test.id()) {
            leftovers.for_later.extend(failed.tally.failures);
        } else {
            leftovers.refused.extend(failed.tally.failures);
        }
    }
    Ok(leftovers)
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
