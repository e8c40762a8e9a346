//! Tests which check of `quorate ci` is the first to catch a mutation. The order of the checks rests
//! on this record.

use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Command, Stdio};

/// The record, relative to the source tree. Each line has a mutation and a check.
const FILE: &str = "models/mutants/caught_in_ci.txt";

/// Runs `quorate ci` with a mutated command up to the recorded check, if the mutation has one.
pub(super) fn compare(mutation: &str, program: &Path, tree: &Path) -> Result<(), String> {
    let record =
        std::fs::read_to_string(tree.join(FILE)).map_err(|why| format!("{FILE}: {why}"))?;
    let mut lines = record.lines().filter_map(|line| line.split_once(' '));
    let Some((_, check)) = lines.find(|(name, _)| *name == mutation) else { return Ok(()) };
    let mut ci = Command::new(program);
    ci.args(["ci", "--budget", "30m"]).current_dir(tree).env_remove("GITHUB_STEP_SUMMARY");
    let child = ci.stdout(Stdio::piped()).stderr(Stdio::null()).spawn();
    let mut child = child.map_err(|error| format!("{}: {error}", program.display()))?;
    let mut output = BufReader::new(child.stdout.take().expect("the output is piped"));
    let result = catches(check, (&mut output).lines().map_while(Result::ok));
    let _ = (child.kill(), child.wait());
    result
}

/// Tests that a check finds a violation or misses a goal, and that no earlier one finds a violation.
fn catches(check: &str, mut rows: impl Iterator<Item = String>) -> Result<(), String> {
    let is_own = |row: &str| row.split(' ').next() == Some(check);
    let row = rows.find(|row| is_own(row) || row.contains(" VIOLATED ")).unwrap_or_default();
    match is_own(&row) && (row.contains(" VIOLATED ") || row.contains(" VACUOUS ")) {
        true => Ok(()),
        false => Err(format!("quorate ci: {row:?}; expected {check} to fail first, as in {FILE}")),
    }
}

#[test]
fn only_the_first_violation_or_a_missed_goal_catches() {
    let rows =
        ["a EXHAUSTED 1", "b COUNT CHANGED 1", "c VACUOUS 1", "d-4 VIOLATED 1", "d NOT RUN 0"];
    let caught = |check| catches(check, rows.into_iter().map(String::from)).is_ok();
    assert_eq!(["a", "b", "c", "d-4", "d"].map(caught), [false, false, true, true, false]);
}
