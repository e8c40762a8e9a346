//! One server in the replay: its exact state and its disk.
//!
//! Inputs reproduce every step, because the core is a pure function. So each server can be replayed
//! without the others.

use crate::applied::has_entry;
use crate::recording::reader::Beginning;
use crate::recording::record::Reason;
use crate::recording::summary::Summary;
use quorate_cluster::{ActionResult, Disk, Effects, Server, ServerStep, State, step_core};
use quorate_core::{
    Configuration, Follower, Input, Log, LogPosition, Parameters, Role, ServerId, Term,
};
use quorate_specification::{Violation, guarded};
use std::fmt::Debug;

/// The name of the property that a server restarts with every write that was reported durable, and
/// with no part of a write.
///
/// Broken by a disk that loses writes, and by a log that reports a write too early.
pub const DURABLE_WRITES_SURVIVE: &str = "DurableWritesSurvive";

/// The name of the property that the inputs of a server lead to its state.
///
/// Broken by a server with a different core, and by an input that is missing from the recording.
pub const INPUTS_EXPLAIN_STATE: &str = "InputsExplainState";

/// A server, its disk and the limits with which it runs.
#[derive(Clone, Debug)]
pub(crate) struct Replica {
    pub(crate) server: Server,
    pub(crate) parameters: Parameters,
}

impl Replica {
    /// Returns a server that has never run.
    pub(crate) fn new(id: ServerId, founders: Configuration, parameters: Parameters) -> Replica {
        let state = State::new(id, founders);
        Replica { server: Server { state, disk: Disk::default() }, parameters }
    }

    /// Returns whether no step has changed the server.
    pub(crate) fn has_never_run(&self) -> bool {
        let Server { state, disk } = &self.server;
        *disk == Disk::default()
            && state.current_term == Term::ZERO
            && state.role == Role::Follower(Follower::default())
    }

    /// Takes a step. A finished write is durable before the core learns of it.
    ///
    /// # Errors
    /// Returns the message of a failed assertion. The state is invalid afterwards.
    pub(crate) fn step(
        &mut self,
        input: Input<quorate_cluster::Command>,
    ) -> Result<ActionResult, String> {
        step(&mut self.server, &self.parameters, input)
    }

    /// Returns the number of pending writes that a crash has kept, if the server then restarts in a
    /// state. A crash keeps the oldest ones.
    pub(crate) fn kept_by_crash<C>(&self, restarted: &quorate_core::State<C>) -> Option<usize> {
        let mut disk = self.server.disk.clone();
        let recovers = |disk: &Disk| {
            disk.term == restarted.current_term
                && disk.voted_for == restarted.voted_for
                && have_same_terms(&disk.log, &restarted.log)
        };
        (0..=disk.pending_writes.len()).find(|kept| {
            disk.sync(usize::from(*kept > 0));
            recovers(&disk)
        })
    }

    /// Checks that the next file begins with the term, the vote and the entries that are durable.
    ///
    /// This is the part of [`Replica::kept_by_crash`] that a recorded state can decide. Such a state
    /// does not show the entries that its pending writes replace, which a crash brings back.
    ///
    /// # Errors
    /// If one of them is lost.
    pub(crate) fn compare_durable(&self, beginning: &Beginning) -> Result<(), Violation> {
        let restarted = &beginning.state;
        let State { durable, log, .. } = &self.server.state;
        let has_vote = durable.voted_for.is_none() || restarted.voted_for == durable.voted_for;
        let has_term_and_vote = restarted.current_term > durable.term
            || (restarted.current_term == durable.term && has_vote);

        // A snapshot that is being installed hides the term of the last durable entry.
        let index = durable.index;
        let last_entry = log.term_at(index).map(|term| LogPosition { term, index });
        let has_entries = last_entry.is_none_or(|entry| has_entry(&restarted.log, entry));

        // During a gap, a leader may have replaced durable entries that were not committed.
        if has_term_and_vote && (has_entries || self.has_gap_before(beginning)) {
            return Ok(());
        }
        Err(self.impossible_restart(restarted))
    }

    /// Describes a restart in a state that no crash can leave.
    pub(crate) fn impossible_restart<C>(&self, real: &quorate_core::State<C>) -> Violation {
        let disk = &self.server.disk;
        let why = format!(
            "{} has restarted in term {} with the vote {:?} and a log that ends at {}, but its disk \
             has term {}, the vote {:?} and a log that ends at {}, and {} writes were pending",
            real.id,
            real.current_term,
            real.voted_for,
            real.log.last_position(),
            disk.term,
            disk.voted_for,
            disk.log.last_position(),
            disk.pending_writes.len(),
        );
        Violation { property: DURABLE_WRITES_SURVIVE, why }
    }

    /// Compares the summary of the real server with that of this state. `memory` is reused.
    ///
    /// # Errors
    /// Returns both summaries if they differ.
    pub(crate) fn compare_summary(
        &self,
        real: &Summary,
        memory: &mut Vec<u8>,
    ) -> Result<(), Violation> {
        let replayed = Summary::of(&self.server.state, memory);
        if replayed == *real {
            return Ok(());
        }
        let why = format!("{} has {real}; its inputs lead to {replayed}", self.server.state.id);
        Err(Violation { property: INPUTS_EXPLAIN_STATE, why })
    }

