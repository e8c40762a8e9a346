//! The commands and queries that the store executes.

use crate::Bytes;
use serde::{Deserialize, Serialize};

/// The maximum number of keys for KEYS, which blocks all other requests.
pub(crate) const MAX_LISTED: usize = 100_000;
/// The maximum number of keys that one SCAN visits.
pub(crate) const MAX_SCANNED: usize = 10_000;

/// A command that changes the store. Log entries carry it, so its encoding is part of the log
/// format.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Command {
    /// Sets the value of a key: SET, GETSET.
    Set {
        /// The key.
        key: Bytes,
        /// Its new value.
        value: Bytes,
        /// The condition.
        condition: Condition,
        /// Whether to return the previous value.
        get: bool,
    },
    /// Sets the value of a key that has none: SETNX.
    SetIfAbsent {
        /// The key.
        key: Bytes,
        /// Its new value.
        value: Bytes,
    },
    /// Sets the values of several keys: MSET. If a key occurs twice, the last value wins.
    SetMany(Vec<(Bytes, Bytes)>),
    /// Removes keys: DEL.
    Delete(Vec<Bytes>),
    /// Adds to an integer: INCR, INCRBY, DECR, DECRBY.
    Add {
        /// The key. A missing value counts as 0.
        key: Bytes,
        /// The amount.
        amount: i64,
    },
    /// Appends bytes to a value: APPEND.
    Append {
        /// The key. A missing value counts as empty.
        key: Bytes,
        /// The bytes.
        value: Bytes,
        /// The maximum length of the result, in bytes. It travels with the command, because all
        /// servers must reach the same result.
        max_length: u64,
    },
    /// Sets the value of a key that may expire: SET with an option for the deadline, SETEX, PSETEX.
    SetExpiring {
        /// The key.
        key: Bytes,
        /// Its new value.
        value: Bytes,
        /// The condition.
        condition: Condition,
        /// Whether to return the previous value.
        get: bool,
        /// The new deadline, or `None` to keep the key's current one.
        deadline: Option<Deadline>,
    },
    /// Changes the deadline of a key: EXPIRE and its variants, PERSIST, GETEX.
    SetDeadline {
        /// The key.
        key: Bytes,
        /// The new deadline, or `None` to remove the key's deadline.
        deadline: Option<Deadline>,
        /// Whether to return the value.
        get: bool,
        /// The condition for a new deadline.
        condition: DeadlineCondition,
    },
    /// Advances the store's time and frees expired keys. The leader proposes it.
    Expire {
        /// The leader's clock, in milliseconds since 1970.
        now: u64,
    },
    /// Removes a key if it has this value: DELEX with IFEQ \[Redis25\].
    DeleteIfEqual {
        /// The key.
        key: Bytes,
        /// The expected value.
        value: Bytes,
    },
}

/// The deadline of a key. At this time, the key expires.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Deadline {
    /// The clock of the server that proposes the command, in milliseconds since 1970.
    pub now: u64,
    /// The deadline itself.
    pub expiry: Expiry,
}

/// The time at which a key expires.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Expiry {
    /// This many milliseconds after the command: EX, PX.
    After(u64),
    /// This time, in milliseconds since 1970: EXAT, PXAT.
    At(u64),
}

/// The condition of an EXPIRE. A key that never expires counts as having an infinite deadline.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum DeadlineCondition {
    /// Always.
    Always,
    /// If the key has no deadline: NX.
    IfNone,
    /// If the key has a deadline: XX.
    IfSome,
    /// If the new deadline is later: GT.
    IfLater,
    /// If the new deadline is earlier: LT.
    IfEarlier,
    /// If the key has a deadline, and the new one is earlier: XX with LT.
    IfSomeAndEarlier,
}

/// The condition of a SET.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Condition {
    /// Always.
    Always,
    /// If the key has no value: NX.
    IfAbsent,
    /// If the key has a value: XX.
    IfPresent,
    /// If the key has this value: IFEQ \[Redis25\].
    IfEqual(Bytes),
}

