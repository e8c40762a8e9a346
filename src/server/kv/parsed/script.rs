//! The parsed commands for scripts.

use crate::{Bytes, Limits};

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
    /// A GET behind a script of the same pipeline, with its key.
    Get(Bytes),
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
    pub(crate) limits: Limits,
}

impl ScriptCommand {
    /// Returns the keys that it may use.
    pub fn keys(&self) -> &[Bytes] {
        match self {
            ScriptCommand::Call(call) => &call.keys,
            ScriptCommand::Get(key) => std::slice::from_ref(key),
            ScriptCommand::Load(_) | ScriptCommand::Exists(_) | ScriptCommand::Flush => &[],
        }
    }

    /// Returns whether it is a GET.
    pub fn is_get(&self) -> bool {
        matches!(self, ScriptCommand::Get(_))
    }

    /// Returns its estimated memory, in bytes.
    pub fn size(&self) -> usize {
        let content = match self {
            ScriptCommand::Call(ScriptCall { source, keys, arguments, .. }) => {
                let source = match source {
                    ScriptSource::Text(text) => text.len(),
                    ScriptSource::Digest(sha1) => sha1.len(),
                };
                let words =
                    keys.iter().chain(arguments).map(|word| word.len() + size_of::<Bytes>());
                source + words.sum::<usize>()
            }
            ScriptCommand::Load(text) => text.len(),
            ScriptCommand::Exists(digests) => {
                digests.iter().map(|sha1| sha1.len() + size_of::<String>()).sum()
            }
            ScriptCommand::Flush => 0,
            ScriptCommand::Get(key) => key.len(),
        };
        size_of::<ScriptCommand>() + content
    }
}
