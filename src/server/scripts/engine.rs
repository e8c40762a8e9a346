//! Runs a script in a new state of Lua 5.4, within limits.
//!
//! Lua is C code that clients drive. So a script gets only the functions of `prelude.lua`, is loaded
//! only as text, and shares nothing with any other run.

use super::meter::{Exceeded, Meter};
use mlua::chunk::ChunkMode;
use mlua::{Function, HookTriggers, Lua, LuaOptions, StdLib, Variadic, VmState};
use quorate_kv::resp::Value;
use quorate_kv::scripts::{ScriptCall, Workspace};
use quorate_runtime::sync::LazyLock;
use std::cell::RefCell;
use std::rc::Rc;

/// The number of instructions between two checks of the limits.
const INSTRUCTIONS_PER_CHECK: u32 = 10;

/// The greatest depth of the tables in a reply.
const MAX_DEPTH: u32 = 16;

/// The memory of the compiler, in bytes.
const COMPILER_MEMORY: usize = 512 * 1024;

/// The error of Lua for an allocation that the limit refuses.
const NO_MEMORY: &str = "not enough memory";

/// A compiled script. Lua does not verify bytecode, so only [`Bytecode::compile`] makes one.
pub(super) struct Bytecode(Vec<u8>);

static PRELUDE: LazyLock<Result<Bytecode, String>> =
    LazyLock::new(|| Bytecode::compile("=prelude", include_bytes!("prelude.lua")));

