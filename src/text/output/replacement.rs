//! Replaces a regular file atomically: a crash leaves the old file, or the whole new one.
//!
//! The new file is `.quorate-N.tmp` in the same directory until it is complete. Its writer locks
//! it. So concurrent writers never share a file, and the next one removes that of a killed process.

use super::is_same_file;
use std::fs::{self, File, Metadata};
use std::io::{self, ErrorKind};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt, fchown};
use std::path::{Path, PathBuf};

/// The number of temporary names that are tried.
const NAMES: u32 = 10_000;

/// A new file that is to replace another one. Dropping it removes the new file.
#[derive(Debug)]
pub struct Replacement {
    file: File,
    temporary: PathBuf,
    target: PathBuf,
}

impl Replacement {
    /// Creates an empty file beside `target`, which is a [`File`](super::Destination::File).
    ///
    /// # Errors
    /// The directory takes no new file.
    pub fn create(target: &Path, mode: u32) -> io::Result<Replacement> {
        for number in 0..NAMES {
            let temporary = target.with_file_name(format!(".quorate-{number}.tmp"));
            remove_if_abandoned(&temporary);
            let file =
                match File::options().write(true).create_new(true).mode(mode).open(&temporary) {
                    Err(error) if error.kind() == ErrorKind::AlreadyExists => continue,
                    file => file?,
                };

            // On a file system without locks, no file counts as abandoned.
            let _ = file.lock();
            // Before the lock, another writer may have taken the file for an abandoned one.
            if has_name(&file, &temporary) {
                return Ok(Replacement { file, temporary, target: target.to_owned() });
            }
        }
        Err(io::Error::other("no temporary name is free; delete the files .quorate-*.tmp there"))
    }

    /// Returns the new file.
    pub fn file(&self) -> &File {
        &self.file
    }

    /// Returns the temporary path of the new file.
    pub fn path(&self) -> &Path {
        &self.temporary
    }

    /// Gives the new file the owner, the group and the permissions of the old one.
    pub(super) fn inherit(&self, old: &Metadata) -> io::Result<()> {
        let new = self.file.metadata()?;
        if new.uid() != old.uid() || new.gid() != old.gid() {
            fchown(&self.file, Some(old.uid()), Some(old.gid()))?;
        }
        self.file.set_permissions(old.permissions())
    }

    /// Puts the new file in the place of the old one, durably.
    ///
    /// # Errors
    /// The path then has the old file, or a whole new one that may not be durable.
    pub fn commit(self) -> io::Result<()> {
        self.file.sync_all()?;
        fs::rename(&self.temporary, &self.target)?;

        let directory = self.target.parent().unwrap_or(Path::new("/"));
        match File::open(directory).and_then(|directory| directory.sync_all()) {
            Err(error) if cannot_sync(&error) => Ok(()),
            result => result,
        }
    }
}

impl Drop for Replacement {
    fn drop(&mut self) {
        // After the rename, the temporary name may belong to another writer.
        if has_name(&self.file, &self.temporary) {
            let _ = fs::remove_file(&self.temporary);
        }
    }
}

/// Returns whether a directory can never be synced: it is unreadable, or its file system refuses.
fn cannot_sync(error: &io::Error) -> bool {
    matches!(
        error.kind(),
        ErrorKind::PermissionDenied | ErrorKind::InvalidInput | ErrorKind::Unsupported
    )
}

fn has_name(file: &File, path: &Path) -> bool {
    match (file.metadata(), fs::symlink_metadata(path)) {
        (Ok(open), Ok(named)) => is_same_file(&open, &named),
        _ => false,
    }
}

/// Removes a temporary file that no process has locked. After a failure, the caller tries the next
/// name.
fn remove_if_abandoned(temporary: &Path) {
    if !fs::symlink_metadata(temporary).is_ok_and(|found| found.is_file()) {
        return;
    }
    let Ok(file) = File::options().write(true).open(temporary) else { return };
    if file.try_lock().is_err() {
        return;
    }
    if has_name(&file, temporary) {
        let _ = fs::remove_file(temporary);
    }
}
