//! The replies of the store.

use crate::Bytes;
use crate::resp::{self, Protocol};
use serde::{Deserialize, Serialize};
use std::fmt;

/// The reply to a command or a query.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Reply {
    /// The command succeeded.
    Done,
    /// The key has no value, or the condition did not hold.
    Nothing,
    /// A count, a length or a sum.
    Integer(i64),
    /// A value.
    Value(Bytes),
    /// The values of several keys, in the order of the request.
    Values(Vec<Option<Bytes>>),
    /// The command changed nothing.
    Failed(Failure),
    /// One page of keys.
    Scanned {
        /// The cursor of the next scan, or 0 at the end.
        cursor: u64,
        /// The keys.
        keys: Vec<Bytes>,
    },
}

/// The reason why a command changed nothing, worded as in Redis where it has such an error.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Failure {
    /// The value is not a 64-bit integer.
    NotAnInteger,
    /// The sum exceeds 64 bits.
    Overflow,
    /// The value would exceed this length, in bytes.
    TooLong(u64),
    /// There are more keys than KEYS can list.
    TooManyKeys(u64),
    /// Keys and pattern are so long that KEYS would take too much time.
    TooMuchToCompare,
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Failure::NotAnInteger => f.write_str("ERR value is not an integer or out of range"),
            Failure::Overflow => f.write_str("ERR increment or decrement would overflow"),
            Failure::TooLong(limit) => {
                write!(f, "ERR string exceeds maximum allowed size of {limit} bytes")
            }
            Failure::TooMuchToCompare => {
                f.write_str("ERR KEYS takes too long with such long keys; use SCAN")
            }
            Failure::TooManyKeys(limit) => {
                write!(f, "ERR KEYS is not possible with more than {limit} keys; use SCAN")
            }
        }
    }
}

impl Reply {
    /// Returns the size of its keys and values in bytes.
    pub fn size(&self) -> usize {
        match self {
            Reply::Value(value) => value.len(),
            Reply::Values(values) => values.iter().flatten().map(|value| value.len()).sum(),
            Reply::Scanned { keys, .. } => keys.iter().map(|key| key.len()).sum(),
            Reply::Done | Reply::Nothing | Reply::Integer(_) | Reply::Failed(_) => 0,
        }
    }

    /// Appends a reply that is not an envelope.
    pub(crate) fn write_plain(&self, protocol: Protocol, out: &mut Vec<u8>) {
        match self {
            Reply::Done => resp::write_simple(out, "OK"),
            Reply::Nothing => resp::write_null(out, protocol),
            Reply::Integer(value) => resp::write_integer(out, *value),
            Reply::Value(value) => resp::write_bulk(out, value),
            Reply::Values(values) => {
                resp::write_array(out, values.len());
                for value in values {
                    match value {
                        Some(value) => resp::write_bulk(out, value),
                        None => resp::write_null(out, protocol),
                    }
                }
            }
            Reply::Scanned { cursor, keys } => {
                resp::write_array(out, 2);
                resp::write_bulk(out, cursor.to_string().as_bytes());
                resp::write_array(out, keys.len());
                keys.iter().for_each(|key| resp::write_bulk(out, key));
            }
            Reply::Failed(why) => resp::write_error(out, &why.to_string()),
        }
    }
}
