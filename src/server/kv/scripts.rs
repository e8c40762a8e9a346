//! The commands for scripts: EVAL, EVALSHA and SCRIPT. The interpreter is part of the server.
//!
//! **The promise.** A script is strictly serializable, takes effect at most once, and has no effect
//! if it fails.
//!
//! A script never enters the log. The server that receives it takes these steps, for a group of
//! scripts at once:
//!
//! 1. It watches the keys of the scripts, and then reads all of them in one query.
//! 2. It runs them in order against a private copy of these keys: a [`Workspace`].
//! 3. If they have changed nothing, they are serialized at that query. Otherwise, one transaction
//!    writes the final state of each changed key, unless a watched key has changed. It is an ordinary
//!    write, so it takes effect once across a failover. After an abort, the server begins again.
//!
//! An interpreter inside the state machine would need a cluster version for each of its fixes, and a
//! crash in it would repeat on all servers and at each replay. The price of running outside the log
//! is that a script must declare its keys, and may run more than once before it commits.

mod keys;
mod workspace;

pub use crate::parsed::script::{ScriptCall, ScriptCommand, ScriptSource};
pub use keys::written_keys;
pub use workspace::{Halt, Workspace, Written};

use crate::connection::state::{ConnectionState, Host};
use crate::parsed::{
    self, NOT_AN_INTEGER, Parsed, Problem, Typed, argument, is, shown, wrong_number,
};
use crate::resp::{Request, parse_integer};
use crate::{Bytes, Limits};

/// The maximum length of the text of a script, in bytes.
const MAX_TEXT: usize = 16 * 1024;

/// The maximum number of its keys.
const MAX_KEYS: usize = 100;

/// The length of a SHA-1 in hexadecimal digits.
const SHA1: usize = 40;

/// `EVAL script numkeys [key ...] [argument ...]`.
pub(crate) fn eval(
    state: &mut ConnectionState,
    request: &Request<'_>,
    _: &dyn Host,
) -> Result<Typed, Problem> {
    call(ScriptSource::Text(text(argument(request, 1))?), request, state.limits)
}

/// `EVALSHA sha1 numkeys [key ...] [argument ...]`.
pub(crate) fn evalsha(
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
    keys.iter().try_for_each(|key| parsed::check_length("key", key.len(), limits.key))?;
    let size = keys.iter().map(|key| key.len()).sum();
    // The reads name each key three times, and must fit into a frame.
    parsed::check_length("list of keys", size, limits.command / 4)?;
    Ok(Typed::Plain(Parsed::Script(ScriptCommand::Call(ScriptCall {
        source,
        keys,
        arguments,
        limits,
    }))))
}

/// `SCRIPT LOAD script`, `SCRIPT EXISTS sha1 [sha1 ...]` and `SCRIPT FLUSH [ASYNC | SYNC]`.
pub(crate) fn script(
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
    parsed::check_length("script", bytes.len(), MAX_TEXT).map(|()| bytes.to_vec())
}

/// A longer word stays too long to name a script.
fn digest(word: &[u8]) -> String {
    String::from_utf8_lossy(&word[..word.len().min(SHA1 + 1)]).to_ascii_lowercase()
}
