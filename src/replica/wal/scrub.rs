//! Rereads the files of an open log, so that damage shows while the data are still in memory.
//!
//! **The promise.** The scrubber reports a file if, and only if, the next start would refuse it or
//! lose a durable batch of it. It reports a missing file at its next step, and a damaged one within
//! a pass over all files. A step reads at most about 1 MiB.
//!
//! The log keeps changing meanwhile. It publishes its [`Extent`] before it removes a file, and after
//! it has made a batch durable. So a finding counts only if its file is still needed afterwards.

mod segment;

use crate::directory::{Directory, segment_name, snapshot_name};
use crate::error::TOO_MANY_FILES;
use crate::files::{Files, read_all};
use crate::format::{BatchHeader, BatchKind, HEADER, Place};
use crate::snapshot_file::SnapshotReader;
use quorate_core::{Index, LogId, LogPosition};
use quorate_runtime::sync::Mutex;
use quorate_runtime::{Problem, Scrub};
use segment::SegmentReader;
use std::io::{self, Read};
use std::sync::Arc;
use std::time::Duration;

/// The default time between the beginnings of two passes.
pub(crate) const DAY: Duration = Duration::from_secs(24 * 60 * 60);

/// The time after which damaged files are read again. The error may have passed.
const RECHECK: Duration = Duration::from_secs(60);

/// The number of bytes that a step reads.
const PIECE: u64 = 1 << 20;

/// What the next start of a log needs.
#[derive(Clone, Copy)]
pub(crate) struct Extent {
    /// The snapshot with which the log begins, unless its index is 0.
    pub(crate) snapshot: LogPosition,
    pub(crate) first_segment: u64,
    pub(crate) last_segment: u64,
    /// The offset of the last batch in that segment, if this process has written one.
    pub(crate) last_batch: Option<u64>,
    /// The end of the durable batches in that segment.
    pub(crate) end: u64,
}

impl Extent {
    fn files(self) -> impl Iterator<Item = File> {
        let snapshot = (self.snapshot.index > Index::ZERO).then_some(File::Snapshot(self.snapshot));
        snapshot.into_iter().chain((self.first_segment..=self.last_segment).map(File::Segment))
    }

    fn has(self, file: File) -> bool {
        self.files().any(|needed| needed == file)
    }
}

/// The extent, as a log and its scrubber share it.
#[derive(Clone)]
pub(crate) struct SharedExtent(Arc<Mutex<Extent>>);

impl SharedExtent {
    pub(crate) fn new(extent: Extent) -> SharedExtent {
        SharedExtent(Arc::new(Mutex::new(extent)))
    }

    pub(crate) fn change(&self, change: impl FnOnce(&mut Extent)) {
        change(&mut self.0.lock());
    }

