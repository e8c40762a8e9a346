//! Weakens one guard of `Raft.tla` at a time, and requires that TLC then finds a violation.
//!
//! This shows that safety needs the guard, and that the model can violate the invariant at all.
//! Unit tests require that the tables cover each guard, and each invariant of each model.

use super::runner::{Search, Tlc, Verdict, source};
use super::specification::{self, Config, QUICK_MODELS, SCRIPTS, definition, guard_name};
use std::fmt;

/// A change of one guard, with the model and the invariant that refute it.
pub(super) struct Weakening {
    /// The action and the guard, as in `GrantVote.vote_is_free`.
    guard: &'static str,
    /// The condition that replaces the guard.
    condition: &'static str,
    pub(super) model: &'static str,
    invariant: &'static str,
}

/// The condition that stands for a removed guard.
const REMOVED: &str = "TRUE";

const fn without(guard: &'static str, model: &'static str, invariant: &'static str) -> Weakening {
    Weakening { guard, condition: REMOVED, model, invariant }
}

/// The classic stale read: a leader asks nobody, as long as it has not heard of a later term.
const fn trusting_its_own_term(model: &'static str) -> Weakening {
    Weakening {
        guard: "AnswerRead.echoes_are_a_quorum",
        condition: r"\E i \in Server : Leads(i, t) /\ durableTerm[i] <= t",
        model,
        invariant: "ReadNeverStale",
    }
}

pub(super) const WEAKENINGS: &[Weakening] = &[
    without("BecomeCandidate.term_not_seen", "MCLogs", "ElectionSafety"),
    without("GrantVote.is_candidate", "MCLogs", "LeaderCompleteness"),
    without("GrantVote.vote_is_free", "MCJoint", "ElectionSafety"),
    without("GrantVote.log_is_up_to_date", "MCJoint", "LeaderCompleteness"),
    without("BecomeLeader.is_candidate", "MCJoint", "LeaderCompleteness"),
    without("BecomeLeader.not_leader_yet", "MCCount", "LogMatching"),
    without("BecomeLeader.votes_are_a_quorum", "MCCount", "ElectionSafety"),
    without("LeaderAppend.term_has_leader", "MCLogs", "LogMatching"),
    without("ChangeConfiguration.configuration_is_chosen", "MCJoint", "LeaderCompleteness"),
    without("ChangeConfiguration.configuration_is_near", "MCJoint", "LeaderCompleteness"),
    without("Replicate.term_not_left", "MCJoint", "LeaderCompleteness"),
    without("Replicate.previous_matches", "MCJoint", "LogMatching"),
    without("Commit.entry_is_of_term", SCRIPTS, "LeaderCompleteness"),
    without("Commit.acknowledgers_are_a_quorum", "MCCount", "LeaderCompleteness"),
    without("Apply.is_chosen", "MCCount", "AppliedKept"),
    without("Apply.is_chosen", "MCLogs", "AppliedKept"),
    without("Apply.is_chosen", "MCLogs", "StateMachineSafety"),
    without("Apply.chosen_term_seen", SCRIPTS, "AppliedKept"),
    without("Apply.holds_chosen_entry", "MCCount", "StateMachineSafety"),
    without("BeginRead.index_covers_the_no_op", SCRIPTS, "ReadNeverStale"),
    without("BeginRead.index_covers_the_commits", SCRIPTS, "ReadNeverStale"),
    without("BeginRead.round_is_new", "MCReads", "ReadNeverStale"),
    without("BeginRound.round_is_not_older", SCRIPTS, "ReadNeverStale"),
    without("EchoRound.round_has_begun", "MCReads", "ReadNeverStale"),
    without("EchoRound.term_not_left", "MCReads", "ReadNeverStale"),
    trusting_its_own_term(SCRIPTS),
    trusting_its_own_term("MCDeposed"),
];

/// The guard that gives each read its own name. Without it, the models have too many reads.
const BOUNDS_THE_READS: &str = "BeginRead.request_is_new";

/// The guards without which no known run violates an invariant. The README gives the reasons.
const UNNEEDED: [&str; 11] = [
    "BumpTerm.term_not_left",
    "GrantVote.term_not_left",
    "ChangeConfiguration.term_has_leader",
    "Replicate.term_has_leader",
    "Replicate.leader_holds_last",
    "Replicate.previous_not_after_last",
    "Commit.term_has_leader",
    BOUNDS_THE_READS,
    "BeginRead.term_has_leader",
    "BeginRound.term_has_leader",
    "AnswerRead.is_a_read",
];

impl fmt::Display for Weakening {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let change = if self.condition == REMOVED { "without" } else { "with a weaker" };
        write!(f, "{} of {} {change} {}", self.invariant, self.model, self.guard)
    }
}

