//! Counts the events that the bounds limit, and derives the actions that remain possible.

use crate::model::atomic_step::starts_election;
use crate::{ANY, Bounds};
use quorate_cluster::{ActionKind, Choices};
use quorate_specification::Transition;

/// The use of each budget so far.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct BudgetUse {
    /// The number of elections that servers have started.
    pub elections: u64,
    /// The number of crashes.
    pub crashes: u64,
    /// The number of disks that lost everything.
    pub wipes: u64,
    /// The number of commands.
    pub commands: u64,
    /// The number of reads.
    pub reads: u64,
    /// The number of duplicates.
    pub duplicates: u64,
    /// The number of heartbeats.
    pub heartbeats: u64,
    /// The number of accepted membership changes.
    pub changes: u64,
    /// The number of leadership transfers.
    pub transfers: u64,
}

impl BudgetUse {
    /// Returns the use after a transition. Unlimited budgets are not counted.
    pub(super) fn after(mut self, transition: &Transition<'_>, bounds: &Bounds) -> BudgetUse {
        match transition.action.kind() {
            ActionKind::ElectionTimeout => {
                let started_election = starts_election(transition);
                self.elections += u64::from(started_election && bounds.elections != ANY);
            }
            ActionKind::Crash => self.crashes += u64::from(bounds.crashes != ANY),
            ActionKind::Wipe => self.wipes += 1,
            ActionKind::Propose => self.commands += 1,
            ActionKind::Read => self.reads += 1,
            ActionKind::Duplicate => self.duplicates += 1,
            ActionKind::HeartbeatTimeout => self.heartbeats += u64::from(bounds.heartbeats != ANY),
            // A refused request does not count.
            ActionKind::Change => self.changes += u64::from(changes_a_server(transition)),
            ActionKind::Transfer => self.transfers += u64::from(changes_a_server(transition)),
            ActionKind::Deliver
            | ActionKind::Drop
            | ActionKind::Sync
            | ActionKind::Cut
            | ActionKind::Heal
            | ActionKind::Compact => {}
        }
        self
    }
}

impl Bounds {
    /// Returns the actions that the remaining budgets allow.
    pub(crate) fn choices(&self, budget_use: &BudgetUse) -> Choices {
        let mut choices = Choices::all();
        choices.sync = self.sync;
        choices.snapshots = self.snapshots;
        choices.leader_timeouts = self.leader_timeouts;
        // The models add the requests that other servers do not just refuse.
        choices.ask_anyone = false;
        choices.changes = self.requested_changes;

        choices.offer(ActionKind::Change, budget_use.changes < self.changes);
        choices.offer(ActionKind::Transfer, budget_use.transfers < self.transfers);
        choices.offer(ActionKind::Crash, budget_use.crashes < self.crashes);
        choices.offer(ActionKind::Wipe, budget_use.wipes < self.wipes);
        choices.offer(ActionKind::Propose, budget_use.commands < self.commands);
        choices.offer(ActionKind::Read, budget_use.reads < self.reads);
        choices.offer(ActionKind::Duplicate, budget_use.duplicates < self.duplicates);
        choices.offer(ActionKind::HeartbeatTimeout, budget_use.heartbeats < self.heartbeats);
        choices
    }
}

fn changes_a_server(transition: &Transition<'_>) -> bool {
    transition.before.servers != transition.after.servers
}
