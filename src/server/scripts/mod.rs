//! Executes Lua scripts. [`quorate_kv::scripts`] has the promise, and the steps that keep it.
//!
//! A script runs on the thread of its connection, and holds no lock meanwhile. It has no effect until
//! its transaction commits, so it may run several times: after a conflict, and when it needs more
//! memory than its first run had.
//!
//! # Reading order
//! 1. This file: the steps of one call.
//! 2. `engine` and `prelude.lua`: the interpreter. `meter`: its limits. `cache`: compiled scripts.

#![expect(clippy::disallowed_types, reason = "the callbacks of Lua share cells")]

mod cache;
mod engine;
mod meter;
#[cfg(test)]
mod tests;

use cache::Cache;
use engine::Bytecode;
use meter::{Exceeded, MAX_INSTRUCTIONS, MAX_TIME, Meter};
use quorate_kv::resp::Value;
use quorate_kv::scripts::{ScriptCall, ScriptCommand, ScriptSource, Workspace};
use quorate_kv::{Command, Query, Reply};
use std::mem;
use std::sync::Arc;

/// The memory of the interpreter in a first run, in bytes. That suffices for the scripts of locks, and
/// is in the fixed part of the server's budget, so they never wait for memory.
const SMALL_MEMORY: usize = 128 * 1024;

/// The limit of that memory, in bytes.
const MAX_MEMORY: usize = 4 * 1024 * 1024;

/// The memory that a run with that limit must get from the share of requests: for the interpreter,
/// for what leaves it, for the copies of the values, and for the transaction.
const LARGE_RUN: u64 = 4 * MAX_MEMORY as u64;

const TURNED_OFF: &str = "ERR scripts are turned off on this server; start it with --scripts on";
const NO_SCRIPT: &str = "NOSCRIPT No matching script. Please use EVAL.";
const CONFLICTS: &str =
    "TRYAGAIN other clients keep changing the keys of the script; it had no effect";

/// The scripts of one server.
pub(crate) struct Scripts {
    is_enabled: bool,
    cache: Cache,
}

/// What a call needs next.
pub(crate) enum ScriptStep {
    /// The replies to these queries.
    Read(Vec<Query>),
    /// The reply to this command.
    Write(Command),
    /// Another step, with [`Call::memory`].
    Again,
    /// Nothing: this is its reply.
    Done(Value),
    /// Nothing: it was not executed, and this is the error.
    Refused(&'static str),
}

/// The times that a step of a call needs.
#[derive(Clone, Copy)]
pub(crate) struct Times {
    /// A time that has surely come, and the clock of this server, in milliseconds since 1970.
    pub(crate) earliest: u64,
    pub(crate) clock: u64,
    /// Whether time is real, so that CPU time counts.
    pub(crate) is_real: bool,
    /// Whether the call may begin again after a conflict.
    pub(crate) may_retry: bool,
}

/// A call of a script that is under way.
pub(crate) struct Call {
    call: ScriptCall,
    code: Arc<Bytecode>,
    stage: Stage,
    /// The memory of the interpreter in the next run.
    limit: usize,
}

enum Stage {
    New,
    /// The reads are sent.
    Reading,
    /// The transaction is sent, and this is the reply if it commits.
    Committing(Value),
}

impl Scripts {
    pub(crate) fn new(is_enabled: bool) -> Scripts {
        Scripts { is_enabled, cache: Cache::default() }
    }