impl Weakening {
    /// Tests that the model violates the invariant with this weakening.
    pub(super) fn must_be_refuted(&self, tlc: &Tlc) -> Result<String, String> {
        let raft = replace_guard(&source("Raft.tla")?, self.guard, self.condition)?;
        // Another invariant of the model may break earlier, so only this one is checked.
        let bounds = Config::read(self.model)?.bounds;
        let report = tlc.run(&Search {
            name: &format!("{}-{}-{}", self.model, self.guard, self.invariant),
            config: format!("{bounds}INVARIANT {}\n", self.invariant),
            other_module: Some(("Raft", &raft)),
            is_long: false,
            ..specification::search(self.model)?
        })?;

        match report.verdict {
            Verdict::Violated { .. } => Ok("violated, as expected".to_owned()),
            Verdict::Holds { .. } | Verdict::Deadlock => {
                Err(format!("expected a violation; see {}", report.log))
            }
        }
    }
}

/// Tests that the quick models hold without the guards that are listed as unneeded.
pub(super) fn unneeded_must_be_harmless(tlc: &Tlc) -> Result<String, String> {
    let mut raft = source("Raft.tla")?;
    for guard in UNNEEDED.into_iter().filter(|guard| *guard != BOUNDS_THE_READS) {
        raft = replace_guard(&raft, guard, REMOVED)?;
    }

    for model in QUICK_MODELS {
        specification::states(tlc.run(&Search {
            name: &format!("{model}-without-unneeded-guards"),
            other_module: Some(("Raft", &raft)),
            ..specification::search(model)?
        })?)?;
    }
    Ok(format!("{} hold", QUICK_MODELS.join(", ")))
}

/// Returns the text of `Raft.tla` with another condition in place of a guard.
fn replace_guard(raft: &str, guard: &str, condition: &str) -> Result<String, String> {
    let missing = || format!("Raft.tla has no guard {guard}");
    let (action, name) = guard.split_once('.').ok_or_else(missing)?;
    let old = definition(raft, action).ok_or_else(missing)?;
    let line = old.lines().find(|line| guard_name(line) == Some(name)).ok_or_else(missing)?;

    let new = old.replace(line, &format!("    /\\ {condition}"));
    Ok(raft.replace(old, &new))
}

#[cfg(test)]
mod tests {
    use super::{Config, REMOVED, SCRIPTS, UNNEEDED, WEAKENINGS, replace_guard, source};
    use crate::tlc::specification::{actions, models};
    use std::collections::BTreeSet;

    fn guards(raft: &str) -> BTreeSet<String> {
        let mut guards = BTreeSet::new();
        for (action, names) in actions(raft) {
            guards.extend(names.iter().map(|name| format!("{action}.{name}")));
        }
        guards
    }

    #[test]
    fn each_guard_is_either_weakened_or_unneeded() {
        let needed = BTreeSet::from_iter(WEAKENINGS.iter().map(|weakening| weakening.guard));
        let mut listed = Vec::from_iter(needed.into_iter().chain(UNNEEDED));
        listed.sort_unstable();
        assert_eq!(Vec::from_iter(guards(&source("Raft.tla").unwrap())), listed);
    }

    #[test]
    fn the_readme_explains_each_unneeded_guard() {
        let readme = source("README.md").unwrap();
        for guard in UNNEEDED {
            assert!(readme.contains(&format!("`{guard}`")), "{guard}");
        }
    }

    #[test]
    fn some_weakening_violates_each_invariant_of_each_model() {
        // A model that a user adds has no row in the README, and needs no weakening.
        let readme = source("README.md").unwrap();
        let mut ours = models().unwrap();
        ours.retain(|model| readme.contains(&format!("| [`{model}`]")));
        assert!(WEAKENINGS.iter().all(|weakening| ours.iter().any(|it| it == weakening.model)));

        for model in ours {
            let of_model = WEAKENINGS.iter().filter(|weakening| weakening.model == model);
            let violated = BTreeSet::from_iter(of_model.map(|weakening| weakening.invariant));
            let mut listed = Config::read(&model).unwrap().invariants;
            if model != SCRIPTS {
                // No guard protects the types, so an edit of an action shows that they can fail.
                assert_eq!(listed.remove(0), "TypeOK", "{model}");
            }
            assert_eq!(BTreeSet::from_iter(listed.iter().map(String::as_str)), violated, "{model}");
        }
    }

    #[test]
    fn a_weakening_changes_only_the_guard_of_its_own_action() {
        let raft = source("Raft.tla").unwrap();
        let weakened = replace_guard(&raft, "EchoRound.term_not_left", REMOVED).unwrap();
        let removed = Vec::from_iter(guards(&raft).difference(&guards(&weakened)).cloned());
        assert_eq!(removed, ["EchoRound.term_not_left"]);
        assert!(replace_guard(&raft, "EchoRound.vote_is_free", REMOVED).is_err());
    }
}
