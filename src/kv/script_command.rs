//! The parsed commands for scripts.

use crate::request::{Question, Step};
use crate::{Bytes, Limits, Query, Transaction};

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
    pub(crate) limits: Limits,
}

impl ScriptCall {
    /// Returns the queries that watch and read its keys, in their order. A script without keys needs none.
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

    pub(crate) fn distinct_keys(&self) -> Vec<Bytes> {
        let is_first = |(place, key): &(usize, &Bytes)| !self.keys[..*place].contains(key);
        self.keys.iter().enumerate().filter(is_first).map(|(_, key)| key.clone()).collect()
    }

    /// Returns the estimated memory of its keys and arguments, in bytes.
    pub fn size(&self) -> usize {
        self.keys.iter().chain(&self.arguments).map(|word| word.len() + size_of::<Bytes>()).sum()
    }
}
