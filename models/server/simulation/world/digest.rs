//! Hashes what the servers do for their clients, so that two builds can be compared.
//!
//! The checksum of an outcome covers only the times and lengths of transfers. It misses a reply
//! with other bytes, and a reservation that delays nobody. Only tests compute these digests.

/// A fast hash of a sequence. It is not cryptographic.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct Digest(pub(crate) u64);

impl Digest {
    pub(crate) fn add(&mut self, number: u64) {
        // The increment makes leading zeros count.
        let mixed = (self.0 ^ number).wrapping_add(1);
        self.0 = mixed.wrapping_mul(0x9e37_79b9_7f4a_7c15).rotate_left(23);
    }

    pub(crate) fn add_bytes(&mut self, bytes: &[u8]) {
        self.add(bytes.len() as u64);
        let (words, rest) = bytes.as_chunks::<8>();
        for word in words {
            self.add(u64::from_le_bytes(*word));
        }
        for byte in rest {
            self.add(u64::from(*byte));
        }
    }
}

/// The digests of one run.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct Digests {
    /// The bytes that clients have read, with their connections.
    pub(crate) replies: Digest,
    /// The memory that a server counts for its clients, after each step of a thread.
    pub(crate) memory: Digest,
}
