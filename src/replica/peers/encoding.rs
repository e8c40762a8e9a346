//! Checks that a value of the application can be read back before it reaches a log or a peer.
//!
//! The trait bounds do not guarantee that. postcard stores neither field names nor types, so it
//! encodes a `serde_json::Value` and can never decode it. Such a command would keep its server from
//! starting, and any such packet would break its connection.

use crate::replicated::Wire;
use postcard::ser_flavors::Size;
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::fmt;

/// The largest command or query, in bytes. With its envelope, it fits into a frame.
pub const MAX_REQUEST: usize = 8 * 1024 * 1024 - 128;

/// The largest reply that a leader returns to another server, in bytes. It fits into a frame. No
/// reply needs a larger allowance, so each one has room in some batch.
pub const MAX_REPLY: usize = 6 * 1024 * 1024;

const REMEDY: &str = "postcard stores neither field names nor types, so avoid `serde_json::Value` \
    and the serde attributes `flatten`, `untagged`, `tag` and `skip_serializing_if`";

/// The reason why a value cannot reach another server.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum EncodingError {
    /// The encoding is longer than the limit.
    TooLarge {
        /// Its size in bytes.
        size: usize,
        /// The limit in bytes.
        limit: usize,
    },
    /// The value has no encoding.
    Encode(postcard::Error),
    /// Its encoding cannot be decoded.
    Decode(postcard::Error),
}

impl fmt::Display for EncodingError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            EncodingError::TooLarge { size, limit } => {
                write!(f, "has {size} bytes, over the limit of {limit} bytes; split it")
            }
            EncodingError::Encode(error) => write!(f, "cannot be encoded ({error}); {REMEDY}"),
            EncodingError::Decode(error) => {
                write!(f, "cannot be decoded from its own encoding ({error}); {REMEDY}")
            }
        }
    }
}

/// Returns the value that another server would receive, and its size in bytes.
///
/// # Errors
/// No server could read it, or it has more than `limit` bytes.
pub fn read_back<T: Wire>(value: &T, limit: usize) -> Result<(T, usize), EncodingError> {
    let size = size_of_encoding(value)?;
    if size > limit {
        return Err(EncodingError::TooLarge { size, limit });
    }
    let mut buffer = vec![0; size];
    let bytes = postcard::to_slice(value, &mut buffer).map_err(EncodingError::Encode)?;
    decode_whole(bytes).map(|copy| (copy, size)).map_err(EncodingError::Decode)
}

/// Returns the size of the encoding of a value, in bytes.
pub(crate) fn size_of_encoding(value: &impl Serialize) -> Result<usize, EncodingError> {
    postcard::serialize_with_flavor(value, Size::default()).map_err(EncodingError::Encode)
}

/// Decodes a value that fills all of these bytes.
pub(crate) fn decode_whole<T: DeserializeOwned>(bytes: &[u8]) -> postcard::Result<T> {
    match postcard::take_from_bytes(bytes)? {
        (value, []) => Ok(value),
        _ => Err(postcard::Error::DeserializeBadEncoding),
    }
}
