//! Replaces a regular file atomically: a crash leaves the old file, or the whole new one.
//!
//! The new file is `.quorate-N.tmp` in the same directory until it is complete. Concurrent writers
//! never share one.

use super::system;
use std::fs::{self, File, Metadata};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

/// The number of temporary names that are tried.
const NAMES: u32 = 10_000;

/// A new file that is to replace another one. Dropping it removes the new file.
#[derive(Debug)]
pub struct Replacement {
    file: File,
    temporary: PathBuf,
    target: PathBuf,
    is_renamed: bool,
}

impl Replacement {
    /// Creates an empty file beside `target`, which is a [`File`](super::Destination::File).
    ///
    /// # Errors
    /// The directory takes no new file.
    pub fn create(target: &Path, mode: u32) -> io::Result<Replacement> {
        for number in 0..NAMES {
            let temporary = target.with_file_name(format!(".quorate-{number}.tmp"));
            if let Some(file) = system::claim(&temporary, mode)? {
                let target = target.to_owned();
                return Ok(Replacement { file, temporary, target, is_renamed: false });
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
        system::inherit_owner(&self.file, old)?;
        self.file.set_permissions(old.permissions())
    }

    /// Puts the new file in the place of the old one, durably.
    ///
    /// # Errors
    /// The path then has the old file, or a whole new one that may not be durable.
    pub fn commit(mut self) -> io::Result<()> {
        self.file.sync_all()?;
        fs::rename(&self.temporary, &self.target)?;
        self.is_renamed = true;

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
        if !self.is_renamed {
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
