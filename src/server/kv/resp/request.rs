//! An incremental parser for the commands in a byte stream.
//!
//! A command is an array of bulk strings, such as `*2\r\n$3\r\nGET\r\n$1\r\nk\r\n`, or a line of
//! words. Arguments are ranges of the buffer, so nothing is copied. When a command arrives in
//! pieces, the arguments that are already parsed are not parsed again.

use super::inline;
use super::integer::parse_integer;
use bytes::{Buf, BytesMut};
use std::fmt;

/// The limits of a request, which bound the memory of a connection.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Limits {
    /// The maximum length of an argument, in bytes.
    pub bulk: usize,
    /// The maximum number of arguments, including the name of the command.
    pub arguments: usize,
    /// The maximum length of a line, in bytes: of an inline command, or before an argument.
    pub inline: usize,
    /// The maximum length of a whole command, in bytes.
    pub request: usize,
}

impl Default for Limits {
    /// 4 MiB for a command and anything in it, 64 KiB for a line, 1,048,576 arguments.
    fn default() -> Limits {
        let request = 4 * 1024 * 1024;
        Limits { bulk: request, arguments: 1024 * 1024, inline: 64 * 1024, request }
    }
}

/// The minimum size of a buffer that connections share, in bytes.
const MIN_BUFFER: usize = 4 * 1024;
/// The maximum size of an empty buffer that is kept, in bytes.
const MAX_IDLE: usize = 128 * 1024;
/// The number of arguments for which a connection keeps memory allocated.
const USUAL_ARGUMENTS: usize = 1024;
/// The limits of Redis for the number of arguments and for the length of one. A command within them
/// can be skipped.
const VALID_COUNT: usize = i32::MAX as usize;
const VALID_LENGTH: usize = 512 * 1024 * 1024;

/// The methods of HTTP.
const METHODS: [&str; 9] =
    ["GET", "HEAD", "PUT", "PATCH", "DELETE", "OPTIONS", "CONNECT", "TRACE", "PRI"];

/// The reason why bytes are not a command, worded as in Redis.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ProtocolError {
    /// The line with the number of arguments does not end.
    TooBigCount,
    /// The number of arguments is invalid or too large.
    InvalidCount,
    /// The line with the length of an argument does not end.
    TooBigLength,
    /// The length of an argument is invalid or too large.
    InvalidLength,
    /// An argument begins with this byte.
    ExpectedDollar(u8),
    /// An inline command does not end.
    TooBigInline,
    /// A quote is not closed.
    UnbalancedQuotes,
    /// The command is longer than this limit, in bytes.
    TooBigRequest(usize),
}

impl fmt::Display for ProtocolError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Protocol error: ")?;
        match self {
            ProtocolError::TooBigCount => f.write_str("too big mbulk count string"),
            ProtocolError::InvalidCount => f.write_str("invalid multibulk length"),
            ProtocolError::TooBigLength => f.write_str("too big bulk count string"),
            ProtocolError::InvalidLength => f.write_str("invalid bulk length"),
            ProtocolError::ExpectedDollar(byte) => {
                // A line break would end the reply.
                let shown = if byte.is_ascii_control() { ' ' } else { char::from(*byte) };
                write!(f, "expected '$', got '{shown}'")
            }
            ProtocolError::TooBigInline => f.write_str("too big inline request"),
            ProtocolError::UnbalancedQuotes => f.write_str("unbalanced quotes in request"),
            ProtocolError::TooBigRequest(limit) => {
                write!(f, "a command of more than {limit} bytes")
            }
        }
    }
}

impl std::error::Error for ProtocolError {}

/// A command in the buffer of its connection.
#[derive(Clone, Copy, Debug)]
pub struct Request<'a> {
    bytes: &'a [u8],
    /// The range of each argument.
    arguments: &'a [(u32, u32)],
}

impl<'a> Request<'a> {
    /// Returns the number of arguments, including the name. It is at least one.
    pub fn len(&self) -> usize {
        self.arguments.len()
    }

    /// Returns `false`.
    pub fn is_empty(&self) -> bool {
        self.arguments.is_empty()
    }

