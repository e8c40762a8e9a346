//! The write-ahead log: term, vote and entries of one server, on disk.
//!
//! A server may forget everything except its promises: its votes, and the entries that it has
//! acknowledged. A server that restarts with less could vote twice, or lose a committed entry. The
//! log therefore has one rule: **a log that opens contains everything that was reported durable.
//! Otherwise it is refused.** The limits of this rule are listed below.
//!
//! The log is an ordered stream of records: the initial members of the cluster, the start of the
//! server, the writes of the core, each a [`quorate_core::Write`], and the ends of snapshots.
//! Concurrent writes form a *batch*. The log writes and syncs a batch as a whole before it begins
//! the next one. Batches are stored in *segments*: files of a fixed length, filled with zeros in
//! advance.
//!
//! # Reading order
//! 1. `format`: the bytes. `record`: the content of a batch. `identity`: the owner of a log.
//! 2. `chain`: which batches count, and how a torn write differs from corruption. `scan` finds
//!    batches, `replay` applies their records, and `base` checks these.
//! 3. `creation`: creating a log. `recovery`: opening it.
//! 4. `wal`: writing, and the behaviour after a failure. `storage`: the interface to the runtime.
//! 5. `files`: the file system. `testing` simulates one with faults and crashes.
//! 6. `snapshots`: the files that replace old segments. `removal` removes these segments.
//!    `snapshot_file`: the format of these files, also for backups.
//! 7. `inspect`: a read-only view of a log. `stopped`: its content, to rescue the data.
//!    `format_1`: the same for a log of format 1.
//!
//! # Limitations
//! - Damage to the very last batch looks like a torn write, and is trimmed. The log therefore seals
//!   the last batch when it is idle and when it is opened.
//! - If the disk reports a sync that it has not done, the log cannot notice a loss at its end. It
//!   notices a loss before any surviving batch.
//! - A physical sector can contain several batches. If a power failure destroys a sector during a
//!   write, and the disk reports no read error, the log trims the durable batches in it, too.
//! - An old copy of the whole directory looks like the log. Never start a server from one.
//! - A log opens even if its snapshot is damaged. The server refuses it when it reads the snapshot.
//! - Checksums protect against accidents, not against forgery.

// Every server needs this crate, and its durability rests on the file semantics of Unix.
#[cfg(windows)]
compile_error!(
    "the servers do not run on Windows; use WSL, or build only the checker, with `cargo quorate` \
     or without the default features"
);

mod backup_file;
mod base;
mod chain;
mod creation;
mod directory;
mod error;
mod files;
mod format;
mod format_1;
mod identity;
mod inspect;
mod large_file;
mod options;
mod record;
mod recovery;
mod removal;
mod replay;
mod scan;
mod scrub;
mod snapshot_file;
mod snapshots;
mod stopped;
mod storage;
#[doc(hidden)]
pub mod testing;
mod wal;

#[doc(hidden)]
pub use backup_file::save_backup;
#[doc(hidden)]
pub use directory::lock_directory;
pub use error::WalError;
#[doc(hidden)]
pub use files::replace_file;
pub use files::{Aside, Files, RealFiles, RealLock, write_all};
#[doc(hidden)]
pub use format_1::Format1Log;
pub use identity::Owner;
#[doc(hidden)]
pub use inspect::{Verdict, inspect, inspect_any};
pub use options::Options;
pub use recovery::{Notes, Recovered, Trimmed};
#[doc(hidden)]
pub use snapshot_file::{SnapshotReader, Written, save_snapshot};
pub use snapshots::SnapshotFiles;
#[doc(hidden)]
pub use snapshots::snapshots_in;
#[doc(hidden)]
pub use stopped::StoppedLog;
pub use wal::Wal;
