//! The write-ahead log: opening, appending and compacting.
//!
//! A batch costs one write and one sync, into preallocated space. The length of the file does not
//! change, so the file system has no metadata to sync.
//!
//! The log preallocates the next segment incrementally. When the current one is half full, each
//! batch also writes twice its own length of zeros to the next one. This needs no thread, and no
//! batch waits for a whole segment. When the current segment is full, only a rename is left.
//!
//! The log continues in the next segment in four steps, each durable before the next one:
//! 1. The next segment gets its name.
//! 2. A closing batch ends the current segment. From now on, the log is refused if the next segment
//!    is missing.
//! 3. The first batch of the next segment repeats the state after the previous segments.
//! 4. The batch that did not fit is written.
//!
//! A crash between the first two steps leaves an empty next segment, which recovery removes. After
//! a later crash, the log continues in it.

use crate::base::{Base, Bounds};
use crate::directory::{Directory, Draft, Segment, SegmentSize};
use crate::error::WalError;
use crate::files::{Files, RealFiles, write_all};
use crate::format::{BatchHeader, BatchKind, FIRST, HEADER, Place, SECTOR, SegmentHeader, aligned};
use crate::identity::{Identity, Owner};
use crate::options::Options;
use crate::record::{Compaction, put_base, put_founding, put_snapshot, put_started, put_write};
use crate::recovery::{Recovered, recover};
use crate::removal::Removal;
use crate::scrub::{DAY, Extent, Scrubber, SharedExtent};
use crate::snapshots::SnapshotFiles;
use quorate_core::{Founders, Index, Log, LogPosition, Snapshot, Write};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::collections::VecDeque;
use std::io::ErrorKind;
use std::marker::PhantomData;
use std::path::Path;
use std::time::Duration;

/// The write-ahead log of one server, open and locked. `C` is the type of the commands.
///
/// A batch is durable when [`Wal::append`] returns. After a failed write or sync, the log refuses
/// every further call. A repeated sync can succeed although the data is lost \[Rebello20\], so only
/// a restart shows the content of the disk.
pub struct Wal<C, F: Files = RealFiles> {
    directory: Directory<F>,
    identity: Identity,
    options: Options,
    current: Segment<F::File>,
    /// The unfinished next segment.
    draft: Option<Draft<F::File>>,
    /// The number of the next batch.
    next_batch: u64,
    /// Whether a seal follows the last batch.
    is_sealed: bool,
    /// The state after the durable records, which the next record must continue.
    base: Base,
    bytes: u64,
    /// All segments, the oldest first, with the last entry before each of them and their size.
    segments: VecDeque<SegmentSize>,
    /// The size of the log at which its server refuses writes.
    limit: u64,
    /// The removal of the segments that a snapshot covers.
    removal: Removal,
    /// The files that the next start needs, which the scrubber rereads.
    needed_files: SharedExtent,
    /// The time between two passes of a scrubber.
    scrub_interval: Duration,
    /// The memory of the last batch, for reuse.
    buffer: Vec<u8>,
    /// The first failure.
    failure: Option<String>,
    _lock: F::Lock,
    commands: PhantomData<fn(C)>,
}

/// The smallest step in which the next segment is created, in bytes.
const MIN_PREALLOCATION: u64 = 256 << 10;

/// The size up to which that step grows with the length of the batches.
const MAX_PREALLOCATION: u64 = 4 * MIN_PREALLOCATION;

/// The size of that step, as a multiple of the length of the last batch.
const PREALLOCATED_BATCHES: u64 = 64;

impl<C, F: Files> Wal<C, F> {
    /// Returns the size of all batches in bytes, to compare with a limit for the log. The files are
    /// larger by at most two unfinished segments.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Returns the directory.
    pub fn directory(&self) -> &Path {
        &self.directory.path
    }

    /// Sets how often the server rereads its files. The default is once a day.
    #[doc(hidden)]
    pub fn set_scrub_interval(&mut self, interval: Duration) {
        self.scrub_interval = interval;
    }

    pub(crate) fn new_scrubber(&self) -> Scrubber<F> {
        let Directory { files, path } = &self.directory;
        let directory = Directory { files: files.clone(), path: path.clone() };
        Scrubber::new(directory, self.identity.log, self.needed_files.clone(), self.scrub_interval)
    }

