//! Names and lists the files of a log, and creates segments.
//!
//! A segment gets its name only when its whole length is durable. A segment that is shorter than
//! its header says is therefore damaged. `src/guide/server/reference_files.md` lists the files.
//!
//! A file belongs to the log only if the log could have given it that name. No other file is read
//! or removed.

use crate::error::WalError;
use crate::files::{Files, write_all};
use crate::format::{BadHeader, FORMAT, SegmentHeader};
use crate::identity::{Identity, Owner};
use quorate_core::{Index, LogId, LogPosition, Term};
use std::io;
use std::path::{Path, PathBuf};

/// The number of zeros in one write.
const ZEROS_PER_WRITE: u64 = 1 << 20;

/// The name of the file that a process locks.
const LOCK: &str = "lock";

/// The directory of a log.
pub(crate) struct Directory<F> {
    pub(crate) files: F,
    pub(crate) path: PathBuf,
}

/// The files of a log.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Contents {
    /// The numbers of the segments, ascending.
    pub(crate) segments: Vec<u64>,
    /// The names of unfinished segments.
    pub(crate) temporary: Vec<String>,
    /// The last entries of the snapshots, complete or not.
    pub(crate) snapshots: Vec<LogPosition>,
}

/// Takes the lock of a log as its server would. Returns `None` if another process has it.
///
/// # Errors
/// The directory does not exist, or cannot be written.
pub fn lock_directory<F: Files>(files: &F, directory: &Path) -> io::Result<Option<F::Lock>> {
    files.lock(&directory.join(LOCK))
}

pub(crate) fn segment_name(number: u64) -> String {
    format!("segment-{number:08}.wal")
}

/// Returns the number of the segment with this name.
fn segment_number(name: &str) -> Option<u64> {
    let number = name.strip_prefix("segment-")?.strip_suffix(".wal")?.parse().ok()?;
    (segment_name(number) == name).then_some(number)
}

fn is_temporary(name: &str) -> bool {
    name.strip_suffix(".tmp").is_some_and(|name| segment_number(name).is_some())
}

/// Returns the name of the snapshot that ends with this entry.
pub(crate) fn snapshot_name(LogPosition { term, index }: LogPosition) -> String {
    format!("snapshot-{index}-{term}.snap")
}

/// Returns the last entry of the complete snapshot with this name.
pub(crate) fn last_entry(name: &str) -> Option<LogPosition> {
    let (index, term) = name.strip_prefix("snapshot-")?.strip_suffix(".snap")?.split_once('-')?;
    let last = LogPosition { term: Term(term.parse().ok()?), index: Index(index.parse().ok()?) };
    (snapshot_name(last) == name).then_some(last)
}

/// Returns the last entry of the snapshot with this name, whether it is complete or not.
pub(crate) fn last_entry_of_any(name: &str) -> Option<LogPosition> {
    last_entry(name.strip_suffix(".tmp").unwrap_or(name))
}

impl<F: Files> Directory<F> {
    /// Returns the path of a segment.
    pub(crate) fn segment(&self, number: u64) -> PathBuf {
        self.path.join(segment_name(number))
    }

    /// Returns the path of an unfinished segment.
    fn temporary(&self, number: u64) -> PathBuf {
        self.path.join(format!("{}.tmp", segment_name(number)))
    }

    pub(crate) fn lock(&self) -> Result<F::Lock, WalError> {
        self.require_lock(self.files.lock(&self.path.join(LOCK)))
    }

    /// Keeps servers out of the directory without changing it. A copy may have no lock file.
    pub(crate) fn lock_shared(&self) -> Result<Option<F::Lock>, WalError> {
        let has_file = self.names()?.iter().any(|name| name == LOCK);
        has_file
            .then(|| self.require_lock(self.files.lock_shared(&self.path.join(LOCK))))
            .transpose()
    }

