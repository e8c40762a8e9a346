//! Byte strings for keys and values, which are cheap to clone.
//!
//! The log, the messages to followers and the store hold the same value, so they share its memory.
//! A short string is stored inline, which saves an allocation, and a cache miss at each use.
//!
//! `bytes::Bytes` would need 8 bytes more for each, and a second allocation at the first clone.

use serde::de::{self, Deserialize, Deserializer, SeqAccess, Visitor};
use serde::ser::{Serialize, Serializer};
use std::borrow::Borrow;
use std::cmp::Ordering;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::ops::Deref;
use std::sync::Arc;

/// The maximum length of an inline string. With its length and the tag, it fills three words.
const INLINE: usize = 22;

/// Immutable bytes. Clones share them, unless they are short.
#[derive(Clone, Eq)]
pub struct Bytes(Storage);

/// The length decides the variant, and the padding is zero. So equal strings have equal storage.
#[derive(Clone, PartialEq, Eq)]
enum Storage {
    Inline(u8, [u8; INLINE]),
    Shared(Arc<[u8]>),
}

impl Default for Bytes {
    fn default() -> Bytes {
        Bytes(Storage::Inline(0, [0; INLINE]))
    }
}

impl Deref for Bytes {
    type Target = [u8];

    #[inline]
    fn deref(&self) -> &[u8] {
        match &self.0 {
            Storage::Inline(length, padded) => &padded[..usize::from(*length)],
            Storage::Shared(bytes) => bytes,
        }
    }
}

impl Borrow<[u8]> for Bytes {
    fn borrow(&self) -> &[u8] {
        self
    }
}

impl PartialEq for Bytes {
    fn eq(&self, other: &Bytes) -> bool {
        self.0 == other.0
    }
}

impl Ord for Bytes {
    fn cmp(&self, other: &Bytes) -> Ordering {
        self[..].cmp(other)
    }
}

impl PartialOrd for Bytes {
    fn partial_cmp(&self, other: &Bytes) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Hash for Bytes {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self[..].hash(state);
    }
}

impl From<&[u8]> for Bytes {
    fn from(bytes: &[u8]) -> Bytes {
        if bytes.len() > INLINE {
            return Bytes(Storage::Shared(bytes.into()));
        }
        let mut padded = [0; INLINE];
        padded[..bytes.len()].copy_from_slice(bytes);
        Bytes(Storage::Inline(bytes.len() as u8, padded))
    }
}

impl From<Vec<u8>> for Bytes {
    fn from(bytes: Vec<u8>) -> Bytes {
        bytes[..].into()
    }
}

impl From<&str> for Bytes {
    fn from(text: &str) -> Bytes {
        text.as_bytes().into()
    }
}

impl fmt::Debug for Bytes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "\"{}\"", self.escape_ascii())
    }
}

/// Serialized as bytes, which is faster than a sequence of numbers.
impl Serialize for Bytes {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_bytes(self)
    }
}

impl<'de> Deserialize<'de> for Bytes {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Bytes, D::Error> {
        deserializer.deserialize_bytes(BytesVisitor)
    }
}

struct BytesVisitor;

impl<'de> Visitor<'de> for BytesVisitor {
    type Value = Bytes;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("bytes")
    }

    fn visit_bytes<E: de::Error>(self, bytes: &[u8]) -> Result<Bytes, E> {
        Ok(bytes.into())
    }

    /// Text formats such as JSON have no byte strings, and use a sequence of numbers.
    fn visit_seq<A: SeqAccess<'de>>(self, mut sequence: A) -> Result<Bytes, A::Error> {
        let mut bytes = Vec::new();
        while let Some(byte) = sequence.next_element::<u8>()? {
            bytes.push(byte);
        }
        Ok(bytes.into())
    }
}

#[test]
fn short_and_long_strings_behave_like_slices() {
    use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
    let hasher = BuildHasherDefault::<DefaultHasher>::new();
    let strings = || (0..INLINE + 3).flat_map(|length| [vec![0; length], vec![1; length]]);
    for left in strings() {
        let bytes = Bytes::from(&left[..]);
        assert_eq!((&bytes[..], hasher.hash_one(&bytes)), (&left[..], hasher.hash_one(&left)));
        for right in strings() {
            let other = Bytes::from(right.clone());
            assert_eq!((bytes == other, bytes.cmp(&other)), (left == right, left.cmp(&right)));
        }
    }
}
