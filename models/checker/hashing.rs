//! Deterministic hash functions, which return the same values in every search.

use quorate_cluster::Log;
use quorate_core::{ServerId, Term};
use quorate_search::Fingerprint;
use siphasher::sip128::{Hasher128, SipHasher13};
use std::hash::{DefaultHasher, Hash, Hasher};

/// Returns 64 bits that depend on the value only.
pub(crate) fn hash64<T: Hash>(value: &T) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}

/// Returns the hash of a server's disk, without its pending writes.
pub(crate) fn hash_of_disk(id: ServerId, term: Term, vote: Option<ServerId>, log: &Log) -> u64 {
    hash64(&(id, term, vote, log))
}

/// Returns 128 bits that depend on the value only.
pub(crate) fn hash128<T: Hash>(value: &T) -> u128 {
    let mut hasher = SipHasher13::new();
    value.hash(&mut hasher);
    hasher.finish128().as_u128()
}

/// Returns a fingerprint that depends on the value only.
pub(crate) fn fingerprint<T: Hash>(value: &T) -> Fingerprint {
    let hash = hash128(value);
    Fingerprint::new((hash >> 64) as u16, hash as u64)
}

/// Mixes the bits of a number, so that sums of mixed numbers are independent of sums of the
/// numbers. This is the finalizer of SplitMix64, a bijection.
pub(crate) const fn mix(number: u64) -> u64 {
    let mut mixed = number.wrapping_add(0x9E37_79B9_7F4A_7C15);
    mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
    mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
    mixed ^ (mixed >> 31)
}
