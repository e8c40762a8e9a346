//! The steps `gate` and `edits`: test that `quorate gate` judges the core and its edits rightly.
//!
//! The command gets no hint from the header of a patch. It must refute each patch that is known to
//! harm clients or to leave a cluster stuck, with a command that repeats the violation. A safe
//! variant must pass one round and the checks of liveness, with the options that its header names.
//!
//! The step `edits` also prints the time to each verdict.

use super::patch::{END_TO_END_ONLY, EndToEndExpected, Expected, Patch};
use crate::commands::forget_package;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

/// The edit that CI judges. Two servers refute it, in the first round.
pub(super) const SAMPLE: &str = "read_at_once_with_one_voter";

/// The edit whose elections skip terms.
pub(super) const SKIPS_TERMS: &str = "owned_by_rank";

/// The search whose time is the unit of budgets, so that these follow the speed of the machine.
const UNIT: &str = "check standard --search covering --threads 1";

/// The command under test. Its limits follow.
const JUDGE: &str = "gate --threads 1";

/// The whole gate. Other steps share the cores, so the budget is larger.
const GATE: &str = "gate --budget 1h";

/// The weakest gate that checks liveness.
const ONE_ROUND: &str = "gate --rounds 1 --no-exhaust --budget 1h";

/// The file for a run that gets stuck, in the copy of the source tree.
const STUCK_RUN: &str = "stuck.txt";

/// The mutation that no round refutes, but the search of `small-cluster` after them.
const BEYOND_THE_ROUNDS: &str = "trust_the_log_of_the_last_leader";

/// The budget for a safe variant, in units: 15 for the rounds, and 10 for the checks of liveness.
/// Rounds could take hours if each duplicate of a message leads to a new state, as with
/// `follower_reads`.
const SAFE_UNITS: u32 = 25;

/// The variant that must pass the whole gate, although it needs other messages than the core.
pub(super) const PASSES_THE_WHOLE_GATE: &str = "follower_commits_durable_entries";

/// The properties and goals by which a mutation's own check reports a lack of progress.
const LIVENESS: [&str; 5] =
    ["Recoverability", "Convergence", "TransferCompletes", "RequestsKept", "noop_committed"];

/// The mutations that leave a cluster stuck, although their own check reports another property.
const STUCK_BEYOND_THEIR_CHECK: [&str; 5] = [
    "begin_heartbeats_before_the_snapshot",
    "reject_entries_from_before_the_snapshot",
    "start_elections_without_pre_votes",
    "understate_log_in_request_vote",
    "vote_only_for_smaller_ids",
];

/// The mutations that harm clients, although their header has no end-to-end check that shows it. The
/// harm lies beyond the bounds of their check, or that check selects one property.
const HARMFUL_BEYOND_THEIR_CHECK: [&str; 7] = [
    "accept_distant_configurations",
    "append_a_command_twice",
    "count_learners",
    "forget_the_configuration_before_a_truncated_one",
    "let_a_leader_accept_entries",
    "make_a_snapshot_without_the_configuration",
    "use_a_configuration_once_it_is_committed",
];

/// Returns whether a patch is known to harm clients.
pub(super) fn is_harmful(patch: &Patch) -> bool {
    let expected = patch.end_to_end.as_ref().map(|end_to_end| &end_to_end.expected);
    let checks_only_harm = patch.check.windows(2).any(|words| words == END_TO_END_ONLY);
    matches!(expected, Some(EndToEndExpected::Killed(_)))
        || (checks_only_harm && matches!(patch.expected, Expected::Killed(_)))
        || HARMFUL_BEYOND_THEIR_CHECK.contains(&patch.name.as_str())
}

/// Returns whether a mutation of the core leaves a cluster stuck, or a request unanswered forever.
pub(super) fn is_stuck(mutation: &Patch) -> bool {
    let Expected::Killed(names) = &mutation.expected else { return false };
    let lacks_progress = names.iter().any(|name| LIVENESS.contains(&name.as_str()))
        || STUCK_BEYOND_THEIR_CHECK.contains(&mutation.name.as_str());
    lacks_progress
        && mutation.first_file.starts_with("a/src/core/")
        && mutation.only_delays.is_none()
}

/// Returns whether a variant is meant to be safe. A lease is safe only if timers are ordered, which
/// the command does not assume.
pub(super) fn is_safe(variant: &Patch) -> bool {
    let needs_timers = variant.check.iter().any(|word| word == "ordered");
    let has_verdict =
        variant.end_to_end.is_some() || matches!(variant.expected, Expected::Holds(_));
    has_verdict && !is_harmful(variant) && !needs_timers
}

