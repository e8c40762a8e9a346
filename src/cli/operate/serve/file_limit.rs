//! Fits the maximum number of clients to the limit on open files.
//!
//! Each client needs a file descriptor, and the soft limit is 1,024 on most systems. Beyond the
//! limit, connections would hang without an error. A server therefore raises the limit at startup.
//! If that is not enough, it accepts fewer clients, as Redis does.

use crate::cli::shell::open_files::raise_limit;

/// File descriptors reserved for the log, peers, HTTP, operators and system libraries.
const RESERVED: u64 = 256;

/// Raises the open file limit for a number of clients. Returns the number of clients that it
/// allows.
pub(crate) fn available_clients(wanted: usize) -> usize {
    let needed = wanted as u64 + RESERVED;
    let Some(limit) = raise_limit(needed) else { return wanted };
    let clients = clients_within(wanted, limit);
    if clients < wanted {
        tracing::warn!(
            "max-clients: {wanted} clients need {needed} open files, and the system allows {limit}; accepts \
             {clients} clients; try ulimit -n {needed}"
        );
    }
    clients
}

/// Returns the number of clients that fit within an open file limit.
fn clients_within(wanted: usize, limit: u64) -> usize {
    usize::try_from(limit.saturating_sub(RESERVED)).unwrap_or(usize::MAX).clamp(1, wanted)
}

#[test]
fn the_file_limit_bounds_the_number_of_clients() {
    assert_eq!(clients_within(100, 10_000), 100);
    assert_eq!(clients_within(100, 100 + RESERVED), 100);
    assert_eq!(clients_within(100, 99 + RESERVED), 99);
    assert_eq!(clients_within(100, 0), 1);
}
