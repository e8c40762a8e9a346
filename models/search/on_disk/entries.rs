//! Sorted fingerprints, in memory and in messages.
//!
//! Neighbours in a long sorted list begin with almost the same bits. So a message holds the highest
//! bytes of each fingerprint as a difference, in unary (Elias-Fano coding). In a list of 100,000,
//! a fingerprint takes 8.2 bytes instead of 10.

use crate::Fingerprint;

/// A fingerprint and its place in a list, ordered by both.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Entry(u128);

/// The bytes of a fingerprint.
pub(super) type Bytes = [u8; Fingerprint::BYTES];

impl Entry {
    const PLACE_BITS: u32 = u128::BITS - Fingerprint::BITS;

    #[inline]
    pub(super) const fn new([first, second, rest @ ..]: Bytes, place: usize) -> Entry {
        let (high, low) = (u64::from_le_bytes(rest), u16::from_le_bytes([first, second]));
        Entry((high as u128) << 64 | (low as u128) << Entry::PLACE_BITS | place as u128)
    }

    /// Returns the fingerprint as a number.
    pub(super) const fn key(self) -> u128 {
        self.0 >> Entry::PLACE_BITS
    }

    pub(super) fn bytes(self) -> Bytes {
        *self.0.to_le_bytes().last_chunk().expect("an entry is longer than a fingerprint")
    }

    pub(super) const fn place(self) -> usize {
        (self.0 & ((1 << Entry::PLACE_BITS) - 1)) as usize
    }

    /// Returns a number below `limit` that is proportional to the fingerprint.
    pub(super) const fn scaled(self, limit: usize) -> usize {
        (((self.0 >> 64) * limit as u128) >> 64) as usize
    }

    /// Returns the number of the owner. It depends on other bits than [`Entry::scaled`].
    pub(super) const fn owner(self, workers: usize) -> usize {
        ((self.key() as u32 as u64 * workers as u64) >> 32) as usize
    }
}

/// Sorts entries, and keeps the first one of each fingerprint.
pub(super) fn sort_distinct(entries: &mut Vec<Entry>) {
    entries.sort_unstable();
    entries.dedup_by_key(|entry| entry.key());
}

/// Does the same as [`sort_distinct`], for entries that consist of a few sorted lists. The stable
/// sort finds these lists and merges them.
pub(super) fn merge_distinct(entries: &mut Vec<Entry>) {
    entries.sort();
    entries.dedup_by_key(|entry| entry.key());
}

/// A list of bits.
pub(super) struct Bits(pub(super) Vec<u8>);

impl Bits {
    pub(super) fn zeros(count: usize) -> Bits {
        Bits(vec![0; count.div_ceil(8)])
    }

    pub(super) fn set(&mut self, place: usize) {
        self.0[place / 8] |= 1 << (place % 8);
    }

    pub(super) fn get(&self, place: usize) -> bool {
        self.0[place / 8] >> (place % 8) & 1 == 1
    }
}

/// The beginning of a message is the number of its fingerprints. Their low bytes follow, and then a
/// list of bits. The *i*-th fingerprint sets the bit at *i* plus the value of its high bytes.
type Header = [u8; 4];

/// Returns the number of low bytes with which a message of this length is shortest.
fn low_bytes(count: usize) -> usize {
    let bits = |high: &usize| 8 * count * (Fingerprint::BYTES - high) + (1 << (8 * high));
    Fingerprint::BYTES - (0..4).min_by_key(bits).unwrap_or(0)
}

/// Encodes a known number of ascending fingerprints.
pub(super) struct Encoder {
    message: Bits,
    low_bytes: usize,
    /// The places of the next low bytes, and of the next bit for high bytes that are zero.
    next_byte: usize,
    next_bit: usize,
}

impl Encoder {
    pub(super) fn new(count: u32) -> Encoder {
        let (header, count): (Header, _) = (count.to_le_bytes(), count as usize);
        let low_bytes = low_bytes(count);
        let next_bit = 8 * (header.len() + count * low_bytes);
        let high_values = 1 << (8 * (Fingerprint::BYTES - low_bytes));
        let mut message = Bits::zeros(next_bit + count + high_values);
        message.0[..header.len()].copy_from_slice(&header);
        Encoder { message, low_bytes, next_byte: header.len(), next_bit }
    }

    pub(super) fn push(&mut self, entry: Entry) {
        let low = &entry.bytes()[..self.low_bytes];
        self.message.0[self.next_byte..][..low.len()].copy_from_slice(low);
        self.message.set(self.next_bit + (entry.key() >> (8 * low.len())) as usize);
        self.next_byte += low.len();
        self.next_bit += 1;
    }

    pub(super) fn finish(self) -> Vec<u8> {
        self.message.0
    }
}

/// Appends the fingerprints of a message, with places from `first` on. Returns their number.
pub(super) fn decode(message: &[u8], first: usize, entries: &mut Vec<Entry>) -> usize {
    let (header, rest): (&Header, _) = message.split_first_chunk().expect("a whole message");
    let count = u32::from_le_bytes(*header) as usize;
    let low_bytes = low_bytes(count);
    let (lows, bits) = rest.split_at(count * low_bytes);
    let (mut byte, mut unread) = (0, bits[0]);
    for (number, low) in lows.chunks_exact(low_bytes).enumerate() {
        while unread == 0 {
            byte += 1;
            unread = bits[byte];
        }
        let high = 8 * byte + unread.trailing_zeros() as usize - number;
        unread &= unread - 1;
        let key = low.iter().rev().fold(high as u128, |key, byte| key << 8 | u128::from(*byte));
        entries.push(Entry(key << Entry::PLACE_BITS | (first + number) as u128));
    }
    count
}

#[test]
fn longer_messages_take_fewer_bytes_for_each_fingerprint() {
    let mut random = fastrand::Rng::with_seed(1);
    for (count, most_bytes) in [(0, 5), (2, 25), (1_000, 9_200), (100_000, 821_000)] {
        let any = std::iter::repeat_with(|| random.u128(..));
        let mut sent: Vec<Entry> = [0, !0].into_iter().chain(any).take(count).map(Entry).collect();
        sort_distinct(&mut sent);
        let mut encoder = Encoder::new(count as u32);
        sent.iter().for_each(|entry| encoder.push(*entry));
        let (message, mut received) = (encoder.finish(), Vec::new());
        assert!(message.len() <= most_bytes, "{count}: {}", message.len());
        assert_eq!(decode(&message, 7, &mut received), count);
        let expected = sent.iter().zip(7..).map(|(entry, place)| Entry::new(entry.bytes(), place));
        assert!(expected.eq(received), "{count}");
    }
}
