//! `--checkpoint`: lets a search resume after its process has exited.

use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::program;
use crate::cli::verify::check::arguments::CheckArguments;
use crate::cli::verify::check::resolved::Resolved;
use quorate_models::on_disk::has_checkpoint;
use quorate_models::{Checkpoint, Mode};
use quorate_specification::custom::Properties;
use std::fmt::{self, Display};
use std::fs::File;
use std::hash::{DefaultHasher, Hasher};
use std::io::{self, Read};
use std::sync::Arc;

/// Opens the checkpoint directory, if one is given.
pub(super) fn open(
    arguments: &CheckArguments,
    resolved: &Resolved,
    custom: &Properties,
) -> Result<Option<Arc<Checkpoint>>, Failure> {
    let Some(folder) = &arguments.checkpoint else { return Ok(None) };
    if has_checkpoint(folder) {
        let why = "checkpoint of a search on disk; leave out --search, or choose another folder";
        return Err(refuse(format_args!("{}: {why}", folder.display())));
    }
    let checkpoint =
        Checkpoint::open(folder, &Subject::of(arguments, resolved, custom)?.to_string());
    Ok(Some(Arc::new(checkpoint.map_err(refuse)?)))
}

/// Checks that an on-disk search does not shadow the checkpoint of an in-memory search.
pub(super) fn must_not_be_in_memory(arguments: &CheckArguments) -> Result<(), Failure> {
    let folder = arguments.checkpoint.as_deref().filter(|folder| Checkpoint::exists(folder));
    let why = "checkpoint of a search in memory; use the earlier command, or choose another folder";
    folder.map_or(Ok(()), |folder| Err(refuse(format_args!("{}: {why}", folder.display()))))
}

fn refuse(why: impl Display) -> Failure {
    Failure::new(Exit::CannotWrite, format_args!("--checkpoint: {why}"))
}

/// The identity of a search. Processes can share work only if their identities match.
#[derive(Clone)]
pub(super) struct Subject {
    pub(super) model: String,
    pub(super) build: String,
}

impl Subject {
    pub(super) fn of(
        arguments: &CheckArguments,
        resolved: &Resolved,
        custom: &Properties,
    ) -> Result<Subject, Failure> {
        let failed = |why| Failure::new(Exit::NoInput, format_args!("this program's file: {why}"));
        let build = format!("{}-{:016x}", env!("CARGO_PKG_VERSION"), build().map_err(failed)?);
        Ok(Subject { model: with_options(arguments, resolved, custom), build })
    }
}

impl Display for Subject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "quorate check {}; build {}", self.model, self.build)
    }
}

/// Returns everything that changes the states or the checks of a search.
fn with_options(arguments: &CheckArguments, resolved: &Resolved, custom: &Properties) -> String {
    let mut text = format!("{}{}", resolved.model.name, arguments.changes());
    // The name of the file does not matter, and its text is too long for an error message.
    if let Some(properties) = custom.text() {
        let mut hasher = DefaultHasher::new();
        hasher.write(properties.as_bytes());
        text.push_str(&format!(" --invariant (a text with the hash {:016x})", hasher.finish()));
    }
    if let Some(property) = arguments.property {
        text.push_str(&format!(" --property {property}"));
    }
    text.extend(arguments.without.iter().map(|one| format!(" --without {}", one.name())));
    text.extend(arguments.term_step.map(|step| format!(" --term-step {step}")));
    for (flag, is_given) in [
        (" --plain", resolved.mode == Mode::Plain),
        (" --recovery no", arguments.recovery == Some(false)),
        (" --minority-down no", !resolved.minority_down),
        (" --formulas", arguments.formulas),
        (" --validate", arguments.validate),
    ] {
        text.push_str(if is_given { flag } else { "" });
    }
    text
}

/// Returns a hash of this executable. A different build could reach different states from the same
/// checkpoint.
fn build() -> io::Result<u64> {
    let mut program = File::open(program::file()?)?;
    let (mut hasher, mut piece) = (DefaultHasher::new(), vec![0; 1 << 16]);
    loop {
        match program.read(&mut piece)? {
            0 => return Ok(hasher.finish()),
            count => hasher.write(&piece[..count]),
        }
    }
}
