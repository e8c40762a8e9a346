//! Lines of text, in which all files and connections of this crate are written.

use serde::Serialize;
use std::fs::{File, TryLockError};
use std::io::{self, BufRead, Write};
use std::path::Path;

/// The mode of a new file or trace. Both hold all values, so only their owner may read them.
pub(crate) const PRIVATE: u32 = 0o600;

/// The result of reading a line from a connection.
pub(crate) enum Line {
    /// A line with its newline.
    Complete(Vec<u8>),
    /// The line exceeds the limit. Its rest is still unread.
    TooLong,
    /// The connection has ended within the line, as in `set price 10` for `set price 100`.
    Torn,
    /// The connection has ended before the line.
    End,
}

/// Reads a line of at most `limit` bytes, including its newline.
pub(crate) fn read(reader: impl BufRead, limit: usize) -> io::Result<Line> {
    let mut line = Vec::new();
    reader.take(limit as u64).read_until(b'\n', &mut line)?;
    Ok(match line.last() {
        None => Line::End,
        Some(b'\n') => Line::Complete(line),
        Some(_) if line.len() == limit => Line::TooLong,
        Some(_) => Line::Torn,
    })
}

/// Writes a text and its newline together, so that the lines of two writers do not mix.
pub(crate) fn write(mut writer: impl Write, text: &str) -> io::Result<()> {
    writer.write_all(format!("{text}\n").as_bytes())
}

/// Writes a value as one line of JSON.
pub(crate) fn write_json(writer: impl Write, value: &impl Serialize) -> io::Result<()> {
    write(writer, &serde_json::to_string(value)?)
}

/// Writes a line to standard error. Unlike `eprintln!`, it does not panic if nobody reads that.
pub fn log(text: &str) {
    _ = write(io::stderr(), text);
}

/// Returns a function that describes an error of this file.
pub(crate) fn in_file(path: &Path) -> impl Fn(io::Error) -> String {
    move |error| format!("{}: {error}", path.display())
}

/// Locks a file until it is closed.
pub(crate) fn lock(file: &File) -> io::Result<()> {
    if !file.metadata()?.is_file() {
        return Err(io::Error::other("this is not a regular file"));
    }
    file.try_lock().map_err(|error| match error {
        TryLockError::WouldBlock => io::Error::other("a running server is using this file"),
        TryLockError::Error(error) => error,
    })
}

/// Returns the complete lines of a file. A crash can leave a torn line after them.
pub(crate) fn complete(content: &[u8]) -> &[u8] {
    let last_newline = content.iter().rposition(|byte| *byte == b'\n');
    last_newline.map_or(&[], |newline| &content[..=newline])
}
