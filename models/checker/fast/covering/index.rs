//! A bitmap index of supplies, which compares one supply with hundreds of others at once.
//!
//! If messages leave the network on arrival, a core can have thousands of greatest supplies, and
//! comparing them in pairs would take most of the time of the search. The index is their transpose:
//! for each bit, the set of the supplies that have it. It is built for one operation on many
//! supplies, so the table of cores needs no memory for it.

use super::supplies::{BITS, Supplies, bits_in, has, set};

/// The number of queries from which building an index is faster than comparing in pairs. Tests
/// have small models, and must use both ways.
pub(super) const MANY_QUERIES: usize = if cfg!(test) { 3 } else { 32 };

/// The number of supplies in a block.
const BLOCK: usize = 4 * BITS;

/// The number of bits that a query applies between two tests of whether any supply remains.
const BITS_PER_TEST: usize = 16;

/// A set of the supplies of one block.
type Members = [u64; BLOCK / BITS];
const NONE: Members = [0; _];

/// Supplies of one width, numbered in the order of their addition.
#[derive(Debug, Default)]
pub(super) struct SupplyIndex {
    length: usize,
    /// By block, the supplies that have not been removed.
    kept: Vec<Members>,
    /// By block and bit, the supplies that have the bit.
    having: Vec<Members>,
    /// The bits that some supply has.
    used: Vec<u64>,
    /// The bits of the current query.
    query: Vec<usize>,
}

impl SupplyIndex {
    /// Empties the index, and sets the number of words of a supply.
    pub(super) fn reset(&mut self, width: usize) {
        self.length = 0;
        self.kept.clear();
        self.having.clear();
        self.used.clear();
        self.used.resize(width, 0);
    }

    /// Replaces the content by a list.
    pub(super) fn load(&mut self, supplies: &Supplies) {
        self.reset(supplies.width());
        supplies.iter().for_each(|(supply, _)| self.push(supply.iter().copied()));
    }

    /// Returns the number of supplies, including removed ones.
    pub(super) const fn len(&self) -> usize {
        self.length
    }

    /// Appends a supply.
    pub(super) fn push(&mut self, supply: impl Iterator<Item = u64>) {
        let block = self.length / BLOCK;
        let member = self.length % BLOCK;
        let bits = BITS * self.used.len();
        if member == 0 {
            self.kept.push(NONE);
            self.having.resize((block + 1) * bits, NONE);
        }

        set(&mut self.kept[block], member);
        let having = &mut self.having[block * bits..];
        for (index, word) in supply.enumerate() {
            self.used[index] |= word;
            bits_in(index, word).for_each(|bit| set(&mut having[bit], member));
        }
        self.length += 1;
    }

    /// Returns whether the supply with this number has not been removed.
    pub(super) fn keeps(&self, number: usize) -> bool {
        has(self.kept.as_flattened(), number)
    }

    /// Returns whether some supply covers this one.
    pub(super) fn covers(&mut self, supply: &[u64]) -> bool {
        list_bits(supply.iter().copied(), &mut self.query);
        let bits = BITS * self.used.len();
        // The newest supplies cover most often.
        self.kept.iter().enumerate().rev().any(|(block, kept)| {
            select::<true>(*kept, &self.having[block * bits..], &self.query).is_some()
        })
    }

    /// Removes the supplies that this one covers.
    pub(super) fn remove_covered(&mut self, supply: &[u64]) {
        list_bits(supply.iter().zip(&self.used).map(|(word, used)| used & !word), &mut self.query);
        let bits = BITS * self.used.len();
        for (block, kept) in self.kept.iter_mut().enumerate() {
            if let Some(covered) = select::<false>(*kept, &self.having[block * bits..], &self.query)
            {
                kept.iter_mut().zip(covered).for_each(|(kept, covered)| *kept &= !covered);
            }
        }
    }
}

fn list_bits(words: impl Iterator<Item = u64>, list: &mut Vec<usize>) {
    list.clear();
    words.enumerate().for_each(|(index, word)| list.extend(bits_in(index, word)));
}

/// Returns those of some supplies that have all of these bits or, unless `HAVE`, none of them.
#[inline(always)]
fn select<const HAVE: bool>(
    mut members: Members,
    having: &[Members],
    bits: &[usize],
) -> Option<Members> {
    let is_empty = |members: Members| members.iter().fold(0, |all, word| all | word) == 0;
    // A test after each bit would be a branch that the CPU cannot predict.
    for bits in bits.chunks(BITS_PER_TEST) {
        for bit in bits {
            for (word, having) in members.iter_mut().zip(having[*bit]) {
                *word &= if HAVE { having } else { !having };
            }
        }
        if is_empty(members) {
            return None;
        }
    }
    (!is_empty(members)).then_some(members)
}
