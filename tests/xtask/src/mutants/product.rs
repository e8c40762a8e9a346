//! Tests the product search against edited cores.
//!
//! Its test of closure shows that the groups hold every state, but not that anything checks them. So
//! each safety property, selected alone, must be suspected for one mutation.

use std::path::Path;
use std::process::Command;

/// For each safety property, a mutation that violates it, and a model in which that happens.
const SUSPECTED: &[(&str, &str, &str)] = &[
    ("VoteOnce", "vote_twice_in_a_term", "small --commands 0"),
    ("TermMonotonic", "restart_with_an_empty_disk", "small --commands 0"),
    ("LeaderVotes", "lead_without_counting_the_own_vote", "small"),
    ("ElectionSafety", "vote_twice_in_a_term", "small --commands 0 --sync at-once"),
    ("LogTerms", "store_entries_without_their_term", "small"),
    (
        "LeaderAppendOnly",
        "let_a_leader_accept_entries",
        "elections --sync at-once --leader-timeouts yes",
    ),
    ("LogMatching", "lose_the_oldest_write_in_a_crash", "small"),
    ("NextGtMatch", "resend_acknowledged_entries", "smoke --crashes 0"),
    ("MatchMonotonic", "let_the_match_index_fall", "smoke --crashes 0"),
    ("MatchDurable", "acknowledge_before_durable", "small"),
    ("CommitMonotonic", "forget_the_commit_index_in_a_new_term", "elections"),
    ("SnapshotCommitted", "label_a_snapshot_with_the_end_of_the_log", "snapshots"),
    ("CommittedDurable", "acknowledge_before_durable", "small"),
    ("LeaderCompleteness", "vote_without_comparing_logs", "elections --crashes 0"),
    ("CommitKnown", "accept_a_notice_without_comparing_terms", "snapshot-terms --crashes 0"),
    ("ApplyInOrder", "apply_the_whole_log_again", "small"),
    ("AppliedKept", "apply_before_the_entry_is_durable", "small"),
    ("StateMachineSafety", "accept_a_notice_without_comparing_terms", "snapshot-terms --crashes 0"),
    ("ReadNeverStale", "answer_a_read_as_a_follower", "small --crashes 0 --reads 1"),
    ("OneOutcome", "answer_before_the_entry_is_applied", "small"),
    ("RequestsKept", "forget_writes_at_a_step_down", "small --max-term 2"),
    ("Integrity", "append_a_command_twice", "small --max-log 3"),
    ("NoRefusal", "count_a_vote_of_an_older_term", "elections --crashes 0"),
];

/// Further commands for a patch, each with its exit code and a part of its output.
const VERDICTS: &[(&str, &str, i32, &str)] = &[
    // A search that a limit has stopped finds nothing, and must not pass.
    (
        "read_without_asking_a_majority",
        "check reads --search product --state-limit 10",
        2,
        "INCOMPLETE",
    ),
    (
        "read_without_asking_a_majority",
        "check reads --search product --memory-limit 1M",
        2,
        "INCOMPLETE",
    ),
    (
        "read_without_asking_a_majority",
        "check reads --search product --time-limit 1ms",
        2,
        "INCOMPLETE",
    ),
    // With any number of duplicates, its read rounds never end.
    (
        "follower_reads",
        "check small --reads 1 --search product --time-limit 5s",
        2,
        "--search covering",
    ),
    // With any number of elections, its pending writes never end.
    (
        "let_a_leader_accept_entries",
        "check elections --leader-timeouts yes --search product --property ElectionSafety",
        2,
        "use --search covering",
    ),
    (
        "priority_elections",
        "check failover-write --search product --property end-to-end",
        0,
        "contradicts the assumption symmetry",
    ),
    // Its violation lies beyond the budgets of this model, so only the lifted bounds decide it.
    (
        "assume_vote_is_durable_with_its_term",
        "check elections --sync one-write --network facts --search product --property end-to-end",
        1,
        "VIOLATED ElectionSafety",
    ),
    // Symmetry and the dead field each hide it from a test of the other alone.
    (
        "read_after_recent_replies_at_n3",
        "check small --max-term 2 --commands 0 --crashes 0 --sync at-once --reads 1 --elections 2 \
         --search product",
        1,
        "VIOLATED ReadNeverStale",
    ),
    // It needs a sync that finishes only some of the pending writes.
    ("assume_vote_is_durable_with_its_term", "check small-cluster", 1, "VIOLATED VoteOnce"),
    // A write then needs a repeated message, which the searches for the goals find.
    ("omit_acknowledgement_after_sync", "check small-cluster", 0, "exact searches reach all"),
    (
        "trust_the_log_of_the_last_leader",
        "replay models/mutants/trust_the_log_of_the_last_leader.txt",
        1,
        "VIOLATED LeaderCompleteness",
    ),
];

/// Runs the commands for a patch with the program that has it.
pub(super) fn must_judge(patch: &str, program: &Path, tree: &Path) -> Result<(), String> {
    let must_print = |words: &str, code: i32, parts: &[&str]| {
        let output = Command::new(program).args(words.split(' ')).current_dir(tree).output();
        let output = output.map_err(|error| format!("{}: {error}", program.display()))?;
        let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();

        // A report wraps its lines.
        let unwrapped = Vec::from_iter(text.split_whitespace()).join(" ");
        if output.status.code() == Some(code) && parts.iter().all(|part| unwrapped.contains(part)) {
            return Ok(());
        }
        Err(format!("quorate {words}: {}\n{text}expected {code}, and {parts:?}", output.status))
    };

    for (property, _, model) in SUSPECTED.iter().filter(|(_, mutation, _)| *mutation == patch) {
        let words = format!("check {model} --search product --property {property} --time-limit 5m");
        must_print(
            &words,
            1,
            &[&format!("suspicion {property} "), &format!("VIOLATED {property}")],
        )?;
    }
    for (_, words, code, part) in VERDICTS.iter().filter(|(name, ..)| *name == patch) {
        must_print(words, *code, &[part])?;
    }
    Ok(())
}

#[test]
fn each_patch_exists() {
    let patches = super::read_with_variants().unwrap();
    let suspected = SUSPECTED.iter().map(|(_, mutation, _)| *mutation);
    for name in suspected.chain(VERDICTS.iter().map(|(name, ..)| *name)) {
        assert!(patches.iter().any(|patch| patch.name == name), "{name}");
    }
}

#[test]
fn each_safety_property_has_a_mutation() {
    // The guide shows the verdict of the search, with the number of its properties.
    let guide =
        std::fs::read_to_string(crate::workspace_root().join("src/guide/assurance.md")).unwrap();
    let mut properties = Vec::from_iter(SUSPECTED.iter().map(|(property, ..)| *property));
    properties.sort_unstable();
    properties.dedup();
    assert!(guide.contains(&format!("{} safety properties", properties.len())));
}
