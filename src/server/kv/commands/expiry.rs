//! Parses the commands that set or read a key's deadline, and the expiry options of SET.
//!
//! Most functions take the server's clock, because servers compare deadlines only with timestamps
//! that commands carry.

use super::arguments::{argument, integer, is, key, value};
use crate::parsed::problem::{Problem, SYNTAX, shown};
use crate::parsed::{Parsed, Typed};
use crate::resp::Request;
use crate::{Command, Condition, Deadline, DeadlineCondition, Expiry, Extension, Limits, Query};

type Result<T = Parsed> = std::result::Result<T, Problem>;

/// The unit and origin of an expiry argument.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Unit {
    /// Seconds from now.
    Seconds,
    /// Milliseconds from now.
    Milliseconds,
    /// Seconds since 1970.
    UnixSeconds,
    /// Milliseconds since 1970.
    UnixMilliseconds,
}

/// The expiry options of SET and GETEX.
const OPTIONS: [(&str, Unit); 4] = [
    ("ex", Unit::Seconds),
    ("px", Unit::Milliseconds),
    ("exat", Unit::UnixSeconds),
    ("pxat", Unit::UnixMilliseconds),
];

/// Returns the unit of an option that defines a deadline, and `None` for other options.
pub(super) fn unit(option: &[u8]) -> Option<Unit> {
    OPTIONS.iter().find(|(name, _)| is(option, name)).map(|(_, unit)| *unit)
}

/// Converts a number to a deadline. A deadline in the past is valid. `command` names the command in
/// errors.
fn any_deadline(number: &[u8], unit: Unit, now: u64, command: &str) -> Result<Deadline> {
    let is_since_1970 = matches!(unit, Unit::UnixSeconds | Unit::UnixMilliseconds);
    let factor = if matches!(unit, Unit::Seconds | Unit::UnixSeconds) { 1000 } else { 1 };
    let base = if is_since_1970 { 0 } else { i64::try_from(now).unwrap_or(i64::MAX) };
    let time = integer(number)?.checked_mul(factor);
    let time = time.filter(|time| time.checked_add(base).is_some());
    let time = time.ok_or_else(|| invalid(command))?;
    let time = u64::try_from(time).unwrap_or(0);
    Ok(Deadline { now, expiry: if is_since_1970 { Expiry::At(time) } else { Expiry::After(time) } })
}

/// Converts a positive number to a deadline.
pub(super) fn deadline(number: &[u8], unit: Unit, now: u64, command: &str) -> Result<Deadline> {
    let deadline = any_deadline(number, unit, now, command)?;
    match deadline.expiry {
        Expiry::After(0) | Expiry::At(0) => Err(invalid(command)),
        Expiry::After(_) | Expiry::At(_) => Ok(deadline),
    }
}

fn invalid(command: &str) -> Problem {
    format!("ERR invalid expire time in '{command}' command").into()
}

/// `SETEX key seconds value`.
pub(super) fn setex(request: &Request<'_>, limits: &Limits, now: u64) -> Result {
    set_until(request, limits, deadline(argument(request, 2), Unit::Seconds, now, "setex")?)
}

/// `PSETEX key milliseconds value`.
pub(super) fn psetex(request: &Request<'_>, limits: &Limits, now: u64) -> Result {
    set_until(request, limits, deadline(argument(request, 2), Unit::Milliseconds, now, "psetex")?)
}

fn set_until(request: &Request<'_>, limits: &Limits, deadline: Deadline) -> Result {
    let (key, value) = (key(request, limits)?, value(argument(request, 3), limits)?);
    let (condition, get, deadline) = (Condition::Always, false, Some(deadline));
    Ok(Parsed::Write(Command::SetExpiring { key, value, condition, get, deadline }))
}

/// `GETEX key [EX seconds | PX milliseconds | EXAT time | PXAT time | PERSIST]`.
pub(super) fn getex(request: &Request<'_>, limits: &Limits, now: u64) -> Result {
    let key = key(request, limits)?;
    let option = argument(request, 2);
    // Like Redis, accept the same option twice. Its last number counts.
    let is_repeated = |step| {
        request.len().is_multiple_of(step)
            && request.iter().skip(2).step_by(step).all(|other| other.eq_ignore_ascii_case(option))
    };
    let deadline = match unit(option) {
        _ if request.len() == 2 => return Ok(Parsed::Read(Query::Get(key))),
        None if is(option, "persist") && is_repeated(1) => None,
        Some(unit) if is_repeated(2) => {
            Some(deadline(argument(request, request.len() - 1), unit, now, "getex")?)
        }
        _ => return Err(SYNTAX),
    };
    let condition = DeadlineCondition::Always;
    Ok(Parsed::Write(Command::SetDeadline { key, deadline, get: true, condition }))
}