    fn require_lock(&self, attempt: io::Result<Option<F::Lock>>) -> Result<F::Lock, WalError> {
        let lock = attempt.map_err(WalError::io("take the lock", self.path.join(LOCK)))?;
        lock.ok_or_else(|| WalError::Locked { directory: self.path.clone() })
    }

    /// Returns the names of all files.
    pub(crate) fn names(&self) -> Result<Vec<String>, WalError> {
        self.files.list(&self.path).map_err(WalError::io("list the directory", &self.path))
    }

    /// Lists the files of the log.
    pub(crate) fn contents(&self) -> Result<Contents, WalError> {
        let names = self.names()?;
        let mut segments: Vec<u64> = names.iter().filter_map(|name| segment_number(name)).collect();
        segments.sort_unstable();
        let snapshots = names.iter().filter_map(|name| last_entry_of_any(name)).collect();
        let temporary = names.into_iter().filter(|name| is_temporary(name)).collect();
        Ok(Contents { segments, temporary, snapshots })
    }

    /// Reads a segment.
    pub(crate) fn read(&self, number: u64) -> Result<Vec<u8>, WalError> {
        let path = self.segment(number);
        self.files.read(&path).map_err(WalError::io("read", path))
    }

    /// Checks that a segment has the number of its name and its full length, and belongs to this
    /// owner and log, if they are known.
    pub(crate) fn check_header(
        &self,
        number: u64,
        bytes: &[u8],
        owner: Option<&Owner>,
        log: Option<LogId>,
    ) -> Result<SegmentHeader, WalError> {
        let file = self.segment(number);
        let corrupt = |offset, found: String, expected: String| {
            Err(WalError::Corrupt { file: file.clone(), offset, found, expected })
        };

        let header = match SegmentHeader::decode(bytes) {
            Ok(header) => header,
            Err(BadHeader::Format(0)) => {
                // No release has this format, so the zeros are damage.
                return corrupt(8, "log format 0".into(), format!("log format {FORMAT}"));
            }
            Err(BadHeader::Format(found)) => {
                return Err(WalError::Format { file, found, supported: FORMAT });
            }
            Err(BadHeader::NoSegment) => {
                return corrupt(0, "not the beginning of a segment".into(), "QUORWAL".into());
            }
            Err(BadHeader::Damaged) => {
                let found = "a header with a wrong checksum".into();
                return corrupt(0, found, "the header of a segment".into());
            }
        };

        let Identity { owner: found, log: found_log } = &header.identity;
        if let Some(expected) = owner.filter(|owner| *owner != found) {
            let found = found.clone();
            let expected = expected.clone();
            return Err(WalError::Foreign { file, found, expected });
        }
        if let Some(log) = log.filter(|log| log != found_log) {
            return corrupt(16, format!("a segment of log {found_log}"), format!("log {log}"));
        }
        if header.number != number {
            return corrupt(32, format!("segment {}", header.number), format!("segment {number}"));
        }
        if header.length != bytes.len() as u64 {
            let found = bytes.len() as u64;
            let end = header.length;
            return corrupt(found.min(end), format!("{found} bytes"), format!("{end} bytes"));
        }
        Ok(header)
    }

    /// Removes files durably.
    pub(crate) fn remove(&self, paths: &[PathBuf]) -> Result<(), WalError> {
        for path in paths {
            remove_file(&self.files, path).map_err(WalError::io("remove", path))?;
        }
        if paths.is_empty() { Ok(()) } else { self.sync() }
    }

    /// Makes the names in the directory durable.
    pub(crate) fn sync(&self) -> Result<(), WalError> {
        sync_directory(&self.files, &self.path)
    }
}

/// Removes a file. One that is gone already counts as removed.
pub(crate) fn remove_file<F: Files>(files: &F, path: &Path) -> io::Result<()> {
    match files.remove(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        removed => removed,
    }
}

/// Makes the names in a directory durable.
pub(crate) fn sync_directory<F: Files>(files: &F, path: &Path) -> Result<(), WalError> {
    files.sync_directory(path).map_err(WalError::io("sync the directory", path))
}

