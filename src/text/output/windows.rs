//! The operations on output files that differ between systems, for Windows.
//!
//! A new file gets the access rights of its directory, so modes and owners play no part. Only the
//! servers write secrets, and they do not run here.

use std::fs::{File, Metadata};
use std::io::{self, ErrorKind};
use std::os::windows::io::AsHandle;
use std::path::Path;

/// Creates a temporary file, unless another writer has its name.
///
/// The file of a killed process stays, because a lock that tells it apart would keep readers out.
pub(super) fn claim(temporary: &Path, _mode: u32) -> io::Result<Option<File>> {
    match File::create_new(temporary) {
        Err(error) if error.kind() == ErrorKind::AlreadyExists => Ok(None),
        file => file.map(Some),
    }
}

/// Leaves a new file to the user who has created it.
pub(super) fn inherit_owner(_file: &File, _old: &Metadata) -> io::Result<()> {
    Ok(())
}

/// Returns a file that shares the offset of a standard stream.
pub(super) fn duplicate(stream: impl AsHandle) -> io::Result<File> {
    Ok(stream.as_handle().try_clone_to_owned()?.into())
}

/// Syncs nothing, because a path that is no regular file leads to a console or a pipe.
pub(super) fn sync_stream(_stream: &File) -> io::Result<()> {
    Ok(())
}

/// Returns false, because the standard streams have no paths such as `/dev/stdout`.
pub(super) fn leads_to(_path: &Path, _stream: &File) -> bool {
    false
}
