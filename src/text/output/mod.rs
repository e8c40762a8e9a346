//! Writes the files that users name. Every command and the library follow one rule:
//!
//! - Symbolic links are followed, and stay as they are.
//! - A regular file is replaced atomically, by a new file in its own directory.
//! - A device, a pipe or an open descriptor such as `/dev/stdout` receives the data as a stream.

mod replacement;
mod stream;
#[cfg_attr(unix, path = "unix.rs")]
#[cfg_attr(windows, path = "windows.rs")]
mod system;
#[cfg(test)]
mod tests;

pub use replacement::Replacement;
pub use stream::Stream;

use std::fs::{self, File};
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};

/// The mode of a new file that only its owner can read.
pub const PRIVATE: u32 = 0o600;
/// The mode of a new file that the umask alone restricts.
pub const PUBLIC: u32 = 0o666;

/// The longest chain of links that is followed, as on Linux.
const MAX_LINKS: usize = 40;

/// The place to which a path leads.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Destination {
    /// A regular file, which need not exist. The path is absolute, and has no links.
    File(PathBuf),
    /// Something that cannot be replaced.
    Stream(Stream),
}

impl Destination {
    /// Follows the links of a path. It opens nothing, so a pipe does not block it.
    ///
    /// # Errors
    /// The path leads to a directory, into one that does not exist, or into a loop of links. The
    /// message names a remedy, but not the path.
    pub fn of(path: &Path) -> io::Result<Destination> {
        // The system follows the links first, because it may forbid that, as in /tmp.
        match fs::metadata(path) {
            Ok(found) if found.is_dir() => return Err(not_a_file()),
            Ok(found) if !found.is_file() => return Ok(Destination::Stream(Stream::at(path))),
            Ok(_) => {}
            Err(error) if error.kind() == ErrorKind::NotFound => {}
            Err(error) => return Err(with_remedy(&error, "check the path and its links")),
        }

        // `canonicalize` would refuse a link whose target does not exist yet.
        let mut next = path.to_owned();
        for _ in 0..=MAX_LINKS {
            let (directory, file) = locate(&next)?;
            if has_descriptors(&directory) {
                return Ok(Destination::Stream(Stream::at(path)));
            }
            match fs::read_link(&file) {
                Ok(target) => next = directory.join(target),
                Err(_) => return Ok(Destination::File(file)),
            }
        }
        Err(io::Error::new(ErrorKind::InvalidInput, "too many links; name their target"))
    }

    /// Returns whether the data go to the standard output of this process.
    pub fn is_standard_output(&self) -> bool {
        *self == Destination::Stream(Stream::StandardOutput)
    }
}

/// Returns the directory of a path without any links, and the path within that directory.
fn locate(path: &Path) -> io::Result<(PathBuf, PathBuf)> {
    let text = path.as_os_str().as_encoded_bytes();
    let without_dot = text.strip_suffix(b".").unwrap_or(text);
    if without_dot.last().is_some_and(|last| std::path::is_separator(char::from(*last))) {
        return Err(not_a_file());
    }
    let name = path.file_name().ok_or_else(not_a_file)?;

    let parent = path.parent().filter(|parent| !parent.as_os_str().is_empty());
    let parent = parent.unwrap_or(Path::new("."));
    let directory = parent.canonicalize().map_err(|error| {
        with_remedy(&error, &format!("create the directory {}", parent.display()))
    })?;
    let file = directory.join(name);
    Ok((directory, file))
}

/// Returns whether a directory lists the open files of a process. A shell has opened such a file,
/// perhaps to append to it, and would not see a new file under the same name.
fn has_descriptors(directory: &Path) -> bool {
    directory == Path::new("/dev/fd")
        || (directory.starts_with("/proc") && directory.ends_with("fd"))
}

fn not_a_file() -> io::Error {
    io::Error::new(ErrorKind::IsADirectory, "it is a directory; name a file in it")
}

fn with_remedy(error: &io::Error, remedy: &str) -> io::Error {
    io::Error::new(error.kind(), format!("{error}; {remedy}"))
}

/// Writes a small file. A new file gets `mode`, and an existing one keeps its permissions.
///
/// A file that can be written but not replaced is overwritten in place. That is one in a read-only
/// directory, or one that is mounted into a container by itself.
///
/// # Errors
/// Those of [`Destination::of`], and those of the system.
pub fn write(path: &Path, content: &[u8], mode: u32) -> io::Result<()> {
    let target = match Destination::of(path)? {
        Destination::Stream(stream) => return stream.write(|out| out.write_all(content)),
        Destination::File(target) => target,
    };
    // A rename would ignore that the file is write-protected.
    let mut old = match File::options().write(true).open(&target) {
        Ok(old) => old,
        Err(error) if error.kind() == ErrorKind::NotFound => {
            return fill(Replacement::create(&target, mode)?, content);
        }
        Err(error) => return Err(error),
    };

    let replaced = Replacement::create(&target, PRIVATE).and_then(|new| {
        new.inherit(&old.metadata()?)?;
        fill(new, content)
    });
    match replaced {
        Err(error) if forbids_replacement(&error) => {
            old.set_len(0)?;
            old.write_all(content)
        }
        result => result,
    }
}

fn fill(new: Replacement, content: &[u8]) -> io::Result<()> {
    new.file().write_all(content)?;
    new.commit()
}

fn forbids_replacement(error: &io::Error) -> bool {
    matches!(
        error.kind(),
        ErrorKind::PermissionDenied | ErrorKind::ReadOnlyFilesystem | ErrorKind::ResourceBusy
    )
}
