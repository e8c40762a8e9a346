//! What the history and the clients learn from an action.
//!
//! Both change only by observations, and see nothing else of a server. **So two actions with equal
//! observations have the same effect on them,** which lets a search compute that effect once.

use crate::{
    Action, BeforeStep, Clients, Effects, History, Log, Requests, ServerStep, State, WaitingKind,
};
use quorate_core::{
    AbstractAction, Event, Index, Message, Outcome, Reply, RequestId, Role, ServerId, Term,
};
use std::borrow::Borrow;

/// An event that the history or the clients record. `L` is a log, or a reference to one.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
#[allow(missing_docs, reason = "the text of each variant explains its fields")]
pub enum Observation<L> {
    /// A client sends a write to a server.
    Write { request: RequestId, server: ServerId },
    /// A client sends a read to a server.
    Read { request: RequestId, server: ServerId },
    /// A client gets a reply.
    Reply(Reply),
    /// A server restarts, so its clients get no reply.
    Restart(ServerId),
    /// A server sends its vote, or counts its own.
    Vote { term: Term, voter: ServerId, candidate: ServerId },
    /// A server leads a term.
    Leader { term: Term, server: ServerId },
    /// The leader of a term commits its log up to an index.
    Commit { log: L, term: Term, index: Index },
    /// A server applies its log up to an index.
    Apply { log: L, index: Index },
    /// A server in a term answers a client from its entries up to an index.
    Answer { term: Term, index: Index },
}

/// Shows `see` the observations of an action. `state` is the state of its server after it, and
/// `keep` takes that server's log where an observation needs it.
pub fn observe<'a, L>(
    action: &Action,
    before: BeforeStep,
    state: &'a State,
    effects: &Effects,
    keep: impl Fn(&'a Log) -> L,
    see: &mut impl FnMut(Observation<L>),
) {
    if action.kind().restarts() {
        return see(Observation::Restart(state.id));
    }

    // A request comes before the step that it causes, so a read need not see what that commits.
    let server = state.id;
    match action.requests() {
        Requests::Writes(requests) => {
            requests.iter().for_each(|&request| see(Observation::Write { request, server }));
        }
        Requests::Read(request) => see(Observation::Read { request, server }),
        Requests::Nothing => {}
    }
    observe_step(before, state, effects, keep, see);
}

/// Shows `see` the observations of a step of the core.
fn observe_step<'a, L>(
    before: BeforeStep,
    state: &'a State,
    effects: &Effects,
    keep: impl Fn(&'a Log) -> L,
    see: &mut impl FnMut(Observation<L>),
) {
    observe_elections(state, effects, see);

    let term = state.current_term;
    if let Some(index) = before.leader_commit(state) {
        see(Observation::Commit { log: keep(&state.log), term, index });
    }
    if let Some(applied) = effects.apply {
        see(Observation::Apply { log: keep(&state.log), index: applied.last });
    }

    // Answers come last, because they publish only entries that are already recorded.
    for reply in &effects.reply {
        see(Observation::Reply(*reply));
        match reply.outcome {
            Outcome::Written(index) => see(Observation::Answer { term, index }),
            // A read sees the whole state machine, which may be ahead of its read index.
            Outcome::Readable(_) => see(Observation::Answer { term, index: state.last_applied }),
            Outcome::NotLeader(_) | Outcome::Busy | Outcome::Unknown | Outcome::ReadFailed(_) => {}
        }
    }
}

/// Shows `see` the votes and the leaders of a step.
fn observe_elections<L>(state: &State, effects: &Effects, see: &mut impl FnMut(Observation<L>)) {
    let own_vote = |term, server| Observation::Vote { term, voter: server, candidate: server };

    for sent in &effects.send {
        if matches!(sent.message, Message::VoteGranted) {
            see(Observation::Vote { term: sent.term, voter: sent.from, candidate: sent.to });
        }
    }
    if let Role::Candidate(candidate) = &state.role
        && candidate.votes.contains(state.id)
    {
        see(own_vote(state.current_term, state.id));
    }

    // An edited core may lead without reporting it.
    if state.role.is_leader() {
        see(Observation::Leader { term: state.current_term, server: state.id });
    }
    for event in &effects.events {
        if let Event::Performed(AbstractAction::BecomeLeader { server, term, votes }) = event {
            see(Observation::Leader { term: *term, server: *server });
            if votes.contains(*server) {
                see(own_vote(*term, *server));
            }
        }
    }
}

impl<L: Borrow<Log>> Observation<L> {
    /// Records this observation.
    pub fn record(&self, history: &mut History, clients: &mut Clients) {
        match *self {
            Observation::Write { request, server } => {
                clients.issue(request, server, WaitingKind::Write);
            }
            Observation::Read { request, server } => {
                let must_see = history.published_index();
                clients.issue(request, server, WaitingKind::Read { must_see });
            }
            Observation::Reply(reply) => clients.receive(&reply),
            Observation::Restart(server) => clients.forget_server(server),
            Observation::Vote { .. }
            | Observation::Leader { .. }
            | Observation::Commit { .. }
            | Observation::Apply { .. }
            | Observation::Answer { .. } => self.record_in(history),
        }
    }

    /// Records this observation, if it concerns the history.
    fn record_in(&self, history: &mut History) {
        match self {
            Observation::Vote { term, voter, candidate } => {
                history.note_vote(*term, *voter, *candidate);
            }
            Observation::Leader { term, server } => history.note_leader(*term, *server),
            Observation::Commit { log, term, index } => {
                history.note_commit(log.borrow(), *term, *index);
            }
            Observation::Apply { log, index } => history.note_applied(log.borrow(), *index),
            Observation::Answer { term, index } => history.note_answer(*term, *index),
            Observation::Write { .. }
            | Observation::Read { .. }
            | Observation::Reply(_)
            | Observation::Restart(_) => {}
        }
    }
}

impl History {
    /// Records a step. `state` is the state after it.
    #[doc(hidden)]
    pub fn note_step(&mut self, before: BeforeStep, state: &State, step: &ServerStep) {
        observe_step(before, state, &step.effects, |log| log, &mut |seen| seen.record_in(self));
    }

    /// Records the votes and the leaders of a step.
    #[doc(hidden)]
    pub fn note_elections(&mut self, state: &State, step: &ServerStep) {
        observe_elections::<Log>(state, &step.effects, &mut |seen| seen.record_in(self));
    }
}
