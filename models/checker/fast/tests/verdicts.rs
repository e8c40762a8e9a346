//! Both modes reach the same verdict on a property, for all kinds of checks.

use super::status;
use crate::fast::covering::{self, Covering, Outcome};
use crate::fast::symmetry::Symmetry;
use crate::fast::{FastModel, Reductions};
use crate::{Bounds, PlainModel};
use quorate_cluster::{Action, Changes, NetworkKind, Snapshots, SyncGranularity};
use quorate_core::CommitNotice;
use quorate_search::Searchable;
use quorate_specification::properties::{Check, Verdict};
use quorate_specification::{GOALS, PropertyInfo, Transition};
use stateright::Model;
use std::collections::BTreeSet;
use std::mem;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Mutex, PoisonError};

/// Creates a property that is not in the specification.
const fn property(checks: &'static [Check]) -> PropertyInfo {
    PropertyInfo { name: "TestProperty", citation: "", reading: "", end_to_end: false, checks }
}

/// Returns the plain model with one property.
fn plain(bounds: Bounds, property: &'static PropertyInfo) -> PlainModel {
    let mut model = PlainModel::new(bounds, None, status());
    model.checked = vec![property];
    model
}

/// Returns the fast model with one property.
fn fast(bounds: Bounds, property: &'static PropertyInfo) -> FastModel {
    let refinement = bounds.refinement;
    FastModel::with_properties(bounds, Reductions::ALL, vec![property], refinement, status())
}

/// Searches the fast model breadth first for a violation of its property. Returns the actions that
/// lead to it.
fn path_to_violation(bounds: Bounds, property: &'static PropertyInfo) -> Option<Vec<Action>> {
    let model = fast(bounds, property);
    let mut reached: Vec<_> = model.init_states().into_iter().map(|state| (state, None)).collect();
    let mut seen = BTreeSet::new();
    let mut actions = Vec::new();
    let mut place = 0;
    while !reached.get(place)?.0.is_violated {
        let state = reached[place].0.clone();
        model.actions(&state, &mut actions);
        for action in actions.drain(..) {
            let next = model.next_state(&state, action);
            let next = next.filter(|next| seen.insert(next.fingerprint()));
            reached.extend(next.map(|next| (next, Some((place, action)))));
        }
        place += 1;
    }
    let mut path = Vec::new();
    while let Some((before, action)) = reached[place].1 {
        path.push(model.steps.parts.action(&reached[before].0, action));
        place = before;
    }
    path.reverse();
    Some(path)
}

/// Returns whether these actions violate the property of a plain model.
fn is_violated_after(path: Vec<Action>, model: &PlainModel) -> bool {
    let mut state = model.init_states().remove(0);
    for action in path {
        state = model.next_state(&state, action).expect("the action is valid in plain mode too");
    }
    state.violated == Some(model.checked[0].name)
}

/// The index of the goal that must not be reached.
static GOAL: AtomicUsize = AtomicUsize::new(0);

static GOAL_IS_NOT_REACHED: PropertyInfo = property(&[Check::Action(is_not_reached)]);

fn is_not_reached(transition: &Transition<'_>) -> Verdict {
    let goal = &GOALS[GOAL.load(Ordering::Relaxed)];
    if (goal.seen)(transition) { Err(goal.reading.to_owned()) } else { Ok(()) }
}