    /// Seals the last batch, unless it is sealed. Call this after 10 ms without a write, and before
    /// the server stops.
    ///
    /// Damage to the last batch looks like a torn write, and is trimmed. Damage to a sealed batch
    /// is noticed. The next batch overwrites the seal.
    ///
    /// # Errors
    /// If a call to the operating system fails, or has failed before.
    pub fn idle(&mut self) -> Result<(), WalError> {
        self.check_failure()?;
        if self.is_sealed {
            return Ok(());
        }

        let seal = self.write_batch(BatchKind::Seal, &mut vec![0; HEADER]);
        self.keep_failure(seal)?;
        self.is_sealed = true;
        Ok(())
    }

    /// Records the initial members of the cluster durably. They must include this server with this
    /// log. This record never changes, and only the record of a restored backup can precede it.
    ///
    /// # Errors
    /// If the log already has initial members, or these do not include it. Nothing was written
    /// then. Otherwise as for [`Wal::append`].
    pub fn found(&mut self, founders: &Founders) -> Result<(), WalError> {
        self.check_failure()?;
        let mut base = self.base.clone();
        base.found(founders.clone(), &self.identity)
            .map_err(|reason| self.discontinuous(reason))?;

        let batch =
            put_founding(self.new_batch(), founders).map_err(|reason| self.encoding(reason))?;
        self.append_batch(batch)?;
        self.base = base;

        // Other servers rely on this record, and the next one may come much later.
        self.idle()
    }

    /// Records durably that this server takes part in the cluster. Writes are possible from now on.
    ///
    /// # Errors
    /// If the initial members are not recorded yet, or the server has already started. Nothing was
    /// written then. Otherwise as for [`Wal::append`].
    pub fn start(&mut self) -> Result<(), WalError> {
        self.check_failure()?;
        let mut base = self.base.clone();
        base.start().map_err(|reason| self.discontinuous(reason))?;

        let batch = put_started(self.new_batch()).map_err(|reason| self.encoding(reason))?;
        self.append_batch(batch)?;
        self.base = base;
        Ok(())
    }

    fn check_failure(&self) -> Result<(), WalError> {
        match &self.failure {
            None => Ok(()),
            Some(reason) => {
                let directory = self.directory.path.clone();
                Err(WalError::Poisoned { directory, reason: reason.clone() })
            }
        }
    }

    fn discontinuous(&self, reason: String) -> WalError {
        WalError::Discontinuous { directory: self.directory.path.clone(), reason }
    }

    fn encoding(&self, reason: String) -> WalError {
        WalError::Encoding { directory: self.directory.path.clone(), reason }
    }

    /// Remembers a failure, after which the log refuses every call.
    fn keep_failure<T>(&mut self, result: Result<T, WalError>) -> Result<T, WalError> {
        if let Err(error) = &result {
            self.failure = Some(error.to_string());
        }
        result
    }

    /// Returns an empty batch with room for its header.
    fn new_batch(&mut self) -> Vec<u8> {
        let mut batch = std::mem::take(&mut self.buffer);
        batch.clear();
        batch.resize(HEADER, 0);
        batch
    }

    /// Appends a batch with records durably, in the next segment if the current one has no room.
    fn append_batch(&mut self, mut batch: Vec<u8>) -> Result<(), WalError> {
        let extent = aligned(batch.len() as u64);
        let room = self.current.length - self.current.end;
        // A segment keeps one sector free, for a seal or its closing batch.
        let begun = if extent + SECTOR > room { self.begin_segment(extent) } else { Ok(()) };
        let written = begun.and_then(|()| self.add(BatchKind::Records, &mut batch));
        let written = written.and_then(|()| self.preallocate(extent));

        self.buffer = batch;
        self.keep_failure(written)
    }