impl Bytecode {
    /// # Errors
    /// The message of the compiler.
    pub(super) fn compile(name: &str, text: &[u8]) -> Result<Bytecode, String> {
        let compile = || {
            let lua = Lua::new_with(StdLib::NONE, LuaOptions::default())?;
            lua.set_memory_limit(COMPILER_MEMORY)?;
            Ok(lua.load(text).set_name(name).set_mode(ChunkMode::Text).into_function()?.dump(false))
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

    /// Runs the script, and returns its reply. That is an error if the script has failed.
    ///
    /// # Errors
    /// The script has reached a limit, whatever it has done afterwards.
    pub(super) fn run(
        &self,
        call: &ScriptCall,
        workspace: &mut Workspace,
        meter: Meter,
    ) -> Result<Value, Exceeded> {
        let meter = Rc::new(meter);
        let result = self.try_run(call, workspace, &meter);
        let result = result.map_err(|error| note_memory(error, &meter));
        meter.verdict()?;
        Ok(result
            .unwrap_or_else(|error| Value::Error(format!("ERR {}", first_line(&error)).into())))
    }

    fn try_run(
        &self,
        call: &ScriptCall,
        workspace: &mut Workspace,
        meter: &Rc<Meter>,
    ) -> mlua::Result<Value> {
        let lua =
            Lua::new_with(StdLib::STRING | StdLib::TABLE | StdLib::MATH, LuaOptions::default())?;
        lua.set_memory_limit(lua.used_memory() + meter.memory())?;
        for (name, words) in [("KEYS", &call.keys), ("ARGV", &call.arguments)] {
            let list = lua.create_table()?;
            words.iter().try_for_each(|word| list.raw_push(lua.create_string(&word[..])?))?;
            lua.globals().raw_set(name, list)?;
        }
        let (workspace, counter) = (RefCell::new(workspace), Rc::clone(meter));
        lua.scope(|scope| {
            let execute = scope.create_function(|lua, words: Variadic<mlua::Value>| {
                let reply = execute(&words, &mut workspace.borrow_mut(), meter)?;
                to_lua(lua, reply).map_err(|error| note_memory(error, meter))
            })?;
            let check = scope.create_function(|_, why: mlua::Value| {
                match why {
                    mlua::Value::String(text) if text == NO_MEMORY => {
                        meter.exceed(Exceeded::Memory)
                    }
                    mlua::Value::Error(error) => drop(note_memory(*error, meter)),
                    _ => {}
                }
                Ok(meter.verdict()?)
            })?;
            let prelude = PRELUDE.as_ref().map_err(mlua::Error::runtime)?;
            let protected: Function = prelude.load(&lua)?.call((execute, check))?;
            lua.set_hook(
                HookTriggers::new().every_nth_instruction(INSTRUCTIONS_PER_CHECK),
                move |_, _| {
                    counter.count(INSTRUCTIONS_PER_CHECK)?;
                    Ok(VmState::Continue)
                },
            )?;
            from_lua(&protected.call(self.load(&lua)?)?, 0, meter)
        })
    }
}

impl From<Exceeded> for mlua::Error {
    fn from(_: Exceeded) -> mlua::Error {
        mlua::Error::runtime("a limit is reached")
    }
}

/// Tells the meter if an error is that of the memory limit.
fn note_memory(error: mlua::Error, meter: &Meter) -> mlua::Error {
    match &error {
        mlua::Error::MemoryError(_) => meter.exceed(Exceeded::Memory),
        mlua::Error::CallbackError { cause, .. } => {
            drop(note_memory(mlua::Error::clone(cause), meter))
        }
        _ => {}
    }
    error
}

fn first_line(error: &mlua::Error) -> String {
    let text = error.to_string();
    text.lines().next().unwrap_or_default().trim_start_matches("runtime error: ").to_owned()
}

/// Executes `redis.pcall`. The error of a command is a reply.
fn execute(words: &[mlua::Value], workspace: &mut Workspace, meter: &Meter) -> mlua::Result<Value> {
    let mut command = Vec::new();
    for word in words {
        command.push(match word {
            mlua::Value::String(text) => copy(text, meter)?,
            mlua::Value::Integer(number) => number.to_string().into_bytes(),
            mlua::Value::Number(number) => number.to_string().into_bytes(),
            _ => {
                return Ok(Value::Error(
                    "ERR Lua redis lib command arguments must be strings or integers".into(),
                ));
            }
        });
        meter.take(0)?;
    }
    if command.is_empty() {
        return Ok(Value::Error(
            "ERR Please specify at least one argument for this redis lib call".into(),
        ));
    }
    let reply = workspace.execute(&command, meter.memory());
    reply.ok_or_else(|| {
        meter.exceed(Exceeded::Memory);
        Exceeded::Memory.into()
    })
}

/// Copies a string out of Lua. A table can hold one string many times, so each copy counts.
fn copy(text: &mlua::LuaString, meter: &Meter) -> Result<Vec<u8>, Exceeded> {
    let bytes = text.as_bytes();
    meter.take(bytes.len()).map(|()| bytes.to_vec())
}

/// Converts the reply of a command as Redis does.
fn to_lua(lua: &Lua, reply: Value) -> mlua::Result<mlua::Value> {
    let field =
        |name: &str, text: &str| lua.create_table_from([(name, text)]).map(mlua::Value::Table);
    match reply {
        Value::Integer(number) => Ok(mlua::Value::Integer(number)),
        Value::Bulk(bytes) => lua.create_string(bytes).map(mlua::Value::String),
        Value::Simple(text) => field("ok", &text),
        Value::Error(text) => field("err", &text),
        Value::Array(items) => {
            let list = lua.create_table()?;
            items.into_iter().try_for_each(|item| list.raw_push(to_lua(lua, item)?))?;
            Ok(mlua::Value::Table(list))
        }
        _ => Ok(mlua::Value::Boolean(false)),
    }
}

/// Converts the result of a script as Redis does. A list ends at its first nil.
fn from_lua(value: &mlua::Value, depth: u32, meter: &Meter) -> mlua::Result<Value> {
    meter.take(0)?;
    let text = |text| copy(text, meter).map(|bytes| String::from_utf8_lossy(&bytes).into_owned());
    Ok(match value {
        mlua::Value::Boolean(true) => Value::Integer(1),
        mlua::Value::Integer(number) => Value::Integer(*number),
        mlua::Value::Number(number) => Value::Integer(*number as i64),
        mlua::Value::String(bytes) => Value::Bulk(copy(bytes, meter)?),
        mlua::Value::Table(_) if depth == MAX_DEPTH => {
            let why = format!("the reply of the script nests more than {MAX_DEPTH} tables");
            return Err(mlua::Error::runtime(why));
        }
        mlua::Value::Table(table) => match &(table.raw_get("err")?, table.raw_get("ok")?) {
            (mlua::Value::String(why), _) => Value::Error(text(why)?.into()),
            (_, mlua::Value::String(status)) => Value::Simple(text(status)?.into()),
            _ => {
                let items = table.sequence_values().map(|item| from_lua(&item?, depth + 1, meter));
                Value::Array(items.collect::<mlua::Result<_>>()?)
            }
        },
        _ => Value::Null,
    })
}
