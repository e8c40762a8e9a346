//! Executes one command for scripts: EVAL, EVALSHA, SCRIPT, or a GET between them.

use super::cache::Cache;
use super::engine::Engine;
use super::meter::{CpuClock, MAX_INSTRUCTIONS, MAX_MEMORY, MAX_TIME, Meter, Stop, Stopwatch};
use quorate_kv::resp::Value;
use quorate_kv::scripts::{ScriptCall, ScriptCommand, ScriptSource, Workspace, Written};

const TURNED_OFF: &str = "ERR scripts are turned off on this server; start it with --scripts on";
const NO_SCRIPT: &str = "NOSCRIPT No matching script. Please use EVAL.";

/// The end of a command. Unless it has succeeded, its workspace must be discarded.
pub(super) enum Execution {
    Succeeded {
        reply: Value,
        written: Written,
    },
    Failed(String),
    /// It has failed at the limit of its time or its memory.
    OverLimit(String),
    /// It has run out of memory, but did not have the most room for its output.
    NeedsRoom,
    /// It has looked at a time while the bounds of the cluster clock are far apart.
    UncertainTime,
}

/// The compiled scripts of a server, its Lua, and its settings for them.
pub(super) struct Interpreter {
    is_enabled: bool,
    clock: CpuClock,
    cache: Cache,
    engine: Engine,
}

impl Interpreter {
    pub(super) fn new(is_enabled: bool, counts_time: bool) -> Interpreter {
        let clock = CpuClock::new(counts_time);
        Interpreter { is_enabled, clock, cache: Cache::default(), engine: Engine::default() }
    }

    pub(super) fn stopwatch(&mut self) -> Stopwatch {
        self.clock.start()
    }

    /// Executes a command whose output may have `room` bytes.
    pub(super) fn execute(
        &mut self,
        command: &ScriptCommand,
        workspace: &mut Workspace,
        room: usize,
    ) -> Execution {
        self.try_execute(command, workspace, room).unwrap_or_else(Execution::Failed)
    }

    fn try_execute(
        &mut self,
        command: &ScriptCommand,
        workspace: &mut Workspace,
        room: usize,
    ) -> Result<Execution, String> {
        let reply = match command {
            ScriptCommand::Get(key) => workspace.get(key),
            _ if !self.is_enabled => return Err(TURNED_OFF.into()),
            ScriptCommand::Call(call) => return self.call(call, workspace, room),
            ScriptCommand::Load(text) => Value::bulk(self.cache.load(text)?),
            ScriptCommand::Exists(digests) => {
                let exists = |sha1: &String| Value::Integer(self.cache.get(sha1).is_some().into());
                Value::Array(digests.iter().map(exists).collect())
            }
            ScriptCommand::Flush => {
                self.cache = Cache::default();
                Value::OK
            }
        };
        Ok(Execution::Succeeded { reply, written: Written::default() })
    }

    fn call(
        &mut self,
        call: &ScriptCall,
        workspace: &mut Workspace,
        room: usize,
    ) -> Result<Execution, String> {
        let sha1 = match &call.source {
            ScriptSource::Text(text) => &self.cache.load(text)?,
            ScriptSource::Digest(sha1) => sha1,
        };
        let meter = Meter::new(self.stopwatch(), room);
        let code = self.cache.get(sha1).ok_or(NO_SCRIPT)?;
        let (result, line) = self.engine.run(code, call, workspace, meter);

        // Redis names the place of an error in the same way.
        let place = line.map(|line| format!(" script: {sha1}, on @user_script:{line}."));
        let place = place.unwrap_or_default();
        let limit = match result {
            Ok(Value::Error(error)) => return Err(format!("{error}{place}")),
            Ok(reply) => {
                return Ok(Execution::Succeeded { reply, written: workspace.end_call(call)? });
            }
            Err(Stop::Unsupported(error)) => return Err(error + &place),
            Err(Stop::UncertainTime) => return Ok(Execution::UncertainTime),
            Err(Stop::Memory) if room < MAX_MEMORY => return Ok(Execution::NeedsRoom),
            Err(Stop::Memory) => {
                format!("{MAX_MEMORY} bytes for its memory, or for its commands and its reply")
            }
            Err(Stop::Time) => {
                format!("{MAX_INSTRUCTIONS} instructions or {} ms", MAX_TIME.as_millis())
            }
        };
        Ok(Execution::OverLimit(format!(
            "ERR the script is over the limit of {limit}; it had no effect{place}"
        )))
    }
}
