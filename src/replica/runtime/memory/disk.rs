//! An in-memory disk, and the storage that writes to it.
//!
//! Loom test: `servers::write_is_durable_before_its_reply`.

use crate::interface::snapshot_store::{Part, SnapshotData, SnapshotStore, WriteData};
use crate::interface::storage::{Recovered, Storage, StorageError};
use crate::sync::{Condvar, Mutex};
use quorate_core::{Entry, Log, LogPosition, Snapshot, Write};
use std::collections::BTreeMap;
use std::io::{self, Cursor, ErrorKind};
use std::mem::size_of;
use std::sync::Arc;
use std::time::Duration;

/// The longest time that a test waits for entries.
const TIMEOUT: Duration = Duration::from_secs(30);

/// An in-memory disk, which outlives its server. Clones share the same disk.
#[derive(Debug)]
pub struct Disk<C> {
    inner: Arc<Inner<C>>,
}

#[derive(Debug)]
struct Inner<C> {
    content: Mutex<Content<C>>,
    written: Condvar,
    snapshots: Arc<Snapshots>,
}

/// The data of the snapshots on a disk, keyed by their last entries. Some are incomplete.
#[derive(Debug)]
struct Snapshots(Mutex<BTreeMap<LogPosition, Saved>>);

#[derive(Clone, Debug)]
enum Saved {
    Whole(Arc<[u8]>),
    Part(Vec<u8>),
}

#[derive(Debug)]
struct Content<C> {
    recovered: Recovered<C>,
    /// The number of writes until one fails, if any will.
    writes_until_failure: Option<usize>,
}

impl<C> Clone for Disk<C> {
    fn clone(&self) -> Disk<C> {
        Disk { inner: Arc::clone(&self.inner) }
    }
}

impl<C> Default for Disk<C> {
    fn default() -> Disk<C> {
        Disk::new()
    }
}

impl<C> Disk<C> {
    /// Creates an empty disk.
    pub fn new() -> Disk<C> {
        let content = Content { recovered: Recovered::default(), writes_until_failure: None };
        let content = Mutex::new(content);
        let written = Condvar::new();
        let snapshots = Arc::new(Snapshots(Mutex::new(BTreeMap::new())));
        Disk { inner: Arc::new(Inner { content, written, snapshots }) }
    }

    /// Creates a storage on this disk.
    pub fn storage(&self) -> MemoryStorage<C> {
        MemoryStorage { disk: self.clone() }
    }

    /// Makes all writes fail after the next `count` writes.
    pub fn fail_after(&self, count: usize) {
        self.inner.content.lock().writes_until_failure = Some(count);
    }

    /// Lets all writes hang while `action` runs, which must not use this disk.
    #[doc(hidden)]
    pub fn hang_during(&self, action: impl FnOnce()) {
        let _locked = self.inner.content.lock();
        action();
    }

    /// Returns the number of durable entries.
    pub fn entries(&self) -> usize {
        self.inner.content.lock().entries()
    }

    /// Waits until at least `count` entries are durable.
    ///
    /// # Panics
    /// After 30 seconds.
    pub fn wait_for_entries(&self, count: usize) {
        let content = self.inner.content.lock();
        let is_short = |content: &mut Content<C>| content.entries() < count;
        let content = self.inner.written.wait_timeout_while(content, TIMEOUT, is_short);
        let entries = content.entries();
        assert!(entries >= count, "timed out: {entries} of {count} entries are durable");
    }
}

impl<C> Content<C> {
    fn entries(&self) -> usize {
        let log = &self.recovered.log;
        log.last_index().beyond(log.snapshot().last.index) as usize
    }
}

impl<C: Clone> Disk<C> {
    /// Returns the content of the disk, for a server that starts from it.
    pub fn recovered(&self) -> Recovered<C> {
        self.inner.content.lock().recovered.clone()
    }
}

/// A storage on a [`Disk`].
#[derive(Debug)]
pub struct MemoryStorage<C> {
    disk: Disk<C>,
}

impl<C: Clone + Send + 'static> Storage for MemoryStorage<C> {
    type Command = C;

    fn write(&mut self, writes: &[Write<C>]) -> Result<(), StorageError> {
        let mut content = self.disk.inner.content.lock();
        for write in writes {
            match &mut content.writes_until_failure {
                Some(0) => return Err(StorageError::new("the disk was told to fail")),
                Some(left) => *left -= 1,
                None => {}
            }

            let Recovered { term, voted_for, log } = &mut content.recovered;
            if write.truncate_to > log.last_index() {
                return Err(StorageError::new("a write keeps entries that do not exist"));
            }
            match &write.snapshot {
                Some(snapshot) => *log = Log::from(snapshot.clone()),
                None => log.replace_after(write.truncate_to, &write.entries),
            }
            *term = write.term;
            *voted_for = write.voted_for;
        }

        drop(content);
        self.disk.inner.written.notify_all();
        Ok(())
    }

    fn snapshots(&self) -> Option<Arc<dyn SnapshotStore>> {
        Some(Arc::clone(&self.disk.inner.snapshots) as Arc<dyn SnapshotStore>)
    }

    fn record_snapshot(&mut self, snapshot: &Snapshot) -> Result<(), StorageError> {
        self.disk.inner.content.lock().recovered.log.compact(snapshot.last.index);
        Ok(())
    }

    fn log_bytes(&self) -> u64 {
        (self.disk.entries() * size_of::<Entry<C>>()) as u64
    }
}

/// Returns the bytes up to an offset as the part of a snapshot.
fn part_of(data: &[u8]) -> Part {
    let add = |sum: u32, byte: &u8| sum.wrapping_mul(31).wrapping_add(u32::from(*byte) + 1);
    Part { length: data.len() as u64, checksum: data.iter().fold(0, add) }
}

impl SnapshotStore for Snapshots {
    fn save(&self, snapshot: &Snapshot, offset: u64, write: &mut WriteData<'_>) -> io::Result<()> {
        let mut data = match self.0.lock().remove(&snapshot.last) {
            Some(Saved::Part(data)) => data,
            _ => Vec::new(),
        };
        data.truncate(offset as usize);

        let written = write(&mut data);
        let saved = match &written {
            Ok(()) => Saved::Whole(data.into()),
            Err(error) if error.kind() == ErrorKind::ConnectionAborted => Saved::Part(data),
            Err(_) => return written,
        };
        self.0.lock().insert(snapshot.last, saved);
        written
    }

    fn part(&self, last: LogPosition) -> io::Result<Part> {
        let mut all = self.0.lock();
        let data = match all.remove(&last) {
            Some(Saved::Whole(data)) => data.to_vec(),
            Some(Saved::Part(data)) => data,
            None => Vec::new(),
        };
        let part = part_of(&data);
        all.insert(last, Saved::Part(data));
        Ok(part)
    }

    fn open(&self, last: LogPosition, known: Part) -> io::Result<SnapshotData> {
        let Some(Saved::Whole(data)) = self.0.lock().get(&last).cloned() else {
            return Err(ErrorKind::NotFound.into());
        };
        let begin = data.get(..known.length as usize).map(part_of);
        let offset = if begin == Some(known) { known.length } else { 0 };
        let length = Some(data.len() as u64);
        let mut data = Cursor::new(data);
        data.set_position(offset);
        Ok(SnapshotData { offset, length, data: Box::new(data) })
    }

    fn retain(&self, kept: &[LogPosition]) -> io::Result<()> {
        self.0.lock().retain(|last, _| kept.contains(last));
        Ok(())
    }
}