    /// Returns the argument at this position. The name has position 0.
    pub fn get(&self, position: usize) -> Option<&'a [u8]> {
        self.arguments.get(position).map(|range| slice(self.bytes, *range))
    }

    /// Returns whether this is a line of an HTTP request: the first one, or the header `Host`. The
    /// connection must then be closed. Otherwise, a web page could send commands in the body.
    pub fn is_http(&self) -> bool {
        let name = self.get(0).unwrap_or_default();
        let is = |word: &str| name.eq_ignore_ascii_case(word.as_bytes());
        let has_version = self.get(2).is_some_and(|word| word.starts_with(b"HTTP/"));
        is("POST") || is("Host:") || has_version && METHODS.into_iter().any(is)
    }

    /// Lets a function read these words as a command. They have less than 4 GiB.
    pub(crate) fn with_words<T>(words: &[Vec<u8>], read: impl FnOnce(&Request<'_>) -> T) -> T {
        let mut end = 0;
        let range = |word: &Vec<u8>| {
            end += word.len() as u32;
            (end - word.len() as u32, end)
        };
        let arguments: Vec<(u32, u32)> = words.iter().map(range).collect();
        read(&Request { bytes: &words.concat(), arguments: &arguments })
    }

    /// Returns the command that begins at this position, if there is one.
    pub(crate) fn inner(&self, position: usize) -> Option<Request<'a>> {
        let arguments = self.arguments.get(position..).filter(|rest| !rest.is_empty())?;
        Some(Request { bytes: self.bytes, arguments })
    }

    /// Returns all arguments, beginning with the name.
    pub fn iter(&self) -> impl ExactSizeIterator<Item = &'a [u8]> + use<'a> {
        let bytes = self.bytes;
        self.arguments.iter().map(move |range| slice(bytes, *range))
    }
}

fn slice(bytes: &[u8], (from, to): (u32, u32)) -> &[u8] {
    bytes.get(from as usize..to as usize).unwrap_or_default()
}

/// Parses the commands of a stream.
#[derive(Debug)]
pub struct Requests {
    buffer: BytesMut,
    /// The length of the last returned command, which is still at the beginning of the buffer.
    returned: usize,
    limits: Limits,
    /// The arguments of the current command, as ranges of the buffer, or of `words` if it is
    /// inline.
    arguments: Vec<(u32, u32)>,
    /// The number of missing arguments.
    missing: usize,
    /// The length of the parsed part of the current command.
    parsed: usize,
    words: Vec<u8>,
    /// While a command is skipped: the number of bytes before its next argument, or its end.
    unwanted: Option<usize>,
    /// Whether the current command is complete, and was only peeked at.
    is_peeked: bool,
}

/// The result of a search for the end of a line.
enum Line {
    /// The position of the end.
    Complete(usize),
    /// The end has not arrived yet.
    Partial,
    /// The line is longer than the limit.
    TooLong,
}

impl Requests {
    /// Creates the parser of a new connection.
    pub fn new(limits: Limits) -> Requests {
        let mut requests = Requests {
            buffer: BytesMut::new(),
            returned: 0,
            limits,
            arguments: Vec::new(),
            missing: 0,
            parsed: 0,
            words: Vec::new(),
            unwanted: None,
            is_peeked: false,
        };
        requests.set_limits(limits);
        requests
    }

    /// Changes the limits of all commands that have not been returned yet.
    pub fn set_limits(&mut self, limits: Limits) {
        // Ranges have 32 bits.
        let request = limits.request.min(u32::MAX as usize / 2);
        let (bulk, inline) = (limits.bulk.min(request), limits.inline.min(request));
        self.limits = Limits { request, bulk, inline, ..limits };
    }

    /// Borrows the thread's buffer, unless this connection already has one.
    pub fn borrow_buffer(&mut self, buffer: &mut BytesMut) {
        if self.buffer.capacity() == 0 {
            std::mem::swap(&mut self.buffer, buffer);
        }
    }

    /// Returns the buffer, and keeps only a copy of the unparsed bytes. A buffer that is mostly
    /// full stays here.
    pub fn return_buffer(&mut self, buffer: &mut BytesMut) {
        self.release();
        if 2 * self.buffer.len() >= self.buffer.capacity().max(MIN_BUFFER) {
            return;
        }
        let rest = BytesMut::from(&self.buffer[..]);
        let mut returned = std::mem::replace(&mut self.buffer, rest);
        // A turn that only writes replies has borrowed nothing. A borrowed buffer that was consumed
        // to its end has no capacity either, but then the thread lacks one.
        if returned.capacity() == 0 && buffer.capacity() > 0 {
            return;
        }
        returned.clear();
        // Reclaims the memory before the first byte.
        returned.reserve(MIN_BUFFER);
        if (buffer.capacity()..=MAX_IDLE).contains(&returned.capacity()) {
            *buffer = returned;
        }
    }

    /// Adds bytes that have arrived.
    pub fn feed(&mut self, bytes: &[u8]) {
        self.release();
        self.buffer.extend_from_slice(bytes);
    }

    /// Returns whether each byte that has arrived belongs to a command that was returned or
    /// skipped as a whole.
    pub fn is_between_commands(&self) -> bool {
        self.buffer.len() == self.returned && self.unwanted.is_none() && !self.is_peeked
    }