    pub(crate) fn get(&self) -> Extent {
        *self.0.lock()
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum File {
    Snapshot(LogPosition),
    Segment(u64),
}

impl File {
    fn name(self) -> String {
        match self {
            File::Snapshot(last) => snapshot_name(last),
            File::Segment(number) => segment_name(number),
        }
    }
}

/// Reads the next piece of a file, and returns whether that was the last one.
type Reader = Box<dyn FnMut() -> io::Result<bool> + Send>;

pub(crate) struct Scrubber<F> {
    directory: Directory<F>,
    log: LogId,
    extent: SharedExtent,
    interval: Duration,
    /// The times at which the last pass and the last check of damaged files have begun.
    last_pass: Duration,
    last_recheck: Duration,
    /// The files that the current pass has yet to read. The last one is being read.
    queue: Vec<File>,
    reader: Option<Reader>,
    damaged: Vec<File>,
}

impl<F: Files> Scrubber<F> {
    /// The start has just read all files, so the first pass begins after `interval`.
    pub(crate) fn new(
        directory: Directory<F>,
        log: LogId,
        extent: SharedExtent,
        interval: Duration,
    ) -> Scrubber<F> {
        Scrubber {
            directory,
            log,
            extent,
            interval,
            last_pass: Duration::ZERO,
            last_recheck: Duration::ZERO,
            queue: Vec::new(),
            reader: None,
            damaged: Vec::new(),
        }
    }

    /// Returns whether a needed file is missing.
    fn lacks_a_file(&self) -> Result<bool, Denied> {
        let before = self.extent.get();
        let names = match self.directory.files.list(&self.directory.path) {
            Ok(names) => names,
            Err(error) => return shows_loss(&error),
        };
        let after = self.extent.get();
        Ok(before.files().any(|file| after.has(file) && !names.contains(&file.name())))
    }

    /// Returns whether the last batch is not in the file of its segment's name. The log would then
    /// write to a file that no start finds, as after the directory was replaced by a copy.
    fn lacks_the_last_batch(&self) -> Result<bool, Denied> {
        let Extent { last_segment: segment, last_batch: Some(offset), .. } = self.extent.get()
        else {
            return Ok(false);
        };

        let mut header = [0; HEADER];
        let place = Place { segment, offset };
        let is_lost = match read_all(
            &self.directory.files,
            &self.directory.segment(segment),
            offset,
            &mut header,
        ) {
            Ok(()) => BatchHeader::decode_within(&header, u64::MAX, place, self.log)
                .is_none_or(|found| found.kind == BatchKind::Seal),
            Err(error) => shows_loss(&error)?,
        };
        Ok(is_lost && self.extent.get().has(File::Segment(segment)))
    }

    fn open(&self, file: File) -> io::Result<Reader> {
        let files = self.directory.files.clone();
        let path = self.directory.path.join(file.name());

        Ok(match file {
            File::Snapshot(_) => {
                files.uncache(&path);
                let mut data = SnapshotReader::open(files, path)?;
                Box::new(move || {
                    Ok(io::copy(&mut data.by_ref().take(PIECE), &mut io::sink())? < PIECE)
                })
            }
            File::Segment(number) => {
                let Extent { last_segment, end, .. } = self.extent.get();
                let end = (number == last_segment).then_some(end);
                match end {
                    // The zeros after the end stay cached. Otherwise, each append that ends in a
                    // new page would first wait for that page to be read.
                    Some(end) => files.uncache_before(&path, end),
                    None => files.uncache(&path),
                }
                let mut segment = SegmentReader::open(files, path, number, self.log, end)?;
                Box::new(move || segment.read(PIECE))
            }
        })
    }

    /// Reads the next piece of the current pass. A file that could not be read stays next.
    fn advance(&mut self) -> Result<(), Denied> {
        let Some(&file) = self.queue.last() else { return Ok(()) };
        let reader = self.reader.take().map_or_else(|| self.open(file), Ok);
        let is_intact = match reader.and_then(|mut read| Ok((!read()?).then_some(read))) {
            Ok(Some(unfinished)) => {
                self.reader = Some(unfinished);
                return Ok(());
            }
            Ok(None) => true,
            Err(error) if shows_loss(&error)? => false,
            // The process lacks memory or file descriptors, so the next step reopens the file.
            Err(_) => return Ok(()),
        };

        self.queue.pop();
        self.damaged.retain(|known| *known != file);
        self.damaged.extend((!is_intact).then_some(file));
        Ok(())
    }

    /// Takes one step, and returns what is known to be missing or damaged.
    fn find_problem(&mut self, now: Duration) -> Result<Option<Problem>, Denied> {
        if self.lacks_a_file()? || self.lacks_the_last_batch()? {
            return Ok(Some(Problem::FilesMissing));
        }

        if self.queue.is_empty() && now.saturating_sub(self.last_pass) >= self.interval {
            self.last_pass = now;
            self.queue = self.extent.get().files().collect();
        } else if self.queue.is_empty() && now.saturating_sub(self.last_recheck) >= RECHECK {
            self.last_recheck = now;
            self.queue = self.damaged.clone();
        }
        self.advance()?;

        let extent = self.extent.get();
        self.damaged.retain(|file| extent.has(*file));
        Ok(self.damaged.first().map(|file| match *file {
            File::Snapshot(last) => Problem::of_snapshot(last),
            File::Segment(number) => Problem::of_segment(number),
        }))
    }
}

/// The system has denied access to a file, which may well be intact.
struct Denied;

/// Returns whether an error shows that a file is missing or damaged.
fn shows_loss(error: &io::Error) -> Result<bool, Denied> {
    if error.kind() == io::ErrorKind::PermissionDenied {
        return Err(Denied);
    }
    Ok(!is_shortage(error))
}

/// Returns whether an error is that of the process, and tells nothing about a file.
fn is_shortage(error: &io::Error) -> bool {
    error.kind() == io::ErrorKind::OutOfMemory
        || error.raw_os_error().is_some_and(|number| TOO_MANY_FILES.contains(&number))
}

impl<F: Files> Scrub for Scrubber<F> {
    fn step(&mut self, now: Duration) -> Option<Problem> {
        self.find_problem(now).unwrap_or(Some(Problem::FilesInaccessible))
    }
}
