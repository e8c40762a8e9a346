//! The state of a cluster, and how each action changes it.

use crate::{
    Action, ActionResult, BeforeStep, Clients, Disk, Effects, Envelope, History, InvalidAction,
    Network, Observation, Server, ServerStep, Setup, State, observe,
};
use quorate_core::{Index, Parameters, RequestId, ServerId};

/// Servers, network, clients and history. Two clusters that differ in any of them are different
/// states of the exhaustive check.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Cluster {
    /// The servers n1, n2, ..., in this order.
    pub servers: Vec<Server>,
    /// The messages in flight.
    pub network: Network,
    /// The requests without a reply.
    pub clients: Clients,
    /// The past events that the properties need.
    pub history: History,
}

impl Cluster {
    /// Returns a cluster that has never run.
    ///
    /// # Panics
    /// If `setup` does not have 1 to 7 voters.
    pub fn new(setup: &Setup) -> Cluster {
        let configuration = setup.configuration();
        let server = |id| Server { state: State::new(id, configuration), disk: Disk::default() };
        Cluster {
            servers: setup.ids().map(server).collect(),
            network: Network::new(setup.network),
            clients: Clients::default(),
            history: History::default(),
        }
    }

    /// Returns the server with this id.
    pub fn server(&self, id: ServerId) -> Option<&Server> {
        self.servers.get((id.get() as usize).checked_sub(1)?)
    }

    /// Returns the id that the next request must have.
    pub const fn next_request(&self) -> RequestId {
        RequestId(self.clients.issued + 1)
    }

    /// Performs an action.
    ///
    /// # Errors
    /// If the action is not possible in this state. The cluster is then unchanged.
    pub fn perform(
        &mut self,
        parameters: &Parameters,
        action: &Action,
    ) -> Result<ActionResult, InvalidAction> {
        self.must_be_possible(action)?;
        self.change_network(action);
        let Some(id) = action.server() else { return Ok(ActionResult::default()) };

        let place = self.place(id)?;
        let Cluster { servers, network, clients, history } = self;
        let server = &mut servers[place];
        let before = BeforeStep::of(&server.state);
        let mut effects = Effects::default();
        let synced = server.perform(parameters, action, &mut effects);

        // Each message waits for an action of its own.
        for envelope in &effects.send {
            network.send(envelope.clone());
        }
        let record = &mut |seen: Observation<_>| seen.record(history, clients);
        observe(action, before, &server.state, &effects, |log| log, record);

        let step = (!action.kind().restarts()).then_some(ServerStep { server: id, effects });
        Ok(ActionResult { synced, step })
    }

    /// Fails unless an action is possible in this state.
    fn must_be_possible(&self, action: &Action) -> Result<(), InvalidAction> {
        match action {
            Action::ElectionTimeout(server)
            | Action::HeartbeatTimeout(server)
            | Action::Change { server, .. }
            | Action::Transfer { server, .. }
            | Action::Wipe(server) => self.place(*server).map(drop),
            Action::Deliver(envelope) | Action::Duplicate(envelope) => {
                self.place(envelope.to)?;
                if self.network.is_cut(envelope) {
                    return Err(InvalidAction::IsCut(envelope.from, envelope.to));
                }
                self.must_carry(envelope)
            }
            Action::Drop(envelope) => {
                self.must_be_faulty()?;
                self.must_carry(envelope)
            }
            Action::Sync { server, count } => self.must_have_writes(*server, *count, 1),
            Action::Crash { server, keep } => self.must_have_writes(*server, *keep, 0),
            Action::Propose { server, requests } => self.must_be_next(*server, requests),
            Action::Read { server, request } => self.must_be_next(*server, &[*request]),
            Action::Cut { from, to } => {
                self.must_be_faulty()?;
                self.place(*from)?;
                self.place(*to).map(drop)
            }
            Action::Heal => self.must_be_faulty(),
            Action::Compact { server, index } => self.must_have_applied(*server, *index),
        }
    }

    /// Does to the network what an action does before any server takes a step.
    fn change_network(&mut self, action: &Action) {
        match action {
            Action::Deliver(envelope) | Action::Drop(envelope) => drop(self.network.take(envelope)),
            Action::Cut { from, to } => drop(self.network.cuts.insert((*from, *to))),
            Action::Heal => self.network.cuts.clear(),
            Action::ElectionTimeout(_)
            | Action::HeartbeatTimeout(_)
            | Action::Duplicate(_)
            | Action::Sync { .. }
            | Action::Crash { .. }
            | Action::Propose { .. }
            | Action::Read { .. }
            | Action::Change { .. }
            | Action::Transfer { .. }
            | Action::Compact { .. }
            | Action::Wipe(_) => {}
        }
    }

    /// Returns the offset of a server in the vector.
    fn place(&self, id: ServerId) -> Result<usize, InvalidAction> {
        let place = (id.get() as usize).saturating_sub(1);
        if place < self.servers.len() { Ok(place) } else { Err(InvalidAction::NoSuchServer(id)) }
    }

    fn must_carry(&self, envelope: &Envelope) -> Result<(), InvalidAction> {
        match self.network.carries(envelope) {
            true => Ok(()),
            false => Err(InvalidAction::NotInFlight(envelope.clone())),
        }
    }

    /// Fails unless an action names at least `least` writes, and no more than are pending.
    fn must_have_writes(
        &self,
        id: ServerId,
        named: usize,
        least: usize,
    ) -> Result<(), InvalidAction> {
        let pending_writes = self.servers[self.place(id)?].disk.pending_writes.len();
        if named < least || named > pending_writes {
            return Err(InvalidAction::Writes { named, pending_writes });
        }
        Ok(())
    }

    /// Fails unless there are requests for a server, and their ids follow the last one.
    fn must_be_next(&self, id: ServerId, requests: &[RequestId]) -> Result<(), InvalidAction> {
        self.place(id)?;
        if requests.is_empty() {
            return Err(InvalidAction::NoRequest);
        }
        for (&named, next) in requests.iter().zip((self.next_request().0..).map(RequestId)) {
            if named != next {
                return Err(InvalidAction::Request { named, next });
            }
        }
        Ok(())
    }

    fn must_be_faulty(&self) -> Result<(), InvalidAction> {
        match self.network.kind {
            crate::NetworkKind::Faulty => Ok(()),
            kind => Err(InvalidAction::WrongNetwork(kind.name())),
        }
    }

    fn must_have_applied(&self, id: ServerId, named: Index) -> Result<(), InvalidAction> {
        let state = &self.servers[self.place(id)?].state;
        let snapshot = state.log.snapshot().last.index;
        let last_applied = state.last_applied;
        // As in the core, the index may lie inside a snapshot that has overtaken this one.
        if named > last_applied {
            return Err(InvalidAction::Compaction { named, snapshot, last_applied });
        }
        Ok(())
    }
}

#[test]
fn a_leader_is_recorded_even_if_no_event_reports_it() {
    let setup = Setup::new(1, crate::NetworkKind::InFlight, Parameters::default());
    let mut cluster = Cluster::new(&setup);
    let server = ServerId::new(1).expect("a server");
    for action in [Action::ElectionTimeout(server), Action::Sync { server, count: 1 }] {
        cluster.perform(&setup.parameters, &action).expect("a possible action");
    }
    let mut history = History::default();
    history.note_elections(
        &cluster.servers[0].state,
        &ServerStep { server, effects: Effects::default() },
    );
    assert!(history.leaders[&quorate_core::Term(1)].contains(server));
}
