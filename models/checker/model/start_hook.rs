//! Hands the reachable sets of servers from a search to the check of liveness.

use crate::model::assumptions::Scope;
use quorate_cluster::Server;
use quorate_specification::convergence::{Start, Starts};
use std::sync::{Arc, Mutex, PoisonError};

/// The hook of a search, if it has one.
pub(crate) type Hook<'a> = Option<&'a Arc<StartHook>>;

/// Sees each new set of servers.
#[derive(Debug)]
pub(crate) struct StartHook {
    /// Whether the servers get canonical names, because the search assumes symmetry.
    renames: bool,
    /// The start at which the search ends, and reports the run as a violation of Convergence.
    /// Without one, the hook collects all starts for the calm search.
    pub(crate) wanted: Option<Start>,
    starts: Mutex<Starts>,
}

impl StartHook {
    pub(crate) fn new(scope: &Scope, wanted: Option<Start>) -> Arc<StartHook> {
        Arc::new(StartHook { renames: scope.symmetry.is_some(), wanted, starts: Mutex::default() })
    }

    /// Takes reachable servers, with the bit of a `~>` formula. Returns whether the search ends.
    pub(crate) fn ends_at(&self, servers: &[Server], is_pending: bool) -> bool {
        let start = match self.renames {
            true => Start::new(&Vec::from_iter(servers), is_pending),
            false => Start::with_own_names(servers, is_pending),
        };
        if let Some(wanted) = &self.wanted {
            return start == *wanted;
        }
        self.starts.lock().unwrap_or_else(PoisonError::into_inner).insert(start);
        false
    }

    /// Removes and returns the collected starts.
    pub(crate) fn take(&self) -> Starts {
        std::mem::take(&mut *self.starts.lock().unwrap_or_else(PoisonError::into_inner))
    }
}
