//! The state of a cluster, and how each action changes it.

use crate::{
    Action, ActionResult, BeforeStep, Clients, Command, Disk, Effects, Envelope, History,
    InvalidAction, Network, Server, ServerStep, Setup, State, WaitingKind,
};
use quorate_core::{Index, Input, Parameters, Proposal, RequestId, ServerId, step_into};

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
        match action {
            Action::ElectionTimeout(id) => self.step(parameters, *id, Input::ElectionTimeout),
            Action::HeartbeatTimeout(id) => self.step(parameters, *id, Input::HeartbeatTimeout),
            Action::Deliver(envelope) => {
                self.can_arrive(envelope)?;
                self.take(envelope)?;
                self.step(parameters, envelope.to, Input::Receive(envelope.clone()))
            }
            Action::Duplicate(envelope) => {
                self.can_arrive(envelope)?;
                if !self.network.carries(envelope) {
                    return Err(InvalidAction::NotInFlight(envelope.clone()));
                }
                self.step(parameters, envelope.to, Input::Receive(envelope.clone()))
            }
            Action::Drop(envelope) => self.lose(envelope),
            Action::Sync { server, count } => self.sync(parameters, *server, *count),
            Action::Crash { server, keep } => self.crash(*server, *keep),
            Action::Propose { server, requests } => self.propose(parameters, *server, requests),
            Action::Read { server, request } => self.read(parameters, *server, *request),
            Action::Change { server, next } => {
                self.step(parameters, *server, Input::Change((*next).into()))
            }
            Action::Transfer { server, successor } => {
                self.step(parameters, *server, Input::Transfer(*successor))
            }
            Action::Cut { from, to } => self.cut(*from, *to),
            Action::Heal => self.heal(),
            Action::Compact { server, index } => self.compact(parameters, *server, *index),
            Action::Wipe(id) => self.wipe(*id),
        }
    }

    /// Returns the offset of a server in the vector.
    fn place(&self, id: ServerId) -> Result<usize, InvalidAction> {
        let place = (id.get() as usize).saturating_sub(1);
        if place < self.servers.len() { Ok(place) } else { Err(InvalidAction::NoSuchServer(id)) }
    }

    /// Takes a step of one server and performs its effects.
    fn step(
        &mut self,
        parameters: &Parameters,
        id: ServerId,
        input: Input<Command>,
    ) -> Result<ActionResult, InvalidAction> {
        let place = self.place(id)?;
        let server = &mut self.servers[place];
        let before = BeforeStep::of(&server.state);
        let mut effects = Effects::default();
        step_into(parameters, &mut server.state, input, &mut effects);

        // Each write and message waits for an action of its own.
        if let Some(write) = &effects.write {
            server.disk.issue(write.clone());
        }
        for envelope in &effects.send {
            self.network.send(envelope.clone());
        }
        for reply in &effects.reply {
            self.clients.receive(reply);
        }

        effects.replaced.clear();
        let step = ServerStep { server: id, effects };
        self.history.note_step(before, &server.state, &step);
        Ok(ActionResult { synced: Vec::new(), step: Some(step) })
    }

    /// Checks that the receiver exists and that the connection is not cut.
    fn can_arrive(&self, envelope: &Envelope) -> Result<(), InvalidAction> {
        self.place(envelope.to)?;
        match self.network.is_cut(envelope) {
            true => Err(InvalidAction::IsCut(envelope.from, envelope.to)),
            false => Ok(()),
        }
    }

    fn lose(&mut self, envelope: &Envelope) -> Result<ActionResult, InvalidAction> {
        self.must_be_faulty()?;
        self.take(envelope)?;
        Ok(ActionResult::default())
    }

    /// Removes a message from the network.
    fn take(&mut self, envelope: &Envelope) -> Result<(), InvalidAction> {
        match self.network.take(envelope) {
            true => Ok(()),
            false => Err(InvalidAction::NotInFlight(envelope.clone())),
        }
    }

    fn sync(
        &mut self,
        parameters: &Parameters,
        id: ServerId,
        count: usize,
    ) -> Result<ActionResult, InvalidAction> {
        let place = self.place(id)?;
        let disk = &mut self.servers[place].disk;
        let pending_writes = disk.pending_writes.len();
        if count == 0 || count > pending_writes {
            return Err(InvalidAction::Writes { named: count, pending_writes });
        }

        let synced = disk.sync(count);
        let result = self.step(parameters, id, Input::Persisted(count))?;
        Ok(ActionResult { synced, ..result })
    }

    fn crash(&mut self, id: ServerId, keep: usize) -> Result<ActionResult, InvalidAction> {
        let place = self.place(id)?;
        let disk = &mut self.servers[place].disk;
        let pending_writes = disk.pending_writes.len();
        if keep > pending_writes {
            return Err(InvalidAction::Writes { named: keep, pending_writes });
        }
        let synced = disk.crash(keep);
        self.restart(place);
        Ok(ActionResult { synced, step: None })
    }

    /// Restarts a server with the content of its disk.
    fn restart(&mut self, place: usize) {
        let server = &mut self.servers[place];
        server.restart();
        self.clients.forget_server(server.state.id);
    }

    fn propose(
        &mut self,
        parameters: &Parameters,
        id: ServerId,
        requests: &[RequestId],
    ) -> Result<ActionResult, InvalidAction> {
        self.place(id)?;
        if requests.is_empty() {
            return Err(InvalidAction::NoRequest);
        }
        let first = self.next_request().0;
        for (named, next) in requests.iter().zip(first..) {
            self.must_be_next(*named, RequestId(next))?;
        }

        // All ids are checked first, because an invalid action must leave the cluster unchanged.
        let mut proposals = Vec::with_capacity(requests.len());
        for request in requests {
            self.clients.issue(*request, id, WaitingKind::Write);
            proposals.push(Proposal { request: *request, command: Command(request.0) });
        }
        self.step(parameters, id, Input::Propose(proposals))
    }

    fn read(
        &mut self,
        parameters: &Parameters,
        id: ServerId,
        request: RequestId,
    ) -> Result<ActionResult, InvalidAction> {
        self.place(id)?;
        self.must_be_next(request, self.next_request())?;

        let must_see = self.history.published_index();
        self.clients.issue(request, id, WaitingKind::Read { must_see });
        self.step(parameters, id, Input::Read(request))
    }

    fn must_be_next(&self, named: RequestId, next: RequestId) -> Result<(), InvalidAction> {
        if named == next { Ok(()) } else { Err(InvalidAction::Request { named, next }) }
    }

    fn must_be_faulty(&self) -> Result<(), InvalidAction> {
        match self.network.kind {
            crate::NetworkKind::Faulty => Ok(()),
            kind => Err(InvalidAction::WrongNetwork(kind.name())),
        }
    }

    fn cut(&mut self, from: ServerId, to: ServerId) -> Result<ActionResult, InvalidAction> {
        self.must_be_faulty()?;
        self.place(from)?;
        self.place(to)?;
        self.network.cuts.insert((from, to));
        Ok(ActionResult::default())
    }

    fn heal(&mut self) -> Result<ActionResult, InvalidAction> {
        self.must_be_faulty()?;
        self.network.cuts.clear();
        Ok(ActionResult::default())
    }

    fn compact(
        &mut self,
        parameters: &Parameters,
        id: ServerId,
        index: Index,
    ) -> Result<ActionResult, InvalidAction> {
        let place = self.place(id)?;
        let Server { state, disk } = &mut self.servers[place];
        let snapshot = state.log.snapshot().last.index;
        let last_applied = state.last_applied;
        // As in the core, the index may lie inside a snapshot that has overtaken this one.
        if index > last_applied {
            return Err(InvalidAction::Compaction { named: index, snapshot, last_applied });
        }

        // The snapshot is durable before the core learns of it.
        disk.log.compact(index);
        self.step(parameters, id, Input::Compact(index))
    }

    fn wipe(&mut self, id: ServerId) -> Result<ActionResult, InvalidAction> {
        let place = self.place(id)?;
        self.servers[place].disk = Disk::default();
        self.restart(place);
        Ok(ActionResult::default())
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