/// A build of the command, and the source tree in which it runs.
pub(super) struct Judge<'a> {
    pub(super) program: &'a Path,
    pub(super) tree: &'a Path,
}

impl Judge<'_> {
    /// Measures the unit. The core must be unchanged.
    pub(super) fn unit(&self) -> Result<Duration, String> {
        let begun = Instant::now();
        self.run(UNIT, 0)?;
        Ok(begun.elapsed())
    }

    /// Requires a pass, and so that no promised model is vacuous. Prints what it has covered.
    pub(super) fn passes_the_gate(&self) -> Result<(), String> {
        let report = self.run(GATE, 0)?;
        print!("{report}");
        if !report.lines().any(|line| line.starts_with("PASSED: ")) {
            return Err(format!("`{GATE}` has left something out"));
        }
        Ok(())
    }

    /// Requires a violation that the printed command repeats. Returns the time to the verdict.
    pub(super) fn refutes(&self, patch: &str) -> Result<Duration, String> {
        let extent = if patch == BEYOND_THE_ROUNDS { "--rounds 1" } else { "--no-exhaust" };
        let begun = Instant::now();
        let report = self.run(&format!("{JUDGE} --budget 1h {extent}"), 1)?;
        let time = begun.elapsed();

        self.shows_violation(repeating_command(&report)?)?;
        Ok(time)
    }

    /// Requires a violation of liveness, whose run `replay` confirms. Returns the time to the verdict.
    pub(super) fn finds_it_stuck(&self, mutation: &str) -> Result<Duration, String> {
        let begun = Instant::now();
        let report = self.run(ONE_ROUND, 1)?;
        let time = begun.elapsed();
        if !report.contains("This is probably a bug") {
            return Err(format!("`{ONE_ROUND}` reports no violation of liveness:\n{report}"));
        }

        self.shows_violation(&format!("{} --save {STUCK_RUN}", repeating_command(&report)?))?;
        self.shows_violation(&format!("replay {STUCK_RUN}"))?;

        // With three voters, this bug is also a flexible quorum, which a variant may want.
        if mutation == "wait_for_the_slowest_voter" && !report.contains("minority-down") {
            return Err(format!("`{ONE_ROUND}` does not name the assumption minority-down"));
        }
        Ok(time)
    }

    /// Requires that a safe variant passes one round and the checks of liveness.
    pub(super) fn passes_one_round(&self, variant: &Patch) -> Result<(), String> {
        let report = self.run(&with_options(ONE_ROUND, variant), 0)?;
        println!(
            "   {}",
            report.lines().find(|line| line.starts_with("PASSED")).unwrap_or_default()
        );
        Ok(())
    }

    /// Requires that the command reports a violation with these arguments.
    pub(super) fn shows_violation(&self, arguments: &str) -> Result<(), String> {
        if !self.run(arguments, 1)?.contains("VIOLATED ") {
            return Err(format!("`{arguments}` shows no violation"));
        }
        Ok(())
    }

    /// Requires that the gate, or its budget, ends without a violation.
    pub(super) fn finds_nothing(&self, variant: &Patch, unit: Duration) -> Result<(), String> {
        let command = format!("{JUDGE} --budget {}ms", (unit * SAFE_UNITS).as_millis());
        self.run_expecting(&with_options(&command, variant), &[0, 2]).map(drop)
    }

    /// Requires that the bound on terms hides no run of [`SKIPS_TERMS`], in any command.
    pub(super) fn covers_skipped_terms(&self) -> Result<(), String> {
        // The model has two terms, and so does this violation. Their numbers are 1 and 3.
        self.shows_violation(
            "check elections --sync at-once --changes 1 --elections 3 --max-log 3 \
             --property end-to-end --search covering",
        )?;

        let model = "small --servers 2 --crashes 0 --commands 0 --sync at-once";
        let check = format!("check {model} --property end-to-end");
        for (arguments, exit_code) in [
            (check.clone(), 0),
            (format!("{check} --plain"), 0),
            (format!("show read_served --model {model}"), 1),
        ] {
            if !self.run(&arguments, exit_code)?.contains("with a higher bound on terms") {
                return Err(format!("`{arguments}` does not raise the bound on terms"));
            }
        }

        let saved = format!("{check} --search disk --without symmetry");
        self.run(&saved, 2)?;
        self.run(&format!("{saved} --term-step 2"), 0).map(drop)
    }

    /// Requires that the checks which do not know the example of a new message are incomplete, and
    /// name the file to extend.
    pub(super) fn names_the_unknown_parts(&self) -> Result<(), String> {
        let checks = [
            ("check refinement --servers 1", "message_truth.rs"),
            ("simulate --steps 100", "message_truth.rs"),
            ("simulate --steps 100 --formulas", "evaluate/messages.rs"),
            ("inductive --states 10", "facts.rs"),
            ("inductive --states 10", "servers.rs"),
        ];
        for (check, file) in checks {
            if !self.run(check, 2)?.contains(file) {
                return Err(format!("`{check}` does not name {file}"));
            }
        }
        Ok(())
    }

    /// Runs the command, requires an exit code, and returns the standard output.
    fn run(&self, arguments: &str, exit_code: i32) -> Result<String, String> {
        self.run_expecting(arguments, &[exit_code])
    }

    /// Runs the command, requires one of some exit codes, and returns the standard output.
    fn run_expecting(&self, arguments: &str, exit_codes: &[i32]) -> Result<String, String> {
        let mut command = Command::new(self.program);
        command.args(arguments.split(' ')).current_dir(self.tree);
        command.env_remove("GITHUB_ACTIONS").env_remove("GITHUB_STEP_SUMMARY");
        forget_package(&mut command);
        let output = command.output().map_err(|error| format!("`{arguments}`: {error}"))?;

        let report = String::from_utf8_lossy(&output.stdout).into_owned();
        if output.status.code().is_some_and(|code| exit_codes.contains(&code)) {
            return Ok(report);
        }
        let end = report.rsplit("\n\n").next().unwrap_or_default();
        let notes = String::from_utf8_lossy(&output.stderr);
        Err(format!("`{arguments}`: {}; expected {exit_codes:?}\n{end}{notes}", output.status))
    }
}

