//! The steps of a schedule. Each gives one server an input, and lets its disk finish at once.

use super::status::{Places, Status, place_of};
use crate::assumptions::SymmetryTest;
use quorate_cluster::{Command, Effects, Envelope, State, step_core};
use quorate_core::{Index, Input, Outcome, Parameters, Proposal, RequestId, ServerId, Successor};
use std::collections::VecDeque;
use std::sync::Arc;

/// The request for the command that a schedule proposes. No client uses this number.
pub(super) const REQUEST: RequestId = RequestId(u64::MAX);

/// The greatest number of syncs in a step. A finished write can lead to another one: a vote to a
/// no-op, and a joint configuration to the next. Only a broken core continues forever.
const MAX_SYNCS: usize = 16;

/// An input of a server. `M` stands for a message.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum Stimulus<M> {
    /// The schedule begins, and the disk finishes its writes.
    Begin,
    ElectionTimeout,
    HeartbeatTimeout,
    /// A client sends [`REQUEST`].
    Propose,
    /// An operator requests a transfer to this server.
    Transfer(ServerId),
    Receive(M),
}

impl<M> Stimulus<M> {
    /// Returns this input with another form of its message.
    pub(super) fn map<N>(self, convert: impl FnOnce(M) -> N) -> Stimulus<N> {
        match self {
            Stimulus::Begin => Stimulus::Begin,
            Stimulus::ElectionTimeout => Stimulus::ElectionTimeout,
            Stimulus::HeartbeatTimeout => Stimulus::HeartbeatTimeout,
            Stimulus::Propose => Stimulus::Propose,
            Stimulus::Transfer(successor) => Stimulus::Transfer(successor),
            Stimulus::Receive(message) => Stimulus::Receive(convert(message)),
        }
    }
}

/// A way to store servers and messages, and to take steps.
pub(super) trait Steps {
    type Server: Clone;
    type Message;

    fn parameters(&self) -> &Parameters;

    /// Returns the server with this state.
    fn server(&mut self, state: &State) -> Self::Server;

    fn state<'a>(&'a self, server: &'a Self::Server) -> &'a State;

    fn status(&self, server: &Self::Server) -> Status;

    /// Takes a step, and appends its messages to `sent`, each with the place of its receiver.
    /// Returns the index of the command, if the step reports that [`REQUEST`] is written.
    fn step(
        &mut self,
        server: &mut Self::Server,
        stimulus: Stimulus<Self::Message>,
        sent: &mut VecDeque<(usize, Self::Message)>,
    ) -> Option<Index>;

    /// Returns whether the servers that are up are known to recover without the others.
    fn have_recovered(&self, _servers: &[Self::Server], _up: Places) -> bool {
        false
    }

    /// Notes that they do.
    fn note_recovery(&mut self, _servers: &[Self::Server], _up: Places) {}
}

/// Runs the core for each step.
#[derive(Debug)]
pub(super) struct CoreSteps {
    parameters: Parameters,
    /// The effects of the last input. All steps reuse their memory.
    effects: Effects,
    /// Sees each step, if one naming of the servers stands for all.
    pub(super) symmetry: Option<Arc<SymmetryTest>>,
}

impl CoreSteps {
    pub(super) fn new(parameters: Parameters) -> CoreSteps {
        CoreSteps { parameters, effects: Effects::default(), symmetry: None }
    }
}

impl Steps for CoreSteps {
    type Server = State;
    type Message = Envelope;

    fn parameters(&self) -> &Parameters {
        &self.parameters
    }

    fn server(&mut self, state: &State) -> State {
        state.clone()
    }

    fn state<'a>(&'a self, server: &'a State) -> &'a State {
        server
    }

    fn status(&self, server: &State) -> Status {
        Status::of(server)
    }

    fn step(
        &mut self,
        state: &mut State,
        stimulus: Stimulus<Envelope>,
        sent: &mut VecDeque<(usize, Envelope)>,
    ) -> Option<Index> {
        let mut first = match stimulus {
            Stimulus::Begin => None,
            Stimulus::ElectionTimeout => Some(Input::ElectionTimeout),
            Stimulus::HeartbeatTimeout => Some(Input::HeartbeatTimeout),
            Stimulus::Propose => {
                let proposal = Proposal { request: REQUEST, command: Command(REQUEST.0) };
                Some(Input::Propose(vec![proposal]))
            }
            Stimulus::Transfer(successor) => Some(Input::Transfer(Successor::Server(successor))),
            Stimulus::Receive(envelope) => Some(Input::Receive(envelope)),
        };
        let mut written = None;
        for _ in 0..=MAX_SYNCS {
            let pending = state.pending_writes.len();
            let sync = || (pending > 0).then_some(Input::Persisted(pending));
            let Some(input) = first.take().or_else(sync) else { break };
            if let Some(test) = &self.symmetry {
                test.step(&self.parameters, &(state.clone(), input.clone()));
            }
            self.effects.clear();
            step_core(&self.parameters, state, input, &mut self.effects);
            sent.extend(self.effects.send.drain(..).map(|sent| (place_of(sent.to), sent)));
            for reply in self.effects.reply.iter().filter(|reply| reply.request == REQUEST) {
                if let Outcome::Written(index) = reply.outcome {
                    written = Some(index);
                }
            }
        }
        written
    }
}
