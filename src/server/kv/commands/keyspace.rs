//! Parses the commands that read or write keys, apart from SET and those about deadlines.

use super::arguments::{argument, checked, fits, integer, is, key, keys, value};
use crate::log::extension::Question;
use crate::parsed::Typed;
use crate::parsed::problem::{Problem, SYNTAX, wrong_number};
use crate::resp::Request;
use crate::store::pattern::MAX_PATTERN;
use crate::{Bytes, Command, Condition, Extension, Limits, Query};

pub(super) fn get(request: &Request<'_>, limits: &Limits) -> Result<Query, Problem> {
    key(request, limits).map(Query::Get)
}

pub(super) fn mget(request: &Request<'_>, limits: &Limits) -> Result<Query, Problem> {
    keys(request, limits).map(Query::GetMany)
}

pub(super) fn exists(request: &Request<'_>, limits: &Limits) -> Result<Query, Problem> {
    keys(request, limits).map(Query::Exists)
}

pub(super) fn strlen(request: &Request<'_>, limits: &Limits) -> Result<Query, Problem> {
    key(request, limits).map(Query::Length)
}

pub(super) fn key_type(request: &Request<'_>, limits: &Limits) -> Result<Typed, Problem> {
    Ok(Typed::Read(Question::Type(key(request, limits)?)))
}

/// `FLUSHDB [ASYNC | SYNC]`, and the same for FLUSHALL.
pub(super) fn flushdb(request: &Request<'_>, _: &Limits) -> Result<Typed, Problem> {
    let is_mode = |option: &[u8]| is(option, "async") || is(option, "sync");
    match request.len() <= 2 && request.iter().skip(1).all(is_mode) {
        true => Ok(Typed::Write(Extension::Flush)),
        false => Err(SYNTAX),
    }
}

pub(super) fn dbsize(_: &Request<'_>, _: &Limits) -> Result<Query, Problem> {
    Ok(Query::Size)
}

/// `KEYS pattern`.
pub(super) fn keys_command(request: &Request<'_>, limits: &Limits) -> Result<Query, Problem> {
    checked(argument(request, 1), "pattern", limits.key.min(MAX_PATTERN)).map(Query::Keys)
}

/// `SCAN cursor [MATCH pattern] [COUNT count] [TYPE type]`, the options in any order.
pub(super) fn scan(request: &Request<'_>, limits: &Limits) -> Result<Query, Problem> {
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

pub(super) fn setnx(request: &Request<'_>, limits: &Limits) -> Result<Command, Problem> {
    let (key, value) = (key(request, limits)?, value(argument(request, 2), limits)?);
    Ok(Command::SetIfAbsent { key, value })
}

pub(super) fn getset(request: &Request<'_>, limits: &Limits) -> Result<Command, Problem> {
    let (key, value) = (key(request, limits)?, value(argument(request, 2), limits)?);
    Ok(Command::Set { key, value, condition: Condition::Always, get: true })
}

pub(super) fn mset(request: &Request<'_>, limits: &Limits) -> Result<Command, Problem> {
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

pub(super) fn del(request: &Request<'_>, limits: &Limits) -> Result<Command, Problem> {
    keys(request, limits).map(Command::Delete)
}

/// `DELEX key [IFEQ value]` \[Redis25\].
pub(super) fn delex(request: &Request<'_>, limits: &Limits) -> Result<Command, Problem> {
    let key = key(request, limits)?;
    match request.len() {
        2 => Ok(Command::Delete(vec![key])),
        4 if is(argument(request, 2), "ifeq") => {
            Ok(Command::DeleteIfEqual { key, value: value(argument(request, 3), limits)? })
        }
        _ => Err(SYNTAX),
    }
}

pub(super) fn incr(request: &Request<'_>, limits: &Limits) -> Result<Command, Problem> {
    Ok(Command::Add { key: key(request, limits)?, amount: 1 })
}

pub(super) fn decr(request: &Request<'_>, limits: &Limits) -> Result<Command, Problem> {
    Ok(Command::Add { key: key(request, limits)?, amount: -1 })
}

pub(super) fn incrby(request: &Request<'_>, limits: &Limits) -> Result<Command, Problem> {
    Ok(Command::Add { key: key(request, limits)?, amount: integer(argument(request, 2))? })
}

pub(super) fn decrby(request: &Request<'_>, limits: &Limits) -> Result<Command, Problem> {
    let amount = integer(argument(request, 2))?;
    let amount = amount.checked_neg().ok_or("ERR decrement would overflow")?;
    Ok(Command::Add { key: key(request, limits)?, amount })
}

pub(super) fn append(request: &Request<'_>, limits: &Limits) -> Result<Command, Problem> {
    let (key, value) = (key(request, limits)?, value(argument(request, 2), limits)?);
    let max_length = u64::try_from(limits.value).unwrap_or(u64::MAX);
    Ok(Command::Append { key, value, max_length })
}
