//! The ids of clients' sessions, which cannot be guessed and never repeat.
//!
//! An id is a counter, encrypted with a secret of the cluster. The cipher is a Feistel network, and
//! therefore a permutation: different counters have different ids. Another cluster has another
//! secret, so one of its ids equals a given one with a probability of 2^-51.

use serde::{Deserialize, Serialize};
use siphasher::sip::SipHasher24;
use std::fmt;

/// The sizes of the two halves of a block, in bits.
const HALVES: [u32; 2] = [25, 26];
const ROUNDS: usize = 10;

/// The key of the cipher.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) struct Secret(pub(super) u64, pub(super) u64);

impl Secret {
    /// Returns the id for a counter. It is odd, fits into a double, and exceeds every id that is
    /// not encrypted.
    pub(super) fn encrypt(self, counter: u64) -> u64 {
        let masks = HALVES.map(|bits| (1 << bits) - 1);
        let mut halves = [(counter >> HALVES[1]) & masks[0], counter & masks[1]];
        let hasher = SipHasher24::new_with_keys(self.0, self.1);
        for round in 0..ROUNDS {
            let (changed, other) = (round % 2, 1 - round % 2);
            let input = (halves[other] << 8) | round as u64;
            halves[changed] ^= hasher.hash(&input.to_le_bytes()) & masks[changed];
        }
        (1 << 52) | (halves[0] << (HALVES[1] + 1)) | (halves[1] << 1) | 1
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Secret")
    }
}
