//! Parsed requests, and the argument parsers of the commands that use the store.
//!
//! Each parser is called with a valid number of arguments, and words its errors as Redis does.

use crate::log::extension::Question;
use crate::resp::{Request, Value, parse_integer};
use crate::store::pattern::MAX_PATTERN;
use crate::{Bytes, Command, Condition, Extension, Limits, MemberCommand, Query};
use script::ScriptCommand;
use std::borrow::Cow;
use std::time::Duration;

pub(crate) mod limits;
pub(crate) mod script;

/// A parsed request.
#[derive(Clone, PartialEq, Debug)]
pub enum Parsed {
    /// An immediate reply that does not need the store.
    Reply(Value),
    /// A query to the store.
    Read(Query),
    /// A command to replicate.
    Write(Command),
    /// A new session: SESSION.
    Register,
    /// A command to replicate that takes effect only once, even if it is retried: ONCE.
    Once {
        /// The id of the session.
        session: u64,
        /// The sequence number of the command.
        number: u64,
        /// The client has received the replies to all commands up to this number.
        received: u64,
        /// The command.
        command: Command,
    },
    /// A membership change or leadership transfer.
    Member(MemberCommand),
    /// Removes a server only if it has no vote: `MEMBER REMOVE id IFLEARNER`.
    RemoveLearner(u32),
    /// EVAL, EVALSHA or SCRIPT.
    Script(ScriptCommand),
    /// Waits at most this long for a change of the watched keys: WAITWATCH.
    Wait(Duration),
    /// The last reply before the connection is closed.
    Quit(Value),
}

/// A parsed request, before `commands::parse` puts it into its envelope.
pub(crate) enum Typed {
    Plain(Parsed),
    Write(Extension),
    Read(Question),
    /// A transaction without writes that goes through the log.
    LoggedRead(Command),
    /// TIME, which a transaction answers only at EXEC.
    Time,
}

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

/// Returns the argument at a position that the arity guarantees.
pub(crate) fn argument<'a>(request: &Request<'a>, place: usize) -> &'a [u8] {
    request.get(place).unwrap_or_default()
}