/// Small bounds, with goals that are reached within them.
const REACHED: &[(Bounds, &[&str])] = &[
    (
        Bounds { crashes: 1, leader_timeouts: true, ..ONE },
        &[
            "leader_elected",
            "leader_after_leader",
            "leader_stepped_down_disk_hung",
            "hung_disk_did_not_stand",
            "noop_committed",
            "older_term_committed",
            "several_unfinished_writes",
            "crash_lost_writes",
            "crash_lost_entries",
            "crash_lost_term",
            "crash_kept_some",
            "crash_kept_unreported",
            "crash_of_leader",
            "restart_with_vote",
        ],
    ),
    (
        Bounds { commands: 2, leader_timeouts: true, ..ONE },
        &["command_committed", "write_done", "write_unknown", "write_busy"],
    ),
    (Bounds { reads: 3, ..ONE }, &["read_served", "read_busy", "read_before_noop"]),
    (
        Bounds { max_log: 1, reads: 1, sync: SyncGranularity::Immediate, ..TWO },
        &[
            "two_candidates",
            "vote_refused_for_vote",
            "vote_refused_for_log",
            "vote_with_new_term",
            "late_vote_ignored",
            "leader_stepped_down_higher_term",
            "follower_learned_commit",
            "follower_applied",
            "stale_append_answered",
            "read_failed",
        ],
    ),
    (
        Bounds { elections: 1, leader_timeouts: true, sync: SyncGranularity::Immediate, ..TWO },
        &["leader_stepped_down_majority_silent"],
    ),
    (
        Bounds { elections: 1, reads: 1, commit_notice: CommitNotice::Immediate, ..TWO },
        &[
            "append_rejected",
            "leader_backed_up",
            "late_rejection_ignored",
            "read_served_after_round",
        ],
    ),
    (Bounds { elections: 1, reads: 3, ..TWO }, &["read_served_before_later"]),
    (
        Bounds { elections: 1, commands: 1, batch: 1, window: 2, ..TWO },
        &[
            "suffix_kept",
            "repeated_entries_ignored",
            "late_acknowledgement_ignored",
            "batches_pipelined",
        ],
    ),
    (
        Bounds { commit_notice: CommitNotice::Immediate, ..Bounds::LEAST },
        &["commit_by_followers_alone", "commit_ahead_of_durable"],
    ),
    (
        Bounds { commands: 1, ..THREE },
        &[
            "two_leaders_at_once",
            "candidate_gave_way",
            "entries_truncated",
            "durable_entry_overwritten",
        ],
    ),
    // A server that lost its disk leads an old term.
    (
        Bounds { max_term: 3, elections: 3, wipes: 1, commands: 1, reads: 1, ..ONE },
        &["write_at_old_leader", "read_at_old_leader"],
    ),
    (Bounds { wipes: 1, ..THREE }, &["majority_entry_overwritten"]),
    (
        Bounds { max_term: 3, max_log: 2, elections: 3, commands: 1, ..THREE },
        &["vote_for_shorter_log"],
    ),
    (Bounds { servers: 4, duplicates: 1, ..Bounds::LEAST }, &["repeated_vote_ignored"]),
    (
        Bounds { max_term: 1, pre_vote: true, ..THREE },
        &[
            "pre_votes_won",
            "pre_vote_refused_for_leader",
            "pre_vote_named_later_term",
            "pre_votes_requested_again",
        ],
    ),
    (
        Bounds { voters: 1, max_term: 1, max_log: 3, elections: 1, changes: 2, ..OPERATED },
        &["server_replaced", "learner_promoted", "leader_removed_itself", "leader_handed_over"],
    ),
    (
        Bounds { voters: 1, reads: 1, changes: 1, ..OPERATED },
        &["learner_acknowledged", "read_served_while_joint"],
    ),
    (Bounds { voters: 1, max_log: 3, changes: 1, ..OPERATED }, &["elected_while_joint"]),
    (Bounds { max_log: 2, changes: 1, ..THREE }, &["change_rolled_back"]),
    (Bounds { voters: 2, max_log: 3, changes: 1, ..THREE }, &["new_voter_decided"]),
    (
        Bounds { servers: 3, max_term: 1, max_log: 1, elections: 1, crashes: 1, ..SNAPSHOTS },
        &[
            "snapshot_made",
            "snapshot_installed",
            "stale_snapshot_ignored",
            "append_before_snapshot",
            "machine_restored",
            "crash_lost_snapshot",
            "restart_with_snapshot",
        ],
    ),
    (
        Bounds { servers: 3, commands: 1, sync: SyncGranularity::Immediate, ..SNAPSHOTS },
        &["snapshot_replaced_conflict", "snapshot_replaced_longer_log"],
    ),
];

const SNAPSHOTS: Bounds = Bounds { heartbeats: 1, snapshots: Snapshots::AnyTime, ..TWO };

const OPERATED: Bounds = Bounds { requested_changes: Changes::Operators, ..TWO };

const ONE: Bounds = Bounds { servers: 1, ..TWO };

const TWO: Bounds = Bounds { servers: 2, max_term: 2, max_log: 2, elections: 2, ..Bounds::LEAST };

const THREE: Bounds = Bounds { servers: 3, max_log: 1, sync: SyncGranularity::Immediate, ..TWO };

/// The goals out of reach, because clients of an exhaustive check send requests only to leaders.
const UNREACHABLE: [&str; 2] = ["write_refused", "read_refused"];

#[test]
fn both_modes_find_a_path_to_every_goal() {
    let mut reached: BTreeSet<&str> = UNREACHABLE.into();
    for (bounds, names) in REACHED {
        for name in *names {
            let index = GOALS.iter().position(|goal| goal.name == *name);
            GOAL.store(index.expect("a goal"), Ordering::Relaxed);
            let path = path_to_violation(*bounds, &GOAL_IS_NOT_REACHED);
            let path = path.unwrap_or_else(|| panic!("the fast mode never reaches {name}"));
            assert!(is_violated_after(path, &plain(*bounds, &GOAL_IS_NOT_REACHED)), "{name}");
            reached.insert(name);
        }
    }
    assert_eq!(reached, GOALS.iter().map(|goal| goal.name).collect());
}

