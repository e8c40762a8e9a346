//! Accepts or refuses the requests of clients and operators, and steps the core with them.
//!
//! A client's request is pending in the applier from its acceptance until its outcome. Before the
//! core sees it, a write waits in `Driver::writes`, and a read in `Batch::reads`.

use super::Driver;
use super::memory::Level;
use crate::interface::cause::SHUT_DOWN;
use crate::interface::clock::Clock;
use crate::interface::config::Limits;
use crate::interface::error::Error;
use crate::interface::machine::StateMachine;
use crate::interface::request::{Operation, Request};
use crate::interface::transport::Transport;
use crate::membership::changes::{Answer, Step};
use crate::membership::operator::outcome;
use crate::requests::pending_requests::PendingRequest;
use crate::requests::proposer::{Leadership, Proposals};
use crate::threads::inbox::Inbox;
use quorate_core::{Input, Proposal, Role};
use std::mem;
use std::sync::Arc;
use std::time::Duration;

impl<M: StateMachine, T: Transport<Command = M::Command>, K: Clock> Driver<M, T, K> {
    /// Accepts the new requests of clients, and steps the core with those that can proceed.
    pub(super) fn step_clients(&mut self, inbox: &mut Inbox<M>) {
        self.accept(&mut inbox.requests);
        // Requests that arrive together with the shutdown may have come first.
        self.is_draining |= mem::take(&mut inbox.shutdown);
        self.step_requests();
    }

    /// Accepts requests. Nothing here may panic while a request is neither in the inbox nor pending.
    fn accept(&mut self, requests: &mut Vec<Request<M>>) {
        if requests.is_empty() {
            return;
        }

        let accepted = self.timers.now();
        for Request { operation, sink, tag } in requests.drain(..) {
            let refusal = self.refusal(&operation);
            let (command, query) = match operation {
                Operation::Write(command) => (Some(command), None),
                Operation::Read(query) => (None, Some(query)),
            };
            let counts_as_read = command.as_ref().is_none_or(M::is_carried_read);
            let request = PendingRequest { query, counts_as_read, sink, tag, accepted };

            if let Some(error) = refusal {
                self.applier.fail(request, error);
                continue;
            }

            let request = self.applier.add(request);
            match command {
                Some(command) => self.writes.push(Proposal { request, command }, accepted),
                None => self.batch.reads.push(request),
            }
        }
    }

    /// Returns the error for a request that the driver does not accept.
    fn refusal(&self, operation: &Operation<M>) -> Option<Error> {
        let Limits { waiting_requests, max_log_bytes, .. } = self.limits;
        match operation {
            _ if self.is_draining => Some(Error::Stopped { reason: Arc::from(SHUT_DOWN) }),
            _ if self.applier.pending().count() >= waiting_requests => Some(Error::Busy),
            _ if self.backlog.is_overdue() && self.state.role.is_leader() => Some(Error::Busy),
            Operation::Write(_) if self.is_log_full() => {
                Some(Error::OutOfSpace { limit: max_log_bytes })
            }
            Operation::Write(_) | Operation::Read(_) => None,
        }
    }

    /// Returns the error for every write, if this server is the leader and accepts none.
    pub(super) fn refuses_writes(&self) -> Option<Error> {
        let Limits { waiting_requests, max_log_bytes, .. } = self.limits;
        let is_busy = self.applier.pending().count() >= waiting_requests
            || self.backlog.is_overdue()
            || self.state.room_for_commands(self.parameters.max_uncommitted) == 0
            || self.has_filled(Level::Full);

        match &self.state.role {
            Role::Follower(_) | Role::Candidate(_) => None,
            Role::Leader(_) if self.is_draining => {
                Some(Error::Stopped { reason: SHUT_DOWN.into() })
            }
            Role::Leader(_) if is_busy => Some(Error::Busy),
            Role::Leader(_) if self.is_log_full() => {
                Some(Error::OutOfSpace { limit: max_log_bytes })
            }
            Role::Leader(_) => None,
        }
    }

