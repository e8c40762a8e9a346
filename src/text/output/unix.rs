//! The operations on output files that differ between systems, for Unix.

use std::fs::{self, File, Metadata};
use std::io::{self, ErrorKind};
use std::os::fd::AsFd;
use std::os::unix::fs::{FileTypeExt, MetadataExt, OpenOptionsExt, fchown};
use std::path::Path;

/// Creates a temporary file, unless another writer has its name.
///
/// Each writer locks its file, so the next one can recognise and remove that of a killed process.
pub(super) fn claim(temporary: &Path, mode: u32) -> io::Result<Option<File>> {
    remove_if_abandoned(temporary);
    let file = match File::options().write(true).create_new(true).mode(mode).open(temporary) {
        Err(error) if error.kind() == ErrorKind::AlreadyExists => return Ok(None),
        file => file?,
    };

    // On a file system without locks, no file counts as abandoned.
    let _ = file.lock();
    // Before the lock, another writer may have taken the file for an abandoned one.
    Ok(has_name(&file, temporary).then_some(file))
}

/// Removes a temporary file that no process has locked. After a failure, the name stays taken.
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

/// Gives a new file the owner and the group of an old one.
pub(super) fn inherit_owner(file: &File, old: &Metadata) -> io::Result<()> {
    let new = file.metadata()?;
    if new.uid() != old.uid() || new.gid() != old.gid() {
        fchown(file, Some(old.uid()), Some(old.gid()))?;
    }
    Ok(())
}

/// Returns a file that shares the offset of a standard stream.
pub(super) fn duplicate(stream: impl AsFd) -> io::Result<File> {
    Ok(stream.as_fd().try_clone_to_owned()?.into())
}

/// Makes the data of a stream durable, if they have gone to a disk.
pub(super) fn sync_stream(stream: &File) -> io::Result<()> {
    let kind = stream.metadata()?.file_type();
    if kind.is_file() || kind.is_block_device() {
        stream.sync_all()?;
    }
    Ok(())
}

/// Returns whether a path leads to a standard stream, perhaps through links.
pub(super) fn leads_to(path: &Path, stream: &File) -> bool {
    fs::metadata(path).is_ok_and(|named| is_same_file(stream, &named))
}

fn has_name(file: &File, path: &Path) -> bool {
    fs::symlink_metadata(path).is_ok_and(|named| is_same_file(file, &named))
}

fn is_same_file(file: &File, named: &Metadata) -> bool {
    file.metadata().is_ok_and(|open| open.dev() == named.dev() && open.ino() == named.ino())
}