/// The arguments of all checks so far.
static CALLS: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());

static RECORDS_CALLS: PropertyInfo = property(&[
    Check::Server(|change| record(format!("{change:?}"))),
    Check::State(|cluster| record(format!("{cluster:?}"))),
    Check::ServerAndFacts {
        of: |_| true,
        holds: |change, before, after| record(format!("{change:?} {before:?} {after:?}")),
    },
    Check::Cluster(|before, after| record(format!("{before:?} {after:?}"))),
]);

/// Records the votes of each state, which are the only effect of some vote requests.
static RECORDS_VOTES: PropertyInfo =
    property(&[Check::Votes(|cluster, votes| record(format!("{votes:?} {cluster:?}")))]);

fn record(arguments: String) -> Verdict {
    CALLS.lock().unwrap_or_else(PoisonError::into_inner).insert(arguments);
    Ok(())
}

/// Explores a model and returns the recorded arguments of its checks. `check_state` runs the checks
/// of states.
fn calls_in<M: Searchable>(model: &M, check_state: impl Fn(&M::State)) -> BTreeSet<String> {
    let mut pending = model.init_states();
    let mut seen = BTreeSet::new();
    while let Some(state) = pending.pop() {
        if seen.insert(M::fingerprint(&state)) {
            check_state(&state);
            pending.extend(model.next_states(&state));
        }
    }
    mem::take(&mut CALLS.lock().unwrap_or_else(PoisonError::into_inner))
}

#[test]
fn checks_have_the_same_arguments_in_both_modes() {
    let bounds = Bounds {
        servers: 2,
        max_term: 2,
        max_log: 2,
        elections: 2,
        crashes: 1,
        commands: 1,
        leader_timeouts: true,
        ..Bounds::LEAST
    };
    must_have_same_calls(bounds, &RECORDS_CALLS, 1_000);
    // Here old messages also reach servers that have forgotten in a crash what they sent.
    let facts = Bounds { network: NetworkKind::Facts, commands: 0, ..bounds };
    must_have_same_calls(facts, &RECORDS_VOTES, 500);
    let small = Bounds { max_log: 1, max_term: 1, elections: 1, ..facts };
    must_cover_same_calls(Bounds { network: NetworkKind::InFlight, ..small }, &RECORDS_CALLS);
    must_cover_same_calls(Bounds { max_term: 2, elections: 2, ..small }, &RECORDS_VOTES);
}

/// Explores two servers in both modes, and compares the arguments of the checks.
fn must_have_same_calls(bounds: Bounds, property: &'static PropertyInfo, least: usize) {
    let in_plain = calls_in(&plain(bounds, property), |state| {
        property.state(&state.cluster).expect("the check only records");
    });
    // Without symmetry, because the recorded arguments contain names.
    let mut model = fast(bounds, property);
    model.steps.parts.symmetry = Symmetry::none(bounds.servers);
    let properties = model.properties();
    let in_fast = calls_in(&model, |state| {
        assert!(properties.iter().all(|property| (property.condition)(&model, state)));
    });
    let difference = in_plain.symmetric_difference(&in_fast).next();
    assert_eq!(difference, None, "{} and {} calls", in_plain.len(), in_fast.len());
    assert!(in_plain.len() > least, "{}", in_plain.len());
}

/// Compares the arguments of the checks in plain mode and in a covering search, which must keep old
/// votes for a check that reads them.
fn must_cover_same_calls(bounds: Bounds, property: &'static PropertyInfo) {
    let in_plain = calls_in(&plain(bounds, property), |state| {
        property.state(&state.cluster).expect("the check only records");
    });
    assert!(in_plain.len() > 50, "{}", in_plain.len());
    let mut model = fast(bounds, property);
    model.steps.parts.symmetry = Symmetry::none(bounds.servers);
    let reads_votes = property.checks.iter().any(|check| matches!(check, Check::Votes(_)));
    let model = model.forgetting_old_votes();
    assert_eq!(model.steps.old_votes.is_none(), reads_votes);
    assert!(matches!(covering::tests::run(&Covering::new(&model, 1)), Outcome::Exhausted));
    let in_covering = mem::take(&mut *CALLS.lock().unwrap_or_else(PoisonError::into_inner));
    assert_eq!(in_plain.symmetric_difference(&in_covering).next(), None);
}
