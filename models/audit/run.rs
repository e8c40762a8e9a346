//! Replays a whole cluster, and checks each step.
//!
//! Messages are identified by their content. The protocol does not distinguish equal messages, so
//! no message needs a number. Each one arrives at most as often as it was sent, except for the
//! signs of life that a connection repeats ([`is_sign_of_life`]). A read round may also overtake
//! its AppendEntries, in a heartbeat at index 0. A repeated heartbeat has that form too, except
//! in the recordings of earlier releases, which repeat it unchanged. A vote request that the
//! runtime repeats ([`VoteRequests`]) counts as sent again.

use crate::input::{RecordedInput, with_commands, without_commands};
use crate::part::{bare_round, part_of};
use crate::recording::summary::Summary;
use crate::recording_1::Version;
use crate::replica::{self, DURABLE_WRITES_SURVIVE, INPUTS_EXPLAIN_STATE, Replica};
use crate::restore;
use crate::split_messages::SplitMessages;
use crate::unanswered::Unanswered;
use quorate_cluster::notation::Notation;
use quorate_cluster::{Action, ActionResult, Command, Envelope, Server, Setup};
use quorate_core::{Input, Message, Parameters, Proposal, RequestId, Round, ServerId, State, Term};
use quorate_runtime::{VoteRequests, is_sign_of_life};
use quorate_specification::custom::{Monitor, Properties};
use quorate_specification::{ASSERTIONS, Violation, WindowChecker};
use rustc_hash::FxHashMap;
use std::collections::VecDeque;

/// The name of the property that every received message was sent.
///
/// Broken by a server that does not run the protocol, by a changed message, and by an incomplete
/// recording.
pub const MESSAGES_WERE_SENT: &str = "MessagesWereSent";

/// The number of messages on a connection after which no message can have been in flight when the
/// run was resumed. Messages seldom overtake each other, and never by this much.
const OVERTAKEN: i64 = 1000;

/// The number of signs of life on a connection that may arrive again. Only the last one is
/// repeated, but its copy may have been taken for an equal message that was still in flight.
const REPEATABLE: usize = 8;

/// A message in flight.
#[derive(Debug)]
struct Sent {
    envelope: Envelope,
    copies: usize,
}

/// A message that has arrived: as it was recorded, and as it was replayed.
type Arrived = (quorate_core::Envelope<()>, Envelope);

/// The replay of all servers.
#[derive(Debug)]
pub(crate) struct Run {
    replicas: Vec<Replica>,
    /// The messages that were sent and not received, by their content. Lost ones stay, because they
    /// look like late ones: a transport may reorder messages, and the replay of a sender may be any
    /// distance ahead of its receiver's.
    sent: FxHashMap<quorate_core::Envelope<()>, Sent>,
    split: SplitMessages,
    /// Further messages in flight, which have left `sent` to save memory.
    unanswered: Unanswered,
    /// The last signs of life that have arrived from one server at another.
    repeatable: FxHashMap<(ServerId, ServerId), VecDeque<Arrived>>,
    /// The vote requests that each server may repeat.
    vote_requests: FxHashMap<ServerId, VoteRequests<Command>>,
    /// The newest read round that a leader has sent to a follower in a term.
    rounds: FxHashMap<(ServerId, ServerId, Term), Round>,
    /// If the run was resumed, the number of messages that were sent and received since then, from
    /// one server to another.
    since_resumed: Option<FxHashMap<(ServerId, ServerId), i64>>,
    checker: WindowChecker,
    /// The checks of custom properties, if there are any.
    monitor: Option<Monitor>,
    /// The number of requests.
    requests: u64,
    /// Memory for summaries.
    memory: Vec<u8>,
    /// All actions in order, if a scenario needs them.
    pub(crate) actions: Option<Vec<Action>>,
}

