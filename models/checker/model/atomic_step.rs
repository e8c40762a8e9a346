//! The atomic steps of a model: an action, plus the syncs and snapshots that follow it immediately.
//!
//! Most steps are one action. With immediate syncs, a disk finishes each write before anything else
//! happens, and with immediate snapshots, a server removes applied entries from its log. The
//! clusters in between are not states of the model.
//!
//! An edited core may ignore a compaction, or answer each finished write with another. Such a step
//! would never end, so it fails like an assertion.

use crate::Bounds;
use quorate_cluster::{Action, ActionResult, Cluster, Effects, Envelope, InvalidAction, Server};
use quorate_core::{Message, Parameters};
use quorate_specification::{Transition, guarded};
use std::sync::LazyLock;

/// The greatest number of syncs and snapshots in a row. The unchanged core needs only a few.
const MAX_DUE_ACTIONS: usize = 64;

/// A performed action, with the clusters before and after it.
pub(crate) struct PerformedAction {
    pub(crate) before: Cluster,
    pub(crate) action: Action,
    pub(crate) result: ActionResult,
    pub(crate) after: Cluster,
}

impl PerformedAction {
    pub(crate) const fn transition(&self) -> Transition<'_> {
        let PerformedAction { before, action, result, after } = self;
        Transition { before, action, result, after }
    }
}

/// An atomic step.
pub(crate) struct AtomicStep {
    /// The performed actions, in order.
    pub(crate) performed: Vec<PerformedAction>,
    /// The action in which an assertion of a server failed, or after which the step is
    /// [endless](why_endless), with the cluster before it. It ends the step and is not among the
    /// performed actions.
    pub(crate) failed: Option<(Cluster, Action)>,
}

impl AtomicStep {
    /// Performs an action on a cluster, and then the syncs and snapshots that are due.
    ///
    /// # Errors
    /// The action is invalid in this cluster.
    pub(crate) fn perform(
        cluster: Cluster,
        parameters: &Parameters,
        bounds: &Bounds,
        action: Action,
    ) -> Result<AtomicStep, InvalidAction> {
        AtomicStep::perform_with(cluster, parameters, bounds, action, &mut Cluster::clone)
    }

    /// Does the same, and copies clusters with `copy`.
    pub(crate) fn perform_with(
        cluster: Cluster,
        parameters: &Parameters,
        bounds: &Bounds,
        action: Action,
        copy: &mut dyn FnMut(&Cluster) -> Cluster,
    ) -> Result<AtomicStep, InvalidAction> {
        let mut performed = Vec::with_capacity(1);
        let mut before = cluster;
        let mut action = action;
        loop {
            let mut after = copy(&before);
            let Ok(result) = guarded(|| after.perform(parameters, &action)) else {
                return Ok(AtomicStep { performed, failed: Some((before, action)) });
            };
            let result = result?;

            let due = after.due_action(bounds.sync, bounds.snapshots);
            if why_endless(&action, due.as_ref(), performed.len()).is_some() {
                return Ok(AtomicStep { performed, failed: Some((before, action)) });
            }
            let due = due.map(|due| (copy(&after), due));
            performed.push(PerformedAction { before, action, result, after });
            let Some(due) = due else { return Ok(AtomicStep { performed, failed: None }) };
            (before, action) = due;
        }
    }
}

/// Returns why the syncs and snapshots of a step never end, if that is so. The `action` has followed
/// so many `earlier` ones, and has left another one `due`.
pub fn why_endless(action: &Action, due: Option<&Action>, earlier: usize) -> Option<String> {
    let due = due?;
    match due {
        Action::Compact { server, index } if due == action => {
            Some(format!("{server} ignores the snapshot of its entries up to {index}"))
        }
        _ if earlier >= MAX_DUE_ACTIONS => Some(format!(
            "the step never ends: after {earlier} syncs and snapshots, `{due}` is due"
        )),
        _ => None,
    }
}

/// Returns whether an election timeout counts as an election: the server enters the next term, or
/// asks for pre-votes. A leader does neither.
pub(crate) fn starts_election(transition: &Transition<'_>) -> bool {
    ServerAction::of(transition).is_some_and(|done| done.starts_election())
}

/// A performed action, as far as it concerns its server.
#[derive(Clone, Copy)]
pub(crate) struct ServerAction<'a> {
    pub(crate) before: &'a Server,
    pub(crate) action: &'a Action,
    pub(crate) effects: &'a Effects,
    pub(crate) after: &'a Server,
}

impl<'a> ServerAction<'a> {
    /// Returns that part of a transition, unless it is a fault of the network.
    pub(crate) fn of(transition: &Transition<'a>) -> Option<ServerAction<'a>> {
        static OF_A_RESTART: LazyLock<Effects> = LazyLock::new(Effects::default);

        let Transition { before, action, result, after } = *transition;
        let id = transition.acting()?;
        let effects = result.step.as_ref().map_or_else(|| &*OF_A_RESTART, |step| &step.effects);
        Some(ServerAction { before: before.server(id)?, action, effects, after: after.server(id)? })
    }

    /// Returns whether the server enters a later term, or asks for pre-votes.
    pub(crate) fn starts_election(&self) -> bool {
        let is_pre_vote = |sent: &Envelope| matches!(sent.message, Message::RequestPreVote { .. });
        self.after.state.current_term > self.before.state.current_term
            || self.effects.send.iter().any(is_pre_vote)
    }
}

#[test]
fn a_step_is_endless_if_its_snapshot_stays_due_or_its_syncs_go_on() {
    let action = |text: &str| text.parse::<Action>().expect(text);
    let snapshot = &action("compact n1 1");
    let sync = &action("sync n1 1");

    assert!(why_endless(snapshot, Some(snapshot), 1).is_some_and(|why| why.contains("ignores")));
    assert_eq!(why_endless(snapshot, Some(&action("compact n1 2")), 1), None);
    assert_eq!(why_endless(sync, Some(sync), 1), None, "a finished write may cause another");
    assert!(why_endless(sync, Some(sync), MAX_DUE_ACTIONS).is_some());
    assert_eq!(why_endless(sync, None, MAX_DUE_ACTIONS), None);
}
