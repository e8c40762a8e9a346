//! Hands the reachable sets of servers from a search to the check of liveness.

use quorate_cluster::Server;
use quorate_specification::convergence::{Start, Starts};
use std::sync::{Arc, Mutex, PoisonError};

/// The hook of a search, if it has one.
pub(crate) type Hook<'a> = Option<&'a Arc<StartHook>>;

/// What a search does with each new set of servers.
#[derive(Debug)]
pub(crate) enum StartHook {
    /// It collects them for the calm search.
    Collect(Mutex<Starts>),
    /// It ends at this one, and reports the run as a violation of Convergence.
    Find(Start),
}

impl StartHook {
    pub(crate) fn collecting() -> Arc<StartHook> {
        Arc::new(StartHook::Collect(Mutex::default()))
    }

    /// Takes reachable servers, with the bit of a `~>` formula. Returns whether the search ends.
    pub(crate) fn ends_at(&self, servers: &[Server], is_pending: bool) -> bool {
        let start = Start::new(&Vec::from_iter(servers), is_pending);
        match self {
            StartHook::Find(wanted) => start == *wanted,
            StartHook::Collect(starts) => {
                starts.lock().unwrap_or_else(PoisonError::into_inner).insert(start);
                false
            }
        }
    }

    /// Removes and returns the collected starts.
    pub(crate) fn take(&self) -> Starts {
        let StartHook::Collect(starts) = self else { return Starts::default() };
        std::mem::take(&mut *starts.lock().unwrap_or_else(PoisonError::into_inner))
    }
}
