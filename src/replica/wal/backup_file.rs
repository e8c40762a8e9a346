//! Saves a backup where a user has asked for it: in a file, a device or a pipe.
//!
//! A backup has the format of a snapshot. `quorate_text::output` has the rule for its path.
//!
//! **The promise: a file replaces the earlier one only after it has been read back intact.**

use crate::files::{Files, RealFiles};
use crate::snapshot_file::{PieceWriter, SnapshotReader, Written};
use quorate_runtime::WriteData;
use quorate_text::output::{Destination, PRIVATE, Replacement};
use std::io::{self, ErrorKind};
use std::path::Path;

/// Saves the data that `write` writes. Only its owner can read a new file.
///
/// # Errors
/// If `write` fails, or the data is damaged or may not be durable. A regular file is then the old
/// one, or a whole new one. A stream lacks its end, so no restore accepts it.
pub fn save_backup(destination: &Destination, write: &mut WriteData<'_>) -> io::Result<Written> {
    match destination {
        Destination::Stream(stream) => stream.write(|out| {
            let mut pieces = PieceWriter::begin(out)?;
            write(&mut pieces)?;
            pieces.end()
        }),
        Destination::File(target) => {
            let new = Replacement::create(target, PRIVATE)?;
            // The file may share its disk with a log, so it is written like a snapshot.
            let mut pieces = PieceWriter::open(&RealFiles, new.path(), 0)?;
            write(&mut pieces)?;
            let written = pieces.finish()?;

            // Another backup may replace the target at any time, but not the temporary file.
            verify(new.path(), written)?;
            new.commit().map_err(explain_mount_point)?;
            Ok(written)
        }
    }
}

/// Checks that the disk has what was written. It compares only checksums, because decoding would
/// hold the data in memory twice.
fn verify(file: &Path, written: Written) -> io::Result<()> {
    match read_back(file) {
        Ok(found) if found == written => Ok(()),
        Err(error) if error.kind() != ErrorKind::InvalidData => Err(error),
        // The reader's own message would name the temporary file, and advise another backup.
        _ => Err(io::Error::new(
            ErrorKind::InvalidData,
            "the new backup was damaged on the disk, and has replaced nothing; check that disk, or \
             use another one",
        )),
    }
}

fn read_back(file: &Path) -> io::Result<Written> {
    RealFiles.uncache(file);
    let mut data = SnapshotReader::open(RealFiles, file.to_owned())?;
    io::copy(&mut data, &mut io::sink())?;
    Ok(Written { length: data.file_length(), checksum: data.checksum() })
}

/// Adds the remedy for a file that is mounted by itself. Overwriting it would risk the old backup.
fn explain_mount_point(error: io::Error) -> io::Error {
    if error.kind() != ErrorKind::ResourceBusy {
        return error;
    }
    let why = "a mount point cannot be replaced; mount its directory instead";
    io::Error::new(error.kind(), format!("{error}; {why}"))
}

#[cfg(test)]
mod tests {
    use super::{ErrorKind, explain_mount_point};

    /// A real mount point would need privileges.
    #[test]
    fn a_busy_target_gets_the_remedy_for_a_mount_point() {
        let error = explain_mount_point(ErrorKind::ResourceBusy.into());
        assert_eq!(error.kind(), ErrorKind::ResourceBusy);
        assert!(error.to_string().ends_with("; mount its directory instead"), "{error}");
    }
}
