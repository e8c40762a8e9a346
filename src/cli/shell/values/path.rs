//! Expands `~` in paths. A shell does that neither in `--data=~/n1`, nor in a file.

use clap::Command;
use clap::builder::{PathBufValueParser, TypedValueParser};
use std::any::TypeId;
use std::path::PathBuf;

/// Replaces a leading `~` by the home directory. A path that exists as it is written keeps its
/// meaning, because it may hold data.
pub(crate) fn expanded(path: PathBuf) -> PathBuf {
    match (path.strip_prefix("~"), std::env::home_dir()) {
        (Ok(rest), Some(home)) if !path.exists() => home.join(rest),
        _ => path,
    }
}

/// Makes all paths of a command and of its subcommands expand `~`.
pub(crate) fn with_expanded_paths(command: Command) -> Command {
    command.mut_subcommands(with_expanded_paths).mut_args(|argument| {
        match argument.get_value_parser().type_id() == TypeId::of::<PathBuf>() {
            true => argument.value_parser(PathBufValueParser::new().map(expanded)),
            false => argument,
        }
    })
}
