//! Reads the text files that users name, and reports their errors in one form.

use crate::cli::shell::exit::{Exit, Failure};
use std::io::{self, ErrorKind};
use std::path::Path;

/// A kind of text file.
pub(crate) struct TextFile {
    /// What an error expects, such as "a scenario".
    pub(crate) what: &'static str,
    /// What an error suggests to try.
    pub(crate) remedy: &'static str,
    pub(crate) max_bytes: u64,
}

impl TextFile {
    /// Reads a file of this kind.
    pub(crate) fn read(&self, file: &Path) -> Result<String, Failure> {
        quorate_text::read(file, self.max_bytes).map_err(|error| self.failure(file, &error))
    }

    /// Reads a file in which only comments have other characters than ASCII. They need not be UTF-8.
    pub(crate) fn read_lossy(&self, file: &Path) -> Result<String, Failure> {
        let failed = |error| self.failure(file, &error);
        let text = quorate_text::read_lossy(file, self.max_bytes).map_err(failed)?;
        quorate_text::must_have_no_zero(text.as_bytes()).map_err(failed)?;
        Ok(text)
    }

    /// Reads a file of this kind. Returns nothing if it does not exist.
    pub(crate) fn read_if_present(&self, file: &Path) -> Result<Option<String>, Failure> {
        match quorate_text::read(file, self.max_bytes) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
            text => text.map(Some).map_err(|error| self.failure(file, &error)),
        }
    }

    /// Describes an error of reading a file of this kind.
    pub(crate) fn failure(&self, file: &Path, error: &io::Error) -> Failure {
        let exit = match error.kind() {
            ErrorKind::InvalidData | ErrorKind::FileTooLarge => Exit::BadData,
            _ => Exit::NoInput,
        };
        let (file, TextFile { what, remedy, .. }) = (file.display(), self);
        Failure::new(exit, format_args!("{file}: {error}; expected {what}; try {remedy}"))
    }
}
