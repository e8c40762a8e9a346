//! Reads the arguments of a request, and checks their sizes.

use crate::parsed::problem::{NOT_AN_INTEGER, Problem, check_length};
use crate::resp::{Request, parse_integer};
use crate::{Bytes, Limits};

/// Returns the argument at a position that the arity guarantees.
pub(super) fn argument<'a>(request: &Request<'a>, place: usize) -> &'a [u8] {
    request.get(place).unwrap_or_default()
}

pub(super) fn is(argument: &[u8], word: &str) -> bool {
    argument.eq_ignore_ascii_case(word.as_bytes())
}

pub(super) fn checked(bytes: &[u8], what: &str, limit: usize) -> Result<Bytes, Problem> {
    check_length(what, bytes.len(), limit).map(|()| bytes.into())
}

pub(super) fn key(request: &Request<'_>, limits: &Limits) -> Result<Bytes, Problem> {
    checked(argument(request, 1), "key", limits.key)
}

pub(super) fn value(bytes: &[u8], limits: &Limits) -> Result<Bytes, Problem> {
    checked(bytes, "value", limits.value)
}

/// Returns all arguments after the name as keys.
pub(super) fn keys(request: &Request<'_>, limits: &Limits) -> Result<Vec<Bytes>, Problem> {
    fits(request, limits)?;
    request.iter().skip(1).map(|bytes| checked(bytes, "key", limits.key)).collect()
}

/// Checks that the whole command fits into a log entry.
pub(super) fn fits(request: &Request<'_>, limits: &Limits) -> Result<(), Problem> {
    // Each argument needs a few more bytes for its length.
    let length = request.iter().map(|bytes| bytes.len() + 4).sum();
    check_length("command", length, limits.command)
}

pub(super) fn integer(bytes: &[u8]) -> Result<i64, Problem> {
    parse_integer(bytes).ok_or(NOT_AN_INTEGER)
}
