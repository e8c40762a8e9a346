//! The step that tests whether the small model of `models/thin` finds bugs of different kinds.
//!
//! Each model must pass on an unmodified copy of the source tree. With a mutation, it must fail with
//! the expected verdict.

use super::{Builds, FOLDER, Runner};
use crate::commands::forget_package;
use crate::jobs::capture;
use crate::programs::{CARGO, GIT};
use crate::step::{Step, Work};
use crate::tally::Tally;
use crate::workspace_root;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Instant;

pub(crate) const STEP: Step =
    Step { name: "thin-model", needs: &[CARGO, GIT], work: Work::Call(run) };

/// The copy is built by the alias `cargo thin-model`, which has this profile.
const BUILDS: Builds = Builds { folder: "thin-model", profile: "edit", copies: &[] };

/// Each row has a mutation, the model that finds it, and the property that it violates.
const MUTATIONS: [(&str, &str, &str); 12] = [
    // Elections.
    ("vote_twice_in_a_term", "failover", "ElectionSafety"),
    ("vote_without_comparing_logs", "failover", "LeaderCompleteness"),
    ("count_a_vote_of_an_older_term", "elections", "ElectionSafety"),
    ("count_a_pre_vote_as_a_vote", "shipped", "ElectionSafety"),
    // Replication.
    ("compare_only_the_previous_index", "failover", "LogMatching"),
    ("remove_entries_that_match", "write", "NoLostWrite"),
    ("treat_rejection_as_acknowledgement", "failover", "LeaderCompleteness"),
    // Durability.
    ("grant_a_vote_before_it_is_durable", "crash", "ElectionSafety"),
    ("acknowledge_before_durable", "write", "NoLostWrite"),
    ("count_the_leader_before_its_disk", "crash", "LeaderCompleteness"),
    // The state machine, and its clients.
    ("apply_the_whole_log_again", "failover", "StateMachineSafety"),
    ("read_without_asking_a_majority", "read", "NoStaleRead"),
];

/// A mutation that fails an assertion of the core. The search then ends early, which is no pass.
const PANICS: &str = "let_the_commit_index_fall";

/// An edit of the model, whose history then records a message. Only steps that leave their server as
/// it is send that message.
const RECORDED_MESSAGE: &str = "tests/samples/recorded_message.patch";

fn run() -> Tally {
    try_run().unwrap_or_else(|problem| Tally::failure(&format!("thin-model: {problem}")))
}

fn try_run() -> Result<Tally, String> {
    let runner = Runner::new(&BUILDS)?;
    for model in BTreeSet::from(MUTATIONS.map(|(_, model, _)| model)) {
        let (has_passed, output) = check(&runner, model);
        if !has_passed {
            return Err(format!("{model} fails without a mutation:\n{output}"));
        }
    }

    let mut tally = Tally::default();
    for (mutation, model, property) in MUTATIONS {
        let begun = Instant::now();
        let verdict = format!("VIOLATED {model}: {property} is false after this run");
        let result = must_fail(&runner, &patch_of(mutation), model, &verdict);
        if result.is_ok() {
            let seconds = begun.elapsed().as_secs_f64();
            println!("== {mutation}: violates {property} in {model}, in {seconds:.1} s");
        }
        tally.add(Tally::of(&format!("thin-model: {mutation}"), result));
    }

    let verdict = "PANICKED failover: the search has stopped at the panic above";
    let result = must_fail(&runner, &patch_of(PANICS), "failover", verdict);
    tally.add(Tally::of(&format!("thin-model: {PANICS}"), result));

    let verdict = "VIOLATED failover: NoStaleTerm is false after this run";
    let result = must_fail(&runner, &workspace_root().join(RECORDED_MESSAGE), "failover", verdict);
    tally.add(Tally::of(&format!("thin-model: {RECORDED_MESSAGE}"), result));
    Ok(tally)
}

/// Applies a patch to the copy, and requires that a model fails with this verdict.
fn must_fail(runner: &Runner, patch: &Path, model: &str, verdict: &str) -> Result<(), String> {
    runner.tree.restore()?;
    runner.tree.apply(&[patch])?;

    let (has_passed, output) = check(runner, model);
    if has_passed || !output.lines().any(|line| line == verdict) {
        return Err(format!("expected a failure with `{verdict}`, but got:\n{output}"));
    }
    Ok(())
}

/// Builds the small model in the copy, and checks a model. Returns whether it passes, and its output.
fn check(runner: &Runner, model: &str) -> (bool, String) {
    let mut cargo = Command::new("cargo");
    cargo.args(["thin-model", model]).current_dir(runner.tree.path());
    cargo.env("CARGO_TARGET_DIR", &runner.build).envs([super::INCREMENTAL]);
    forget_package(&mut cargo);
    capture(&format!("cargo thin-model {model}"), cargo)
}

fn patch_of(mutation: &str) -> PathBuf {
    workspace_root().join(FOLDER).join(format!("{mutation}.patch"))
}

#[test]
fn the_mutations_exist_and_differ() {
    let mutations = BTreeSet::from(MUTATIONS.map(|(mutation, ..)| mutation));
    assert_eq!(mutations.len(), MUTATIONS.len());
    for mutation in mutations.into_iter().chain([PANICS]) {
        assert!(patch_of(mutation).is_file(), "{mutation}");
    }
}
