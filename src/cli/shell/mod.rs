//! What all subcommands share: arguments, output, files, signals and exit codes.

pub(crate) mod allocator;
pub(crate) mod command_line;
pub(crate) mod escape;
pub(crate) mod exit;
#[cfg(unix)]
pub(crate) mod hangup;
pub(crate) mod help;
pub(crate) mod install;
pub(crate) mod interrupt;
pub(crate) mod invocation;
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
