//! Reads the lines of a trace one at a time, because a trace may exceed the memory.

use std::fmt;
use std::io::{self, BufRead, Cursor, ErrorKind, Read};
use std::path::Path;

/// The maximum length of a line, in bytes.
const MAX_LINE: u64 = 64 << 20;

/// The maximum length of a file that must be converted as a whole, in bytes.
const MAX_CONVERTED: u64 = 1 << 30;

/// One file of a trace.
pub struct Source<'a> {
    pub(crate) name: String,
    reader: Box<dyn BufRead + 'a>,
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
        let (name, reader) = (name.to_owned(), Box::new(reader));
        Source { name, reader, line: 0, text: String::new(), bytes: Vec::new() }
    }

    /// Opens a file in any encoding that `quorate-text` knows, or a pipe in UTF-8.
    ///
    /// # Errors
    /// If the file cannot be read.
    pub fn open(path: &Path) -> Result<Source<'a>, Unreadable> {
        let name = path.display().to_string();
        let failed = |error: io::Error| Unreadable {
            message: format!("{name}: {error}; expected a file with a trace"),
            is_missing: !matches!(error.kind(), ErrorKind::FileTooLarge | ErrorKind::InvalidData),
        };
        let mut reader = quorate_text::open(path).map_err(failed)?;
        let start = reader.fill_buf().map_err(failed)?;
        let is_wide = start.iter().take(4).any(|byte| *byte == 0);
        let has_other_line_ends = start.contains(&b'\r') && !start.contains(&b'\n');
        if (is_wide || has_other_line_ends) && path.is_file() {
            // A file that is cut short may end within a character.
            let text = quorate_text::read_lossy(path, MAX_CONVERTED).map_err(failed)?;
            let text = text.trim_end_matches(char::REPLACEMENT_CHARACTER).to_owned();
            return Ok(Source::new(&name, Cursor::new(text)));
        }
        Ok(Source::new(&name, reader))
    }

    /// Moves to the next line that is not empty. Returns whether there is one.
    pub(crate) fn advance(&mut self) -> Result<bool, Unreadable> {
        loop {
            self.bytes.clear();
            let read = self.reader.by_ref().take(MAX_LINE + 1).read_until(b'\n', &mut self.bytes);
            if read.as_ref().is_ok_and(|length| *length == 0) {
                return Ok(false);
            }
            self.line += 1;
            let length = read.map_err(|error| self.malformed(&error.to_string()))?;
            if length as u64 > MAX_LINE {
                return Err(self.malformed("more than 64 MiB; expected one event in each line"));
            }
            // A power failure can leave zeros at the end of a file.
            while self.bytes.pop_if(|byte| *byte == 0).is_some() {}
            let text = match str::from_utf8(&self.bytes) {
                Ok(text) => text,
                // The file ends within a character.
                Err(error) if error.error_len().is_none() => {
                    str::from_utf8(&self.bytes[..error.valid_up_to()]).unwrap_or_default()
                }
                Err(_) => return Err(self.malformed("another encoding; expected UTF-8")),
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