/// `GETDEL key`, which is GETEX with a deadline in the past.
pub(super) fn getdel(request: &Request<'_>, limits: &Limits, now: u64) -> Result {
    let (key, condition) = (key(request, limits)?, DeadlineCondition::Always);
    let deadline = Some(Deadline { now, expiry: Expiry::At(0) });
    Ok(Parsed::Write(Command::SetDeadline { key, deadline, get: true, condition }))
}

/// `RESETTIME`.
pub(super) fn resettime(_: &Request<'_>, _: &Limits) -> Result<Typed> {
    Ok(Typed::Write(Extension::ResetTime))
}

/// `EXPIRE key seconds [NX | XX | GT | LT]`. If the time has passed, the key expires at once.
pub(super) fn expire(request: &Request<'_>, limits: &Limits, now: u64) -> Result {
    set_deadline(request, limits, Unit::Seconds, "expire", now)
}

/// `PEXPIRE key milliseconds [NX | XX | GT | LT]`.
pub(super) fn pexpire(request: &Request<'_>, limits: &Limits, now: u64) -> Result {
    set_deadline(request, limits, Unit::Milliseconds, "pexpire", now)
}

/// `EXPIREAT key time [NX | XX | GT | LT]`, in seconds since 1970.
pub(super) fn expireat(request: &Request<'_>, limits: &Limits, now: u64) -> Result {
    set_deadline(request, limits, Unit::UnixSeconds, "expireat", now)
}

/// `PEXPIREAT key time [NX | XX | GT | LT]`, in milliseconds since 1970.
pub(super) fn pexpireat(request: &Request<'_>, limits: &Limits, now: u64) -> Result {
    set_deadline(request, limits, Unit::UnixMilliseconds, "pexpireat", now)
}

fn set_deadline(
    request: &Request<'_>,
    limits: &Limits,
    unit: Unit,
    command: &str,
    now: u64,
) -> Result {
    let condition = deadline_condition(request)?;
    let deadline = Some(any_deadline(argument(request, 2), unit, now, command)?);
    let key = key(request, limits)?;
    Ok(Parsed::Write(Command::SetDeadline { key, deadline, get: false, condition }))
}

/// Reads the options of EXPIRE. Like Redis, accepts XX together with GT or LT.
fn deadline_condition(request: &Request<'_>) -> Result<DeadlineCondition> {
    let mut options = request.iter().skip(3);
    let names = ["nx", "xx", "gt", "lt"];
    if let Some(option) = options.find(|option| !names.iter().any(|name| is(option, name))) {
        return Err(format!("ERR Unsupported option {}", shown(option, 128)).into());
    }
    match names.map(|name| request.iter().skip(3).any(|option| is(option, name))) {
        [false, false, false, false] => Ok(DeadlineCondition::Always),
        [true, false, false, false] => Ok(DeadlineCondition::IfNone),
        [true, ..] => {
            Err("ERR NX and XX, GT or LT options at the same time are not compatible".into())
        }
        [_, _, true, true] => {
            Err("ERR GT and LT options at the same time are not compatible".into())
        }
        [_, true, false, false] => Ok(DeadlineCondition::IfSome),
        // A key that never expires fails GT anyway.
        [_, _, true, false] => Ok(DeadlineCondition::IfLater),
        [_, false, false, true] => Ok(DeadlineCondition::IfEarlier),
        [_, true, false, true] => Ok(DeadlineCondition::IfSomeAndEarlier),
    }
}

/// `PERSIST key`.
pub(super) fn persist(request: &Request<'_>, limits: &Limits) -> Result<Command> {
    let (key, condition) = (key(request, limits)?, DeadlineCondition::Always);
    Ok(Command::SetDeadline { key, deadline: None, get: false, condition })
}

/// `TTL key`, in seconds.
pub(super) fn ttl(request: &Request<'_>, limits: &Limits, now: u64) -> Result {
    Ok(Parsed::Read(Query::TimeToLive { key: key(request, limits)?, now, in_seconds: true }))
}

/// `PTTL key`, in milliseconds.
pub(super) fn pttl(request: &Request<'_>, limits: &Limits, now: u64) -> Result {
    Ok(Parsed::Read(Query::TimeToLive { key: key(request, limits)?, now, in_seconds: false }))
}

/// `EXPIRETIME key`, in seconds since 1970.
pub(super) fn expiretime(request: &Request<'_>, limits: &Limits) -> Result<Query> {
    Ok(Query::ExpiryTime { key: key(request, limits)?, in_seconds: true })
}

/// `PEXPIRETIME key`, in milliseconds since 1970.
pub(super) fn pexpiretime(request: &Request<'_>, limits: &Limits) -> Result<Query> {
    Ok(Query::ExpiryTime { key: key(request, limits)?, in_seconds: false })
}
