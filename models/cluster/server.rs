//! A server of the cluster, and the result of its steps.

use crate::{Action, Command, Disk, Effects, State};
use quorate_core::{AbstractAction, Input, Parameters, ServerId};

/// A server and its disk.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Server {
    /// The state of its protocol.
    pub state: State,
    /// Its disk.
    pub disk: Disk,
}

impl Server {
    /// Performs this server's part of a possible action: the change of its disk, and then a step or a
    /// restart. Fills the empty `effects`, and returns the abstract actions of the writes that have
    /// become durable.
    #[doc(hidden)]
    pub fn perform(
        &mut self,
        parameters: &Parameters,
        action: &Action,
        effects: &mut Effects,
    ) -> Vec<AbstractAction> {
        let synced = self.change_disk(action);
        match action.input() {
            Some(input) => step_core(parameters, &mut self.state, input, effects),
            None => self.restart(),
        }

        // Each write waits for an action of its own.
        if let Some(write) = &effects.write {
            self.disk.issue(write.clone());
        }
        effects.replaced.clear();
        synced
    }

    /// Does to the disk what happens before the core learns of an action.
    fn change_disk(&mut self, action: &Action) -> Vec<AbstractAction> {
        match *action {
            Action::Sync { count, .. } => return self.disk.sync(count),
            Action::Crash { keep, .. } => return self.disk.crash(keep),
            Action::Compact { index, .. } => drop(self.disk.log.compact(index)),
            Action::Wipe(_) => self.disk = Disk::default(),
            Action::ElectionTimeout(_)
            | Action::HeartbeatTimeout(_)
            | Action::Deliver(_)
            | Action::Duplicate(_)
            | Action::Drop(_)
            | Action::Propose { .. }
            | Action::Read { .. }
            | Action::Cut { .. }
            | Action::Heal
            | Action::Change { .. }
            | Action::Transfer { .. } => {}
        }
        Vec::new()
    }

    /// Replaces the state by the one that the server recovers from its disk.
    #[doc(hidden)]
    pub fn restart(&mut self) {
        let Server { state, disk } = self;
        let id = state.id;
        let first = state.first_configuration;
        *state = State::recover(id, first, disk.term, disk.voted_for, disk.log.clone());
    }
}

/// Calls [`quorate_core::step_into`]. It is not generic, so that the models compile the core once.
#[doc(hidden)]
pub fn step_core(
    parameters: &Parameters,
    state: &mut State,
    input: Input<Command>,
    effects: &mut Effects,
) {
    quorate_core::step_into(parameters, state, input, effects);
}

/// The result of one action.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ActionResult {
    /// The abstract actions of the writes that became durable, in order. They precede the step.
    pub synced: Vec<AbstractAction>,
    /// The step that a server took, if any.
    pub step: Option<ServerStep>,
}

/// A step of one server.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ServerStep {
    /// The server.
    pub server: ServerId,
    /// The effects of the step.
    pub effects: Effects,
}
