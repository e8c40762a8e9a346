//! Forgets the votes of terms that the voter's disk has left.
//!
//! The history records each vote, so that a second one of the same server in the same term shows.
//! Once the disk of a server has a later term, no second one can follow, and the recorded vote only
//! multiplies the states. The vote of a leader for itself stays, because `LeaderVotes` reads it.
//!
//! A broken server may return to a term, or vote or become leader in one that it has left. Each step
//! is tested for that. After such a step, the verdict of the search counts for nothing.

use crate::model::atomic_step::PerformedAction;
use quorate_cluster::{Cluster, History, Server};
use quorate_core::{ServerId, ServerSet, Term};
use quorate_specification::properties::{Check, LeaderVotes, Property, PropertyInfo, VoteOnce};
use std::sync::atomic::{AtomicBool, Ordering};

/// Returns whether a property has the same verdict without old votes.
pub(crate) fn are_ignored_by(property: &PropertyInfo) -> bool {
    let reads_votes = |check: &Check| matches!(check, Check::Votes(_) | Check::Action(_));
    [VoteOnce::NAME, LeaderVotes::NAME].contains(&property.name)
        || !property.checks.iter().any(reads_votes)
}

/// Removes old votes from histories.
#[derive(Debug)]
pub(super) struct OldVotes {
    /// [`forget`], or a wrong version in tests.
    pub(super) forget: fn(&mut Cluster, usize),
    are_needed: AtomicBool,
}

impl Default for OldVotes {
    fn default() -> OldVotes {
        OldVotes { forget, are_needed: AtomicBool::new(false) }
    }
}

impl OldVotes {
    /// Returns whether some step could have contradicted a forgotten vote.
    pub(super) fn are_needed(&self) -> bool {
        self.are_needed.load(Ordering::Relaxed)
    }

    /// Tests the actions of a step of the server at a place.
    pub(super) fn watch(&self, performed: &[PerformedAction], place: usize) {
        let touches_old_term = |PerformedAction { before, after, .. }: &PerformedAction| {
            let id = before.servers[place].state.id;
            let durable = durable_term(before, place);
            let old = &before.history;
            let new = &after.history;
            let mut votes =
                new.votes.iter().filter(|((term, voter), _)| *term < durable && *voter == id);
            let mut leaders = new.leaders.range(..durable);
            durable_term(after, place) < durable
                || votes.any(|(vote, candidates)| old.votes.get(vote) != Some(candidates))
                || leaders.any(|(term, leaders)| old.leaders.get(term) != Some(leaders))
        };

        if performed.iter().any(touches_old_term) {
            self.are_needed.store(true, Ordering::Relaxed);
        }
    }
}

fn durable_term(cluster: &Cluster, place: usize) -> Term {
    cluster.servers[place].disk.term
}

/// Removes the old votes of the server at a place.
pub(super) fn forget(cluster: &mut Cluster, place: usize) {
    let Server { state, disk } = &cluster.servers[place];
    forget_before(&mut cluster.history, state.id, disk.term);
}

/// Removes the votes of a server from before its durable term. Two votes in one term stay for
/// `VoteOnce`.
pub(crate) fn forget_before(history: &mut History, id: ServerId, durable: Term) {
    let History { leaders, votes, .. } = history;
    votes.retain(|&(term, voter): &(Term, ServerId), candidates: &mut ServerSet| {
        let has_led = || leaders.get(&term).is_some_and(|leaders| leaders.contains(id));
        voter != id || term >= durable || candidates.len() > 1 || has_led()
    });
}
