//! The atomic steps of a model: an action, plus the syncs and snapshots that follow it immediately.
//!
//! Most steps are one action. With immediate syncs, a disk finishes each write before anything else
//! happens, and with immediate snapshots, a server removes applied entries from its log. The
//! clusters in between are not states of the model.

use crate::Bounds;
use quorate_cluster::{Action, ActionResult, Cluster, Envelope, InvalidAction};
use quorate_core::{Message, Parameters};
use quorate_specification::{Transition, guarded};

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
    /// The action in which an assertion of a server failed, with the cluster before it. It ends the
    /// step and is not among the performed actions.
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
            let due = due.map(|due| (copy(&after), due));
            performed.push(PerformedAction { before, action, result, after });
            let Some(due) = due else { return Ok(AtomicStep { performed, failed: None }) };
            (before, action) = due;
        }
    }
}

/// Returns whether an election timeout counts as an election: the server enters the next term, or
/// asks for pre-votes. A leader does neither.
pub(crate) fn starts_election(transition: &Transition<'_>) -> bool {
    let Some(step) = &transition.result.step else { return false };
    let term =
        |cluster: &Cluster| cluster.server(step.server).map(|server| server.state.current_term);
    let is_pre_vote =
        |envelope: &Envelope| matches!(envelope.message, Message::RequestPreVote { .. });
    term(transition.after) > term(transition.before) || step.effects.send.iter().any(is_pre_vote)
}
