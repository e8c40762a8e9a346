//! `--search disk`: searches state spaces that do not fit in memory, in one or more processes.
//!
//! A search that outgrows the memory starts again on disk. Its depth-first states are not whole
//! levels, which partial-order reduction and shortest counterexamples need.

use crate::cli::shell::command_line::CommandLine;
use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::open_files::raise_limit;
use crate::cli::shell::terminal::note;
use crate::cli::shell::text::memory;
use crate::cli::shell::{allocator, program};
use crate::cli::verify::check::arguments::CheckArguments;
use crate::cli::verify::check::checkpoint::Subject;
use quorate_models::ProcessLimit;
use quorate_models::on_disk::{Error, ErrorKind, Storage};
use std::fmt::Display;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::process::Command;
use std::time::{Duration, Instant};

/// Batches get the memory limit divided by this number. The model's tables take the rest.
const BATCH_SHARE: u64 = 5;

/// The memory for batches on a system that does not report its available memory, in bytes.
const DEFAULT_MEMORY: u64 = 1 << 30;

const CHECKPOINT_INTERVAL: Duration = Duration::from_secs(5);

/// The files that a thread has open during a checkpoint.
const FILES_PER_THREAD: u64 = 6;

/// File descriptors reserved for connections to other processes and for system libraries.
const RESERVED_FILES: u64 = 128;

/// The environment variable that holds the milliseconds spent before the search restarted on disk.
const SPENT: &str = "QUORATE_SPENT_MILLISECONDS";

/// Returns whether this process continues a search that has run out of memory.
pub(crate) fn has_restarted() -> bool {
    std::env::var_os(SPENT).is_some()
}

/// Returns the time at which the user started the command. The time limit counts from there.
pub(super) fn first_start() -> Instant {
    let spent = std::env::var(SPENT).ok().and_then(|text| text.parse().ok());
    let now = Instant::now();
    now.checked_sub(Duration::from_millis(spent.unwrap_or(0))).unwrap_or(now)
}

/// Raises the open file limit to suit a number of threads. Fails if the system's limit is too low.
pub(super) fn reserve_files(threads: usize) -> Result<(), Failure> {
    let needed = FILES_PER_THREAD * threads as u64 + RESERVED_FILES;
    let Some(limit) = raise_limit(needed).filter(|limit| *limit < needed) else { return Ok(()) };
    let message = format!(
        "threads: {threads} threads need {needed} open files, and the system allows {limit}; try \
         fewer threads, or ulimit -n {needed}"
    );
    Err(Failure::new(Exit::Unavailable, message))
}

/// Returns the directory and memory budget of a search. The default directory is derived from the
/// command, so the same command finds its checkpoint again.
pub(super) fn storage(arguments: &CheckArguments, subject: &Subject, processes: usize) -> Storage {
    let subject = subject.to_string();
    let hasher = BuildHasherDefault::<DefaultHasher>::default();
    let hash = hasher.hash_one((&subject, processes, arguments.threads())) as u32;
    let default = || format!("target/checkpoint-{hash:08x}").into();
    let limit =
        ProcessLimit::all().map(|limit| limit.left()).chain(arguments.limits().memory).min();
    Storage {
        folder: arguments.checkpoint.clone().unwrap_or_else(default),
        subject,
        memory: limit.map_or(DEFAULT_MEMORY, |limit| limit / BATCH_SHARE),
        checkpoint_interval: CHECKPOINT_INTERVAL,
    }
}

/// Explains why a search failed, and how to resume it.
pub(super) fn failure(error: &Error, arguments: &CheckArguments, line: &CommandLine) -> Failure {
    match error.kind {
        ErrorKind::Folder => Failure::new(Exit::CannotWrite, error),
        ErrorKind::Panicked => {
            let message = format!("INCOMPLETE: {error}; this is a bug in the checker");
            Failure::new(Exit::Incomplete, message)
        }
        ErrorKind::Disk | ErrorKind::Lost => resumable(error, arguments, line),
    }
}

/// Returns the failure of a search whose last checkpoint is still valid.
pub(super) fn resumable(
    why: impl Display,
    arguments: &CheckArguments,
    line: &CommandLine,
) -> Failure {
    let how =
        if arguments.hosts.is_some() { "start all processes again, this one with" } else { "run" };
    Failure::new(Exit::Incomplete, format_args!("INCOMPLETE: {why}; to resume, {how}: {line}"))
}

/// Replaces this process with another search, which frees all of its memory. Returns only on failure.
pub(super) fn start_again(line: &CommandLine, search: &str, limit: u64, begun: Instant) -> Failure {
    let limit = memory(limit);
    note(&format!("the states need more than {limit}; beginning again with --search {search}"));
    let mut line = line.with("--search", search);
    line.0.retain(|word| word != "--");
    let spent = begun.elapsed().as_millis().to_string();
    let start = |mut command: Command| {
        allocator::forget_settings(&mut command);
        program::replace_with(command.args(&line.0).env(SPENT, spent))
    };
    let (Ok(error) | Err(error)) = program::command().map(start);
    Failure::new(Exit::Incomplete, format_args!("INCOMPLETE: {error}; try {line}"))
}