/// A segment that is open for writing.
pub(crate) struct Segment<File> {
    pub(crate) number: u64,
    pub(crate) length: u64,
    pub(crate) file: File,
    /// The offset of the next batch, if it fits.
    pub(crate) end: u64,
}

/// The extent of a segment, which compaction needs in order to delete it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct SegmentSize {
    pub(crate) number: u64,
    /// The last entry of the log at the beginning of the segment.
    pub(crate) after: Index,
    /// The size of its batches in bytes.
    pub(crate) bytes: u64,
}

/// An unfinished segment under a temporary name.
pub(crate) struct Draft<File> {
    pub(crate) number: u64,
    pub(crate) length: u64,
    file: File,
    /// The number of bytes written so far.
    filled: u64,
}

impl<File> Draft<File> {
    /// Creates a segment with its header and its first batches.
    pub(crate) fn begin<F: Files<File = File>>(
        directory: &Directory<F>,
        header: &SegmentHeader,
        batches: &[u8],
    ) -> Result<Draft<File>, WalError> {
        let path = directory.temporary(header.number);
        let file = directory.files.create(&path).map_err(WalError::io("create", &path))?;
        let sector = header.encode();
        let mut draft = Draft { number: header.number, length: header.length, file, filled: 0 };
        draft.write(directory, &sector)?;
        draft.write(directory, batches)?;
        Ok(draft)
    }

    /// Writes zeros up to an offset, or to the end.
    pub(crate) fn fill<F: Files<File = File>>(
        &mut self,
        directory: &Directory<F>,
        offset: u64,
    ) -> Result<(), WalError> {
        let offset = offset.min(self.length);
        let missing = offset.saturating_sub(self.filled).min(ZEROS_PER_WRITE);
        let zeros = vec![0; missing as usize];
        while self.filled < offset {
            let piece = (offset - self.filled).min(ZEROS_PER_WRITE) as usize;
            self.write(directory, zeros.get(..piece).unwrap_or(&zeros))?;
        }
        Ok(())
    }

    /// Makes the written bytes durable.
    pub(crate) fn sync<F: Files<File = File>>(
        &self,
        directory: &Directory<F>,
    ) -> Result<(), WalError> {
        let path = directory.temporary(self.number);
        directory.files.sync(&self.file).map_err(WalError::io("sync", path))
    }

    /// Returns the number of bytes written so far.
    pub(crate) fn filled(&self) -> u64 {
        self.filled
    }

    /// Writes the rest, makes the segment durable, renames it, and makes its name durable.
    pub(crate) fn finish<F: Files<File = File>>(
        mut self,
        directory: &Directory<F>,
    ) -> Result<File, WalError> {
        self.fill(directory, self.length)?;
        self.sync(directory)?;
        let from = directory.temporary(self.number);
        let to = directory.segment(self.number);
        directory.files.rename(&from, &to).map_err(WalError::io("rename", from))?;
        directory.sync()?;
        Ok(self.file)
    }

    fn write<F: Files<File = File>>(
        &mut self,
        directory: &Directory<F>,
        bytes: &[u8],
    ) -> Result<(), WalError> {
        let path = directory.temporary(self.number);
        let written: io::Result<()> = write_all(&directory.files, &self.file, self.filled, bytes);
        written.map_err(WalError::io("write", path))?;
        self.filled += bytes.len() as u64;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::{is_temporary, segment_name, segment_number};

    #[test]
    fn segment_names_are_unique() {
        assert_eq!(segment_name(7), "segment-00000007.wal");
        for number in [0, 1, 99_999_999, 100_000_000, u64::MAX] {
            assert_eq!(segment_number(&segment_name(number)), Some(number));
        }
        for other in ["segment-1.wal", "segment-+0000001.wal", "segment-00000001.wal.bak", "lock"] {
            assert_eq!(segment_number(other), None, "{other}");
        }
        assert!(is_temporary("segment-00000001.wal.tmp") && !is_temporary("notes.tmp"));
    }
}
