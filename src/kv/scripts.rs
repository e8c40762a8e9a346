//! The commands for scripts: EVAL, EVALSHA and SCRIPT. The interpreter is part of the server.
//!
//! **The promise.** A script is strictly serializable, takes effect at most once, and has no effect
//! if it fails.
//!
//! A script never enters the log. The server that receives it takes these steps:
//!
//! 1. It watches the keys of the script, and then reads all of them in one query.
//! 2. It runs the script against a private copy of these keys: a [`Workspace`].
//! 3. If the script has changed nothing, it is serialized at that query. Otherwise, one transaction
//!    writes the final state of each changed key, unless a watched key has changed. It is an ordinary
//!    write, so it takes effect once across a failover. After an abort, the server begins again.
//!
//! An interpreter inside the state machine would need a cluster version for each of its fixes, and a
//! crash in it would repeat on all servers and at each replay.

mod workspace;

pub use workspace::Workspace;

use crate::connection_state::{ConnectionState, Host};
use crate::parse::{self, NOT_AN_INTEGER, Problem, Task, Typed, argument, is, shown, wrong_number};
use crate::request::{Question, Step};
use crate::resp::{Request, parse_integer};
use crate::{Bytes, Limits, Query, Transaction};

/// The maximum length of the text of a script, in bytes.
const MAX_TEXT: usize = 16 * 1024;

/// The maximum number of its keys.
const MAX_KEYS: usize = 100;

/// The length of a SHA-1 in hexadecimal digits.
const SHA1: usize = 40;

/// A command for scripts.
#[derive(Clone, PartialEq, Debug)]
pub enum ScriptCommand {
    /// EVAL or EVALSHA.
    Call(ScriptCall),
    /// SCRIPT LOAD, with the text.
    Load(Vec<u8>),
    /// SCRIPT EXISTS, with SHA-1 digests in lower case.
    Exists(Vec<String>),
    /// SCRIPT FLUSH.
    Flush,
}

/// The text of a script, or its SHA-1 in lower case.
#[derive(Clone, PartialEq, Debug)]
pub enum ScriptSource {
    /// EVAL.
    Text(Vec<u8>),
    /// EVALSHA.
    Digest(String),
}

/// One call of a script.
#[derive(Clone, PartialEq, Debug)]
pub struct ScriptCall {
    /// The script.
    pub source: ScriptSource,
    /// `KEYS`: the only keys that it may use.
    pub keys: Vec<Bytes>,
    /// `ARGV`.
    pub arguments: Vec<Bytes>,
    limits: Limits,
}

impl ScriptCall {
    /// Returns the queries of step 1, in their order. A script without keys needs none.
    pub fn reads(&self) -> Vec<Query> {
        let read = |key: &Bytes| {
            let (key, in_seconds) = (key.clone(), false);
            let lifetime = Query::TimeToLive { key: key.clone(), now: 0, in_seconds };
            [Query::Get(key.clone()), Query::ExpiryTime { key, in_seconds }, lifetime]
                .map(Step::Read)
        };
        let steps = self.distinct_keys().iter().flat_map(read).collect();
        let values = Question::Transaction(Transaction { watched: Vec::new(), steps });
        match self.keys.is_empty() {
            true => Vec::new(),
            false => vec![Question::Watch(self.distinct_keys()).into(), values.into()],
        }
    }

    fn distinct_keys(&self) -> Vec<Bytes> {
        let is_first = |(place, key): &(usize, &Bytes)| !self.keys[..*place].contains(key);
        self.keys.iter().enumerate().filter(is_first).map(|(_, key)| key.clone()).collect()
    }

    /// Returns the estimated memory of its keys and arguments, in bytes.
    pub fn size(&self) -> usize {
        self.keys.iter().chain(&self.arguments).map(|word| word.len() + size_of::<Bytes>()).sum()
    }
}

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
    keys.iter().try_for_each(|key| parse::check_length("key", key.len(), limits.key))?;
    let size = keys.iter().map(|key| key.len()).sum();
    // The reads name each key four times, and must fit into a frame.
    parse::check_length("list of keys", size, limits.command / 4)?;
    Ok(Typed::Task(Task::Script(ScriptCommand::Call(ScriptCall {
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
    Ok(Typed::Task(Task::Script(command)))
}

fn text(bytes: &[u8]) -> Result<Vec<u8>, Problem> {
    parse::check_length("script", bytes.len(), MAX_TEXT).map(|()| bytes.to_vec())
}

/// A longer word stays too long to name a script.
fn digest(word: &[u8]) -> String {
    String::from_utf8_lossy(&word[..word.len().min(SHA1 + 1)]).to_ascii_lowercase()
}
