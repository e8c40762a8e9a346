//! The memory that the system lets a search use.

use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::terminal::note;
use crate::cli::shell::text::{count, memory};
use quorate_models::{ProcessLimit, default_memory_limit, memory_peak};
use std::sync::Once;

/// The bytes that a search allocates for its tables before it can be stopped.
const AT_START: u64 = 28 << 20;

/// The same for each of its threads, including the stack.
const AT_START_PER_THREAD: u64 = 3 << 20;

/// Whether a search can measure its memory on this system, and so keep a limit.
pub(crate) const IS_MEASURED: bool = cfg!(unix);

/// The warning on a system that does not report its available memory.
const NO_LIMIT: &str = if IS_MEASURED {
    "warning: searches have no memory limit, because neither /proc/meminfo nor \
     `sysctl hw.memsize` reports the memory; only quorate check takes a --memory-limit"
} else {
    "warning: searches have no memory limit on Windows; for a large model, use --search disk or WSL"
};

/// Returns the limit of a search in bytes. Warns if there is none.
pub(crate) fn default_limit() -> Option<u64> {
    warn_without_limit();
    default_memory_limit()
}

/// Warns once if the system does not report its available memory.
pub(crate) fn warn_without_limit() {
    static WARNING: Once = Once::new();
    WARNING.call_once(|| {
        if default_memory_limit().is_none() {
            note(NO_LIMIT);
        }
    });
}

/// Fails if a limit of the process would abort a search at its start.
pub(crate) fn must_suffice(threads: usize) -> Result<(), Failure> {
    let needed = AT_START + AT_START_PER_THREAD * threads as u64;
    let Some(limit) = ProcessLimit::all().find(|limit| limit.left() < needed) else {
        return Ok(());
    };
    // The suggested threads leave most of the memory to the states.
    let fewer = match limit.left().saturating_sub(AT_START) / AT_START_PER_THREAD / 4 {
        0 => String::new(),
        fitting => format!("--threads {fitting}, or "),
    };
    let (threads, needed, left) = (count(threads, "thread"), memory(needed), memory(limit.left()));
    let message = format!(
        "INCOMPLETE: a search with {threads} needs {needed} to begin, and `{}` leaves {left}; try \
         {fewer}a shell with a higher limit",
        limit.command
    );
    Err(Failure::new(Exit::Incomplete, message))
}

/// Returns the limit that a search on one thread is about to exceed: one of the process, or its `own`.
pub(crate) fn reached_limit(own: Option<u64>) -> Option<u64> {
    // The search may allocate this much before it asks again.
    const RESERVE: u64 = 16 << 20;

    let of_process = ProcessLimit::all().find(|limit| limit.left() < RESERVE);
    let own = own.filter(|limit| memory_peak().is_some_and(|used| used >= *limit));
    of_process.map(|limit| limit.bytes).or(own)
}

/// Returns the limit of the process that has this size, if that is what has stopped a search.
pub(crate) fn process_limit(bytes: u64) -> Option<ProcessLimit> {
    ProcessLimit::all().find(|limit| limit.bytes == bytes)
}