/// A query, which changes nothing.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Query {
    /// The value of a key: GET.
    Get(Bytes),
    /// The values of several keys: MGET.
    GetMany(Vec<Bytes>),
    /// The number of these keys that exist, counting duplicates: EXISTS.
    Exists(Vec<Bytes>),
    /// The length of a value in bytes: STRLEN.
    Length(Bytes),
    /// The number of keys: DBSIZE.
    Size,
    /// All keys that match a pattern: KEYS.
    Keys(Bytes),
    /// One page of keys: SCAN.
    Scan {
        /// 0, or the cursor that the last scan returned.
        cursor: u64,
        /// The pattern, or `None` to return no keys, because the client asked for another type.
        pattern: Option<Bytes>,
        /// The number of keys to visit.
        count: u64,
    },
    /// The time until a key expires: TTL, PTTL.
    TimeToLive {
        /// The key.
        key: Bytes,
        /// The clock of the server that asks, in milliseconds since 1970.
        now: u64,
        /// Whether to return seconds instead of milliseconds.
        in_seconds: bool,
    },
    /// The Unix time at which a key expires: EXPIRETIME, PEXPIRETIME.
    ExpiryTime {
        /// The key.
        key: Bytes,
        /// Whether to return seconds instead of milliseconds.
        in_seconds: bool,
    },
}

impl Command {
    /// Returns the size of its keys and values in bytes.
    pub fn size(&self) -> usize {
        match self {
            Command::Set { key, value, condition, .. }
            | Command::SetExpiring { key, value, condition, .. } => {
                let expected = match condition {
                    Condition::IfEqual(expected) => expected.len(),
                    Condition::Always | Condition::IfAbsent | Condition::IfPresent => 0,
                };
                key.len() + value.len() + expected
            }
            Command::SetIfAbsent { key, value }
            | Command::Append { key, value, .. }
            | Command::DeleteIfEqual { key, value } => key.len() + value.len(),
            Command::SetMany(pairs) => {
                pairs.iter().map(|(key, value)| key.len() + value.len()).sum()
            }
            Command::Delete(keys) => keys.iter().map(|key| key.len()).sum(),
            Command::Add { key, .. } | Command::SetDeadline { key, .. } => key.len(),
            Command::Expire { .. } => 0,
        }
    }

    /// Returns the number of keys of MSET and DEL, and 1 for any other command.
    pub fn key_count(&self) -> usize {
        match self {
            Command::SetMany(pairs) => pairs.len(),
            Command::Delete(keys) => keys.len(),
            _ => 1,
        }
    }
}

impl DeadlineCondition {
    /// Returns whether the new deadline replaces the old one. `None` means that the key never
    /// expires.
    pub(crate) fn holds(self, old: Option<u64>, new: u64) -> bool {
        match self {
            DeadlineCondition::Always => true,
            DeadlineCondition::IfNone => old.is_none(),
            DeadlineCondition::IfSome => old.is_some(),
            DeadlineCondition::IfLater => old.is_some_and(|old| new > old),
            DeadlineCondition::IfEarlier => old.is_none_or(|old| new < old),
            DeadlineCondition::IfSomeAndEarlier => old.is_some_and(|old| new < old),
        }
    }
}

impl Query {
    /// Returns the size of the keys that it names or visits. It limits the queries in one batch.
    pub fn size(&self) -> usize {
        /// The assumed size of a visited key.
        const KEY: usize = 64;
        match self {
            Query::Get(key)
            | Query::Length(key)
            | Query::TimeToLive { key, .. }
            | Query::ExpiryTime { key, .. } => key.len(),
            Query::GetMany(keys) | Query::Exists(keys) => keys.iter().map(|key| key.len()).sum(),
            Query::Size => 0,
            Query::Keys(pattern) => pattern.len() + MAX_LISTED * KEY,
            Query::Scan { pattern, count, .. } => {
                let count = usize::try_from(*count).unwrap_or(usize::MAX).min(MAX_SCANNED);
                pattern.as_ref().map_or(0, |pattern| pattern.len()) + count * KEY
            }
        }
    }
}
