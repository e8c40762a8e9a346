//! Reads how much memory the system lets the server use for its data.
//!
//! Each limit counts something else, so all are converted to a size of the heap. The page cache
//! never counts: the system reclaims it before it ends a process.

use nix::sys::resource::{Resource, getrlimit};
use quorate_models::{control_group_limit, kibibytes_in};

/// Systems report the absence of a limit as various numbers above this one.
const UNLIMITED: u64 = 1 << 60;
/// The resource limits, each with the field of `/proc/self/status` that it bounds.
const RESOURCES: [(Resource, &str); 2] =
    [(Resource::RLIMIT_DATA, "VmData:"), (Resource::RLIMIT_AS, "VmSize:")];
/// The assumed size of the program and its stacks without `/proc`, in bytes.
const OVERHEAD: u64 = 64 << 20;

/// The limits that the system enforces.
pub(super) struct SystemMemory {
    /// The bytes that each resource counts besides the heap: stacks, code and reserved arenas.
    overheads: [(Resource, u64); 2],
}

impl SystemMemory {
    /// Measures a server whose threads have started.
    pub(super) fn measure() -> SystemMemory {
        let overhead = |field: &str| Some(status(field)?.saturating_sub(heap()?));
        let overheads =
            RESOURCES.map(|(resource, field)| (resource, overhead(field).unwrap_or(OVERHEAD)));
        SystemMemory { overheads }
    }

    /// Returns the largest heap that the current limits allow in bytes, if there is a limit.
    pub(super) fn capacity(&self) -> Option<u64> {
        let resources = self.overheads.iter().filter_map(|&(resource, overhead)| {
            getrlimit(resource).ok().map(|(soft, _)| soft.saturating_sub(overhead))
        });
        resources.chain(control_group_limit("/".as_ref())).min().filter(|bytes| *bytes < UNLIMITED)
    }
}

/// Returns the memory of this process that no file backs in bytes, if the system has `/proc`.
fn heap() -> Option<u64> {
    Some(status("RssAnon:")? + status("VmSwap:").unwrap_or(0))
}

fn status(field: &str) -> Option<u64> {
    kibibytes_in("/proc/self/status", field)
}
