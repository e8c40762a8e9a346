//! Runs scripts in Lua 5.4, within limits.
//!
//! Lua is C code that clients drive. So a script gets only the functions of `prelude.lua`, and is
//! accepted only as text.
//!
//! **The promise.** No call sees anything of an earlier one, although they share a state of Lua,
//! which costs far more to build than a usual script to run:
//!
//! - A call reaches only tables that were made for it, and functions that keep nothing.
//! - A state is dropped unless its call ends in an orderly way. So a call that runs out of memory
//!   has its second run, with more room for its output, without the garbage of others.

use super::bytecode::Bytecode;
use super::meter::{MAX_MEMORY, Meter, Stop};
use super::values::{from_lua, to_lua, to_word};
use mlua::{
    AppDataRef, Function, HookTriggers, Lua, LuaOptions, LuaString, StdLib, Table, Variadic,
    VmState,
};
use quorate_kv::Bytes;
use quorate_kv::resp::Value;
use quorate_kv::scripts::{Halt, ScriptCall, Workspace};
use quorate_runtime::sync::LazyLock;
use ring::digest::{SHA1_FOR_LEGACY_USE_ONLY, digest};
use std::cell::{Cell, RefCell};

/// The number of instructions between two checks of the limits.
const INSTRUCTIONS_PER_CHECK: u32 = 10;

/// The memory up to which a state is kept, in bytes. Its garbage counts towards [`MAX_MEMORY`], so
/// keeping it needs no budget.
const KEPT_MEMORY: usize = 256 * 1024;

/// The depth of the stack down to which an error looks for a line of the script.
const MAX_LEVELS: usize = 16;

/// The error of Lua for an allocation that the limit refuses.
const NO_MEMORY: &str = "not enough memory";

/// Parts of the errors that only Lua 5.4 or the prelude raises. Lua tells them only as text.
const UNLIKE_REDIS: [&str; 6] = [
    "has no integer representation",
    "attempt to perform 'n%",
    "position out of bounds",
    "attempt to call a nil value",
    "the global variable '",
    "would differ from Redis",
];

static PRELUDE: LazyLock<Result<Bytecode, String>> = LazyLock::new(Bytecode::of_prelude);

/// Returns the SHA-1 of some bytes in lower case.
pub(super) fn sha1_hex(bytes: &[u8]) -> String {
    let sum = digest(&SHA1_FOR_LEGACY_USE_ONLY, bytes);
    let digits = sum.as_ref().iter().flat_map(|byte| [byte >> 4, byte & 0xf]);
    digits.filter_map(|digit| char::from_digit(digit.into(), 16)).collect()
}

/// The Lua of one server. It starts with the first call.
#[derive(Default)]
pub(super) struct Engine {
    kept: Option<State>,
}

/// A state of Lua, and the two functions that its prelude has returned.
struct State {
    prepare: Function,
    run: Function,
    lua: Lua,
}

/// What the callbacks know of the call that runs.
struct Current {
    meter: Meter,
    /// The line that has raised an error.
    line: Cell<Option<usize>>,
}

fn current(lua: &Lua) -> AppDataRef<'_, Current> {
    lua.app_data_ref().expect("each call sets this first")
}

impl Engine {
    /// Runs a script. Returns its reply or the reason why it had to stop, and the line that has
    /// raised an error.
    pub(super) fn run(
        &mut self,
        code: &Bytecode,
        call: &ScriptCall,
        workspace: &mut Workspace,
        meter: Meter,
    ) -> (Result<Value, Stop>, Option<usize>) {
        // The state is taken out, so that a panic drops it too.
        let state = match self.kept.take().map_or_else(State::new, Ok) {
            Ok(state) => state,
            Err(error) => return (Ok(error_reply(&error)), None),
        };

        state.lua.set_app_data(Current { meter, line: Cell::new(None) });
        let result = state.call(code, call, workspace);
        let Current { meter, line } = state.lua.remove_app_data().expect("it was set above");

        if result.is_ok() && meter.verdict().is_ok() && state.lua.used_memory() <= KEPT_MEMORY {
            self.kept = Some(state);
        }
        let reply = result.unwrap_or_else(|error| {
            note_memory(&error, &meter);
            error_reply(&error)
        });
        (meter.verdict().map(|()| reply), line.get())
    }

    /// Returns the memory of the state that awaits the next call, in bytes.
    #[cfg(test)]
    pub(super) fn kept_memory(&self) -> Option<usize> {
        self.kept.as_ref().map(|state| state.lua.used_memory())
    }
}

