//! The process and its surroundings: arguments, output, files, memory, signals and exit codes.

pub(crate) mod allocator;
pub(crate) mod command_line;
pub(crate) mod compiled_core;
pub(crate) mod escape;
pub(crate) mod exit;
pub(crate) mod files;
#[cfg(unix)]
pub(crate) mod hangup;
pub(crate) mod help;
pub(crate) mod install;
pub(crate) mod interrupt;
pub(crate) mod invocation;
pub(crate) mod memory;
pub(crate) mod named_once;
pub(crate) mod open_files;
pub(crate) mod output_file;
pub(crate) mod program;
pub(crate) mod terminal;
pub(crate) mod text;
pub(crate) mod text_file;
pub(crate) mod typos;
pub(crate) mod usage;
pub(crate) mod values;
pub(crate) mod wrap;
