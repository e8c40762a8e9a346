//! The error replies to invalid requests, worded as in Redis.

use std::borrow::Cow;

/// An error reply.
#[derive(Debug)]
pub(crate) struct Problem {
    /// An uppercase code followed by a message.
    pub(crate) text: Cow<'static, str>,
    /// Whether this error in the arguments of a queued command discards the whole transaction.
    /// Otherwise EXEC returns it among its replies, because Redis reads arguments only then.
    pub(crate) aborts: bool,
    /// Whether Redis would execute the command. A script then cannot catch the error.
    pub(crate) is_unsupported: bool,
}

impl Problem {
    pub(crate) const fn new(text: &'static str) -> Problem {
        Problem { text: Cow::Borrowed(text), aborts: false, is_unsupported: false }
    }

    /// Returns the same error, which discards a transaction.
    pub(crate) fn aborting(self) -> Problem {
        Problem { aborts: true, ..self }
    }

    /// Returns the same error, as one that Redis would not give.
    pub(crate) fn unsupported(self) -> Problem {
        Problem { is_unsupported: true, ..self }
    }
}

impl From<&'static str> for Problem {
    fn from(text: &'static str) -> Problem {
        Problem::new(text)
    }
}

impl From<String> for Problem {
    fn from(text: String) -> Problem {
        Problem { text: text.into(), aborts: false, is_unsupported: false }
    }
}

pub(crate) const SYNTAX: Problem = Problem::new("ERR syntax error");
pub(crate) const NOT_AN_INTEGER: Problem =
    Problem::new("ERR value is not an integer or out of range");

pub(crate) fn wrong_number(command: &str) -> Problem {
    format!("ERR wrong number of arguments for '{command}' command").into()
}

/// Returns the first bytes as text, up to a zero byte.
pub(crate) fn shown(bytes: &[u8], max: usize) -> String {
    let end = bytes.iter().take(max).position(|byte| *byte == 0);
    let end = end.unwrap_or(bytes.len().min(max));
    let text = String::from_utf8_lossy(&bytes[..end]);
    text.chars().map(|c| if c.is_control() { ' ' } else { c }).collect()
}

/// Checks the length of a part of a request, in bytes.
pub(crate) fn check_length(what: &str, length: usize, limit: usize) -> Result<(), Problem> {
    if length > limit {
        let text = format!("ERR a {what} of {length} bytes is over the limit of {limit} bytes");
        return Err(Problem::from(text).aborting().unsupported());
    }
    Ok(())
}