    /// Returns the memory that the connection holds, in bytes.
    pub fn capacity(&self) -> usize {
        let arguments = self.arguments.capacity() * size_of::<(u32, u32)>();
        self.buffer.capacity() + arguments + self.words.capacity()
    }

    /// Returns an upper bound on the memory that unreturned input keeps after
    /// [`Requests::return_buffer`], in bytes.
    pub fn held(&self) -> usize {
        let is_begun = self.missing > 0 || self.is_peeked;
        let parsed = size_of_val(&self.arguments[..]) + self.words.len();
        2 * (self.buffer.len() - self.returned + if is_begun { parsed } else { 0 })
    }

    /// Returns the number of bytes that the current argument lacks, if its length has arrived.
    pub fn wanted(&self) -> usize {
        let is_begun = self.missing > 0 && self.unwanted.is_none();
        let argument = is_begun.then(|| self.parse_length(self.limits.bulk).ok()?).flatten();
        argument.map_or(0, |(from, length)| (from + length + 2).saturating_sub(self.buffer.len()))
    }

    /// Returns the number of bytes that will be dropped as they arrive, while a command is skipped.
    pub fn unwanted(&self) -> Option<usize> {
        self.unwanted
    }

    /// Skips the command whose arguments are arriving. Returns `false` if there is none.
    pub fn skip_unfinished(&mut self) -> bool {
        let is_begun = self.missing > 0 && self.unwanted.is_none();
        if is_begun {
            self.unwanted = Some(std::mem::take(&mut self.parsed));
        }
        is_begun
    }

