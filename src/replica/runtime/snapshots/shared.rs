//! The snapshots that a server shares with its peers, and the failures to read them.
//!
//! A running server reads its own snapshot only for a peer. So this is where it learns that the
//! file is damaged or missing.

use crate::interface::snapshot_store::{Part, SnapshotData, SnapshotStore, WriteData};
use crate::sync::Mutex;
use quorate_core::{LogPosition, Snapshot};
use std::io::{self, ErrorKind, Read};
use std::sync::Arc;

/// The last snapshot that could not be read for a peer. Clones share it.
#[derive(Clone)]
pub(crate) struct Unreadable(Arc<Mutex<Option<LogPosition>>>);

impl Unreadable {
    pub(crate) fn new() -> Unreadable {
        Unreadable(Arc::new(Mutex::new(None)))
    }

    /// Takes the snapshot, if there was a failure since the last call.
    pub(crate) fn take(&self) -> Option<LogPosition> {
        self.0.lock().take()
    }

    /// Returns the same store, which reports here each failure to read a snapshot.
    pub(crate) fn watch(&self, store: &Arc<dyn SnapshotStore>) -> Arc<dyn SnapshotStore> {
        Arc::new(WatchedStore { store: Arc::clone(store), unreadable: self.clone() })
    }

    fn report(&self, last: LogPosition, error: &io::Error) {
        if error.kind() != ErrorKind::Interrupted {
            *self.0.lock() = Some(last);
        }
    }
}

struct WatchedStore {
    store: Arc<dyn SnapshotStore>,
    unreadable: Unreadable,
}

impl SnapshotStore for WatchedStore {
    fn save(&self, snapshot: &Snapshot, offset: u64, write: &mut WriteData<'_>) -> io::Result<()> {
        self.store.save(snapshot, offset, write)
    }

    fn part(&self, last: LogPosition) -> io::Result<Part> {
        self.store.part(last)
    }

    fn open(&self, last: LogPosition, known: Part) -> io::Result<SnapshotData> {
        let unreadable = self.unreadable.clone();
        let found = self.store.open(last, known);
        let found = found.inspect_err(|error| unreadable.report(last, error))?;
        let data = Box::new(WatchedData { data: found.data, last, unreadable });
        Ok(SnapshotData { data, ..found })
    }

    fn retain(&self, kept: &[LogPosition]) -> io::Result<()> {
        self.store.retain(kept)
    }
}

struct WatchedData {
    data: Box<dyn Read + Send>,
    last: LogPosition,
    unreadable: Unreadable,
}

impl Read for WatchedData {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.data.read(buffer).inspect_err(|error| self.unreadable.report(self.last, error))
    }
}
