//! Parses the commands of a connection, and does with each what the pipeline decides.

use super::{Connection, LoopContext, Pause};
use crate::clients::admission::is_operator_command;
use crate::clients::batch::ParsedCommand;
use crate::clients::pipeline::Effect;
use crate::clients::registry::FULL;
use crate::clients::replies::over_budget;
use crate::error_texts::{MAX_CLIENT_REPLY, NO_MEMORY};
use crate::stale_reads::NOT_REBUILT;
use quorate_kv::resp::{ProtocolError, Value};
use quorate_kv::{ClientRequest, ConnectionState, Parsed, Query, commands};
use quorate_peers::socket::Stream;
use quorate_runtime::versions;
use std::sync::Arc;

/// The maximum number of requests in a batch.
const MAX_BATCH: usize = 4096;

const OVERFLOWED: &str = "ERR the pipeline exceeds the server's max-input-bytes, so the command had \
                          no effect; send fewer commands before reading the replies";
const OVER_BUDGET: &str = "ERR the transactions and buffers of all clients exceed the server's \
                           max-input-bytes, so EXEC will fail; retry later, or with fewer commands";

impl<S: Stream> Connection<S> {
    /// Parses commands until a batch starts or the input ends.
    pub(super) fn parse_commands(&mut self, context: &mut LoopContext) -> Pause {
        let version = context.registry.server.links.cluster_version();
        self.pipeline.allow_mixing(version >= versions::CARRIED_READS);
        if let Some(pause) = self.handle_waiting(context) {
            return pause;
        }

        let pipeline = context.registry.settings().pipeline.clamp(1, MAX_BATCH);
        let state = Arc::clone(&self.state);
        let mut state = state.lock();
        for _ in self.pipeline.collected()..pipeline {
            if self.is_batch_full(context) {
                break;
            }
            if !self.admit_command(&state, context) {
                // A batch never waits for the memory to grow.
                if self.pipeline.collected() > 0 {
                    break;
                }
                return Pause::NoMemory;
            }
            match self.parse(&mut state, context) {
                Ok(Some(command)) => {
                    context.commands += 1;
                    self.memory.on_parsed(&command.request);
                    if let Some(pause) = self.handle(command, context) {
                        return pause;
                    }
                }
                Ok(None) if self.transport.is_closing => {}
                // After the batch, the same input is parsed again, with the same outcome.
                Ok(None) | Err(_) if self.start_batch(context) => {
                    return Pause::BatchStarted;
                }
                Ok(None) => return Pause::InputEmpty,
                Err(error) => {
                    if self.permit.needs_login {
                        context.registry.on_refused(&state, error, context.now);
                    }
                    let hint =
                        if self.permit.needs_login { "; log in for larger commands" } else { "" };
                    self.replies(context).error(&format!("ERR {error}{hint}"));
                    self.transport.is_closing = true;
                }
            }
            if self.transport.is_closing
                || self.transport.socket.unwritten() > self.max_output(context)
            {
                return Pause::LimitReached;
            }
        }
        match self.start_batch(context) {
            true => Pause::BatchStarted,
            false => Pause::LimitReached,
        }
    }

    /// Continues with the commands that have waited for the last batch. Returns the reason if the
    /// connection must wait again.
    fn handle_waiting(&mut self, context: &mut LoopContext) -> Option<Pause> {
        if self.pipeline.has_deferred() {
            let is_open = self.pipeline.collect_deferred();
            self.reserve_replies(self.pipeline.collected());
            if !is_open {
                self.start_batch(context);
                return Some(Pause::BatchStarted);
            }
        }
        let held = self.pipeline.take_held()?;
        self.handle(held, context)
    }

