//! Compiles the text of a script, in a state of Lua that runs nothing.

use mlua::chunk::ChunkMode;
use mlua::{Function, Lua, LuaOptions, StdLib, Table};

/// The memory of the compiler, in bytes.
const COMPILER_MEMORY: usize = 512 * 1024;

/// Precedes the first line of a script. In the scope of a variable that must be closed, `return f()`
/// is no tail call, so an error in `f` can still name its line.
const NO_TAIL_CALLS: &[u8] = b"local _end_of_script <close> = nil; ";

/// A compiled script. Lua does not verify bytecode, so only this file makes one.
pub(super) struct Bytecode(Vec<u8>);

impl Bytecode {
    /// # Errors
    /// The message of the compiler.
    pub(super) fn of_script(text: &[u8]) -> Result<Bytecode, String> {
        Bytecode::compile(&[NO_TAIL_CALLS, text].concat(), true)
    }

    /// Compiles the prelude without line numbers, so each line on the stack is one of the script.
    pub(super) fn of_prelude() -> Result<Bytecode, String> {
        Bytecode::compile(include_bytes!("prelude.lua"), false)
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

    /// Returns a new function with these globals.
    pub(super) fn load(&self, lua: &Lua, globals: Table) -> mlua::Result<Function> {
        lua.load(&self.0[..]).set_mode(ChunkMode::Binary).set_environment(globals).into_function()
    }
}