impl Run {
    /// Begins with a cluster that has never run. `except` names a property that is not checked.
    pub(crate) fn new(setup: Setup, except: Option<&str>) -> Run {
        let new = |id| Replica::new(id, setup.configuration(), setup.parameters);
        Run {
            replicas: setup.ids().map(new).collect(),
            sent: FxHashMap::default(),
            split: SplitMessages::default(),
            unanswered: Unanswered::default(),
            repeatable: FxHashMap::default(),
            vote_requests: FxHashMap::default(),
            rounds: FxHashMap::default(),
            since_resumed: None,
            checker: WindowChecker::new(&setup, except),
            monitor: None,
            requests: 0,
            memory: Vec::new(),
            actions: None,
        }
    }

    /// Continues a run with servers that were replayed alone.
    ///
    /// # Errors
    /// If the states of the servers are inconsistent.
    pub(crate) fn resume(
        setup: Setup,
        except: Option<&str>,
        mut replicas: Vec<Replica>,
    ) -> Result<Run, Violation> {
        replicas.iter_mut().for_each(|replica| restore::number(&mut replica.server));
        let servers: Vec<Server> = replicas.iter().map(|replica| replica.server.clone()).collect();
        let checker = WindowChecker::resume(&setup, except, servers, restore::FIRST_REQUEST)?;
        Ok(Run {
            replicas,
            since_resumed: Some(FxHashMap::default()),
            requests: restore::FIRST_REQUEST.0,
            checker,
            ..Run::new(setup, except)
        })
    }

    /// Returns all servers.
    pub(crate) fn servers(&self) -> impl Iterator<Item = &Server> {
        self.replicas.iter().map(|replica| &replica.server)
    }

    /// Also checks these properties, from the present state on.
    pub(crate) fn monitor(&mut self, setup: &Setup, custom: &Properties) {
        let servers = self.replicas.iter().map(|replica| replica.server.clone());
        let monitor =
            || Monitor::new(custom.clone(), setup, servers.collect(), RequestId(self.requests));
        self.monitor = (!custom.is_empty()).then(monitor);
    }

    /// Ends the run, and returns its servers.
    pub(crate) fn into_replicas(self) -> Vec<Replica> {
        self.replicas
    }

    /// Sets the limits with which a server runs.
    pub(crate) fn set_parameters(&mut self, id: ServerId, parameters: Parameters) {
        self.replica_mut(id).parameters = parameters;
    }

    /// Sets the number of entries that remain when the window of the checker moves.
    #[cfg(test)]
    pub(crate) fn keep_in_window(&mut self, kept: u64) {
        self.checker.keep(kept);
    }

    /// Returns whether the window of the checker has left a server behind.
    #[cfg(test)]
    pub(crate) fn has_server_behind(&self) -> bool {
        !self.checker.behind().is_empty()
    }

    /// Returns the number of messages that are kept as in flight.
    #[cfg(test)]
    pub(crate) fn messages_in_flight(&self) -> usize {
        self.sent.len() + self.unanswered.count()
    }

    /// Changes the history of the checker, so that a property does not hold.
    #[cfg(test)]
    pub(crate) fn assume_leader(&mut self, term: Term, leader: ServerId) {
        self.checker.assume_leader(term, leader);
    }

    fn replica_mut(&mut self, id: ServerId) -> &mut Replica {
        let place = (id.get() as usize).wrapping_sub(1);
        self.replicas.get_mut(place).unwrap_or_else(|| panic!("{id} is not a server of the audit"))
    }

    /// Returns the replay of a server.
    pub(crate) fn replica(&self, id: ServerId) -> &Replica {
        &self.replicas[id.get() as usize - 1]
    }

