//! Errors, and their positions in a text.

use std::fmt;

/// A position in a text.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[non_exhaustive]
pub struct Position {
    /// The line, from 1.
    pub line: usize,
    /// The character in the line, from 1.
    pub column: usize,
    pub(crate) file: Option<&'static str>,
}

impl Position {
    pub(crate) const START: Position = Position { line: 1, column: 1, file: None };

    /// Returns the name of its file, in a whole specification.
    #[doc(hidden)]
    pub const fn file(self) -> Option<&'static str> {
        self.file
    }

    pub(crate) fn error(self, message: impl Into<String>) -> Error {
        Error { position: self, message: message.into() }
    }
}

impl fmt::Display for Position {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.file.map_or(Ok(()), |file| write!(f, "{file}, "))?;
        write!(f, "line {}, column {}", self.line, self.column)
    }
}

/// The reason why a text is refused, or why a formula has no value in a state.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Error {
    /// The place of the mistake.
    pub position: Position,
    /// The mistake, and a remedy. It may quote the text.
    pub message: String,
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.position, self.message)
    }
}

impl std::error::Error for Error {}

/// Returns the name of which a word is probably a misspelling.
pub(crate) fn nearest<'a>(word: &str, names: impl Iterator<Item = &'a str>) -> Option<&'a str> {
    // The comparison takes quadratic time.
    let folded = |name: &str| -> String {
        name.chars().filter(|c| *c != '_').take(64).collect::<String>().to_lowercase()
    };
    let word = folded(word);
    let rated = names.map(|name| (strsim::jaro_winkler(&word, &folded(name)), name));
    let similar = rated.filter(|(similarity, _)| *similarity > 0.8);
    similar.min_by(|(a, _), (b, _)| b.total_cmp(a)).map(|(_, name)| name)
}
