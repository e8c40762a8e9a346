//! The limit of open files.
//!
//! Most systems allow a process 1,024 open files at first, and more if it asks. A server with many
//! clients needs more, and so does a search on disk with many threads.

use nix::sys::resource::{Resource, getrlimit, setrlimit};

/// Raises the limit of this process to `needed` files, as far as the system allows. Returns the
/// limit, unless the system does not tell it.
pub(crate) fn raise_limit(needed: u64) -> Option<u64> {
    let (soft, hard) = getrlimit(Resource::RLIMIT_NOFILE).ok()?;
    let raised = needed.min(hard);
    let is_raised = soft < raised && setrlimit(Resource::RLIMIT_NOFILE, raised, hard).is_ok();
    Some(if is_raised { raised } else { soft })
}