/// Returns the arguments of the command that repeats the violation in a report, and prints it.
fn repeating_command(report: &str) -> Result<&str, String> {
    let again = report.lines().find_map(|line| line.strip_prefix("  next       quorate "));
    let again = again.ok_or("the report has no command that repeats the violation")?;
    println!("   quorate {again}");
    Ok(again)
}

/// Adds the options that the header of a variant names.
fn with_options(command: &str, variant: &Patch) -> String {
    variant.gate.iter().fold(command.to_owned(), |command, word| format!("{command} {word}"))
}

/// Returns the median of the times to a refutation, and then each time, the shortest first.
pub(super) fn summary(mut times: Vec<(Duration, &str)>) -> String {
    times.sort();
    let Some((median, _)) = times.get(times.len() / 2) else { return String::new() };
    let mut out = format!("{} refuted in a median of {:.1} s\n", times.len(), median.as_secs_f64());
    for (time, name) in times {
        out.push_str(&format!("{name} took {:.1} s\n", time.as_secs_f64()));
    }
    out
}

#[test]
fn the_summary_has_the_median_and_the_time_of_each_edit() {
    let times = [(30, "slow"), (1, "quick"), (3, "middle")];
    let times = times.map(|(seconds, name)| (Duration::from_secs(seconds), name));
    let expected = "3 refuted in a median of 3.0 s\n\
        quick took 1.0 s\n\
        middle took 3.0 s\n\
        slow took 30.0 s\n";
    assert_eq!(summary(times.into()), expected);
}

#[test]
fn each_listed_mutation_exists_and_counts_as_harmful() {
    let patches = super::read_with_variants().unwrap();
    for name in HARMFUL_BEYOND_THEIR_CHECK.into_iter().chain([BEYOND_THE_ROUNDS]) {
        assert!(patches.iter().any(|patch| patch.name == name && is_harmful(patch)), "{name}");
    }
}

#[test]
fn a_mutation_that_lacks_progress_is_stuck_unless_it_only_delays() {
    let patches = super::read_with_variants().unwrap();
    let is_stuck = |name| is_stuck(patches.iter().find(|patch| patch.name == name).expect(name));
    assert!(STUCK_BEYOND_THEIR_CHECK.into_iter().all(is_stuck));
    assert!(is_stuck("never_repeat_a_lost_probe") && is_stuck("forget_writes_at_a_step_down"));
    assert!(!is_stuck("hand_over_to_the_first_that_replies") && !is_stuck("vote_twice_in_a_term"));
}
