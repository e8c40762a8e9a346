//! A parser for the notation, and helpers for printing it.

use super::Notation;
use core::fmt;

/// The most characters of a word that an error quotes.
const MAX_QUOTED: usize = 40;

/// A text and a position in it.
#[derive(Clone, Debug)]
pub struct Reader<'a> {
    text: &'a str,
    position: usize,
}

/// An error in a text, with its position.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct NotationError {
    /// The line in the text, counted from 1.
    pub line: usize,
    /// The character in the line, counted from 1.
    pub column: usize,
    /// The text at this position.
    pub found: String,
    /// The text that was expected.
    pub expected: String,
}

impl fmt::Display for NotationError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let NotationError { line, column, found, expected } = self;
        if *line > 1 {
            write!(f, "line {line}, ")?;
        }
        let found = if found.is_empty() { "the end" } else { found };
        write!(f, "column {column}: {found}; expected {expected}")
    }
}

impl core::error::Error for NotationError {}

impl<'a> Reader<'a> {
    /// Returns a reader at the beginning of a text.
    pub const fn new(text: &'a str) -> Reader<'a> {
        Reader { text, position: 0 }
    }

    /// Returns the rest of the text.
    pub fn rest(&self) -> &'a str {
        self.text.get(self.position..).unwrap_or_default()
    }

    /// Returns the error that another text was expected here.
    pub fn error(&self, expected: impl Into<String>) -> NotationError {
        let before = self.text.get(..self.position).unwrap_or_default();
        let line_start = before.rfind('\n').map_or(0, |newline| newline + 1);

        // The word after a separating space says more than the space.
        let is_word = |rest: &&str| rest.starts_with(|c: char| !c.is_whitespace());
        let after_space = self.rest().strip_prefix(' ').filter(is_word);
        let rest = after_space.unwrap_or(self.rest());
        let word_end = rest.find(char::is_whitespace).unwrap_or(rest.len());
        let found: String = match rest.chars().next() {
            Some('\n') => "the end of the line".to_owned(),
            Some(first) if first.is_whitespace() => "a space".to_owned(),
            _ => rest[..word_end].chars().take(MAX_QUOTED).collect(),
        };

        NotationError {
            line: before.matches('\n').count() + 1,
            column: before[line_start..].chars().count() + 1 + usize::from(after_space.is_some()),
            found,
            expected: expected.into(),
        }
    }

    /// Skips a literal if it is next. Returns whether it was.
    pub fn take(&mut self, literal: &str) -> bool {
        let is_next = self.rest().starts_with(literal);
        if is_next {
            self.position += literal.len();
        }
        is_next
    }

    /// Skips a literal.
    ///
    /// # Errors
    /// If the literal is not next.
    pub fn must(&mut self, literal: &str) -> Result<(), NotationError> {
        match self.take(literal) {
            true => Ok(()),
            false if literal == " " => Err(self.error("a space")),
            false => Err(self.error(format!("{:?}", literal.trim_start()))),
        }
    }

    /// Skips the space before a value. At the end of the text, the error of the value says more.
    pub(super) fn space(&mut self) -> Result<(), NotationError> {
        if self.rest().is_empty() { Ok(()) } else { self.must(" ") }
    }

    /// Skips a literal and reads the value after it.
    ///
    /// # Errors
    /// If the literal is not next, or the value is invalid.
    pub fn after<T: Notation>(&mut self, literal: &str) -> Result<T, NotationError> {
        let skipped = self.must(literal);
        if literal == " " && skipped.is_err() && self.rest().is_empty() {
            // The error of the missing value says more than that of the space before it.
            T::read(self)?;
        }
        skipped.and_then(|()| T::read(self))
    }

    /// Reads letters, underscores and hyphens, possibly none.
    pub fn word(&mut self) -> &'a str {
        let rest = self.rest();
        let is_inside = |c: char| c.is_ascii_alphabetic() || c == '_' || c == '-';
        let end = rest.find(|c| !is_inside(c)).unwrap_or(rest.len());
        self.position += end;
        &rest[..end]
    }

    /// Reads one of `words` and returns its offset in `words`.
    ///
    /// # Errors
    /// If another word is next.
    pub fn one_of(&mut self, words: &[&str]) -> Result<usize, NotationError> {
        let start = self.clone();
        let word = self.word();
        let place = words.iter().position(|known| *known == word);
        place.ok_or_else(|| start.error(format!("one of {}", words.join(", "))))
    }

    /// Reads a decimal number.
    ///
    /// # Errors
    /// If no number is next, or it has more than 64 bits.
    pub fn number(&mut self) -> Result<u64, NotationError> {
        let rest = self.rest();
        let end = rest.find(|c: char| !c.is_ascii_digit()).unwrap_or(rest.len());
        let number = rest[..end].parse().map_err(|_| self.error("a number"))?;
        self.position += end;
        Ok(number)
    }

    /// Reads a field: a space, its name, `=` and its value.
    ///
    /// # Errors
    /// If the field is not next.
    pub fn field<T: Notation>(&mut self, name: &str) -> Result<T, NotationError> {
        let start = self.clone();
        let is_next = self.take(" ") && self.take(name) && self.take("=");
        if is_next { T::read(self) } else { Err(start.error(format!("the field {name}="))) }
    }

    /// Reads a field if it is next.
    ///
    /// # Errors
    /// If the field is next, but its value is invalid.
    pub fn optional<T: Notation>(&mut self, name: &str) -> Result<Option<T>, NotationError> {
        if self.take(&format!(" {name}=")) { T::read(self).map(Some) } else { Ok(None) }
    }

    /// Reads a list between two brackets, with commas between the items.
    ///
    /// # Errors
    /// If a bracket is missing or an item is invalid.
    pub fn list<T: Notation>(&mut self, open: &str, close: &str) -> Result<Vec<T>, NotationError> {
        self.must(open)?;
        let mut items = Vec::new();
        while !self.take(close) {
            if !items.is_empty() {
                self.must(",")?;
            }
            items.push(T::read(self)?);
        }
        Ok(items)
    }

    /// Checks that the whole text has been read.
    ///
    /// # Errors
    /// If some text is left.
    pub fn end(&self) -> Result<(), NotationError> {
        if self.rest().is_empty() { Ok(()) } else { Err(self.error("nothing more")) }
    }
}

/// Writes a list between two brackets, with commas between the items.
pub(super) fn write_list<'a, T: Notation + 'a>(
    out: &mut dyn fmt::Write,
    open: &str,
    items: impl IntoIterator<Item = &'a T>,
    close: &str,
) -> fmt::Result {
    out.write_str(open)?;
    for (place, item) in items.into_iter().enumerate() {
        if place > 0 {
            out.write_str(",")?;
        }
        item.write(out)?;
    }
    out.write_str(close)
}

/// Writes a field: a space, its name, `=` and its value.
pub(super) fn write_field<T: Notation>(
    out: &mut dyn fmt::Write,
    name: &str,
    value: &T,
) -> fmt::Result {
    write!(out, " {name}=")?;
    value.write(out)
}

/// Writes a field unless it has its default value.
pub(super) fn write_unless_default<T: Notation + Default + PartialEq>(
    out: &mut dyn fmt::Write,
    name: &str,
    value: &T,
) -> fmt::Result {
    if *value == T::default() { Ok(()) } else { write_field(out, name, value) }
}
