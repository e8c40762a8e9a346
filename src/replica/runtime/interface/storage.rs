//! The storage interface, through which the log writer reaches the disk.
//!
//! The protocol relies on one guarantee: writes that are reported durable are durable. [`Storage`]
//! is therefore one ordered stream of writes, and a write is durable when its call returns. After a
//! failed sync, the content of the disk is unknown, and a repeated sync can succeed without the
//! data \[Rebello20\]. An error therefore stops the server.

use crate::interface::problem::Problem;
use crate::interface::snapshot_store::SnapshotStore;
use quorate_core::{Log, ServerId, Snapshot, Term, Write};
use std::error::Error;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

/// The durable term, vote and log of one server. Only the log writer that owns it calls it.
pub trait Storage: Send + 'static {
    /// The commands in log entries.
    type Command;

    /// Performs the writes in order, and returns when all are durable. A crash may keep any prefix
    /// of them, but no part of a single write.
    ///
    /// Each write keeps the first `truncate_to` entries of the log, appends `entries`, and replaces
    /// term and vote. A write with a snapshot replaces the whole log by it.
    ///
    /// # Errors
    /// If the writes may not be durable. The server then stops and does not repeat them.
    fn write(&mut self, writes: &[Write<Self::Command>]) -> Result<(), StorageError>;

    /// Called once in each period without writes, and before the server ends. A storage can use the
    /// time for maintenance.
    ///
    /// # Errors
    /// As for [`Storage::write`].
    fn idle(&mut self) -> Result<(), StorageError> {
        Ok(())
    }

    /// Announces [`Limits::max_log_bytes`](crate::Limits::max_log_bytes), once, before any write.
    /// After a snapshot of all its entries, the log should be well below this size. Otherwise a
    /// leader refuses writes forever.
    fn set_limit(&mut self, _max_log_bytes: u64) {}

    /// Returns the files of the snapshots, if this storage has any.
    fn snapshots(&self) -> Option<Arc<dyn SnapshotStore>> {
        None
    }

    /// Returns a reader that looks for damage in the files of this storage, on a thread of its own.
    #[doc(hidden)]
    fn scrubber(&self) -> Option<Box<dyn Scrub>> {
        None
    }

    /// Records durably that the log begins after a snapshot. The storage can remove the entries in
    /// it.
    ///
    /// # Errors
    /// As for [`Storage::write`].
    fn record_snapshot(&mut self, _snapshot: &Snapshot) -> Result<(), StorageError> {
        Err(StorageError::new("this storage has no snapshots"))
    }

    /// Returns the size of the log in bytes, to compare with
    /// [`Limits::max_log_bytes`](crate::Limits::max_log_bytes).
    fn log_bytes(&self) -> u64;
}

/// A reader of everything that the next start needs.
pub trait Scrub: Send {
    /// Checks that the files exist, and reads a small part of them if that is due. `now` is the time
    /// since the start. Returns the current problem.
    fn step(&mut self, now: Duration) -> Option<Problem>;
}

/// The content of a storage when a server starts.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Recovered<C> {
    /// The term of the last durable write.
    pub term: Term,
    /// The vote of the last durable write.
    pub voted_for: Option<ServerId>,
    /// The durable log.
    pub log: Log<C>,
}

impl<C> Default for Recovered<C> {
    fn default() -> Recovered<C> {
        Recovered { term: Term::ZERO, voted_for: None, log: Log::default() }
    }
}

/// The reason why writes may not be durable.
#[derive(Debug)]
pub struct StorageError {
    cause: Box<dyn Error + Send + Sync>,
}

impl StorageError {
    /// Creates an error from its cause: an [`std::io::Error`] or a text, for example.
    pub fn new(cause: impl Into<Box<dyn Error + Send + Sync>>) -> StorageError {
        StorageError { cause: cause.into() }
    }
}

impl fmt::Display for StorageError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.cause.fmt(f)
    }
}

impl Error for StorageError {
    fn source(&self) -> Option<&(dyn Error + 'static)> {
        self.cause.source()
    }
}