    /// Appends a batch to the current segment.
    fn add(&mut self, kind: BatchKind, batch: &mut Vec<u8>) -> Result<(), WalError> {
        self.write_batch(kind, batch)?;

        let extent = batch.len() as u64;
        let Segment { number, end, .. } = self.current;
        self.needed_files.change(|files| {
            files.last_segment = number;
            files.last_batch = Some(end);
            files.end = end + extent;
        });

        self.current.end += extent;
        self.next_batch += 1;
        self.bytes += extent;
        if let Some(segment) = self.segments.back_mut() {
            segment.bytes += extent;
        }
        self.is_sealed = false;
        Ok(())
    }

    /// Completes a batch, and writes it durably at the end of the current segment.
    fn write_batch(&self, kind: BatchKind, batch: &mut Vec<u8>) -> Result<(), WalError> {
        let Segment { number, end, file, .. } = &self.current;
        let place = Place { segment: *number, offset: *end };
        BatchHeader::put(batch, kind, self.next_batch, place, self.identity.log);

        let files = &self.directory.files;
        let written = write_all(files, file, place.offset, batch).map_err(|why| ("write", why));
        let synced = written.and_then(|()| files.sync(file).map_err(|why| ("sync", why)));
        synced.map_err(|(doing, why)| WalError::io(doing, self.directory.segment(*number))(why))
    }

    /// Returns the header of the next segment.
    fn next_header(&self, length: u64) -> SegmentHeader {
        SegmentHeader { identity: self.identity.clone(), number: self.current.number + 1, length }
    }

    /// Closes the current segment, and continues in the next one with room for a batch of this
    /// length.
    fn begin_segment(&mut self, extent: u64) -> Result<(), WalError> {
        let (next, mut first_batch) = self.next_segment(extent)?;
        self.add(BatchKind::Closing, &mut vec![0; HEADER])?;
        self.continue_in(next, &mut first_batch)
    }

    /// Continues in a new segment, which begins with the state after the ones before.
    fn continue_in(
        &mut self,
        next: Segment<F::File>,
        first_batch: &mut Vec<u8>,
    ) -> Result<(), WalError> {
        let number = next.number;
        let after = self.base.bounds.length;
        self.current = next;
        self.segments.push_back(SegmentSize { number, after, bytes: 0 });
        self.add(BatchKind::Records, first_batch)
    }

    /// Finishes the next segment, with room for a batch of this length. Also returns its first
    /// batch.
    fn next_segment(&mut self, extent: u64) -> Result<(Segment<F::File>, Vec<u8>), WalError> {
        let first_batch =
            put_base(vec![0; HEADER], &self.base).map_err(|reason| self.encoding(reason))?;
        let length = FIRST + aligned(first_batch.len() as u64) + extent + SECTOR;
        let length = self.options.segment_bytes.max(length);

        let draft = match self.draft.take() {
            Some(draft) if draft.length >= length => draft,
            // A draft that is too short is replaced under the same name.
            _ => Draft::begin(&self.directory, &self.next_header(length), &[])?,
        };
        let number = draft.number;
        let length = draft.length;
        let file = draft.finish(&self.directory)?;
        Ok((Segment { number, length, file, end: FIRST }, first_batch))
    }

    /// Preallocates more of the next segment, if the current one is more than half full.
    ///
    /// Each step costs a sync. So steps grow with the length of the last batch, and few batches wait
    /// for one.
    fn preallocate(&mut self, extent: u64) -> Result<(), WalError> {
        let Some(past_half) = self.current.end.checked_sub(self.current.length / 2) else {
            return Ok(());
        };

        let length = self.options.segment_bytes;
        let mut draft = match self.draft.take() {
            Some(draft) => draft,
            None => Draft::begin(&self.directory, &self.next_header(length), &[])?,
        };

        // At twice the pace of the log, the draft is complete when the current segment is full.
        let wanted = past_half.saturating_mul(2).min(draft.length);
        if draft.filled() < wanted {
            let step = extent
                .saturating_mul(PREALLOCATED_BATCHES)
                .clamp(MIN_PREALLOCATION, MAX_PREALLOCATION);
            draft.fill(&self.directory, wanted.max(draft.filled() + step))?;
            draft.sync(&self.directory)?;
        }
        self.draft = Some(draft);
        Ok(())
    }
}

