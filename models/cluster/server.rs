//! A server of the cluster, and the result of its steps.

use crate::{Command, Disk, Effects, State};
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
