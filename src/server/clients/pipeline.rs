//! The order of one connection's commands and replies, as a pure state machine.
//!
//! **The promise: each command gets one reply, and the replies are those of executing the commands
//! one by one.** If a write fails for a reason outside the command itself (no leader, overload,
//! outcome in doubt), nothing that was pipelined behind it starts.
//!
//! | state | input | next state | effect |
//! |---|---|---|---|
//! | `Collecting` | `push`: it fits the batch | `Collecting` | `Joined` |
//! | | `push`: it does not | `Collecting` | `EndBatch`; the command is held |
//! | | `push` without a batch: it needs no leader | `Collecting` | `Reply`, `ReadStale` |
//! | | `push` without a batch: it runs alone | `Running` | `Run` |
//! | | `start` | `Running` | the batch |
//! | `Running` | `on_results` | `Replying` | |
//! | | `on_answered`, `refuse_rest` | *next* | |
//! | `Replying` | `next_result` | *next*, after the last | a reply |
//! | `Failed` | `push` | `Failed` | `Refuse`, or a local `Reply` |
//! | | `on_input_empty` | `Collecting` | |
//!
//! The *next* state is `Running` if the batch has paused before its end, `Failed` after a failed
//! write or `fail`, and otherwise `Collecting`.
//!
//! This code takes no lock, reads no clock and sends nothing: the connection performs the effects.

#[cfg(test)]
mod tests;

use crate::clients::batch::{self, Batch, BatchBuilder, ParsedCommand};
use quorate_kv::resp::{Protocol, Value};
use quorate_kv::{ClientRequest, MemberCommand, Parsed, Query, Reply, Task};
use quorate_peers::forwarding::{RequestId, RouteResult, SessionCommand, SessionReply};
use std::time::Duration;
use std::{mem, vec};

/// The result of a read or a write.
pub(super) type Outcome = RouteResult<SessionReply<Reply>>;

/// The commands of a connection that are parsed, and whose replies are not written. The first
/// fields have the oldest ones.
#[derive(Default)]
pub(super) struct Pipeline {
    results: vec::IntoIter<Outcome>,
    /// The number of requests that have started, and have no result.
    unanswered: usize,
    /// Whether they are a batch of writes.
    are_writes: bool,
    batch: BatchBuilder,
    /// A command that waits for all before it.
    held: Option<ParsedCommand>,
    /// The protocol version of all replies but that to the held command.
    protocol: Protocol,
    has_failed: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum State {
    Collecting,
    Running,
    Replying,
    Failed,
}

/// What the connection must do about a command.
pub(super) enum Effect {
    /// Count it as a part of the batch.
    Joined,
    /// [Start](Pipeline::start) the batch. Afterwards, [take](Pipeline::take_held) the command, and
    /// push it again.
    EndBatch,
    /// Reply that an earlier command has failed.
    Refuse,
    /// Write this reply. The last one closes the connection.
    Reply { value: Value, is_last: bool },
    /// Answer from the store of this server, or [postpone](Pipeline::postpone_stale_read) that.
    ReadStale(Query),
    /// Execute it, write its reply, and [report](Pipeline::on_answered) that.
    Run(Solo),
}

/// A command that runs alone.
pub(super) enum Solo {
    Operator { command: MemberCommand, if_learner: bool },
    Wait(Duration),
}

impl Pipeline {
    /// Takes the next command of the client.
    pub(super) fn push(&mut self, command: ParsedCommand) -> Effect {
        debug_assert!(matches!(self.state(), State::Collecting | State::Failed));
        debug_assert!(self.held.is_none());

        if !self.batch.accepts(&command) {
            self.held = Some(command);
            return Effect::EndBatch;
        }
        if self.has_failed && !command.is_local() {
            return Effect::Refuse;
        }

        self.protocol = command.protocol;
        match command.request {
            ClientRequest::Plain(Parsed::Read(query)) if command.is_stale_read => {
                Effect::ReadStale(query)
            }
            ClientRequest::Plain(request) => self.push_plain(request),
            ClientRequest::Task(task) => self.push_task(task),
        }
    }