    /// Begins a call, or returns the reply to any other command.
    pub(crate) fn start(&self, command: ScriptCommand) -> Result<Call, Value> {
        let load = |text: &[u8]| {
            let refuse = |why| Value::Error(format!("ERR Error compiling script: {why}").into());
            self.cache.load(text).map_err(refuse)
        };
        let mut call = match command {
            _ if !self.is_enabled => return Err(Value::Error(TURNED_OFF.into())),
            ScriptCommand::Call(call) => call,
            ScriptCommand::Load(text) => return Err(Value::bulk(load(&text)?.0)),
            ScriptCommand::Exists(digests) => {
                let exists = |sha1: &String| Value::Integer(self.cache.get(sha1).is_some().into());
                return Err(Value::Array(digests.iter().map(exists).collect()));
            }
            ScriptCommand::Flush => {
                self.cache.clear();
                return Err(Value::OK);
            }
        };
        let code = match &mut call.source {
            ScriptSource::Text(text) => load(&mem::take(text))?.1,
            ScriptSource::Digest(sha1) => {
                self.cache.get(sha1).ok_or(Value::Error(NO_SCRIPT.into()))?
            }
        };
        Ok(Call { call, code, stage: Stage::New, limit: SMALL_MEMORY })
    }
}

impl Call {
    /// Returns the memory that the call holds between its steps, in bytes.
    pub(crate) fn size(&self) -> u64 {
        let reply =
            if let Stage::Committing(reply) = &self.stage { size_of_value(reply) } else { 0 };
        (self.call.size() + self.code.len() + reply) as u64
    }

    /// Returns the further memory that its next step needs, in bytes. The step after a transaction
    /// needs none, and must never be refused: the script may have taken effect.
    pub(crate) fn memory(&self) -> Option<u64> {
        match self.stage {
            Stage::Committing(_) => None,
            Stage::Reading if self.limit > SMALL_MEMORY => Some(LARGE_RUN),
            Stage::New | Stage::Reading => Some(0),
        }
    }

    /// Takes the next step, given the replies to what the last one has sent.
    pub(crate) fn step(&mut self, replies: &[Reply], times: Times) -> ScriptStep {
        match mem::replace(&mut self.stage, Stage::Reading) {
            Stage::Reading => self.run(replies, times).unwrap_or_else(ScriptStep::Done),
            Stage::New => ScriptStep::Read(self.call.reads()),
            Stage::Committing(reply) => match replies.first().map(Reply::has_committed) {
                Some(Ok(true)) => ScriptStep::Done(reply),
                Some(Err(error)) => ScriptStep::Done(error),
                _ if times.may_retry => {
                    self.stage = Stage::New;
                    ScriptStep::Again
                }
                _ => ScriptStep::Refused(CONFLICTS),
            },
        }
    }

    /// Runs the script on the keys that were read. An error is the reply.
    fn run(&mut self, replies: &[Reply], times: Times) -> Result<ScriptStep, Value> {
        let is_small = self.limit == SMALL_MEMORY;
        let result = if is_small && replies.iter().map(Reply::size).sum::<usize>() > SMALL_MEMORY {
            Err(Exceeded::Memory)
        } else {
            let mut workspace = Workspace::new(&self.call, replies, times.earliest, times.clock)?;
            let reply =
                self.code.run(&self.call, &mut workspace, Meter::start(self.limit, times.is_real));
            reply.map(|reply| (reply, workspace))
        };
        let limit = match result {
            Ok((error @ Value::Error(_), _)) => return Err(error),
            Ok((reply, workspace)) => {
                let Some(command) = workspace.into_command()? else {
                    return Ok(ScriptStep::Done(reply));
                };
                self.stage = Stage::Committing(reply);
                return Ok(ScriptStep::Write(command));
            }
            Err(Exceeded::Memory) if is_small => {
                self.limit = MAX_MEMORY;
                return Ok(ScriptStep::Again);
            }
            Err(Exceeded::Memory) => {
                format!("{MAX_MEMORY} bytes for its memory, or for its commands and its reply")
            }
            Err(Exceeded::Time) => {
                format!("{MAX_INSTRUCTIONS} instructions or {} ms", MAX_TIME.as_millis())
            }
        };
        Err(Value::Error(
            format!("ERR the script is over the limit of {limit}; it had no effect").into(),
        ))
    }
}

/// Returns the estimated memory of a reply, in bytes.
fn size_of_value(value: &Value) -> usize {
    size_of::<Value>()
        + match value {
            Value::Simple(text) | Value::Error(text) => text.len(),
            Value::Bulk(bytes) => bytes.len(),
            Value::Array(items) => items.iter().map(size_of_value).sum(),
            _ => 0,
        }
}