    /// Returns the command that [`Requests::next_request`] will return, if it has arrived and is
    /// valid.
    pub fn peek(&mut self) -> Option<Request<'_>> {
        self.next_request().ok()??;
        (self.is_peeked, self.parsed) = (true, std::mem::take(&mut self.returned));
        Some(self.complete(self.parsed))
    }

    /// Returns the current command, which has this length in the buffer, or 0 if it is inline.
    fn complete(&self, length: usize) -> Request<'_> {
        let bytes = if length == 0 { &self.words } else { &self.buffer[..length] };
        Request { bytes, arguments: &self.arguments }
    }

    /// Returns the next command, or `None` until all of it has arrived.
    ///
    /// # Errors
    /// The bytes are not a command. Later calls return the same error, unless
    /// [`Requests::skip_oversized`] succeeds.
    pub fn next_request(&mut self) -> Result<Option<Request<'_>>, ProtocolError> {
        self.release();
        if std::mem::take(&mut self.is_peeked) {
            self.returned = std::mem::take(&mut self.parsed);
            return Ok(Some(self.complete(self.returned)));
        }
        if !self.skip()? {
            return Ok(None);
        }
        while self.missing == 0 {
            self.arguments.clear();
            self.arguments.shrink_to(USUAL_ARGUMENTS);
            match self.buffer.first() {
                None => return Ok(None),
                Some(b'*') => {
                    if !self.parse_count(self.limits.arguments)? {
                        return Ok(None);
                    }
                }
                Some(_) => {
                    let Some(length) = self.parse_inline()? else { return Ok(None) };
                    self.buffer.advance(length);
                    if !self.arguments.is_empty() {
                        return Ok(Some(self.complete(0)));
                    }
                }
            }
        }
        while self.missing > 0 {
            if !self.parse_argument()? {
                return Ok(None);
            }
        }
        self.returned = std::mem::take(&mut self.parsed);
        Ok(Some(self.complete(self.returned)))
    }

    /// After an error, skips the command if it is valid and merely exceeds the limits. Its bytes
    /// are then dropped as they arrive. Returns whether later commands can be parsed.
    pub fn skip_oversized(&mut self) -> bool {
        let is_valid = match self.missing {
            _ if self.unwanted.is_some() => false,
            0 => self.buffer.starts_with(b"*") && self.parse_count(VALID_COUNT) == Ok(true),
            _ => matches!(self.parse_length(VALID_LENGTH), Ok(Some(_))),
        };
        if is_valid {
            self.unwanted = Some(std::mem::take(&mut self.parsed));
        }
        is_valid
    }

    /// Returns the name of the command that [`Requests::skip_oversized`] has just skipped, if it
    /// was parsed. It is not if the command has too many arguments.
    pub fn skipped_name(&self) -> Option<&[u8]> {
        self.arguments.first().and_then(|&(from, to)| self.buffer.get(from as usize..to as usize))
    }

    /// Drops the bytes of a skipped command. Returns `false` until all of them have arrived.
    fn skip(&mut self) -> Result<bool, ProtocolError> {
        while let Some(unwanted) = self.unwanted {
            let count = unwanted.min(self.buffer.len());
            self.buffer.advance(count);
            self.unwanted = Some(unwanted - count);
            if count < unwanted {
                return Ok(false);
            } else if self.missing == 0 {
                self.unwanted = None;
            } else {
                let Some((from, length)) = self.parse_length(VALID_LENGTH)? else {
                    return Ok(false);
                };
                self.unwanted = Some(from + length + 2);
                self.missing -= 1;
            }
        }
        Ok(true)
    }

    /// Removes the last returned command from the buffer.
    fn release(&mut self) {
        self.buffer.advance(std::mem::take(&mut self.returned));
        if self.buffer.is_empty() && self.buffer.capacity() > MAX_IDLE {
            self.buffer = BytesMut::new();
        }
    }

    /// Parses the line with the number of arguments. Returns `false` until it is complete.
    fn parse_count(&mut self, limit: usize) -> Result<bool, ProtocolError> {
        let end = match find_line(&self.buffer, 0, self.limits.inline) {
            Line::Complete(end) => end,
            Line::Partial => return Ok(false),
            Line::TooLong => return Err(ProtocolError::TooBigCount),
        };
        let count = parse_integer(&self.buffer[1..end]).ok_or(ProtocolError::InvalidCount)?;
        // Redis skips commands without arguments, and treats negative numbers like zero.
        let count = usize::try_from(count.max(0)).unwrap_or(usize::MAX);
        if count > limit {
            return Err(ProtocolError::InvalidCount);
        }
        if count == 0 {
            self.buffer.advance(end + 2);
        } else {
            self.parsed = end + 2;
            self.missing = count;
        }
        Ok(true)
    }

    /// Parses the line before an argument. Returns the position and the length of the argument, or
    /// `None` until the line is complete.
    #[inline]
    fn parse_length(&self, limit: usize) -> Result<Option<(usize, usize)>, ProtocolError> {
        let (bytes, at) = (&self.buffer[..], self.parsed);
        let end = match find_line(bytes, at, self.limits.inline) {
            Line::Complete(end) => end,
            Line::Partial => return Ok(None),
            Line::TooLong => return Err(ProtocolError::TooBigLength),
        };
        match bytes.get(at) {
            Some(b'$') => {}
            other => return Err(ProtocolError::ExpectedDollar(other.copied().unwrap_or(0))),
        }
        let length = parse_integer(bytes.get(at + 1..end).unwrap_or_default());
        let length = length.and_then(|length| usize::try_from(length).ok());
        let length = length.filter(|length| *length <= limit);
        Ok(Some((end + 2, length.ok_or(ProtocolError::InvalidLength)?)))
    }

    /// Parses an argument. Returns `false` until it is complete.
    fn parse_argument(&mut self) -> Result<bool, ProtocolError> {
        let Some((from, length)) = self.parse_length(self.limits.bulk)? else { return Ok(false) };
        let bytes = &self.buffer[..];
        let after = from + length + 2;
        if after > self.limits.request {
            return Err(ProtocolError::TooBigRequest(self.limits.request));
        }
        if bytes.len() < after {
            return Ok(false);
        }
        // The limit of a request has 31 bits.
        self.arguments.push((from as u32, (from + length) as u32));
        self.parsed = after;
        self.missing -= 1;
        Ok(true)
    }

    /// Parses a line of words. Returns its length, or `None` until it is complete.
    fn parse_inline(&mut self) -> Result<Option<usize>, ProtocolError> {
        let bytes = &self.buffer[..];
        let searched = &bytes[..bytes.len().min(self.limits.inline + 1)];
        let Some(end) = searched.iter().position(|byte| *byte == b'\n') else {
            let is_too_long = bytes.len() > self.limits.inline;
            return if is_too_long { Err(ProtocolError::TooBigInline) } else { Ok(None) };
        };
        let line = bytes[..end].strip_suffix(b"\r").unwrap_or(&bytes[..end]);
        self.words.clear();
        self.words.shrink_to(self.limits.inline);
        let arguments = &mut self.arguments;
        // The length of a line fits into 32 bits, and its words are not longer.
        let word = |from: usize, to: usize| arguments.push((from as u32, to as u32));
        if !inline::split(line, &mut self.words, word) {
            return Err(ProtocolError::UnbalancedQuotes);
        }
        Ok(Some(end + 1))
    }
}

/// Searches for the end of the line that begins at `at`: a carriage return, and the byte after it.
fn find_line(bytes: &[u8], at: usize, limit: usize) -> Line {
    let rest = bytes.get(at..).unwrap_or_default();
    match rest.iter().take(limit.saturating_add(1)).position(|byte| *byte == b'\r') {
        Some(length) if length + 1 < rest.len() => Line::Complete(at + length),
        Some(_) => Line::Partial,
        None if rest.len() > limit => Line::TooLong,
        None => Line::Partial,
    }
}

#[cfg(test)]
mod tests;