    /// Replays a step of a server, and checks it.
    ///
    /// # Errors
    /// Returns the first violation. The run must not be used afterwards.
    pub(crate) fn step(
        &mut self,
        id: ServerId,
        input: &RecordedInput,
        version: Version,
    ) -> Result<(), Violation> {
        let (action, input) = self.action(id, input)?;
        let input = version.translate(self.state(id), input);
        let copy = self.monitor.as_ref().map(|_| (self.replica(id).parameters, input.clone()));
        let repeat = |server: &mut Server| {
            if let Some((parameters, input)) = &copy {
                // An equal server has taken this step.
                let _ = replica::step(server, parameters, input.clone());
            }
        };
        // The runtime decides before the step too, which may end the candidacy.
        if let Some(request) = self.repeated_request(id, &action) {
            self.put_in_flight(&request);
        }
        match self.replica_mut(id).step(input) {
            Ok(result) => self.finish(id, action, &result, repeat),
            Err(why) => {
                self.note(action);
                Err(Violation { property: ASSERTIONS, why })
            }
        }
    }

    fn note(&mut self, action: Action) {
        self.actions.iter_mut().for_each(|actions| actions.push(action.clone()));
    }

    /// Compares a server with its replay.
    ///
    /// # Errors
    /// Returns the first difference.
    pub(crate) fn compare<C>(&mut self, real: &State<C>) -> Result<(), Violation> {
        self.replica(real.id).difference(real).map_or(Ok(()), |difference| {
            let why = format!("{} has another state: {difference}", real.id);
            Err(Violation { property: INPUTS_EXPLAIN_STATE, why })
        })
    }

    /// Compares the summary of a server with its replay.
    ///
    /// # Errors
    /// Returns both summaries if they differ.
    pub(crate) fn compare_summary(
        &mut self,
        id: ServerId,
        real: &Summary,
    ) -> Result<(), Violation> {
        self.replicas[id.get() as usize - 1].compare_summary(real, &mut self.memory)
    }

