//! Client sessions, which let a client retry a write without executing it twice.
//!
//! `SESSION` returns the id of a new session. `ONCE session number received COMMAND ...` executes a
//! write command, unless the session has sent it before. The numbers are part of the command
//! itself, because client libraries resend the same bytes on a new connection.

use super::arguments::argument;
use crate::Command;
use crate::connection::host::Host;
use crate::connection::state::ConnectionState;
use crate::parsed::Parsed;
use crate::parsed::problem::{NOT_AN_INTEGER, Problem};
use crate::resp::{Request, parse_integer};

/// The position of the command inside ONCE.
pub(super) const INNER: usize = 4;

pub(super) const NOT_A_WRITE: Problem =
    Problem::new("ERR ONCE expects a command that writes; send others without ONCE");
const NO_NUMBER: Problem =
    Problem::new("ERR numbers of commands begin with 1, and exceed those of received replies");

pub(super) fn register(
    _: &mut ConnectionState,
    _: &Request<'_>,
    _: &dyn Host,
) -> Result<Parsed, Problem> {
    Ok(Parsed::Register)
}

/// Parses ONCE. `parse` parses the command inside it.
pub(super) fn once(
    request: &Request<'_>,
    parse: impl FnOnce(&Request<'_>) -> Result<Command, Problem>,
) -> Result<Parsed, Problem> {
    let integer = |position| {
        let number = parse_integer(argument(request, position));
        number.and_then(|number| u64::try_from(number).ok()).ok_or(NOT_AN_INTEGER)
    };
    let (session, number, received) = (integer(1)?, integer(2)?, integer(3)?);
    if number <= received {
        return Err(NO_NUMBER);
    }
    let command = parse(&request.inner(INNER).ok_or(NOT_A_WRITE)?)?;
    Ok(Parsed::Once { session, number, received, command })
}
