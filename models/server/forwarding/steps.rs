//! Turns the state of a server into a value.
//!
//! The real code shares locks and closures, so it cannot be cloned. But it is deterministic, and
//! takes the time as an argument. So a state is a number, which stands for the inputs that first led
//! to its fingerprint. A new step replays them on a new server, and its result is cached.

#![allow(clippy::disallowed_types, reason = "no map is iterated")]

use crate::server::{Boot, Input, Output, Server, View};
use std::collections::HashMap;
use std::sync::Arc;

/// The number of a server's state.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct ServerState(u32);

/// The result of an input.
pub(crate) struct Step {
    pub(crate) state: ServerState,
    pub(crate) output: Output,
}

/// A way to reach a state.
#[derive(Clone, PartialEq, Eq, Hash)]
enum Cause {
    Boot(Boot),
    Input(ServerState, Input),
}

/// The known states and steps of all servers.
#[derive(Default)]
pub(crate) struct Steps {
    /// The first cause of each state, and its view.
    states: Vec<(Cause, View)>,
    by_fingerprint: HashMap<u64, ServerState>,
    cache: HashMap<Cause, Arc<Step>>,
}

impl Steps {
    /// Returns the state of a server that has just started.
    pub(crate) fn boot(&mut self, boot: Boot) -> ServerState {
        self.result_of(Cause::Boot(boot)).state
    }

    /// Gives an input to the real code in a state.
    pub(crate) fn step(&mut self, state: ServerState, input: Input) -> Arc<Step> {
        self.result_of(Cause::Input(state, input))
    }

    pub(crate) fn view(&self, state: ServerState) -> View {
        self.states[state.0 as usize].1
    }

    fn result_of(&mut self, cause: Cause) -> Arc<Step> {
        if let Some(step) = self.cache.get(&cause) {
            return Arc::clone(step);
        }
        let (server, output) = self.replay(&cause);
        let state = *self.by_fingerprint.entry(server.fingerprint()).or_insert_with(|| {
            self.states.push((cause.clone(), server.view()));
            ServerState(self.states.len() as u32 - 1)
        });

        let step = Arc::new(Step { state, output });
        self.cache.insert(cause, Arc::clone(&step));
        step
    }

    /// Returns a new server after a cause and all that came before it, and the last output.
    fn replay(&self, cause: &Cause) -> (Box<Server>, Output) {
        match cause {
            Cause::Boot(boot) => (Box::new(Server::new(*boot)), Output::default()),
            Cause::Input(before, input) => {
                let (mut server, _) = self.replay(&self.states[before.0 as usize].0);
                let output = server.step(input);
                (server, output)
            }
        }
    }
}
