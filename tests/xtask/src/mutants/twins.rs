//! Compares the built-in properties with their twins in the subset of TLA+: a counterexample of one
//! must violate the other. A replay takes milliseconds, so this needs no second search.

use super::verdict::Verdict;
use std::fs;
use std::path::Path;
use std::process::Command;

/// The twins, relative to the source tree.
const FILE: &str = "models/formula/examples/safety.tla";

/// The parts of properties that the twins lack, with words of their reasons. They read votes that
/// were sent, rounds, or entries that were applied before the step.
const UNSEEN: [(&str, &str); 4] = [
    ("VoteOnce", " voted for "),
    ("LeaderVotes", "without its own vote"),
    ("MatchMonotonic", "the round of"),
    ("AppliedKept", ""),
];

/// Returns the twin that must fail in a counterexample, if there is one among `twins`.
fn twin_of(property: &str, why: &str, script: &str, twins: &str) -> Option<String> {
    let is_commit = property == "StateMachineSafety" && why.contains("was committed before");
    let twin = format!("Tla{}", if is_commit { "CommitKnown" } else { property });
    let is_defined = twins.lines().any(|line| line.split([' ', '(']).next() == Some(&twin));
    let is_unseen = UNSEEN.iter().any(|(name, words)| *name == property && why.contains(words));
    // The subset takes the entries of a snapshot for committed ones, which a mutation may falsify.
    let has_snapshot = script.lines().any(|line| line.starts_with("compact "));
    (is_defined && !is_unseen && !has_snapshot).then_some(twin)
}

/// Replays the counterexample of a verdict with the mutated command, and requires that the twin of
/// its property fails.
pub(super) fn compare(verdict: &Verdict, program: &Path, tree: &Path) -> Result<(), String> {
    let Some([property, why, script]) = verdict.counterexample() else { return Ok(()) };
    let twins = fs::read_to_string(tree.join(FILE)).map_err(|error| format!("{FILE}: {error}"))?;
    let Some(twin) = twin_of(property, why, script, &twins) else { return Ok(()) };
    let file = program.with_file_name("counterexample.txt");
    let script =
        script.replace(&format!("expect violated {property}"), &format!("expect violated {twin}"));
    let mut replay = Command::new(program);
    replay.arg("replay").arg(&file).arg("--invariant").arg(tree.join(FILE));
    // In any other clone, the mutated command refuses to run.
    replay.current_dir(tree);
    let output = fs::write(&file, script).and_then(|()| replay.output());
    let output = output.map_err(|error| format!("{}: {error}", file.display()))?;
    match String::from_utf8_lossy(&output.stdout).contains(&format!("VIOLATED {twin}: ")) {
        true => Ok(()),
        false => Err(format!("{property} is violated, but {twin} is not; see {replay:?}")),
    }
}

#[test]
fn a_twin_is_expected_where_it_sees_the_violation() {
    let twins = fs::read_to_string(crate::workspace_root().join(FILE)).unwrap();
    let twin = |property, why, script| twin_of(property, why, script, &twins).unwrap_or_default();
    assert_eq!(twin("LogMatching", "", "sync n1 1"), "TlaLogMatching");
    assert_eq!(twin("VoteOnce", "the durable vote of n1 in term 1 changed", ""), "TlaVoteOnce");
    assert_eq!(twin("StateMachineSafety", "where x was committed before", ""), "TlaCommitKnown");
    assert_eq!(twin("VoteOnce", "n1 voted for n1 and n2 in term 1", ""), "");
    assert_eq!(twin("LogMatching", "", "compact n1 1") + &twin("Integrity", "", ""), "");
}
