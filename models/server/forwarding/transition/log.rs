//! The abstract log: leaders accept, commit and lose requests.

use super::Transition;
use super::clients::FIRST_ALLOWANCE;
use crate::actions::Admission;
use crate::journal::{Command, Machine, Reply, Request, UNRECORDED};
use crate::server::{Answer, Input, Job, Ticket};
use crate::world::{Entry, Health, MAX_SESSIONS, Shared};
use quorate_core::{Index, ServerId};
use quorate_peers::forwarding::RequestId;
use quorate_runtime::StateMachine;
use std::sync::Arc;

/// The factor by which a reply grows as a fault.
const GROWTH: u64 = 100;

impl Transition<'_> {
    /// Lets the driver of a server take a batch.
    pub(super) fn accept(&mut self, server: ServerId, job: &Job, admission: Admission) {
        for (position, request) in job.requests.iter().enumerate() {
            let ticket = Ticket { job: job.number, position };
            if let Some(answer) = self.refusal(server, admission, position) {
                self.step(server, Input::Answer { ticket, answer });
                continue;
            }

            let mut bytes = self.reply_size(request);
            if admission == Admission::GrownAt(position) {
                bytes *= GROWTH;
            }
            if self.step(server, Input::Reserve { ticket, bytes }).output.is_reserved {
                self.world
                    .uncommitted
                    .push(Entry { request: request.clone(), ticket: Some(ticket) });
            }
        }
    }

    /// Returns the error with which a server refuses the request at a position, if it does.
    fn refusal(&self, server: ServerId, admission: Admission, position: usize) -> Option<Answer> {
        if self.world.server(server).health == Health::Stopped {
            return Some(Answer::Stopped);
        }
        if server != self.world.leader {
            return Some(Answer::NotLeader);
        }
        match admission {
            Admission::All | Admission::GrownAt(_) => None,
            Admission::BusyFrom(first) => (position >= first).then_some(Answer::Busy),
            Admission::TransferringFrom(first) => (position >= first).then_some(Answer::NotLeader),
            Admission::FullLog => Some(Answer::OutOfSpace),
            Admission::AllButTheFirst => (position == 0).then_some(Answer::Busy),
        }
    }

    fn reply_size(&self, request: &Request) -> u64 {
        match request.number() {
            None | Some(UNRECORDED) => 0,
            Some(number) if self.bounds.request(number).is_large => FIRST_ALLOWANCE + 1,
            Some(_) => 1,
        }
    }

    /// Executes and answers the oldest request that the leader has accepted.
    pub(super) fn commit(&mut self) {
        let Entry { request, ticket } = self.world.uncommitted.remove(0);
        let reply = match request {
            Request::Write(command) => self.apply(command),
            Request::Read(query) => self.world.machine.query(&query),
        };
        if let Some(ticket) = ticket {
            self.step(self.world.leader, Input::Answer { ticket, answer: Answer::Done(reply) });
        }
    }

    pub(super) fn apply(&mut self, command: Command) -> Reply {
        let mut machine = Machine::clone(&self.world.machine);
        let reply = machine.apply(Index::ZERO, &Arc::new(command));
        self.world.machine = Shared::new(machine);
        reply
    }

    /// Replaces the leader. The successor inherits the writes among the first `kept` requests.
    pub(super) fn elect(&mut self, successor: ServerId, kept: usize, health: Health) {
        let predecessor = self.world.leader;
        let entries = std::mem::take(&mut self.world.uncommitted);
        for (position, Entry { request, ticket }) in entries.into_iter().enumerate() {
            let answer = match (&request, health) {
                (_, Health::Hung) => None,
                (Request::Write(_), _) => Some(Answer::InDoubt),
                (Request::Read(_), Health::Stopped) => Some(Answer::Stopped),
                (Request::Read(_), Health::Running) => Some(Answer::NotLeader),
            };
            if let Some((ticket, answer)) = ticket.zip(answer) {
                self.step(predecessor, Input::Answer { ticket, answer });
            }
            if position < kept && matches!(request, Request::Write(_)) {
                self.world.uncommitted.push(Entry { request, ticket: None });
            }
        }

        // A hung server leads again only after a restart.
        if health == Health::Hung {
            self.boot(predecessor, 0);
        }
        self.world.server_mut(predecessor).health = health;
        self.world.server_mut(successor).health = Health::Running;
        self.world.leader = successor;
        self.world.is_leader_known = false;
    }

    /// Lets other clients register so many sessions that they displace all earlier ones.
    pub(super) fn evict_sessions(&mut self) {
        for _ in 0..MAX_SESSIONS {
            self.apply(Command::RegisterClient);
        }
    }

    /// Shows the local server many registrations. They evict its session only if that is idle.
    pub(super) fn register_many(&mut self) {
        if !self.world.has_waiting_client() {
            self.evict_sessions();
        }
        self.tell(Input::ManyRegistrations);
    }

    /// Lets the leader append a confirmation for each session of a server that keeps replies.
    pub(super) fn confirm_idle_sessions(&mut self) {
        for session in self.world.machine.unconfirmed() {
            let request = Request::Write(Command::Once(session.confirmation, UNRECORDED));
            self.world.uncommitted.push(Entry { request, ticket: None });
        }
    }

    /// Lets the reply to another client displace all earlier ones, under a limit of one byte.
    pub(super) fn forget_replies(&mut self) {
        let Reply::Registered(session) = self.apply(Command::RegisterClient) else {
            unreachable!("a registration always succeeds");
        };
        self.apply(Command::with_reply_limit(Some(1), UNRECORDED));
        self.apply(Command::Once(RequestId { session, number: 1, received: 0 }, UNRECORDED));
        self.apply(Command::with_reply_limit(None, UNRECORDED));
    }
}