pub(crate) fn is(argument: &[u8], word: &str) -> bool {
    argument.eq_ignore_ascii_case(word.as_bytes())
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

fn checked(bytes: &[u8], what: &str, limit: usize) -> Result<Bytes, Problem> {
    check_length(what, bytes.len(), limit).map(|()| bytes.into())
}

pub(crate) fn key(request: &Request<'_>, limits: &Limits) -> Result<Bytes, Problem> {
    checked(argument(request, 1), "key", limits.key)
}

pub(crate) fn value(bytes: &[u8], limits: &Limits) -> Result<Bytes, Problem> {
    checked(bytes, "value", limits.value)
}

/// Returns all arguments after the name as keys.
pub(crate) fn keys(request: &Request<'_>, limits: &Limits) -> Result<Vec<Bytes>, Problem> {
    fits(request, limits)?;
    request.iter().skip(1).map(|bytes| checked(bytes, "key", limits.key)).collect()
}

/// Checks that the whole command fits into a log entry.
pub(crate) fn fits(request: &Request<'_>, limits: &Limits) -> Result<(), Problem> {
    // Each argument needs a few more bytes for its length.
    let length = request.iter().map(|bytes| bytes.len() + 4).sum();
    check_length("command", length, limits.command)
}

pub(crate) fn integer(bytes: &[u8]) -> Result<i64, Problem> {
    parse_integer(bytes).ok_or(NOT_AN_INTEGER)
}

pub(crate) fn get(request: &Request<'_>, limits: &Limits) -> Result<Query, Problem> {
    key(request, limits).map(Query::Get)
}

pub(crate) fn mget(request: &Request<'_>, limits: &Limits) -> Result<Query, Problem> {
    keys(request, limits).map(Query::GetMany)
}

pub(crate) fn exists(request: &Request<'_>, limits: &Limits) -> Result<Query, Problem> {
    keys(request, limits).map(Query::Exists)
}

pub(crate) fn strlen(request: &Request<'_>, limits: &Limits) -> Result<Query, Problem> {
    key(request, limits).map(Query::Length)
}

pub(crate) fn key_type(request: &Request<'_>, limits: &Limits) -> Result<Typed, Problem> {
    Ok(Typed::Read(Question::Type(key(request, limits)?)))
}

/// `FLUSHDB [ASYNC | SYNC]`, and the same for FLUSHALL.
pub(crate) fn flushdb(request: &Request<'_>, _: &Limits) -> Result<Typed, Problem> {
    let is_mode = |option: &[u8]| is(option, "async") || is(option, "sync");
    match request.len() <= 2 && request.iter().skip(1).all(is_mode) {
        true => Ok(Typed::Write(Extension::Flush)),
        false => Err(SYNTAX),
    }
}

/// Returns the seconds and microseconds of a clock in milliseconds, as TIME does.
pub(crate) fn time_reply(now: u64) -> Value {
    let parts = [now / 1000, now % 1000 * 1000];
    Value::Array(parts.map(|part| Value::bulk(part.to_string())).into())
}

pub(crate) fn dbsize(_: &Request<'_>, _: &Limits) -> Result<Query, Problem> {
    Ok(Query::Size)
}

/// `KEYS pattern`.
pub(crate) fn keys_command(request: &Request<'_>, limits: &Limits) -> Result<Query, Problem> {
    checked(argument(request, 1), "pattern", limits.key.min(MAX_PATTERN)).map(Query::Keys)
}

/// `SCAN cursor [MATCH pattern] [COUNT count] [TYPE type]`, the options in any order.
pub(crate) fn scan(request: &Request<'_>, limits: &Limits) -> Result<Query, Problem> {
    let cursor = std::str::from_utf8(argument(request, 1)).ok().and_then(|text| text.parse().ok());
    let cursor = cursor.ok_or("ERR invalid cursor")?;
    let (mut pattern, mut count, mut is_string) = (Bytes::from("*"), 10, true);
    let mut options = request.iter().skip(2);
    while let Some(option) = options.next() {
        let value = options.next().ok_or(SYNTAX)?;
        if is(option, "match") {
            pattern = checked(value, "pattern", limits.key.min(MAX_PATTERN))?;
        } else if is(option, "count") {
            count = u64::try_from(integer(value)?).ok().filter(|count| *count > 0).ok_or(SYNTAX)?;
        } else if is(option, "type") {
            is_string = is(value, "string");
        } else {
            return Err(SYNTAX);
        }
    }
    Ok(Query::Scan { cursor, pattern: is_string.then_some(pattern), count })
}

pub(crate) fn setnx(request: &Request<'_>, limits: &Limits) -> Result<Command, Problem> {
    let (key, value) = (key(request, limits)?, value(argument(request, 2), limits)?);
    Ok(Command::SetIfAbsent { key, value })
}

pub(crate) fn getset(request: &Request<'_>, limits: &Limits) -> Result<Command, Problem> {
    let (key, value) = (key(request, limits)?, value(argument(request, 2), limits)?);
    Ok(Command::Set { key, value, condition: Condition::Always, get: true })
}

pub(crate) fn mset(request: &Request<'_>, limits: &Limits) -> Result<Command, Problem> {
    if request.len().is_multiple_of(2) {
        return Err(wrong_number("mset"));
    }
    fits(request, limits)?;
    let mut arguments = request.iter().skip(1);
    let mut pairs = Vec::with_capacity(request.len() / 2);
    while let (Some(name), Some(bytes)) = (arguments.next(), arguments.next()) {
        pairs.push((checked(name, "key", limits.key)?, value(bytes, limits)?));
    }
    Ok(Command::SetMany(pairs))
}

pub(crate) fn del(request: &Request<'_>, limits: &Limits) -> Result<Command, Problem> {
    keys(request, limits).map(Command::Delete)
}

/// `DELEX key [IFEQ value]` \[Redis25\].
pub(crate) fn delex(request: &Request<'_>, limits: &Limits) -> Result<Command, Problem> {
    let key = key(request, limits)?;
    match request.len() {
        2 => Ok(Command::Delete(vec![key])),
        4 if is(argument(request, 2), "ifeq") => {
            Ok(Command::DeleteIfEqual { key, value: value(argument(request, 3), limits)? })
        }
        _ => Err(SYNTAX),
    }
}

pub(crate) fn incr(request: &Request<'_>, limits: &Limits) -> Result<Command, Problem> {
    Ok(Command::Add { key: key(request, limits)?, amount: 1 })
}

pub(crate) fn decr(request: &Request<'_>, limits: &Limits) -> Result<Command, Problem> {
    Ok(Command::Add { key: key(request, limits)?, amount: -1 })
}

pub(crate) fn incrby(request: &Request<'_>, limits: &Limits) -> Result<Command, Problem> {
    Ok(Command::Add { key: key(request, limits)?, amount: integer(argument(request, 2))? })
}

pub(crate) fn decrby(request: &Request<'_>, limits: &Limits) -> Result<Command, Problem> {
    let amount = integer(argument(request, 2))?;
    let amount = amount.checked_neg().ok_or("ERR decrement would overflow")?;
    Ok(Command::Add { key: key(request, limits)?, amount })
}

pub(crate) fn append(request: &Request<'_>, limits: &Limits) -> Result<Command, Problem> {
    let (key, value) = (key(request, limits)?, value(argument(request, 2), limits)?);
    let max_length = u64::try_from(limits.value).unwrap_or(u64::MAX);
    Ok(Command::Append { key, value, max_length })
}
