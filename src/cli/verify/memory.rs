//! The default memory limit of a search.

use crate::cli::shell::terminal::note;
use quorate_models::memory_available;
use std::sync::Once;

/// Returns 90 % of the available memory in bytes. Warns once if the system does not report it.
pub(crate) fn default_limit() -> Option<u64> {
    static WARNING: Once = Once::new();
    let available = memory_available();
    if available.is_none() {
        WARNING.call_once(|| {
            note(
                "warning: searches have no memory limit, because neither /proc/meminfo nor \
                 `sysctl hw.memsize` reports the memory; only quorate check takes a --memory-limit",
            );
        });
    }
    available.map(|bytes| bytes / 10 * 9)
}
