//! The survivors of a leader, and the messages between them.

use quorate_core::{
    Configuration, Effects, Entry, Envelope, Index, Input, Log, LogPosition, Message, Parameters,
    Payload, Round, ServerId, ServerSet, State, Term, step_into,
};
use quorate_runtime::early_election::EarlyElection;
use quorate_runtime::{Timing, waits_for_disk};
use std::time::Duration;

/// What a survivor has of the old leader's last entry.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum LastEntry {
    /// It has not arrived.
    Missing,
    /// Its write has not finished.
    Pending,
    /// It is on the disk.
    Durable,
}

impl LastEntry {
    pub(crate) const ALL: [LastEntry; 3] =
        [LastEntry::Missing, LastEntry::Pending, LastEntry::Durable];
}

/// An event at one server.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Action {
    /// The server learns of the exit.
    Report(ServerId),
    /// Its oldest pending write becomes durable.
    Sync(ServerId),
    /// The oldest message of a link arrives.
    Deliver {
        /// The sender.
        from: ServerId,
        /// The receiver.
        to: ServerId,
    },
}

/// A state of the model.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct World {
    old_leader: ServerId,
    survivors: Vec<Survivor>,
    reported: ServerSet,
    /// Sorted by link, and within a link by age.
    messages: Vec<Envelope<u8>>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Survivor {
    state: State<u8>,
    election: EarlyElection<u8>,
}

impl World {
    /// Returns the cluster at the exit of its leader, given the log of each other voter.
    ///
    /// # Panics
    /// If there is no voter besides those with a log.
    pub fn new(configuration: Configuration, logs: &[LastEntry]) -> World {
        let voters = configuration.all_voters();
        let old_leader = voters.iter().nth(logs.len()).expect("a voter has led");
        let mut world = World {
            old_leader,
            survivors: Vec::new(),
            reported: ServerSet::EMPTY,
            messages: Vec::new(),
        };

        let term = Term(1);
        for (id, last) in voters.iter().zip(logs) {
            let state = State::recover(id, configuration, term, Some(old_leader), Log::default());
            let election = EarlyElection::new(Timing::default(), true);
            world.survivors.push(Survivor { state, election });

            let entry = Entry { term, payload: Payload::NoOp };
            let message = Message::AppendEntries {
                previous: LogPosition::default(),
                entries: if *last == LastEntry::Missing { Vec::new() } else { vec![entry] },
                commit_index: Index::ZERO,
                round: Round::ZERO,
            };
            world.step(id, Input::Receive(Envelope { from: old_leader, to: id, term, message }));
            if *last == LastEntry::Durable {
                world.step(id, Input::Persisted(1));
            }
        }
        world
    }

    /// Returns the possible actions, if this many survivors get a report in all.
    pub fn actions(&self, reports: usize) -> Vec<Action> {
        let mut actions = Vec::new();
        for state in self.states() {
            if self.reported.len() < reports && !self.reported.contains(state.id) {
                actions.push(Action::Report(state.id));
            }
            if !state.pending_writes.is_empty() {
                actions.push(Action::Sync(state.id));
            }
        }

        let deliver = |sent: &Envelope<u8>| Action::Deliver { from: sent.from, to: sent.to };
        actions.extend(self.messages.iter().map(deliver));
        actions.dedup();
        actions
    }

    /// Performs an action like a batch of the driver. A link without a message delivers nothing.
    pub fn perform(&mut self, action: Action) {
        let (Action::Report(id) | Action::Sync(id) | Action::Deliver { to: id, .. }) = action;
        match action {
            Action::Report(_) => self.report(id),
            Action::Sync(_) => self.step(id, Input::Persisted(1)),
            Action::Deliver { from, to } => self.deliver(from, to),
        }

        let Survivor { state, election } = self.survivor(id);
        if election.take_turn(state) {
            self.time_out(id);
        }
        let Survivor { state, election } = self.survivor(id);
        if let Some(request) = election.take_unanswered(state) {
            self.receive(request);
        }
    }

    fn report(&mut self, id: ServerId) {
        self.reported.insert(id);
        let old_leader = self.old_leader;
        let Survivor { state, election } = self.survivor(id);
        if election.on_exit(old_leader, Duration::ZERO, state) {
            self.time_out(id);
        }
    }

    fn deliver(&mut self, from: ServerId, to: ServerId) {
        let oldest = self.messages.iter().position(|sent| sent.from == from && sent.to == to);
        let Some(position) = oldest else { return };
        let envelope = self.messages.remove(position);
        self.receive(envelope);
    }

    fn receive(&mut self, envelope: Envelope<u8>) {
        let to = envelope.to;
        let Survivor { state, election } = self.survivor(to);
        // Rule 1 of the runtime's `slow_disks`.
        if matches!(envelope.message, Message::RequestPreVote { .. }) && waits_for_disk(state) {
            election.postpone(envelope, state);
        } else if let Some(envelope) = election.admit(envelope, state) {
            self.step(to, Input::Receive(envelope));
        }
    }

    /// Gives the core an election timeout, unless the same rule forbids that.
    fn time_out(&mut self, id: ServerId) {
        if !waits_for_disk(&self.survivor(id).state) {
            self.step(id, Input::ElectionTimeout);
        }
    }

    fn step(&mut self, id: ServerId, input: Input<u8>) {
        let mut effects = Effects::default();
        step_into(&Parameters::default(), &mut self.survivor(id).state, input, &mut effects);

        for sent in effects.send {
            let is_acknowledgement = matches!(
                sent.message,
                Message::AppendAccepted { .. } | Message::AppendRejected { .. }
            );
            if sent.to != self.old_leader && !is_acknowledgement {
                self.messages.push(sent);
            }
        }
        self.messages.sort_by_key(|sent| (sent.from, sent.to));
    }

    fn survivor(&mut self, id: ServerId) -> &mut Survivor {
        let found = self.survivors.iter_mut().find(|survivor| survivor.state.id == id);
        found.expect("only survivors act")
    }

    fn states(&self) -> impl Iterator<Item = &State<u8>> {
        self.survivors.iter().map(|survivor| &survivor.state)
    }

    /// Returns a survivor that leads.
    pub fn leader(&self) -> Option<ServerId> {
        self.states().find(|state| state.role.is_leader()).map(|state| state.id)
    }

    /// Returns the survivors that have stood for election in their current term.
    pub fn candidates(&self) -> Vec<ServerId> {
        let stood = self.states().filter(|state| state.voted_for == Some(state.id));
        stood.map(|state| state.id).collect()
    }

    /// Returns the greatest term of any survivor.
    pub fn greatest_term(&self) -> Term {
        self.states().map(|state| state.current_term).max().unwrap_or_default()
    }
}
