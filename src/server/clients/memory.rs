//! The memory of one connection. This module knows no socket, pipeline or router.
//!
//! | owner | decides |
//! |---|---|
//! | `MemoryAccount` | how much each step of a request needs |
//! | `Reservation` | whether the step gets that now, later or never |
//! | `RequestTime` | how long it may wait |
//! | `Buffers`, `Backlog` | what a client may keep between its requests |

mod account;
mod backlog;
mod buffers;
mod request_time;
mod reservation;

pub(super) use account::{MemoryAccount, SMALL_READ, command_memory};
pub(super) use backlog::Backlog;
pub(super) use buffers::{Buffers, SMALL_REPLY};
pub(super) use reservation::Grant;
use std::time::Duration;

/// The interval at which a connection looks whether others need the memory that it holds idly.
pub(super) const RECHECK: Duration = Duration::from_millis(100);

/// The input and output that a connection has buffered. Each reservation measures them anew, so the
/// account keeps no copy that could be out of date.
pub(crate) trait Buffered {
    /// Returns the memory of the unparsed input and the unwritten output, in bytes.
    fn buffered_bytes(&self) -> u64;

    /// Returns the number of bytes that the current argument lacks, if its length has arrived.
    fn missing_bytes(&self) -> usize;

    /// Returns whether the last visit has left replies that the client did not take.
    fn is_stalled(&self) -> bool;
}
