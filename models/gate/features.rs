//! The features of Raft that the gate combines.
//!
//! A feature raises a few bounds, including the length of logs if it appends entries. It also names
//! the evidence that it has happened, because a search without that evidence says nothing about it.
//!
//! If the gate misses a bug, add the feature that the bug needs. Never add a model for one bug: the
//! next edit has another.

use crate::checks::Evidence;
use quorate_cluster::{Action, Changes, Snapshots, State, SyncGranularity};
use quorate_core::{CommitNotice, Index};
use quorate_models::{ANY, Bounds};
use quorate_specification::Transition;

/// A part of the protocol, or a fault, that the smallest model leaves out.
pub(crate) struct Feature {
    pub(crate) name: &'static str,
    pub(crate) enable: fn(&mut Bounds),
    pub(crate) evidence: Evidence,
    /// The features of a family set the same bounds, so a model has at most one of them.
    pub(crate) family: Option<Family>,
    /// The initial voters without which it cannot happen.
    pub(crate) min_voters: u8,
    /// About the factor by which it multiplies the time of a search of three servers. It decides the
    /// round of a model, but not what the gate promises.
    pub(crate) growth: f64,
}

impl Feature {
    /// Returns whether no model can have both features.
    pub(crate) fn excludes(&self, other: &Feature) -> bool {
        self.family.is_some() && self.family == other.family
    }
}

/// A group of features that exclude each other.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Family {
    Elections,
    Membership,
    Reads,
    Snapshots,
}