    fn push_plain(&mut self, request: Parsed) -> Effect {
        match request {
            Parsed::Write(command) => {
                let size = command.size();
                self.batch.add_write(SessionCommand::Always(command), size);
            }
            Parsed::Once { session, number, received, command } => {
                // No session has the id 0.
                let session = if session % 2 == 1 { session } else { 0 };
                let id = RequestId { session, number, received };
                let size = command.size();
                self.batch.add_write(SessionCommand::Once(id, command), size);
            }
            Parsed::Register => self.batch.add_write(SessionCommand::RegisterClient, 0),
            Parsed::Read(query) => self.batch.add_read(query),
            Parsed::Member(command) => return self.push_task(Task::Member(command)),
            Parsed::Reply(value) => return Effect::Reply { value, is_last: false },
            Parsed::Quit(value) => return Effect::Reply { value, is_last: true },
        }
        Effect::Joined
    }

    fn push_task(&mut self, task: Task) -> Effect {
        let solo = match task {
            Task::Script(command) => {
                self.batch.add_script(command);
                return Effect::Joined;
            }
            Task::Member(command) => Solo::Operator { command, if_learner: false },
            Task::RemoveLearner(id) => {
                Solo::Operator { command: MemberCommand::Remove(id), if_learner: true }
            }
            Task::Wait(time) => Solo::Wait(time),
        };
        self.unanswered = 1;
        Effect::Run(solo)
    }

    /// Holds a stale read until there is memory for its reply.
    pub(super) fn postpone_stale_read(&mut self, query: Query) {
        let request = ClientRequest::Plain(Parsed::Read(query));
        self.held = Some(ParsedCommand { request, is_stale_read: true, protocol: self.protocol });
    }

    /// Returns the command that comes before further input.
    pub(super) fn take_held(&mut self) -> Option<ParsedCommand> {
        self.held.take()
    }

    /// Ends the batch, and returns it unless it is empty.
    pub(super) fn start(&mut self) -> Option<Batch> {
        self.unanswered = self.batch.len();
        self.are_writes = self.batch.has_writes();
        self.batch.take()
    }

    /// Takes the next results of a batch of reads or writes.
    pub(super) fn on_results(&mut self, results: Vec<Outcome>) {
        debug_assert_eq!(self.state(), State::Running);
        self.unanswered -= results.len();
        self.has_failed |= self.are_writes && results.iter().any(batch::has_failed);
        self.results = results.into_iter();
    }

    /// Returns the next result to write.
    pub(super) fn next_result(&mut self) -> Option<Outcome> {
        let result = self.results.next();
        if result.is_none() {
            // An idle connection keeps no memory.
            self.results = vec::IntoIter::default();
        }
        result
    }

    /// Notes that the connection has written the replies to scripts, or to a command that ran alone.
    pub(super) fn on_answered(&mut self, count: usize) {
        self.unanswered -= count;
    }

    /// Ends a batch of scripts behind a failure, and returns the number of commands to refuse.
    /// Returns `None` if the batch may continue.
    pub(super) fn refuse_rest(&mut self) -> Option<usize> {
        self.has_failed.then(|| mem::take(&mut self.unanswered))
    }

    /// Notes that a script has failed, or that a command has found no memory.
    pub(super) fn fail(&mut self) {
        self.has_failed = true;
    }

    /// Notes that all commands have their replies. The client can know of a failure from now on.
    pub(super) fn on_input_empty(&mut self) {
        self.has_failed = false;
    }
}

impl Pipeline {
    fn state(&self) -> State {
        if !self.results().is_empty() {
            State::Replying
        } else if self.unanswered > 0 {
            State::Running
        } else if self.has_failed {
            State::Failed
        } else {
            State::Collecting
        }
    }

    /// Returns the results that are still to be written.
    pub(super) fn results(&self) -> &[Outcome] {
        self.results.as_slice()
    }

    /// Returns the protocol version of the next reply.
    pub(super) fn protocol(&self) -> Protocol {
        self.protocol
    }

    /// Returns the number of requests in the batch that has not started.
    pub(super) fn collected(&self) -> usize {
        self.batch.len()
    }

    /// Does the same, if that is a batch of reads.
    pub(super) fn collected_reads(&self) -> usize {
        self.batch.reads()
    }

    pub(super) fn holds_command(&self) -> bool {
        self.held.is_some()
    }

    pub(super) fn has_failed(&self) -> bool {
        self.has_failed
    }
}
