//! Reachability goals for snapshots.

use super::replication::entries_truncated;
use super::{Step, arrival, step};
use crate::transition::Transition;
use quorate_cluster::{Action, Server};
use quorate_core::{Index, LogPosition, Message, Role};

pub(super) fn snapshot_made(transition: &Transition<'_>) -> bool {
    matches!(transition.action, Action::Compact { .. })
        && step(transition)
            .is_some_and(|step| step.before.log.snapshot() != step.after.log.snapshot())
}

/// Returns a step in which a server replaces its log by a snapshot, and where that ends.
fn installed<'a>(transition: &Transition<'a>) -> Option<(Step<'a>, LogPosition)> {
    let step = step(transition)?;
    let last = step.effects.write.as_ref()?.snapshot.as_ref()?.last;
    Some((step, last))
}

pub(super) fn snapshot_installed(transition: &Transition<'_>) -> bool {
    installed(transition).is_some()
}

pub(super) fn snapshot_replaced_conflict(transition: &Transition<'_>) -> bool {
    installed(transition).is_some() && entries_truncated(transition)
}

pub(super) fn snapshot_replaced_longer_log(transition: &Transition<'_>) -> bool {
    installed(transition).is_some_and(|(step, last)| last.index < step.before.log.last_index())
}

pub(super) fn stale_snapshot_ignored(transition: &Transition<'_>) -> bool {
    arrival(transition).is_some_and(|(step, envelope)| {
        matches!(envelope.message, Message::InstallSnapshot(_))
            && envelope.term == step.after.current_term
            && matches!(step.after.role, Role::Follower(_))
            && installed(transition).is_none()
    })
}

pub(super) fn append_before_snapshot(transition: &Transition<'_>) -> bool {
    arrival(transition).is_some_and(|(step, envelope)| {
        let Message::AppendEntries { previous, .. } = envelope.message else { return false };
        let snapshot = step.before.log.snapshot().last.index;
        previous.index < snapshot && envelope.term == step.after.current_term
    })
}

pub(super) fn machine_restored(transition: &Transition<'_>) -> bool {
    step(transition).is_some_and(|step| step.effects.restore.is_some())
}

/// Returns a server before and after its crash.
fn crash<'a>(transition: &Transition<'a>) -> Option<[&'a Server; 2]> {
    let Action::Crash { server, .. } = transition.action else { return None };
    Some([transition.before.server(*server)?, transition.after.server(*server)?])
}

pub(super) fn crash_lost_snapshot(transition: &Transition<'_>) -> bool {
    crash(transition).is_some_and(|[before, after]| {
        before.state.log.snapshot().last.index > after.state.log.snapshot().last.index
    })
}

pub(super) fn restart_with_snapshot(transition: &Transition<'_>) -> bool {
    crash(transition).is_some_and(|[_, after]| after.state.log.snapshot().last.index > Index::ZERO)
}
