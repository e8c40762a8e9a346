//! Tells what a passed check has left out.
//!
//! A pass says nothing about situations that the bounds exclude. "At most one leader" is false in
//! Raft, but holds in a model with one term. So the report names the well-known situations that
//! occurred in no run. It derives them from the goals that the search has reached, because bounds
//! that seem to allow a situation may still be too small for it. The features that the bounds
//! switch off follow. The names are short, so that all of them fit into three lines. No model
//! retries a command, which the report adds for the formulas that could tell the difference.

use quorate_cluster::{NetworkKind, Snapshots, SyncGranularity};
use quorate_models::{Bounds, Report};
use quorate_specification::custom::Properties;

/// The situations that a learner of Raft knows, each with the goals of which any one shows it.
const SITUATIONS: [(&str, &[&str]); 8] = [
    ("commands", &["command_committed"]),
    ("a second leader", SECOND_LEADER),
    ("two leaders at once", &["two_leaders_at_once"]),
    ("a truncated log", &["entries_truncated", "snapshot_replaced_conflict"]),
    ("a crash before a sync", &["crash_lost_writes"]),
    ("reads", &["read_served"]),
    ("InstallSnapshot", &["snapshot_installed"]),
    ("membership changes", MEMBERSHIP_CHANGES),
];

const SECOND_LEADER: &[&str] = &["leader_after_leader"];

/// A membership change counts once it has one of these effects.
const MEMBERSHIP_CHANGES: &[&str] = &[
    "server_replaced",
    "change_rolled_back",
    "leader_removed_itself",
    "learner_promoted",
    "learner_acknowledged",
    "new_voter_decided",
    "elected_while_joint",
    "read_served_while_joint",
];

/// Returns what real clusters have, but these bounds switch off.
fn features_off(bounds: &Bounds) -> Vec<&'static str> {
    let sync = bounds.sync;
    let features = [
        ("Pre-Vote", bounds.pre_vote),
        ("CheckQuorum", bounds.leader_timeouts),
        ("transfers", bounds.transfers > 0),
        ("heartbeats", bounds.heartbeats > 0),
        ("duplicates", bounds.duplicates > 0 || bounds.network == NetworkKind::Facts),
        // A real disk may finish any prefix of the pending writes.
        ("partial syncs", matches!(sync, SyncGranularity::AnyPrefix | SyncGranularity::OneWrite)),
        ("batched syncs", matches!(sync, SyncGranularity::AnyPrefix | SyncGranularity::WholeQueue)),
    ];
    features.into_iter().filter(|(_, is_on)| !is_on).map(|(name, _)| name).collect()
}

/// Returns what these bounds exclude, for a search that has no goals.
pub(crate) fn excluded_by(bounds: &Bounds) -> Vec<String> {
    // The log of each leader also has its no-op.
    let room = bounds.max_term.saturating_mul(bounds.max_log - 1);
    let changes = bounds.changes.min(room);
    let mut excluded = vec![
        one_more(bounds.max_term, "term"),
        one_more(bounds.commands.min(room), "command"),
        one_more(bounds.reads, "read"),
    ];
    // Features that are off follow below.
    for (bound, noun) in [(changes, "membership change"), (bounds.transfers, "transfer")] {
        if bound > 0 {
            excluded.push(one_more(bound, noun));
        }
    }

    let situations = [
        ("crashes", bounds.crashes > 0),
        ("pending writes", bounds.sync != SyncGranularity::Immediate),
        ("snapshots", bounds.snapshots != Snapshots::Never),
        ("membership changes", changes > 0),
    ];
    let absent = situations.into_iter().filter(|(_, is_allowed)| !is_allowed).map(|(name, _)| name);
    excluded.extend(absent.chain(features_off(bounds)).map(str::to_owned));

    // A model numbers the requests of the whole run. A real server numbers its own, from each start.
    if bounds.commands > 0 || bounds.reads > 0 {
        excluded.push("other request ids".to_owned());
    }
    excluded
}

/// Names the first one of something that a bound excludes.
fn one_more(bound: u64, noun: &str) -> String {
    match bound {
        0 => format!("{noun}s"),
        1 => format!("a second {noun}"),
        2 => format!("a third {noun}"),
        _ => format!("more than {bound} {noun}s"),
    }
}

fn has_reached_any(report: &Report, goals: &[&str]) -> bool {
    goals.iter().any(|goal| report.reached.contains(goal))
}

/// Returns whether some run of a search has elected a second leader.
pub(crate) fn has_seen_second_leader(report: &Report) -> bool {
    has_reached_any(report, SECOND_LEADER)
}

/// Returns whether a formula could notice that a client has retried a command. In all searches,
/// each proposal has a new command.
pub(crate) fn depends_on_retries(custom: &Properties) -> bool {
    custom.formulas().any(|defined| defined.formula().compares_values())
}

/// Returns the situations that occurred in no run of a search, and the features that were off.
pub(crate) fn unseen_situations(
    report: &Report,
    bounds: &Bounds,
    custom: &Properties,
) -> Vec<&'static str> {
    let retries = depends_on_retries(custom).then_some("retried commands");
    let is_seen = |goals: &[&str]| {
        // An initial learner acknowledges entries without any change.
        let is_possible = goals != MEMBERSHIP_CHANGES || bounds.changes > 0 || bounds.learners == 0;
        is_possible && has_reached_any(report, goals)
    };
    let unseen = SITUATIONS.iter().filter(|(_, goals)| !is_seen(goals));
    unseen.map(|(words, _)| *words).chain(features_off(bounds)).chain(retries).collect()
}

#[test]
fn each_situation_names_existing_goals() {
    for (_, goals) in SITUATIONS {
        for goal in goals {
            assert!(quorate_specification::reachability::find(goal).is_some(), "{goal}");
        }
    }
}

#[test]
fn the_longest_list_fits_into_three_lines() {
    let mut all = SITUATIONS.map(|(words, _)| words).to_vec();
    all.extend(features_off(&Bounds::LEAST));
    let row = crate::cli::shell::text::labelled("not seen", 10, &all.join(", "));
    assert_eq!(row.lines().count(), 3, "{row}");
}
