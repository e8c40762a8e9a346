//! Reads the lines of a trace one at a time, because a trace may exceed the memory.

use quorate_text::{INVALID, NOT_TEXT};
use std::fmt;
use std::io::{self, BufRead, Read};
use std::path::Path;

/// The maximum length of a line, in bytes.
const MAX_LINE: u64 = 64 << 20;

/// One file of a trace.
pub struct Source<'a> {
    pub(crate) name: String,
    reader: Box<dyn BufRead + 'a>,
    /// The byte that ends each line.
    line_end: u8,
    /// The number of the current line.
    pub(crate) line: u64,
    /// The current line, without white space around it.
    pub(crate) text: String,
    bytes: Vec<u8>,
}

/// The reason why there is no verdict: a file is no trace, or a formula does not fit it.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Unreadable {
    /// The file, the line if there is one, the fault, and what is expected.
    pub message: String,
    /// Whether the file could not be opened.
    pub is_missing: bool,
}

impl fmt::Display for Unreadable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl std::error::Error for Unreadable {}

impl<'a> Source<'a> {
    /// Reads a trace in UTF-8. Reports use `name` for it.
    pub fn new(name: &str, reader: impl BufRead + 'a) -> Source<'a> {
        Source {
            name: name.to_owned(),
            reader: Box::new(reader),
            line_end: b'\n',
            line: 0,
            text: String::new(),
            bytes: Vec::new(),
        }
    }

    /// Opens a file or a pipe in UTF-8, or in UTF-16 with a byte order mark.
    ///
    /// # Errors
    /// If the file cannot be read.
    pub fn open(path: &Path) -> Result<Source<'a>, Unreadable> {
        let name = path.display().to_string();
        let failed = |error: io::Error| Unreadable {
            message: format!("{name}: {error}; expected a file with a trace"),
            is_missing: true,
        };
        let mut reader = quorate_text::open(path).map_err(failed)?;
        let line_end = quorate_text::line_end(reader.fill_buf().map_err(failed)?);
        Ok(Source { line_end, ..Source::new(&name, reader) })
    }

    /// Moves to the next line that is not empty. Returns whether there is one.
    pub(crate) fn advance(&mut self) -> Result<bool, Unreadable> {
        loop {
            self.bytes.clear();
            let mut limited = self.reader.by_ref().take(MAX_LINE + 1);
            let read = limited.read_until(self.line_end, &mut self.bytes);
            if read.as_ref().is_ok_and(|length| *length == 0) {
                return Ok(false);
            }
            self.line += 1;
            let length = read.map_err(|error| self.malformed(&error.to_string()))?;
            if length as u64 > MAX_LINE {
                return Err(self.malformed("more than 64 MiB; expected one event in each line"));
            }

            // A power failure can leave zeros, or a part of a character, at the end of a file.
            while self.bytes.pop_if(|byte| matches!(*byte, 0 | INVALID)).is_some() {}
            let is_first = self.text.is_empty();
            if is_first && self.bytes.contains(&0) {
                return Err(self.malformed(NOT_TEXT));
            }

            let text = match str::from_utf8(&self.bytes) {
                Ok(text) => text,
                // The reader that was passed to `new` ends within a character.
                Err(error) if error.error_len().is_none() => {
                    str::from_utf8(&self.bytes[..error.valid_up_to()]).unwrap_or_default()
                }
                Err(_) => {
                    return Err(self.malformed("text that is not Unicode; save the file as UTF-8"));
                }
            };
            let text = text.trim_matches(|c: char| c.is_whitespace() || c == '\u{feff}');
            if !text.is_empty() {
                text.clone_into(&mut self.text);
                return Ok(true);
            }
        }
    }

    /// Returns the file and the current line.
    pub(crate) fn place(&self) -> String {
        format!("{}:{}", self.name, self.line)
    }

    /// Returns an error about the current line.
    pub(crate) fn malformed(&self, why: &str) -> Unreadable {
        Unreadable { message: format!("{}: {why}", self.place()), is_missing: false }
    }
}