    /// Returns whether this server is the leader and its log has reached the limit. Other servers
    /// answer that they are not the leader.
    pub(super) fn is_log_full(&self) -> bool {
        let is_leader = matches!(self.state.role, Role::Leader(_));
        is_leader && self.log_bytes >= self.limits.max_log_bytes
    }

    /// Steps the core with the accepted requests, unless this server leads and has a backlog.
    pub(super) fn step_requests(&mut self) {
        if self.backlog.exists() && self.state.role.is_leader() {
            return;
        }

        // A version that can rise does not wait for a heartbeat.
        let can_rise = |leadership: Leadership| {
            (leadership.is_version_rising || self.lacks_version())
                && self.state.commit_index >= leadership.first_index
        };
        if self.leadership_now().is_some_and(can_rise) {
            self.step_version();
        }
        // The rise must precede the first command. Reads wait too, because they can append barriers.
        if self.lacks_version() {
            return;
        }

        if !self.writes.is_empty() || !self.batch.reads.is_empty() {
            self.begin_proposals();
        }

        if !self.writes.is_empty() {
            self.step_writes();
        }

        let mut reads = mem::take(&mut self.batch.reads);
        for request in reads.drain(..) {
            self.step(Input::Read(request));
        }
        // The next batch reuses the buffer.
        self.batch.reads = reads;
    }

    /// Steps the core with the writes that can enter the log, as one input. Without a proposer, the
    /// core itself refuses those without room.
    fn step_writes(&mut self) {
        let room = self.room_for_commands();
        let is_open = self.state.role.leader().is_some_and(|leader| leader.successor.is_none());
        let commands = match &mut self.proposals {
            Some(Proposals { proposer, .. }) if is_open => {
                let must_pause = self.timers.work_limit(self.timers.now());
                self.writes.take_prepared(&mut **proposer, &mut self.applier, room, must_pause)
            }
            _ => self.writes.take_all(),
        };
        if !commands.is_empty() {
            self.step(Input::Propose(commands));
        }

        if !self.writes.is_empty() && self.room_for_commands().is_full() {
            // This is early enough for the clients to learn that their writes had no effect.
            self.refuse_writes(self.timing.request_timeout / 2, self.timers.now());
        }
    }

    /// Refuses the writes that have waited for this long.
    pub(super) fn refuse_writes(&mut self, age: Duration, now: Duration) {
        let mut refusals = self.writes.refuse_older(age, now);
        // A barrier may be among them, whose reads end with it.
        self.batch.replies.extend_from_slice(&refusals);
        self.applier.answer(&mut refusals);
    }

    /// Begins a batch of commands.
    fn begin_proposals(&mut self) {
        if let Some(leadership) = self.leadership_now()
            && let Some(proposals) = &mut self.proposals
        {
            proposals.proposer.begin(&leadership);
        }
    }

    /// Returns the state of this server for its proposer, if it leads and has one.
    pub(super) fn leadership_now(&self) -> Option<Leadership> {
        let leader = self.state.role.leader().filter(|_| self.proposals.is_some())?;
        let (version, is_version_rising) =
            self.version.usable_version(&self.state, self.membership());
        Some(Leadership {
            version,
            is_version_rising,
            first_index: leader.first_index,
            last_index: self.state.log.last_index(),
            last_applied: self.last_applied(),
            budget: self.memory.budget,
        })
    }

    /// Steps the core with the requests of operators.
    pub(super) fn step_operators(&mut self, inbox: &mut Inbox<M>) {
        for (request, answer) in inbox.operator.drain(..) {
            self.operate(request, answer);
        }
    }

    /// Takes the step that an operator requests.
    fn operate(&mut self, request: Step, answer: Answer) {
        let problems = self.detector.problems();
        let plan =
            self.operator.plan(&self.state, self.membership(), &self.version, request, &problems);
        let result = match plan {
            _ if self.is_draining => Err(Error::Stopped { reason: Arc::from(SHUT_DOWN) }.into()),
            Ok(input) => {
                self.counters.change_refused = None;
                self.step(input);
                outcome(&self.state, self.counters.change_refused)
            }
            Err(result) => result,
        };
        self.operator.add_answer(answer, result);
    }
}
