//! Parses EVAL, EVALSHA and SCRIPT. [`crate::scripts`] explains how a script runs.

use super::arguments::{argument, is};
use crate::connection::host::Host;
use crate::connection::state::ConnectionState;
use crate::parsed::problem::{NOT_AN_INTEGER, Problem, check_length, shown, wrong_number};
use crate::parsed::script::{ScriptCall, ScriptCommand, ScriptSource};
use crate::parsed::{Parsed, Typed};
use crate::resp::{Request, parse_integer};
use crate::{Bytes, Limits};

/// The maximum length of the text of a script, in bytes.
const MAX_TEXT: usize = 16 * 1024;

/// The maximum number of its keys.
const MAX_KEYS: usize = 100;

/// The length of a SHA-1 in hexadecimal digits.
const SHA1: usize = 40;

/// `EVAL script numkeys [key ...] [argument ...]`.
pub(super) fn eval(
    state: &mut ConnectionState,
    request: &Request<'_>,
    _: &dyn Host,
) -> Result<Typed, Problem> {
    call(ScriptSource::Text(text(argument(request, 1))?), request, state.limits)
}

/// `EVALSHA sha1 numkeys [key ...] [argument ...]`.
pub(super) fn evalsha(
    state: &mut ConnectionState,
    request: &Request<'_>,
    _: &dyn Host,
) -> Result<Typed, Problem> {
    call(ScriptSource::Digest(digest(argument(request, 1))), request, state.limits)
}

fn call(source: ScriptSource, request: &Request<'_>, limits: Limits) -> Result<Typed, Problem> {
    let count = parse_integer(argument(request, 2)).ok_or(NOT_AN_INTEGER)?;
    let count = usize::try_from(count).map_err(|_| "ERR Number of keys can't be negative")?;
    if count > request.len() - 3 {
        return Err("ERR Number of keys can't be greater than number of args".into());
    }
    if count > MAX_KEYS {
        return Err(format!("ERR a script may have at most {MAX_KEYS} keys").into());
    }
    let mut words = request.iter().skip(3).map(Bytes::from);
    let (keys, arguments) = (Vec::from_iter(words.by_ref().take(count)), words.collect());
    keys.iter().try_for_each(|key| check_length("key", key.len(), limits.key))?;
    let size = keys.iter().map(|key| key.len()).sum();
    // The reads name each key three times, and must fit into a frame.
    check_length("list of keys", size, limits.command / 4)?;
    Ok(Typed::Plain(Parsed::Script(ScriptCommand::Call(ScriptCall {
        source,
        keys,
        arguments,
        limits,
    }))))
}

/// `SCRIPT LOAD script`, `SCRIPT EXISTS sha1 [sha1 ...]` and `SCRIPT FLUSH [ASYNC | SYNC]`.
pub(super) fn script(
    _: &mut ConnectionState,
    request: &Request<'_>,
    _: &dyn Host,
) -> Result<Typed, Problem> {
    let (name, first) = (argument(request, 1), argument(request, 2));
    let command = match request.len() {
        3 if is(name, "load") => ScriptCommand::Load(text(first)?),
        3.. if is(name, "exists") => {
            ScriptCommand::Exists(request.iter().skip(2).map(digest).collect())
        }
        2 if is(name, "flush") => ScriptCommand::Flush,
        3 if is(name, "flush") && (is(first, "async") || is(first, "sync")) => ScriptCommand::Flush,
        _ if is(name, "load") || is(name, "exists") => {
            return Err(wrong_number(&format!("script|{}", shown(name, 16).to_lowercase())));
        }
        _ => return Err("ERR SCRIPT: expected LOAD script, EXISTS sha1 ... or FLUSH".into()),
    };
    Ok(Typed::Plain(Parsed::Script(command)))
}

fn text(bytes: &[u8]) -> Result<Vec<u8>, Problem> {
    check_length("script", bytes.len(), MAX_TEXT).map(|()| bytes.to_vec())
}

/// A longer word stays too long to name a script.
fn digest(word: &[u8]) -> String {
    String::from_utf8_lossy(&word[..word.len().min(SHA1 + 1)]).to_ascii_lowercase()
}