impl<C: Serialize, F: Files> Wal<C, F> {
    /// Appends writes as one batch, and returns when it is durable. A crash keeps all of them or
    /// none.
    ///
    /// # Errors
    /// - If the server has not started, the writes do not continue the log, or they cannot be
    ///   encoded. Nothing was written then.
    /// - If a call to the operating system fails. The batch may be durable or not, and the log
    ///   refuses every further call.
    pub fn append(&mut self, writes: &[Write<C>]) -> Result<(), WalError> {
        self.check_failure()?;
        if writes.is_empty() {
            return Ok(());
        }

        self.base.check_write().map_err(|reason| self.discontinuous(reason))?;
        let (batch, bounds) = self.encode(writes)?;
        self.append_batch(batch)?;
        self.base.bounds = bounds;

        let installed = writes.iter().rev().find_map(|write| write.snapshot.as_ref());
        let removed = installed.map_or(Ok(()), |snapshot| self.remove_segments(snapshot.last));
        self.keep_failure(removed)
    }

    /// Encodes writes as a batch. Also returns the bounds after them.
    fn encode(&mut self, writes: &[Write<C>]) -> Result<(Vec<u8>, Bounds), WalError> {
        let mut bounds = self.base.bounds;
        let mut batch = self.new_batch();
        for write in writes {
            // An installed snapshot replaces the log, and the write continues it.
            let installed = write.snapshot.as_ref().map(|snapshot| snapshot.last.index);
            let truncate_to = installed.unwrap_or(write.truncate_to);
            if let Some(snapshot) = &write.snapshot {
                let compacted = bounds.compacted(snapshot, truncate_to);
                bounds = compacted.map_err(|reason| self.discontinuous(reason))?;
            }

            bounds = bounds
                .after(truncate_to, &write.entries, write.term, write.voted_for)
                .map_err(|reason| self.discontinuous(reason))?;
            batch = put_write(batch, write).map_err(|reason| self.encoding(reason))?;
        }
        Ok((batch, bounds))
    }
}

impl<C: DeserializeOwned, F: Files> Wal<C, F> {
    /// Opens a log and returns its content, all of which is durable. Removes older snapshots, if
    /// the one with which the log begins is intact.
    ///
    /// # Errors
    /// - If there is no log, or another process has opened it.
    /// - If the log belongs to another server, is damaged or has another format. It remains
    ///   unchanged.
    /// - If an option is invalid, or a call to the operating system fails.
    pub fn open(
        files: F,
        directory: &Path,
        owner: &Owner,
        options: Options,
    ) -> Result<(Wal<C, F>, Recovered<C>), WalError> {
        let (wal, recovered) = Wal::open_for_server(files, directory, owner, options)?;
        wal.snapshot_files().remove_leftovers_if_intact(&recovered.log)?;
        Ok((wal, recovered))
    }

    /// Opens a log like [`Wal::open`], but leaves the older snapshots to the runtime. That may still
    /// refuse an intact log, for example if its state machine cannot read the snapshot.
    ///
    /// # Errors
    /// As for [`Wal::open`].
    #[doc(hidden)]
    pub fn open_for_server(
        files: F,
        directory: &Path,
        owner: &Owner,
        options: Options,
    ) -> Result<(Wal<C, F>, Recovered<C>), WalError> {
        options.check()?;
        let directory = Directory { files, path: directory.into() };
        let lock = match directory.lock() {
            Err(WalError::Io { source, .. }) if source.kind() == ErrorKind::NotFound => {
                return Err(WalError::NotInitialised { directory: directory.path });
            }
            lock => lock?,
        };
        let opened = recover(&directory, owner)?;

        let needed_files = SharedExtent::new(Extent {
            snapshot: opened.recovered.log.snapshot().last,
            first_segment: opened.segments.front().map_or(1, |segment| segment.number),
            last_segment: opened.current.number,
            last_batch: None,
            end: opened.current.end,
        });
        let mut wal = Wal {
            needed_files,
            scrub_interval: DAY,
            directory,
            identity: opened.identity,
            options,
            current: opened.current,
            draft: None,
            next_batch: opened.next_batch,
            is_sealed: true,
            base: opened.base,
            bytes: opened.recovered.notes.bytes,
            segments: opened.segments,
            buffer: Vec::new(),
            failure: None,
            _lock: lock,
            limit: u64::MAX,
            removal: Removal::default(),
            commands: PhantomData,
        };

        if opened.is_closed {
            wal.continue_after_closing_batch(&opened.recovered.log)?;
        }
        Ok((wal, opened.recovered))
    }