    /// Returns the message of an input, unless it is in flight.
    pub(crate) fn missing<'a>(
        &self,
        input: &'a RecordedInput,
    ) -> Option<&'a quorate_core::Envelope<()>> {
        match input {
            RecordedInput::Receive(message) if !self.sent.contains_key(message) => {
                let can_arrive = self.repeated(message).is_some()
                    || self.round(message).is_some()
                    || self.unanswered.whole(message).is_some();
                (!can_arrive).then_some(message)
            }
            _ => None,
        }
    }

    /// Returns a server without a recording, if the input adds one to the cluster.
    pub(crate) fn unrecorded_member(&self, input: &RecordedInput) -> Option<ServerId> {
        let RecordedInput::Change(next) = input else { return None };
        next.configuration.members().iter().find(|id| id.get() as usize > self.replicas.len())
    }

    /// Returns the state of a server.
    pub(crate) fn state(&self, id: ServerId) -> &quorate_cluster::State {
        &self.replica(id).server.state
    }

    /// Restarts a server in a state.
    ///
    /// # Errors
    /// Returns a violation if it cannot have recovered this state, or if a property does not hold.
    pub(crate) fn restart<C>(&mut self, real: &State<C>) -> Result<(), Violation> {
        let (id, snapshot) = (real.id, real.log.snapshot().last.index);
        // The disk may have had a newer snapshot than the core, which keeps entries behind it.
        let before = self.state(id);
        if before.log.get(snapshot).is_some() && snapshot <= before.last_applied {
            self.step(id, &RecordedInput::Compact(snapshot), Version::Current)?;
        }
        let replica = self.replica_mut(id);
        if replica.has_never_run() && real.current_term == Term::ZERO {
            return Ok(());
        }
        let keep = replica.kept_by_crash(real).ok_or_else(|| replica.impossible_restart(real))?;
        let result = replica.crash(keep);
        if !replica.server.state.log.memberships().eq(real.log.memberships()) {
            let (disk, real) = (replica.server.state.configuration(), real.configuration());
            let why = format!(
                "{id} has restarted with other configurations in its log: {real} is in force, and \
                 {disk} on its disk"
            );
            return Err(Violation { property: DURABLE_WRITES_SURVIVE, why });
        }
        let repeat = |server: &mut Server| drop(replica::crash(server, keep));
        self.finish(id, Action::Crash { server: id, keep }, &result, repeat)
    }

    /// Returns the action and the input of the replay.
    fn action(
        &mut self,
        server: ServerId,
        input: &RecordedInput,
    ) -> Result<(Action, Input<Command>), Violation> {
        Ok(match input {
            RecordedInput::ElectionTimeout => {
                (Action::ElectionTimeout(server), Input::ElectionTimeout)
            }
            RecordedInput::HeartbeatTimeout => {
                (Action::HeartbeatTimeout(server), Input::HeartbeatTimeout)
            }
            RecordedInput::Persisted(count) => {
                (Action::Sync { server, count: *count }, Input::Persisted(*count))
            }
            RecordedInput::Change(membership) => {
                let next = membership.configuration;
                (Action::Change { server, next }, Input::Change(membership.clone()))
            }
            RecordedInput::Transfer(successor) => {
                let successor = *successor;
                (Action::Transfer { server, successor }, Input::Transfer(successor))
            }
            RecordedInput::Compact(index) => {
                (Action::Compact { server, index: *index }, Input::Compact(*index))
            }
            RecordedInput::Read => {
                let request = self.next_request();
                (Action::Read { server, request }, Input::Read(request))
            }
            RecordedInput::Propose(count) => {
                let requests: Vec<RequestId> = (0..*count).map(|_| self.next_request()).collect();
                let proposals = requests
                    .iter()
                    .map(|request| Proposal { request: *request, command: Command(request.0) });
                let input = Input::Propose(proposals.collect());
                (Action::Propose { server, requests }, input)
            }
            RecordedInput::Receive(message) => {
                let envelope = self.take(message).or_else(|| self.round(message));
                let envelope = envelope.or_else(|| self.unanswered.whole(message));
                let envelope = envelope.or_else(|| self.part(message));
                let envelope = envelope.ok_or_else(|| never_sent(server, message))?;
                (Action::Deliver(envelope.clone()), Input::Receive(envelope))
            }
        })
    }

    /// Puts a message in flight that was sent before the run was resumed. Returns whether that is
    /// possible: the message must state a fact, and no later message has arrived long ago.
    pub(crate) fn assume_sent(&mut self, message: &quorate_core::Envelope<()>) -> bool {
        let Some(arrived) = &mut self.since_resumed else { return false };
        let arrived = arrived.entry((message.from, message.to)).or_default();
        let envelope = restore::message(message);
        if *arrived >= OVERTAKEN || !self.checker.assume_sent(&envelope) {
            return false;
        }
        *arrived -= 1;
        self.sent.insert(message.clone(), Sent { envelope, copies: 1 });
        true
    }

    /// Puts a message in flight that is a part of one in flight. Returns whether it is.
    pub(crate) fn send_part(&mut self, message: &quorate_core::Envelope<()>) -> bool {
        let Some(envelope) = self.part(message) else { return false };
        let sent = self.sent.entry(message.clone());
        sent.or_insert(Sent { envelope, copies: 0 }).copies += 1;
        true
    }

    /// Returns a message with its commands, if it is a part of one in flight. The whole stays in
    /// flight for its other parts. This reads all messages, including the lost ones.
    fn part(&mut self, message: &quorate_core::Envelope<()>) -> Option<Envelope> {
        let found = self
            .sent
            .iter()
            .find_map(|(whole, sent)| part_of(&sent.envelope, message).map(|part| (whole, part)));
        let Some((whole, part)) = found else { return self.unanswered.part(message) };
        if let Some(outdated) = self.split.note(whole) {
            self.sent.remove(&outdated);
        }
        Some(part)
    }

    /// Returns a heartbeat at index 0, if it states only a read round that its sender has reached.
    fn round(&self, message: &quorate_core::Envelope<()>) -> Option<Envelope> {
        let round = bare_round(&message.message)?;
        let newest = self.rounds.get(&(message.from, message.to, message.term))?;
        (round <= *newest).then(|| restore::message(message))
    }

    fn next_request(&mut self) -> RequestId {
        self.requests += 1;
        RequestId(self.requests)
    }

    /// Removes a message from the network, if it is in flight.
    fn take(&mut self, message: &quorate_core::Envelope<()>) -> Option<Envelope> {
        let Some(sent) = self.sent.get_mut(message) else { return self.repeated(message).cloned() };
        if let Some(arrived) = &mut self.since_resumed {
            *arrived.entry((message.from, message.to)).or_default() += 1;
        }
        if sent.copies > 1 {
            sent.copies -= 1;
            return Some(sent.envelope.clone());
        }
        let (message, Sent { envelope, .. }) = self.sent.remove_entry(message)?;
        if is_sign_of_life(&message.message) && self.repeated(&message).is_none() {
            let last = self.repeatable.entry((message.from, message.to)).or_default();
            last.truncate(REPEATABLE - 1);
            last.push_front((message, envelope.clone()));
        }
        Some(envelope)
    }

    /// Returns a message that has arrived before, if it may arrive again.
    fn repeated(&self, message: &quorate_core::Envelope<()>) -> Option<&Envelope> {
        let last = self.repeatable.get(&(message.from, message.to))?;
        last.iter().find(|(known, _)| known == message).map(|(_, envelope)| envelope)
    }

    fn gather_unanswered(&mut self) {
        if !self.unanswered.is_due(self.sent.len()) {
            return;
        }
        let in_flight = self.sent.iter().map(|(message, sent)| (message, &sent.envelope));
        for message in self.unanswered.gather(&Vec::from_iter(in_flight)) {
            self.sent.remove(&message);
        }
    }

    /// Returns the vote request that the runtime repeats before this step of a server, if any.
    fn repeated_request(&self, id: ServerId, action: &Action) -> Option<Envelope> {
        let Action::Deliver(asked) = action else { return None };
        self.vote_requests.get(&id)?.answer_to(asked, self.state(id))
    }

    fn put_in_flight(&mut self, envelope: &Envelope) {
        if let Message::AppendEntries { round, .. } = envelope.message {
            self.rounds.insert((envelope.from, envelope.to, envelope.term), round);
        }
        let sent = self.sent.entry(without_commands(envelope));
        sent.or_insert_with(|| Sent { envelope: envelope.clone(), copies: 0 }).copies += 1;
    }

    /// Sends the messages of a step, and checks the action. `repeat` performs it on a copy of the
    /// server.
    fn finish(
        &mut self,
        id: ServerId,
        action: Action,
        result: &ActionResult,
        repeat: impl Fn(&mut Server),
    ) -> Result<(), Violation> {
        let sent = result.step.as_ref().map_or(&[][..], |step| &step.effects.send);
        for envelope in sent {
            self.put_in_flight(envelope);
        }
        self.gather_unanswered();

        let server = &self.replicas[id.get() as usize - 1].server;
        self.vote_requests.entry(id).or_default().note_sent(&server.state, sent);
        let checked = self.checker.check(&action, result, server).and_then(|()| {
            let monitor = self.monitor.as_mut();
            monitor.map_or(Ok(()), |monitor| monitor.check(id, &action, result, repeat))
        });
        self.note(action);
        checked
    }
}

/// Returns the violation for a message that its sender never sent.
pub(crate) fn never_sent(server: ServerId, message: &quorate_core::Envelope<()>) -> Violation {
    let why = format!("{server} received a message that was not sent: {}", described(message));
    Violation { property: MESSAGES_WERE_SENT, why }
}

/// Describes a message in the notation of scenarios. All of its commands are `c0`.
pub(crate) fn described(message: &quorate_core::Envelope<()>) -> String {
    with_commands(message, |()| Command(0)).to_notation()
}
