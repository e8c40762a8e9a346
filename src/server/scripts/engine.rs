//! Runs a script in a new state of Lua 5.4, within limits.
//!
//! Lua is C code that clients drive. So a script gets only the functions of `prelude.lua`, is loaded
//! only as text, and shares nothing with any other run.

use super::meter::{MAX_MEMORY, Meter, Stop};
use super::values::{from_lua, to_lua, to_word};
use mlua::chunk::ChunkMode;
use mlua::{Function, HookTriggers, Lua, LuaOptions, LuaString, StdLib, Variadic, VmState};
use quorate_kv::resp::Value;
use quorate_kv::scripts::{Halt, ScriptCall, Workspace};
use quorate_runtime::sync::LazyLock;
use ring::digest::{SHA1_FOR_LEGACY_USE_ONLY, digest};
use std::cell::{Cell, RefCell};
use std::rc::Rc;

/// The number of instructions between two checks of the limits.
const INSTRUCTIONS_PER_CHECK: u32 = 10;

/// The memory of the compiler, in bytes.
const COMPILER_MEMORY: usize = 512 * 1024;

/// Precedes the first line of a script. In the scope of a variable that must be closed, `return f()`
/// is no tail call, so an error in `f` can still name its line.
const NO_TAIL_CALLS: &[u8] = b"local _end_of_script <close> = nil; ";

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

/// A compiled script. Lua does not verify bytecode, so only this file makes one.
pub(super) struct Bytecode(Vec<u8>);

/// It has no line numbers, so each line on the stack is one of the script.
static PRELUDE: LazyLock<Result<Bytecode, String>> =
    LazyLock::new(|| Bytecode::compile(include_bytes!("prelude.lua"), false));

/// Returns the SHA-1 of some bytes in lower case.
pub(super) fn sha1_hex(bytes: &[u8]) -> String {
    let sum = digest(&SHA1_FOR_LEGACY_USE_ONLY, bytes);
    sum.as_ref().iter().map(|byte| format!("{byte:02x}")).collect()
}

impl Bytecode {
    /// # Errors
    /// The message of the compiler.
    pub(super) fn of_script(text: &[u8]) -> Result<Bytecode, String> {
        Bytecode::compile(&[NO_TAIL_CALLS, text].concat(), true)
    }

    fn compile(text: &[u8], has_lines: bool) -> Result<Bytecode, String> {
        let compile = || {
            let lua = Lua::new_with(StdLib::NONE, LuaOptions::default())?;
            lua.set_memory_limit(COMPILER_MEMORY)?;
            let chunk = lua.load(text).set_name("=user_script").set_mode(ChunkMode::Text);
            Ok(chunk.into_function()?.dump(!has_lines))
        };
        compile().map(Bytecode).map_err(|error| match error {
            mlua::Error::SyntaxError { message, .. } => message,
            other => other.to_string(),
        })
    }

    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    fn load(&self, lua: &Lua) -> mlua::Result<Function> {
        lua.load(&self.0[..]).set_mode(ChunkMode::Binary).into_function()
    }

    /// Runs the script. Returns its reply or the reason why it had to stop, and the line that has
    /// raised an error.
    pub(super) fn run(
        &self,
        call: &ScriptCall,
        workspace: &mut Workspace,
        meter: Meter,
    ) -> (Result<Value, Stop>, Option<usize>) {
        let meter = Rc::new(meter);
        let line = Cell::new(None);
        let reply = self.try_run(call, workspace, &meter, &line).unwrap_or_else(|error| {
            note_memory(&error, &meter);
            Value::Error(format!("ERR {}", first_line(&error)).into())
        });
        (meter.verdict().map(|()| reply), line.get())
    }

    fn try_run(
        &self,
        call: &ScriptCall,
        workspace: &mut Workspace,
        meter: &Rc<Meter>,
        line: &Cell<Option<usize>>,
    ) -> mlua::Result<Value> {
        let lua =
            Lua::new_with(StdLib::STRING | StdLib::TABLE | StdLib::MATH, LuaOptions::default())?;
        lua.set_memory_limit(lua.used_memory() + MAX_MEMORY)?;
        for (name, words) in [("KEYS", &call.keys), ("ARGV", &call.arguments)] {
            let list = lua.create_table()?;
            words.iter().try_for_each(|word| list.raw_push(lua.create_string(&word[..])?))?;
            lua.globals().raw_set(name, list)?;
        }

        let workspace = RefCell::new(workspace);
        lua.scope(|scope| {
            let execute = scope.create_function(|lua, words: Variadic<mlua::Value>| {
                let reply = execute(call, &words, &mut workspace.borrow_mut(), meter)?;
                to_lua(lua, reply).inspect_err(|error| note_memory(error, meter))
            })?;
            let check = scope.create_function(|_, why| Ok(check_caught(&why, meter)?))?;
            let locate = scope.create_function(|lua, why: mlua::Value| {
                let line_at = |level| lua.inspect_stack(level, |frame| frame.current_line());
                line.set((0..MAX_LEVELS).map_while(line_at).flatten().next());
                Ok(why)
            })?;
            let sha1 =
                scope.create_function(|_, text: LuaString| Ok(sha1_hex(&text.as_bytes())))?;

            let prelude = PRELUDE.as_ref().map_err(mlua::Error::runtime)?;
            let protected: Function = prelude.load(&lua)?.call((execute, check, locate, sha1))?;
            count_instructions(&lua, Rc::clone(meter))?;
            from_lua(&protected.call(self.load(&lua)?)?, 0, meter)
        })
    }
}

fn count_instructions(lua: &Lua, meter: Rc<Meter>) -> mlua::Result<()> {
    let triggers = HookTriggers::new().every_nth_instruction(INSTRUCTIONS_PER_CHECK);
    lua.set_hook(triggers, move |_, frame| {
        // The prelude stands in for functions in C, so it counts only enough to end a loop.
        let is_in_script = frame.current_line().is_some();
        meter.count(if is_in_script { INSTRUCTIONS_PER_CHECK } else { 1 })?;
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

fn first_line(error: &mlua::Error) -> String {
    let text = error.to_string();
    text.lines().next().unwrap_or_default().trim_start_matches("runtime error: ").to_owned()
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
