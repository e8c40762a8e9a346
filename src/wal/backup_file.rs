//! Saves a backup where a user has asked for it: in a file, a device or a pipe.
//!
//! A backup has the format of a snapshot. `quorate_text::output` has the rule for its path.

use crate::files::RealFiles;
use crate::snapshot_file::{PieceWriter, Written};
use quorate_runtime::WriteData;
use quorate_text::output::{Destination, PRIVATE, Replacement};
use std::io::{self, ErrorKind};

/// Saves the data that `write` writes. Only its owner can read a new file.
///
/// # Errors
/// If `write` fails, or the data may not be durable. A regular file is then the old one, or a whole
/// new one. A stream lacks its end, so no restore accepts it.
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
            new.commit().map_err(explain_mount_point)?;
            Ok(written)
        }
    }
}

/// Adds the remedy for a file that is mounted by itself. Overwriting it would risk the old backup.
fn explain_mount_point(error: io::Error) -> io::Error {
    if error.kind() != ErrorKind::ResourceBusy {
        return error;
    }
    let why = "a mount point cannot be replaced; mount its directory instead";
    io::Error::new(error.kind(), format!("{error}; {why}"))
}
