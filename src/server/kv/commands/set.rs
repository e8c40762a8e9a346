//! Parses SET and its options.

use super::arguments::{argument, fits, is, key, value};
use super::expiry::{deadline, unit};
use crate::parsed::Parsed;
use crate::parsed::problem::{Problem, SYNTAX};
use crate::resp::Request;
use crate::{Command, Condition, Limits};

/// `SET key value [NX | XX | IFEQ value] [GET] [EX seconds | PX milliseconds | EXAT time | PXAT
/// time | KEEPTTL]`, the options in any order \[Redis25\].
pub(super) fn set(request: &Request<'_>, limits: &Limits, now: u64) -> Result<Parsed, Problem> {
    fits(request, limits)?;
    let (mut condition, mut get) = (Condition::Always, false);
    let (mut expiry, mut keeps_deadline) = (None, false);
    let mut options = request.iter().skip(3);
    while let Some(option) = options.next() {
        if is(option, "get") {
            get = true;
        } else if is(option, "keepttl") {
            keeps_deadline = true;
        } else if let Some(unit) = unit(option) {
            let number = options.next().ok_or(SYNTAX)?;
            // Like Redis, accept the same option twice, but not two different ones.
            if expiry.is_some_and(|(other, _)| other != unit) {
                return Err(SYNTAX);
            }
            expiry = Some((unit, number));
        } else {
            let next = match () {
                () if is(option, "nx") => Condition::IfAbsent,
                () if is(option, "xx") => Condition::IfPresent,
                () if is(option, "ifeq") => {
                    Condition::IfEqual(options.next().ok_or(SYNTAX)?.into())
                }
                () => return Err(unknown_option(option)),
            };
            let is_repeated = next == condition && !matches!(next, Condition::IfEqual(_));
            if condition != Condition::Always && !is_repeated {
                return Err(SYNTAX);
            }
            condition = next;
        }
    }
    if expiry.is_some() && keeps_deadline {
        return Err(SYNTAX);
    }
    let deadline = expiry.map(|(unit, number)| deadline(number, unit, now, "set")).transpose()?;
    let (key, value) = (key(request, limits)?, value(argument(request, 2), limits)?);
    Ok(Parsed::Write(match deadline.is_some() || keeps_deadline {
        true => Command::SetExpiring { key, value, condition, get, deadline },
        false => Command::Set { key, value, condition, get },
    }))
}

/// Names a Redis option that this store does not support, so that it is not mistaken for a typo.
fn unknown_option(option: &[u8]) -> Problem {
    if !["ifne", "ifdeq", "ifdne"].iter().any(|word| is(option, word)) {
        return SYNTAX;
    }
    let name = String::from_utf8_lossy(option).to_uppercase();
    let text = format!("ERR SET option {name} is not supported: use NX, XX or IFEQ");
    Problem::from(text).unsupported()
}
