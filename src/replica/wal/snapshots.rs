//! The snapshot store: the snapshot files in the directory of a log.
//!
//! A snapshot gets its name when it is durable. It counts only if the log names it: the record of a
//! snapshot comes later.
//!
//! The other snapshots up to the end of the log are *leftovers*. If the named snapshot is unusable,
//! a leftover may be the last copy of the data. So a start removes them only after it has read the
//! named one.
//!
//! Snapshots that end after the log stay. They come from a leader whose snapshot has not arrived
//! completely, or was not installed yet. The next transfer resumes them. The checksums say which
//! part of a file has survived, and whether another server has the same data.

use crate::directory::{Directory, last_entry, last_entry_of_any, remove_file, snapshot_name};
use crate::error::WalError;
use crate::files::Files;
use crate::snapshot_file::{SnapshotReader, save_from, save_snapshot, unfinished};
use quorate_core::{Index, Log, LogPosition, Snapshot};
use quorate_runtime::{Part, SnapshotData, SnapshotStore, WriteData};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

/// The snapshots in the directory of a log.
#[derive(Clone, Debug)]
pub struct SnapshotFiles<F> {
    files: F,
    directory: PathBuf,
}

/// Returns the paths of all snapshots in the directory of a log, the oldest first.
///
/// # Errors
/// If the directory cannot be read.
pub fn snapshots_in<F: Files>(files: &F, directory: &Path) -> io::Result<Vec<PathBuf>> {
    let names = files.list(directory)?.into_iter();
    let mut found: Vec<(LogPosition, String)> =
        names.filter_map(|name| Some((last_entry(&name)?, name))).collect();
    found.sort_unstable_by_key(|(last, _)| last.index);
    Ok(found.into_iter().map(|(_, name)| directory.join(name)).collect())
}

impl<F: Files> SnapshotFiles<F> {
    pub(crate) fn of(directory: &Directory<F>) -> SnapshotFiles<F> {
        SnapshotFiles { files: directory.files.clone(), directory: directory.path.clone() }
    }

    /// Returns the path of a snapshot.
    pub(crate) fn path(&self, last: LogPosition) -> PathBuf {
        self.directory.join(snapshot_name(last))
    }

    /// Verifies the checksums of the snapshot that a log names. Index 0 needs no file.
    pub(crate) fn verify(&self, named: LogPosition) -> Result<(), WalError> {
        if named.index == Index::ZERO {
            return Ok(());
        }

        let file = self.path(named);
        let mut data = SnapshotReader::open(self.files.clone(), file.clone())
            .map_err(|error| unusable(&file, 0, error))?;
        match io::copy(&mut data, &mut io::sink()) {
            Ok(_) => Ok(()),
            Err(error) => Err(unusable(&file, data.offset(), error)),
        }
    }

    /// Removes the leftovers of a log, unless the checksums of its snapshot fail.
    pub(crate) fn remove_leftovers_if_intact<C>(&self, log: &Log<C>) -> Result<(), WalError> {
        let named = log.snapshot().last;
        let remove = || {
            let leftovers = self.leftovers(named, log.last_index())?;
            // Whoever reads the snapshot reports its damage.
            if leftovers.is_empty() || self.verify(named).is_err() {
                return Ok(());
            }
            self.remove(&leftovers)
        };
        remove().map_err(WalError::io("remove old snapshots in", &self.directory))
    }

    /// Returns the leftovers of a log that names this snapshot, and ends at this index.
    fn leftovers(&self, named: LogPosition, end: Index) -> io::Result<Vec<String>> {
        self.names_where(|last| last != named && last.index <= end)
    }

    /// Returns the names of the snapshots, complete or not, whose last entry satisfies a condition.
    fn names_where(&self, condition: impl Fn(LogPosition) -> bool) -> io::Result<Vec<String>> {
        let mut names = self.files.list(&self.directory)?;
        names.retain(|name| last_entry_of_any(name).is_some_and(&condition));
        Ok(names)
    }

    fn remove(&self, names: &[String]) -> io::Result<()> {
        names.iter().try_for_each(|name| remove_file(&self.files, &self.directory.join(name)))
    }

    /// Saves the state with which a new log begins. Returns its checksum.
    pub(crate) fn restore(
        &self,
        last: LogPosition,
        write: &mut WriteData<'_>,
    ) -> Result<u32, WalError> {
        let path = self.path(last);
        save_snapshot(&self.files, &path, write).map_err(WalError::io("write", path))
    }
}

impl<F: Files> SnapshotStore for SnapshotFiles<F> {
    fn save(&self, snapshot: &Snapshot, offset: u64, write: &mut WriteData<'_>) -> io::Result<()> {
        let path = self.path(snapshot.last);
        save_from(&self.files, &path, offset, write).map(drop)
    }

    fn part(&self, last: LogPosition) -> io::Result<Part> {
        let path = self.path(last);
        let unfinished = unfinished(&path);
        // A complete file that was never installed is resumed like an unfinished one.
        match self.files.rename(&path, &unfinished) {
            Err(error) if error.kind() != ErrorKind::NotFound => return Err(error),
            _ => {}
        }

        // A power failure can have damaged the end, or the whole file.
        let reader = SnapshotReader::open(self.files.clone(), unfinished);
        Ok(reader.map_or(Part::default(), SnapshotReader::part))
    }

    fn open(&self, last: LogPosition, known: Part) -> io::Result<SnapshotData> {
        let path = self.path(last);
        let open = || SnapshotReader::open(self.files.clone(), path.clone());
        let length = open()?.length()?;
        let mut data = open()?;

        // The transfer resumes only if the receiver's part is a prefix of this data.
        let is_same =
            |(before, rest): (u32, Vec<u8>)| crc32c::crc32c_append(before, &rest) == known.checksum;
        let is_known =
            (1..=length).contains(&known.length) && data.skip_to(known.length).is_ok_and(is_same);

        let (offset, data) = if is_known { (known.length, data) } else { (0, open()?) };
        Ok(SnapshotData { offset, length: Some(length), data: Box::new(data) })
    }

    fn retain(&self, kept: &[LogPosition]) -> io::Result<()> {
        self.remove(&self.names_where(|last| !kept.contains(&last))?)
    }

    fn remove_leftovers(&self, named: LogPosition, end: Index) -> io::Result<()> {
        self.remove(&self.leftovers(named, end)?)
    }
}

/// Returns the error of a log whose snapshot cannot be read beyond an offset.
fn unusable(file: &Path, offset: u64, error: io::Error) -> WalError {
    let found = match error.kind() {
        ErrorKind::InvalidData => "damaged data",
        ErrorKind::NotFound => "no such file",
        _ => return WalError::io("read", file)(error),
    };
    let expected = "the snapshot with which the log begins";
    WalError::Corrupt { file: file.into(), offset, found: found.into(), expected: expected.into() }
}
