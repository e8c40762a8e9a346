//! The file that describes a checkpoint, and the lock on its folder.
//!
//! Two lines of text name the format and the subject of the search. A checksum, the content and the
//! notes of the model follow. A new file replaces the old one atomically.

use core::fmt;
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::fs::{self, File, OpenOptions, TryLockError};
use std::io::{self, ErrorKind, Read, Write};
use std::path::{Path, PathBuf};

/// The first line of the file.
const MAGIC: &str = "checkpoint of a search, version 1\n";

/// The reason why a folder cannot be used for checkpoints.
#[derive(Debug)]
pub enum CheckpointError {
    /// A file or the folder cannot be read or written.
    Io(PathBuf, io::Error),
    /// Another process uses the folder.
    InUse(PathBuf),
    /// The folder belongs to another search.
    OtherSearch {
        /// The folder.
        folder: PathBuf,
        /// The subject of that search.
        theirs: String,
        /// The subject of this search.
        ours: String,
    },
    /// A file does not have its original content.
    Damaged(PathBuf),
}

impl fmt::Display for CheckpointError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            CheckpointError::Io(path, error) => {
                write!(f, "{}: {error}; choose a folder that can be written", path.display())
            }
            CheckpointError::InUse(folder) => {
                write!(
                    f,
                    "{}: another search uses this folder; wait, or choose another",
                    folder.display()
                )
            }
            CheckpointError::OtherSearch { folder, theirs, ours } => write!(
                f,
                "{}: checkpoint of another search; expected {ours:?}, found {theirs:?}; repeat \
                 that search, or choose another folder",
                folder.display()
            ),
            CheckpointError::Damaged(file) => {
                write!(f, "{}: damaged; delete the whole checkpoint to begin again", file.display())
            }
        }
    }
}

impl std::error::Error for CheckpointError {}

/// A file that no other search can open at the same time.
#[derive(Debug)]
pub(crate) struct Locked {
    pub(crate) file: File,
}

impl Drop for Locked {
    fn drop(&mut self) {
        // Closing is not enough while a process that another thread starts shares the open file.
        let _ = self.file.unlock();
    }
}

/// Opens and locks a file. Creates it and its folder.
pub(crate) fn lock(folder: &Path, name: &str) -> Result<Locked, CheckpointError> {
    fs::create_dir_all(folder).map_err(|error| CheckpointError::Io(folder.to_owned(), error))?;
    let failed = |error| CheckpointError::Io(folder.join(name), error);
    let mut options = OpenOptions::new();
    let file =
        options.read(true).write(true).create(true).open(folder.join(name)).map_err(failed)?;
    match file.try_lock() {
        Ok(()) => Ok(Locked { file }),
        Err(TryLockError::WouldBlock) => Err(CheckpointError::InUse(folder.to_owned())),
        Err(TryLockError::Error(error)) => Err(failed(error)),
    }
}

/// Returns the content and the notes of a file with this subject, if the file exists.
pub(crate) fn read<T: DeserializeOwned>(
    folder: &Path,
    name: &str,
    subject: &str,
) -> Result<Option<(T, Vec<u8>)>, CheckpointError> {
    let path = folder.join(name);
    let bytes = match read_bytes(&path) {
        Ok(bytes) => bytes,
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(CheckpointError::Io(path, error)),
    };
    let damaged = || CheckpointError::Damaged(path.clone());
    let rest = bytes.strip_prefix(MAGIC.as_bytes()).ok_or_else(damaged)?;
    let end = rest.iter().position(|byte| *byte == b'\n').ok_or_else(damaged)?;
    let (theirs, ours) = (String::from_utf8_lossy(&rest[..end]).into_owned(), one_line(subject));
    if theirs != ours {
        return Err(CheckpointError::OtherSearch { folder: folder.to_owned(), theirs, ours });
    }
    let (checksum, content) = rest[end + 1..].split_first_chunk().ok_or_else(damaged)?;
    if u32::from_le_bytes(*checksum) != crc32c::crc32c(content) {
        return Err(damaged());
    }
    let (content, notes) = postcard::take_from_bytes(content).map_err(|_| damaged())?;
    Ok(Some((content, notes.to_vec())))
}

/// Reads a file, or only its first bytes if it is no checkpoint.
fn read_bytes(path: &Path) -> io::Result<Vec<u8>> {
    let (file, mut bytes) = (File::open(path)?, Vec::new());
    (&file).take(MAGIC.len() as u64).read_to_end(&mut bytes)?;
    if bytes == MAGIC.as_bytes() {
        (&file).read_to_end(&mut bytes)?;
    }
    Ok(bytes)
}

/// Replaces a file, and makes it durable.
pub(crate) fn write(
    folder: &Path,
    name: &str,
    subject: &str,
    content: &impl Serialize,
    notes: &[u8],
) -> io::Result<()> {
    let content = postcard::to_allocvec(content).map_err(io::Error::other)?;
    let new = folder.join(format!("{name}.new"));
    let mut file = File::create(&new)?;
    file.write_all(format!("{MAGIC}{}\n", one_line(subject)).as_bytes())?;
    file.write_all(&crc32c::crc32c_append(crc32c::crc32c(&content), notes).to_le_bytes())?;
    file.write_all(&content)?;
    file.write_all(notes)?;
    file.sync_data()?;
    fs::rename(new, folder.join(name))?;
    sync_folder(folder)
}

/// Makes the names in a folder durable.
pub(crate) fn sync_folder(folder: &Path) -> io::Result<()> {
    // Windows cannot sync a folder. A power failure may leave a checkpoint that is refused there.
    if cfg!(windows) {
        return Ok(());
    }
    File::open(folder)?.sync_all()
}

fn one_line(subject: &str) -> String {
    subject.replace('\n', " ")
}

#[test]
fn lock_ends_although_its_file_is_still_shared() {
    let folder = std::env::temp_dir().join(format!("quorate-shared-lock-{}", std::process::id()));
    let locked = lock(&folder, "lock").expect("a new file");
    let _shared = locked.file.try_clone().expect("a free descriptor");
    assert!(matches!(lock(&folder, "lock"), Err(CheckpointError::InUse(_))));
    drop(locked);
    lock(&folder, "lock").expect("the lock has ended");
    fs::remove_dir_all(folder).expect("the folder exists");
}
