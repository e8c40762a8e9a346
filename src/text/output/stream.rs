//! Writes to devices, pipes and open descriptors.

use super::system;
use std::fs::File;
use std::io::{self, Write};
use std::path::{Path, PathBuf};

/// An output that is written in place, once, from its beginning to its end.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Stream {
    /// The standard output of this process, under any name.
    StandardOutput,
    /// Its standard error.
    StandardError,
    /// A device, a named pipe or another descriptor.
    Other(PathBuf),
}

impl Stream {
    /// Recognises the standard streams. Opening them again would fail for a socket, and would give
    /// a file a second offset, at which other output overwrites the data.
    pub(super) fn at(path: &Path) -> Stream {
        let is_at_path =
            |stream: &Stream| stream.open().is_ok_and(|open| system::leads_to(path, &open));
        let standard = [Stream::StandardOutput, Stream::StandardError].into_iter().find(is_at_path);
        standard.unwrap_or_else(|| Stream::Other(path.to_owned()))
    }

    fn open(&self) -> io::Result<File> {
        match self {
            Stream::StandardOutput => system::duplicate(io::stdout()),
            Stream::StandardError => system::duplicate(io::stderr()),
            // Whoever has opened a regular file has already truncated it, if that was wanted.
            Stream::Other(path) => File::options().write(true).append(path.is_file()).open(path),
        }
    }

    /// Opens the stream, and passes it to `write`. A named pipe blocks until it has a reader. Data
    /// that have gone to a disk are durable afterwards.
    ///
    /// # Errors
    /// Those of `write`, and those of the system, also if the reader of a pipe has left.
    pub fn write<T>(&self, write: impl FnOnce(&mut dyn Write) -> io::Result<T>) -> io::Result<T> {
        let mut file = self.open()?;
        let result = write(&mut file)?;

        system::sync_stream(&file)?;
        Ok(result)
    }
}
