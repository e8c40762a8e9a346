//! Implements the runtime's `Storage` trait for the write-ahead log.
//!
//! The log writer of the runtime hands over all pending writes at once. They become one batch with
//! one sync, which is the group commit.

use crate::files::Files;
use crate::recovery::Recovered;
use crate::wal::Wal;
use quorate_core::{Snapshot, Write};
use quorate_runtime::{Scrub, SnapshotStore, Storage, StorageError};
use serde::Serialize;
use std::sync::Arc;

impl<C: Serialize + 'static, F: Files> Storage for Wal<C, F> {
    type Command = C;

    fn write(&mut self, writes: &[Write<C>]) -> Result<(), StorageError> {
        self.append(writes).map_err(StorageError::new)
    }

    fn idle(&mut self) -> Result<(), StorageError> {
        Wal::idle(self).map_err(StorageError::new)
    }

    fn set_limit(&mut self, max_log_bytes: u64) {
        Wal::set_limit(self, max_log_bytes);
    }

    fn snapshots(&self) -> Option<Arc<dyn SnapshotStore>> {
        Some(Arc::new(self.snapshot_files()))
    }

    fn scrubber(&self) -> Option<Box<dyn Scrub>> {
        Some(Box::new(self.new_scrubber()))
    }

    fn record_snapshot(&mut self, snapshot: &Snapshot) -> Result<(), StorageError> {
        Wal::record_snapshot(self, snapshot).map_err(StorageError::new)
    }

    fn log_bytes(&self) -> u64 {
        self.bytes()
    }
}

impl<C> From<Recovered<C>> for quorate_runtime::Recovered<C> {
    fn from(recovered: Recovered<C>) -> quorate_runtime::Recovered<C> {
        let Recovered { term, voted_for, log, .. } = recovered;
        quorate_runtime::Recovered { term, voted_for, log }
    }
}
