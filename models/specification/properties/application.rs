//! Properties of applied entries.

use super::text::{committed_entry, committed_prefix, common_prefix, entry, entry_at, equal_up_to};
use super::{Check, Clause, Facts, Past, Property, ServerChange, Verdict};
use crate::subject::Subject;
use quorate_cluster::{BeforeStep, Committed, Server, State};
use quorate_core::{Applied, Index};

const FILE: &str = "models/specification/properties/application.rs";

/// All servers commit and apply the same entry at an index.
///
/// This is the purpose of the protocol. The first server that applies an index, or commits it as a
/// leader, fixes its entry. [`CommitKnown`](super::CommitKnown) has Raft's stricter rule, that a
/// leader is always first.
#[derive(Clone, Copy, Debug)]
pub struct StateMachineSafety;

impl Property for StateMachineSafety {
    const NAME: &'static str = "StateMachineSafety";
    const CITATION: &'static str = "[Ongaro14 §3.6.3]";
    const READING: &'static str = "All servers commit and apply the same entry at an index.";
    const BROKEN_BY: &'static str = "\
        nearly every bug that breaks another property, and by applying entries that are not \
        committed";
    const FILE: &'static str = FILE;
    const SUBJECT: Option<Subject> = Some(Subject::COMMIT);
    const END_TO_END: bool = true;
    const CLAUSE: Option<Clause> = Some(Clause::Server(applied_is_committed));
    const CHECKS: &'static [Check] = &[
        Check::clause::<Self>(),
        Check::ServerAndFacts { of: commits_or_applies, holds: commits_and_applies_the_same },
    ];
}

fn applied_is_committed(Server { state, .. }: &Server, committed: &[Committed]) -> Verdict {
    applies_committed(committed, state, state.last_applied)
}

/// Returns whether an action can add committed entries to the history.
pub(super) fn commits_or_applies(change: &ServerChange<'_>) -> bool {
    change.applied.is_some() || leader_commit(change).is_some()
}

fn commits_and_applies_the_same(
    change: &ServerChange<'_>,
    before: &Facts<'_>,
    after: &Facts<'_>,
) -> Verdict {
    let state = &change.after.state;
    if let Some(index) = leader_commit(change) {
        commits_the_same(before.history, state, index)?;
    }

    // The step may apply what it has just committed, so this needs the history after it.
    let applied = change.applied;
    applied
        .map_or(Ok(()), |applied| applies_committed(after.history.committed(), state, applied.last))
}

/// Returns the index up to which a leader has committed in an action.
fn leader_commit(change: &ServerChange<'_>) -> Option<Index> {
    BeforeStep::of(&change.before.state).leader_commit(&change.after.state)
}

/// Checks that all entries up to an applied index are committed.
fn applies_committed(committed: &[Committed], state: &State, applied: Index) -> Verdict {
    let agreed_up_to = committed_prefix(&state.log, committed);
    if agreed_up_to >= applied {
        return Ok(());
    }

    let index = agreed_up_to.next();
    Err(format!(
        "{} applied {} at index {index}, where {} is committed",
        state.id,
        entry_at(&state.log, index),
        entry(committed_entry(committed, index)),
    ))
}

/// Checks that a new commit agrees with the earlier ones.
fn commits_the_same(before: Past<'_>, leader: &State, index: Index) -> Verdict {
    let known = before.commit_index().min(index);
    let agreed_up_to = committed_prefix(&leader.log, before.committed());
    let at = if agreed_up_to < known { agreed_up_to.next() } else { index };
    if agreed_up_to >= known && leader.log.get(index).is_some() {
        return Ok(());
    }

    Err(format!(
        "{}, leader of term {}, committed {} at index {at}, where {} was committed before",
        leader.id,
        leader.current_term,
        entry_at(&leader.log, at),
        entry(before.committed_at(at).map(|known| &known.entry)),
    ))
}

/// A server applies each entry once and in the order of the log, until it restarts.
///
/// Deterministic state machines are equal only if no command is missing, repeated or swapped.
#[derive(Clone, Copy, Debug)]
pub struct ApplyInOrder;

impl Property for ApplyInOrder {
    const NAME: &'static str = "ApplyInOrder";
    const CITATION: &'static str = "[Ongaro14 §3.5]";
    const READING: &'static str = "A server applies each entry once, in the order of the log.";
    const BROKEN_BY: &'static str =
        "a last applied index that changes without the state machine, and the reverse";
    const FILE: &'static str = FILE;
    const SUBJECT: Option<Subject> = Some(Subject::COMMIT);
    const END_TO_END: bool = true;
    const CHECKS: &'static [Check] = &[Check::Server(applies_in_order)];
}

fn applies_in_order(change: &ServerChange<'_>) -> Verdict {
    let before = &change.before.state;
    let after = &change.after.state;
    let is = after.last_applied;

    // A snapshot brings the effects of all entries up to its end.
    let was = change.restored.unwrap_or(before.last_applied);
    if was < before.last_applied {
        return Err(format!(
            "{} had applied {}, and then restored a snapshot that ends at index {was}",
            before.id, before.last_applied
        ));
    }

    match change.applied {
        _ if change.restarted => Ok(()),
        None if was == is => Ok(()),
        None => Err(format!(
            "the last applied index of {} went from {was} to {is}, but it applied no entry",
            before.id
        )),
        Some(Applied { first, last }) if first == was.next() && last == is && was < is => Ok(()),
        Some(Applied { first, last }) => Err(format!(
            "the last applied index of {} went from {was} to {is}, but it applied {first} to {last}",
            before.id
        )),
    }
}

/// Applied entries are in the server's durable log and stay there.
///
/// So a restarted server applies the same entries again, and an answer to a client stays true.
#[derive(Clone, Copy, Debug)]
pub struct AppliedKept;

impl Property for AppliedKept {
    const NAME: &'static str = "AppliedKept";
    const CITATION: &'static str = "[Ongaro14 §3.8]";
    const READING: &'static str = "Applied entries stay in the server's durable log.";
    const BROKEN_BY: &'static str =
        "applying an entry before it is durable, and by removing entries without a conflict";
    const FILE: &'static str = FILE;
    const SUBJECT: Option<Subject> = Some(Subject::COMMIT);
    const CLAUSE: Option<Clause> = Some(Clause::Server(applied_is_durable));
    const CHECKS: &'static [Check] =
        &[Check::clause::<Self>(), Check::Server(applied_stays_durable)];
}

fn applied_is_durable(server: &Server, _: &[Committed]) -> Verdict {
    keeps_applied(server, server)
}

fn applied_stays_durable(change: &ServerChange<'_>) -> Verdict {
    keeps_applied(change.before, change.after)?;
    keeps_applied(change.after, change.after)
}

/// Checks that the disk of `now` has all entries that `applied` has applied.
fn keeps_applied(applied: &Server, now: &Server) -> Verdict {
    let state = &applied.state;
    let disk = &now.disk;
    if equal_up_to(&state.log, &disk.log, state.last_applied) {
        return Ok(());
    }

    let index = common_prefix(&state.log, &disk.log).next();
    Err(format!(
        "{} applied {} at index {index}, where its disk has {}",
        state.id,
        entry_at(&state.log, index),
        entry_at(&disk.log, index),
    ))
}
