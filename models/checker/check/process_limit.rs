//! The limits that `ulimit -d` and `ulimit -v` put on the memory of this process.
//!
//! They count reserved memory, not resident memory. An allocation beyond them fails, which aborts
//! the process. So a search must stop while its tables still have room to grow.

use super::limits::kibibytes_in;

/// The bytes that stay free besides a tenth of the limit, for the small tables of a model.
const FREE: u64 = 8 << 20;

/// The bytes that stay free for each thread, which allocates between two polls of the search.
const FREE_PER_THREAD: u64 = 4 << 20;

/// A resource limit on the memory of this process.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct ProcessLimit {
    /// The command of the shell that sets it.
    pub command: &'static str,
    /// Its size in bytes.
    pub bytes: u64,
    /// The field of `/proc/self/status` that it bounds.
    field: &'static str,
}

impl ProcessLimit {
    /// Returns the limits that are set.
    #[cfg(target_os = "linux")]
    pub fn all() -> impl Iterator<Item = ProcessLimit> {
        use nix::sys::resource::{RLIM_INFINITY, Resource, getrlimit};
        let resources = [
            (Resource::RLIMIT_DATA, "ulimit -d", "VmData:"),
            (Resource::RLIMIT_AS, "ulimit -v", "VmSize:"),
        ];
        resources.into_iter().filter_map(|(resource, command, field)| {
            let (bytes, _) = getrlimit(resource).ok().filter(|(soft, _)| *soft != RLIM_INFINITY)?;
            Some(ProcessLimit { command, bytes, field })
        })
    }

    /// Returns no limit, because only Linux reports the memory that they count.
    #[cfg(not(target_os = "linux"))]
    pub fn all() -> impl Iterator<Item = ProcessLimit> {
        std::iter::empty()
    }

    /// Returns the bytes that this process can still allocate.
    pub fn left(&self) -> u64 {
        self.bytes.saturating_sub(kibibytes_in("/proc/self/status", self.field).unwrap_or(0))
    }

    /// Returns whether a search must stop. It may allocate `growth` bytes at once.
    pub(super) fn is_near(&self, threads: usize, growth: u64) -> bool {
        let for_threads = (FREE_PER_THREAD * threads as u64).min(self.bytes / 4);
        self.left() < self.bytes / 10 + FREE + for_threads + growth
    }
}