    /// Returns whether inputs are missing between this state and the beginning of a file.
    pub(crate) fn has_gap_before(&self, Beginning { reason, state, .. }: &Beginning) -> bool {
        let is_newer = || {
            let disk = self.server.disk.settled();
            let written = (disk.term, disk.voted_for.is_some(), disk.log.last_position());
            (state.current_term, state.voted_for.is_some(), state.log.last_position()) > written
        };
        match reason {
            Reason::Gap => true,
            Reason::Continued => false,
            // A disk can lose writes, but it cannot invent them. So a server with a newer state has
            // run without a recording.
            Reason::Start => self.kept_by_crash(state).is_none() && is_newer(),
        }
    }

    /// Restarts with the oldest `keep` pending writes.
    pub(crate) fn crash(&mut self, keep: usize) -> ActionResult {
        crash(&mut self.server, keep)
    }

    /// Returns the first difference between this state and that of the real server.
    pub(crate) fn difference<C>(&self, real: &quorate_core::State<C>) -> Option<String> {
        let State { current_term, voted_for, log, durable, .. } = &self.server.state;
        let State { pending_writes, disk_lagging, commit_index, last_applied, .. } =
            &self.server.state;
        unequal("configuration", self.server.state.configuration(), real.configuration())
            .or_else(|| unequal("term", current_term, &real.current_term))
            .or_else(|| unequal("vote", voted_for, &real.voted_for))
            .or_else(|| unequal("last entry", &log.last_position(), &real.log.last_position()))
            .or_else(|| unequal("snapshot", log.snapshot(), real.log.snapshot()))
            .or_else(|| unequal("durable state", durable, &real.durable))
            .or_else(|| unequal("pending writes", pending_writes, &real.pending_writes))
            .or_else(|| unequal("slow disk", disk_lagging, &real.disk_lagging))
            .or_else(|| unequal("commit index", commit_index, &real.commit_index))
            .or_else(|| unequal("last applied index", last_applied, &real.last_applied))
            .or_else(|| difference_of_roles(&self.server.state.role, &real.role))
    }
}

/// Performs [`Replica::step`] on a server.
pub(crate) fn step(
    Server { state, disk }: &mut Server,
    parameters: &Parameters,
    input: Input<quorate_cluster::Command>,
) -> Result<ActionResult, String> {
    let synced = match input {
        Input::Persisted(count) => disk.sync(count),
        Input::Compact(index) => {
            disk.log.compact(index);
            Vec::new()
        }
        _ => Vec::new(),
    };
    let mut effects = Effects::default();
    guarded(|| step_core(parameters, state, input, &mut effects))?;
    if let Some(write) = &effects.write {
        disk.issue(write.clone());
    }
    effects.replaced.clear();
    Ok(ActionResult { synced, step: Some(ServerStep { server: state.id, effects }) })
}

/// Performs [`Replica::crash`] on a server.
pub(crate) fn crash(Server { state, disk }: &mut Server, keep: usize) -> ActionResult {
    let synced = disk.crash(keep);
    let (id, founders, log) = (state.id, state.first_configuration, disk.log.clone());
    *state = State::recover(id, founders, disk.term, disk.voted_for, log);
    ActionResult { synced, step: None }
}

/// Returns whether two logs have entries of the same terms. A leader creates one entry for each
/// index, so such logs are equal.
pub(crate) fn have_same_terms<A, B>(one: &Log<A>, other: &Log<B>) -> bool {
    let is_same_snapshot = one.snapshot() == other.snapshot();
    // The ends are more likely to differ, so compare them first.
    is_same_snapshot
        && one.last_index() == other.last_index()
        && last_terms(one).eq(last_terms(other))
}

/// Returns the terms of all entries, the last one first.
fn last_terms<C>(log: &Log<C>) -> impl Iterator<Item = Term> {
    log.indexed_entries().rev().map(|(_, entry)| entry.term)
}

fn difference_of_roles(replayed: &Role, real: &Role) -> Option<String> {
    let (Role::Leader(replayed), Role::Leader(real)) = (replayed, real) else {
        return unequal("role", replayed, real);
    };
    // The audit numbers requests itself.
    unequal("first index", &replayed.first_index, &real.first_index)
        .or_else(|| unequal("reign", &replayed.reign, &real.reign))
        .or_else(|| unequal("successor", &replayed.successor, &real.successor))
        .or_else(|| unequal("progress", &replayed.progress, &real.progress))
        .or_else(|| unequal("servers heard", &replayed.recently_heard, &real.recently_heard))
        .or_else(|| unequal("read round", &replayed.round, &real.round))
        .or_else(|| unequal("waiting writes", &replayed.writes.len(), &real.writes.len()))
        .or_else(|| unequal("waiting reads", &replayed.reads.len(), &real.reads.len()))
}

fn unequal<T: PartialEq + Debug>(name: &str, replayed: &T, real: &T) -> Option<String> {
    (replayed != real)
        .then(|| format!("{name}: {replayed:?} in the replay, {real:?} in the server"))
}
