//! Runs three servers with the core only, without threads, clock, network and disk.
//!
//! The effects of a step are a write, messages and replies. In this example, writes are durable and
//! messages arrive immediately, so each effect becomes the next input.

use quorate_core::{
    Configuration, Effects, Index, Input, Outcome, Parameters, Payload, Proposal, RequestId,
    ServerId, ServerSet, State, step,
};
use std::collections::VecDeque;

/// Three servers and their waiting inputs.
struct Cluster {
    servers: Vec<State<&'static str>>,
    inputs: VecDeque<(ServerId, Input<&'static str>)>,
    outcomes: Vec<Outcome>,
}

impl Cluster {
    /// Runs an input and all inputs that follow from it.
    fn run(&mut self, server: ServerId, input: Input<&'static str>) {
        self.inputs.push_back((server, input));
        while let Some((server, input)) = self.inputs.pop_front() {
            let index = server.get() as usize - 1;
            let state = self.servers[index].clone();
            let (state, effects) = step(&Parameters::default(), state, input);
            self.servers[index] = state;
            self.perform(server, effects);
        }
    }

    fn perform(&mut self, server: ServerId, effects: Effects<&'static str>) {
        // A runtime writes to its log and syncs before this input.
        let persisted = effects.write.map(|_| (server, Input::Persisted(1)));
        // A real network may lose, duplicate and reorder messages.
        let received = effects.send.into_iter().map(|e| (e.to, Input::Receive(e)));
        self.inputs.extend(persisted.into_iter().chain(received));
        self.outcomes.extend(effects.reply.iter().map(|reply| reply.outcome));
    }

    /// Returns the commands that a server has applied.
    fn applied(&self, index: usize) -> Vec<&'static str> {
        let server = &self.servers[index];
        let entries = (1..=server.last_applied.0).filter_map(|index| server.log.get(Index(index)));
        entries
            .filter_map(|entry| match entry.payload {
                Payload::NoOp | Payload::Membership(_) => None,
                Payload::Command(command) => Some(command),
            })
            .collect()
    }
}

pub(crate) fn main() {
    let ids: Vec<ServerId> = (1..=3).filter_map(ServerId::new).collect();
    let voters: ServerSet = ids.iter().copied().collect();
    let configuration = Configuration::new(voters).expect("three voters");
    let server = |id: &ServerId| State::new(*id, configuration);
    let servers = ids.iter().map(server).collect();
    let mut cluster = Cluster { servers, inputs: VecDeque::new(), outcomes: Vec::new() };

    // The first server wins an election and accepts a command.
    cluster.run(ids[0], Input::ElectionTimeout);
    let proposal = Proposal { request: RequestId(1), command: "x = 1" };
    cluster.run(ids[0], Input::Propose(vec![proposal]));

    // Index 1 contains the no-op of the new term.
    assert_eq!(cluster.outcomes, [Outcome::Written(Index(2))]);
    for (index, id) in ids.iter().enumerate() {
        assert_eq!(cluster.applied(index), ["x = 1"]);
        println!("{id} has applied {:?}", cluster.applied(index));
    }
}