    /// Begins the next segment of a log that a crash has stopped between two segments.
    fn continue_after_closing_batch(&mut self, log: &Log<C>) -> Result<(), WalError> {
        let (next, mut first_batch) = match self.next_segment(SECTOR) {
            // The log cannot open without this segment, so the older snapshots cannot wait.
            Err(error) if error.is_lack_of_space() => {
                self.snapshot_files().remove_leftovers_if_intact(log)?;
                self.next_segment(SECTOR)?
            }
            created => created?,
        };
        self.continue_in(next, &mut first_batch)?;
        self.idle()
    }
}

/// Compaction: the log starts after a snapshot, and older segments are removed.
impl<C, F: Files> Wal<C, F> {
    /// Returns the files of the snapshots.
    pub fn snapshot_files(&self) -> SnapshotFiles<F> {
        SnapshotFiles::of(&self.directory)
    }

    /// Sets the size at which the server refuses writes. Only whole segments are removed, so a
    /// snapshot then closes a segment that holds more than a quarter of this size. Such a segment
    /// comes from other options.
    pub fn set_limit(&mut self, bytes: u64) {
        self.limit = bytes;
    }

    /// Records durably that the log begins after a snapshot, and removes the segments that the
    /// snapshot covers entirely.
    ///
    /// # Errors
    /// If the log does not have the last entry of the snapshot. Nothing was written then. Otherwise
    /// as for [`Wal::append`].
    pub fn record_snapshot(&mut self, snapshot: &Snapshot) -> Result<(), WalError> {
        self.check_failure()?;
        let length = self.base.bounds.length;
        let compaction = Compaction { snapshot: snapshot.clone(), length };
        (self.base.check_write())
            .and_then(|()| self.base.bounds.compacted(snapshot, length))
            .map_err(|reason| self.discontinuous(reason))?;
        let batch =
            put_snapshot(self.new_batch(), &compaction).map_err(|reason| self.encoding(reason))?;

        // The record must lie in a segment that stays.
        if self.needs_new_segment(snapshot.last.index) {
            let begun = self.begin_segment(aligned(batch.len() as u64));
            self.keep_failure(begun)?;
        }
        self.append_batch(batch)?;

        // Replay ignores the record of an older snapshot, so the next start needs the same files.
        if snapshot.last.index < self.needed_files.get().snapshot.index {
            return Ok(());
        }
        let removed = self.remove_segments(snapshot.last);
        self.keep_failure(removed)
    }

    /// Returns whether a new segment would let a snapshot up to this index, or the next one, remove
    /// a large part of the log that would otherwise stay.
    fn needs_new_segment(&self, index: Index) -> bool {
        // A snapshot of the whole log could remove all segments that would otherwise stay. After
        // any other snapshot, only the current segment counts.
        let first = match index == self.base.bounds.length {
            true => self.covered_segments(index),
            false => self.segments.len().saturating_sub(1),
        };
        self.segments.range(first..).map(|segment| segment.bytes).sum::<u64>() > self.limit / 4
    }

    /// Returns the number of segments before the last one that begins at or before an index. After
    /// a truncation, an earlier one can begin later.
    fn covered_segments(&self, index: Index) -> usize {
        self.segments.iter().rposition(|segment| segment.after <= index).unwrap_or(0)
    }

    /// Removes the segments that a recorded snapshot covers.
    fn remove_segments(&mut self, last: LogPosition) -> Result<(), WalError> {
        let mut old = Vec::new();
        let covered = self.covered_segments(last.index);
        for segment in self.segments.drain(..covered) {
            old.push(self.directory.segment(segment.number));
            self.bytes -= segment.bytes;
        }

        // The scrubber learns of the removal first, or it would report the files as missing.
        let first = self.segments.front().map_or(self.current.number, |segment| segment.number);
        self.needed_files.change(|files| {
            files.snapshot = last;
            files.first_segment = first;
        });
        self.removal.start(&self.directory, old)
    }
}
