//! The interfaces for storing snapshots and for fetching them from other servers.
//!
//! A snapshot transfer can be interrupted. The store then keeps the *part* that has arrived, and
//! the next transfer resumes after it, even after a restart or from another server. The sender
//! compares the checksum of the part with its own data. If they differ, it sends everything. So a
//! snapshot is never a mixture of two different ones.

use quorate_core::{Index, LogPosition, ServerId, Snapshot};
use std::fmt;
use std::io::{self, ErrorKind, Read, Write};

/// Writes the data of a snapshot.
pub type WriteData<'a> = dyn FnMut(&mut dyn Write) -> io::Result<()> + 'a;

/// A prefix of a snapshot's data. The default is the empty prefix.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Part {
    /// The number of bytes.
    pub length: u64,
    /// Their checksum, which all stores of a cluster compute in the same way.
    pub checksum: u32,
}

/// The data of a snapshot, starting at an offset.
pub struct SnapshotData {
    /// The number of bytes before this data: 0, or the length of the part that the reader has.
    pub offset: u64,
    /// The number of bytes in the whole snapshot, if it is known.
    pub length: Option<u64>,
    /// The data.
    pub data: Box<dyn Read + Send>,
}

impl SnapshotData {
    /// Cuts the data off after `count` bytes, like a broken connection, for tests and simulations.
    #[must_use]
    pub fn cut_off(self, count: u64) -> SnapshotData {
        SnapshotData { data: Box::new(self.data.take(count).chain(Broken)), ..self }
    }
}

impl fmt::Debug for SnapshotData {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let SnapshotData { offset, length, .. } = self;
        f.debug_struct("SnapshotData").field("offset", offset).field("length", length).finish()
    }
}

/// A reader that fails like a broken connection.
struct Broken;

impl Read for Broken {
    fn read(&mut self, _: &mut [u8]) -> io::Result<usize> {
        Err(ErrorKind::ConnectionReset.into())
    }
}

/// The snapshots on a disk. Threads share it.
///
/// A saved snapshot does not count until the storage has recorded it
/// ([`Storage::record_snapshot`](crate::Storage::record_snapshot)).
pub trait SnapshotStore: Send + Sync + 'static {
    /// Saves a snapshot durably. `write` writes its data after the first `offset` bytes: 0, or the
    /// length that [`SnapshotStore::part`] has returned. A crash leaves the whole snapshot or a
    /// part.
    ///
    /// If `write` fails with [`ErrorKind::ConnectionAborted`], the rest may follow later. So the
    /// store keeps what was written.
    ///
    /// # Errors
    /// If the snapshot may not be durable, or `write` fails. Other snapshots are unchanged.
    fn save(&self, snapshot: &Snapshot, offset: u64, write: &mut WriteData<'_>) -> io::Result<()>;

    /// Returns the intact prefix of a snapshot that the log has not recorded. Afterwards the
    /// snapshot counts as incomplete, even if it was complete.
    ///
    /// # Errors
    /// If the disk fails.
    fn part(&self, last: LogPosition) -> io::Result<Part>;

    /// Opens the data of the snapshot that ends at `last`, without the part that the reader has.
    /// Returns all of the data if it does not start with this part. Reading fails if the data is
    /// corrupt.
    ///
    /// # Errors
    /// If there is no such snapshot.
    fn open(&self, last: LogPosition, known: Part) -> io::Result<SnapshotData>;

    /// Removes all snapshots except those that end at one of these positions.
    ///
    /// # Errors
    /// If a file cannot be removed. The call can be repeated.
    fn retain(&self, kept: &[LogPosition]) -> io::Result<()>;

    /// Removes the snapshots up to the `end` of the log, except the `named` one. A server calls this
    /// at its start, once it has accepted the log and restored the named snapshot.
    ///
    /// # Errors
    /// If a file cannot be removed.
    #[doc(hidden)]
    fn remove_leftovers(&self, _named: LogPosition, _end: Index) -> io::Result<()> {
        Ok(())
    }
}

/// The snapshots of the other servers.
pub trait SnapshotSource: Send + Sync + 'static {
    /// Streams the data of another server's snapshot, without the part that this server has.
    ///
    /// # Errors
    /// If the server does not answer, or no longer has this snapshot.
    fn fetch(&self, from: ServerId, snapshot: &Snapshot, known: Part) -> io::Result<SnapshotData>;
}