impl State {
    fn new() -> mlua::Result<State> {
        let lua =
            Lua::new_with(StdLib::STRING | StdLib::TABLE | StdLib::MATH, LuaOptions::default())?;
        let check = lua.create_function(|lua, why| Ok(check_caught(&why, &current(lua).meter)?))?;
        let locate = lua.create_function(|lua, why: mlua::Value| {
            let line_at = |level| lua.inspect_stack(level, |frame| frame.current_line());
            current(lua).line.set((0..MAX_LEVELS).map_while(line_at).flatten().next());
            Ok(why)
        })?;
        let sha1 = lua.create_function(|_, text: LuaString| Ok(sha1_hex(&text.as_bytes())))?;

        let prelude = PRELUDE.as_ref().map_err(mlua::Error::runtime)?;
        let prelude = prelude.load(&lua, lua.globals())?;
        let modules: Table = lua.named_registry_value("_LOADED")?;
        let (prepare, run) = prelude.call((check, locate, sha1, modules))?;
        lua.set_memory_limit(lua.used_memory() + MAX_MEMORY)?;
        Ok(State { prepare, run, lua })
    }

    fn call(
        &self,
        code: &Bytecode,
        call: &ScriptCall,
        workspace: &mut Workspace,
    ) -> mlua::Result<Value> {
        let lua = &self.lua;
        let meter = &current(lua).meter;
        let keys = list(lua, &call.keys)?;
        let arguments = list(lua, &call.arguments)?;

        let workspace = RefCell::new(workspace);
        lua.scope(|scope| {
            let execute = scope.create_function(|lua, words: Variadic<mlua::Value>| {
                let reply = execute(call, &words, &mut workspace.borrow_mut(), meter)?;
                to_lua(lua, reply).inspect_err(|error| note_memory(error, meter))
            })?;
            let globals = self.prepare.call((execute, keys, arguments))?;
            let script = code.load(lua, globals)?;

            // Setting the hook restarts its count, so each call has the same number of instructions.
            count_instructions(lua)?;
            let result = self.run.call(script);
            lua.remove_hook();
            from_lua(&result?, 0, meter)
        })
    }
}

fn list(lua: &Lua, words: &[Bytes]) -> mlua::Result<Table> {
    let list = lua.create_table()?;
    words.iter().try_for_each(|word| list.raw_push(lua.create_string(&word[..])?))?;
    Ok(list)
}

fn count_instructions(lua: &Lua) -> mlua::Result<()> {
    let triggers = HookTriggers::new().every_nth_instruction(INSTRUCTIONS_PER_CHECK);
    lua.set_global_hook(triggers, |lua, frame| {
        // The prelude stands in for functions in C, so it counts only enough to end a loop.
        let is_in_script = frame.current_line().is_some();
        current(lua).meter.count(if is_in_script { INSTRUCTIONS_PER_CHECK } else { 1 })?;
        Ok(VmState::Continue)
    })
}

/// Fails if a script must not survive an error that it has caught.
fn check_caught(why: &mlua::Value, meter: &Meter) -> Result<(), Stop> {
    match why {
        mlua::Value::String(text) if *text == NO_MEMORY => Err(meter.stop(Stop::Memory)),
        mlua::Value::String(text) => {
            let text = text.to_string_lossy();
            if UNLIKE_REDIS.iter().any(|part| text.contains(part)) {
                meter.stop(Stop::Unsupported(format!("ERR {text}")));
            }
            meter.verdict()
        }
        mlua::Value::Error(error) => {
            note_memory(error, meter);
            meter.verdict()
        }
        _ => meter.verdict(),
    }
}

/// Tells the meter if an error is that of the memory limit.
fn note_memory(error: &mlua::Error, meter: &Meter) {
    match error {
        mlua::Error::MemoryError(_) => drop(meter.stop(Stop::Memory)),
        mlua::Error::CallbackError { cause, .. } => note_memory(cause, meter),
        _ => {}
    }
}

fn error_reply(error: &mlua::Error) -> Value {
    let text = error.to_string();
    let why = text.lines().next().unwrap_or_default().trim_start_matches("runtime error: ");
    Value::Error(format!("ERR {why}").into())
}

/// Executes `redis.pcall`. The error of a command is a reply, if Redis would give it too.
fn execute(
    call: &ScriptCall,
    arguments: &[mlua::Value],
    workspace: &mut Workspace,
    meter: &Meter,
) -> Result<Value, Stop> {
    let words = arguments.iter().map(|argument| to_word(argument, meter));
    let Some(words) = words.collect::<Result<Option<Vec<_>>, Stop>>()? else {
        return Ok(Value::Error(
            "ERR Lua redis lib command arguments must be strings or integers".into(),
        ));
    };
    if words.is_empty() {
        return Ok(Value::Error(
            "ERR Please specify at least one argument for this redis lib call".into(),
        ));
    }

    workspace.execute(call, &words, meter.limit).map_err(|halt| {
        meter.stop(match halt {
            Halt::TooLarge => Stop::Memory,
            Halt::UncertainTime => Stop::UncertainTime,
            Halt::Unsupported(error) => Stop::Unsupported(error),
        })
    })
}