    /// Returns the next command, or `None` until it has arrived. An HTTP request closes the
    /// connection.
    fn parse(
        &mut self,
        state: &mut ConnectionState,
        context: &LoopContext,
    ) -> Result<Option<ParsedCommand>, ProtocolError> {
        if self.permit.needs_login != state.needs_login() {
            self.permit.set_needs_login(state.needs_login(), context.now);
            self.transport.requests.set_limits(self.permit.request_limits(context));
        }
        // A reply to WATCH, or a refused command, may have changed the transaction.
        self.memory.buffers.set_transaction(state.transaction_bytes());
        let protocol = state.protocol();
        let answer = |request| {
            let request = ClientRequest::Plain(request);
            Ok(Some(ParsedCommand { request, is_stale_read: false, protocol }))
        };
        if let Some(refusal) = self.take_refusal(state) {
            return answer(refusal);
        }
        if let Some(overflow) =
            self.transport.overflow.as_mut().filter(|overflow| overflow.unanswered > 0)
        {
            overflow.unanswered -= 1;
            return answer(Parsed::Reply(Value::Error(OVERFLOWED.into())));
        }
        let request = match self.transport.requests.next_request() {
            Ok(Some(request)) => request,
            Ok(None) => return Ok(None),
            Err(error) if self.permit.needs_login => return Err(error),
            // After a close, libraries would send the whole pipeline again.
            Err(error) => {
                if !self.transport.requests.skip_oversized() {
                    return Err(error);
                }
                state.on_refused_command(self.transport.requests.skipped_name());
                let limit = context.registry.settings().requests.request;
                let text = format!("ERR the command is over the limit of {limit} bytes");
                return answer(Parsed::Reply(Value::Error(text.into())));
            }
        };
        if request.is_http() {
            context.registry.on_refused(state, "an HTTP request on the client port", context.now);
            self.transport.is_closing = true;
            return Ok(None);
        }
        if self.transport.overflow.is_some() {
            return answer(Parsed::Reply(Value::Error(OVERFLOWED.into())));
        }
        if self.permit.reserve_until.is_some()
            && !self.permit.needs_login
            && !request.get(0).is_some_and(is_operator_command)
        {
            if !context.registry.promote(self.id, true, context.now) {
                return answer(Parsed::Quit(Value::Error(FULL.into())));
            }
            self.permit.reserve_until = None;
        }
        let request =
            commands::parse_request(&request, state, &*context.registry, context.unix_time);
        if !self.memory.buffers.admit_transaction(state) {
            context.registry.on_overflow(self.id, "transactions", context.now);
            return answer(Parsed::Reply(Value::Error(OVER_BUDGET.into())));
        }
        let is_stale_read = state.is_readonly();
        Ok(Some(ParsedCommand { request, is_stale_read, protocol: state.protocol() }))
    }

    /// Gives a command to the pipeline. Returns the reason if the connection must wait.
    fn handle(&mut self, command: ParsedCommand, context: &mut LoopContext) -> Option<Pause> {
        match self.pipeline.push(command) {
            Effect::Joined => self.memory.on_joined(),
            Effect::EndBatch => {
                self.start_batch(context);
                return Some(Pause::BatchStarted);
            }
            Effect::Refuse => {
                self.memory.on_refused();
                self.write_refusal(context);
            }
            Effect::Reply { value, is_last } => {
                self.memory.on_handled();
                self.write_value(&value, context);
                self.transport.is_closing |= is_last;
            }
            Effect::ReadStale(query) => {
                if !self.read_stale(&query, context) {
                    self.pipeline.postpone_stale_read(query);
                    return Some(Pause::NoMemory);
                }
                self.memory.on_handled();
            }
            Effect::Run(task) => {
                self.memory.on_handled();
                self.start_task(task, context);
                return Some(Pause::BatchStarted);
            }
        }
        None
    }

    /// Answers a read from the store of this server. Returns `false` if it must wait for memory.
    fn read_stale(&mut self, query: &Query, context: &LoopContext) -> bool {
        let protocol = self.pipeline.protocol();
        let Some(reply) = context.registry.read_stale(query) else {
            self.replies(context).error(NOT_REBUILT);
            return true;
        };

        // Until it is encoded, the reply shares the memory of the store.
        if !self.memory.buffers.admits_reply(reply.size()) {
            self.replies(context).result(over_budget(), protocol);
        } else if self.admit(reply.size().min(MAX_CLIENT_REPLY) as u64, context) {
            self.replies(context).reply(&reply, protocol);
        } else if self.gives_up(context) {
            self.replies(context).error(NO_MEMORY);
            // Otherwise, each command behind it would wait as long again.
            self.pipeline.fail();
        } else {
            return false;
        }
        true
    }
}
