//! The snapshot store: the snapshot files in the directory of a log.
//!
//! A snapshot gets its name when it is durable. It counts only if the log names it: the record of a
//! snapshot comes later. A server that starts removes all other files, except those that end after
//! the log. They come from a leader whose snapshot has not arrived completely, or was not installed
//! yet. The next transfer resumes them. The checksums say which part of a file has survived, and
//! whether another server has the same data.

use crate::directory::{Directory, is_snapshot};
use crate::error::WalError;
use crate::files::Files;
use crate::snapshot_file::{
    SnapshotReader, last_entry, name, save_from, save_snapshot, unfinished,
};
use quorate_core::{Index, LogPosition, Snapshot};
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

    /// Removes all snapshots up to the end of the log, except the one that the log names.
    pub(crate) fn tidy(&self, named: LogPosition, end: Index) -> Result<(), WalError> {
        self.remove_unless(|last| last == named || last.index > end)
            .map_err(WalError::io("remove old snapshots in", &self.directory))
    }

    /// Removes all snapshots whose last positions do not satisfy a condition, and the parts of such
    /// snapshots.
    fn remove_unless(&self, is_kept: impl Fn(LogPosition) -> bool) -> io::Result<()> {
        for name in self.files.list(&self.directory)? {
            let last = last_entry(name.strip_suffix(".tmp").unwrap_or(&name));
            if is_snapshot(&name) && !last.is_some_and(&is_kept) {
                self.files.remove(&self.directory.join(name))?;
            }
        }
        Ok(())
    }

    /// Saves the state with which a new log begins. Returns its checksum.
    pub(crate) fn restore(
        &self,
        last: LogPosition,
        write: &mut WriteData<'_>,
    ) -> Result<u32, WalError> {
        let path = self.directory.join(name(last));
        save_snapshot(&self.files, &path, write).map_err(WalError::io("write", path))
    }
}

impl<F: Files> SnapshotStore for SnapshotFiles<F> {
    fn save(&self, snapshot: &Snapshot, offset: u64, write: &mut WriteData<'_>) -> io::Result<()> {
        let path = self.directory.join(name(snapshot.last));
        save_from(&self.files, &path, offset, write).map(drop)
    }

    fn part(&self, last: LogPosition) -> io::Result<Part> {
        let path = self.directory.join(name(last));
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
        let path = self.directory.join(name(last));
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
        self.remove_unless(|last| kept.contains(&last))
    }
}
