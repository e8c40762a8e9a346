//! Raises the limit on open files.
//!
//! Most systems give a process a soft limit of 1,024 open files, which it may raise. A server with
//! many clients needs more, and so does an on-disk search with many threads.

/// Raises the limit of this process to `needed` files, as far as the system allows. Returns the
/// resulting limit, if the system reports it.
#[cfg(unix)]
pub(crate) fn raise_limit(needed: u64) -> Option<u64> {
    use nix::sys::resource::{Resource, getrlimit, setrlimit};

    let (soft, hard) = getrlimit(Resource::RLIMIT_NOFILE).ok()?;
    let raised = needed.min(hard);
    let is_raised = soft < raised && setrlimit(Resource::RLIMIT_NOFILE, raised, hard).is_ok();
    Some(if is_raised { raised } else { soft })
}

/// Returns no limit, because Windows has none that a search could reach.
#[cfg(windows)]
pub(crate) fn raise_limit(_needed: u64) -> Option<u64> {
    None
}