/// All features.
pub(crate) const FEATURES: &[Feature] = &[
    Feature {
        name: "change",
        enable: |bounds| {
            bounds.changes = 1;
            bounds.max_log += 1;
        },
        evidence: Evidence::Step(|step| previous_change(step).is_some()),
        family: Some(Family::Membership),
        min_voters: 1,
        growth: 11.0,
    },
    Feature {
        name: "two-changes",
        enable: |bounds| {
            bounds.changes = 2;
            bounds.max_log += 2;
        },
        evidence: Evidence::Step(|step| previous_change(step) > Some(Index::ZERO)),
        family: Some(Family::Membership),
        min_voters: 1,
        growth: 80.0,
    },
    Feature {
        name: "joint",
        enable: |bounds| {
            bounds.changes = 1;
            bounds.requested_changes = Changes::Joint;
            bounds.max_log += 2;
        },
        evidence: Evidence::Goal("elected_while_joint"),
        family: Some(Family::Membership),
        min_voters: 1,
        growth: 70.0,
    },
    Feature {
        name: "learner",
        enable: |bounds| {
            bounds.voters = bounds.servers - 1;
            bounds.changes = 1;
            bounds.requested_changes = Changes::Operators;
            bounds.max_log += 1;
        },
        evidence: Evidence::Goal("learner_acknowledged"),
        family: Some(Family::Membership),
        min_voters: 1,
        growth: 35.0,
    },
    Feature {
        name: "command",
        enable: |bounds| {
            bounds.commands += 1;
            bounds.max_log += 1;
        },
        evidence: Evidence::Goal("write_done"),
        family: None,
        min_voters: 1,
        growth: 9.0,
    },
    Feature {
        name: "read",
        enable: |bounds| bounds.reads = 1,
        evidence: Evidence::Goal("read_served"),
        family: Some(Family::Reads),
        min_voters: 1,
        growth: 15.0,
    },
    Feature {
        name: "waiting-reads",
        enable: |bounds| bounds.reads = 2,
        evidence: Evidence::Goal("read_served_before_later"),
        family: Some(Family::Reads),
        min_voters: 1,
        growth: 150.0,
    },
    Feature {
        name: "crash",
        enable: |bounds| {
            bounds.crashes = bounds.crashes.max(1);
            bounds.sync = SyncGranularity::AnyPrefix;
        },
        evidence: Evidence::Goal("crash_lost_writes"),
        family: None,
        min_voters: 1,
        growth: 20.0,
    },
    Feature {
        name: "split-vote",
        // With more elections than terms, two servers can compete in one.
        enable: |bounds| bounds.elections += 1,
        evidence: Evidence::Goal("two_candidates"),
        family: Some(Family::Elections),
        min_voters: 2,
        growth: 2.0,
    },
    Feature {
        name: "third-election",
        // A leader can also step down by CheckQuorum, and run again.
        enable: |bounds| {
            bounds.elections += 1;
            bounds.leader_timeouts = true;
        },
        evidence: Evidence::Goal("leader_stepped_down_majority_silent"),
        family: Some(Family::Elections),
        min_voters: 1,
        growth: 10.0,
    },
    Feature {
        name: "restarts",
        // Servers restart any number of times, and one more of them can run for election.
        enable: |bounds| {
            bounds.crashes = ANY;
            bounds.elections += 1;
        },
        evidence: Evidence::Goal("crash_of_leader"),
        family: Some(Family::Elections),
        min_voters: 1,
        growth: 10.0,
    },
    Feature {
        name: "third-term",
        enable: |bounds| {
            bounds.elections += 1;
            bounds.max_term += 1;
            bounds.max_log += 1;
        },
        evidence: Evidence::Terms(3),
        family: None,
        min_voters: 1,
        growth: 15.0,
    },
    Feature {
        name: "pre-vote",
        enable: |bounds| bounds.pre_vote = true,
        evidence: Evidence::Goal("pre_votes_won"),
        family: None,
        min_voters: 2,
        growth: 20.0,
    },
    Feature {
        name: "transfer",
        enable: |bounds| bounds.transfers = 1,
        evidence: Evidence::Goal("leader_handed_over"),
        family: None,
        min_voters: 1,
        growth: 12.0,
    },
    Feature {
        name: "snapshot",
        enable: |bounds| {
            bounds.snapshots = Snapshots::Immediate;
            // Followers take snapshots only of entries that they know to be committed.
            bounds.commit_notice = CommitNotice::Immediate;
        },
        evidence: Evidence::Goal("snapshot_made"),
        family: Some(Family::Snapshots),
        min_voters: 1,
        growth: 5.0,
    },
    Feature {
        name: "any-snapshot",
        // A follower can then get a snapshot of entries that it still has in its log.
        enable: |bounds| {
            bounds.snapshots = Snapshots::AnyTime;
            bounds.commit_notice = CommitNotice::Immediate;
        },
        evidence: Evidence::Goal("snapshot_made"),
        family: Some(Family::Snapshots),
        min_voters: 1,
        growth: 25.0,
    },
    Feature {
        name: "pipelining",
        enable: |bounds| {
            bounds.batch = 1;
            bounds.window = 2;
            bounds.commands += 1;
            bounds.max_log += 1;
        },
        evidence: Evidence::Goal("batches_pipelined"),
        family: None,
        min_voters: 1,
        growth: 25.0,
    },
    Feature {
        name: "heartbeat",
        enable: |bounds| bounds.heartbeats = 1,
        evidence: Evidence::Step(sends_heartbeat),
        family: None,
        min_voters: 1,
        growth: 7.0,
    },
];

/// Returns the state of the acting server before and after a step.
fn acting_server<'a>(step: &Transition<'a>) -> Option<(&'a State, &'a State)> {
    let id = step.acting()?;
    Some((&step.before.server(id)?.state, &step.after.server(id)?.state))
}

/// If a leader accepts a membership change, returns the index of the one before it, or zero.
fn previous_change(step: &Transition<'_>) -> Option<Index> {
    let (before, after) = acting_server(step)?;
    let previous = before.log.last_membership_index();
    let is_request = matches!(step.action, Action::Change { .. });
    (is_request && after.log.last_membership_index() > previous).then_some(previous)
}

fn sends_heartbeat(step: &Transition<'_>) -> bool {
    let has_sent = step.result.step.as_ref().is_some_and(|step| !step.effects.send.is_empty());
    has_sent && matches!(step.action, Action::HeartbeatTimeout(_))
}
