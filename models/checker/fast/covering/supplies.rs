//! Supplies as sets of bits.
//!
//! The lowest bits are the remaining units of the budgets, and each further bit is a message. Every
//! core numbers its own messages, so one word is usually enough. A supply covers another one of the
//! same core exactly if it has all of its bits.

use crate::fast::ids::StateId;

/// The bits of a word.
pub(super) const BITS: usize = u64::BITS as usize;

/// Returns whether a supply has all bits of another one.
pub(super) fn covers(supply: &[u64], other: &[u64]) -> bool {
    supply.iter().zip(other).all(|(word, other)| other & !word == 0)
}

/// Returns whether a supply has a bit.
pub(super) const fn has(supply: &[u64], bit: usize) -> bool {
    supply[bit / BITS] >> (bit % BITS) & 1 == 1
}

/// Adds a bit to a supply.
pub(super) const fn set(supply: &mut [u64], bit: usize) {
    supply[bit / BITS] |= 1 << (bit % BITS);
}

/// Returns the bits in the word at an index of a supply.
pub(super) fn bits_in(index: usize, mut word: u64) -> impl Iterator<Item = usize> {
    std::iter::from_fn(move || {
        let bit = (word != 0).then(|| index * BITS + word.trailing_zeros() as usize);
        word &= word.wrapping_sub(1);
        bit
    })
}

/// Returns the number of words of a supply with this many bits.
pub(super) fn width_for(bits: usize) -> usize {
    bits.div_ceil(BITS).max(1)
}

/// A list of supplies of one width. Each has an *origin*: the explored state from which it came.
#[derive(Debug, Default)]
pub(super) struct Supplies {
    width: usize,
    words: Vec<u64>,
    pub(super) origins: Vec<StateId>,
}

impl Supplies {
    /// Empties the list, and sets the number of words of a supply.
    pub(super) fn reset(&mut self, width: usize) {
        self.width = width;
        self.words.clear();
        self.origins.clear();
    }

    pub(super) const fn width(&self) -> usize {
        self.width
    }

    pub(super) const fn len(&self) -> usize {
        self.origins.len()
    }

    pub(super) fn get(&self, index: usize) -> &[u64] {
        &self.words[index * self.width..][..self.width]
    }

    /// Returns each supply with its origin.
    pub(super) fn iter(&self) -> impl Iterator<Item = (&[u64], StateId)> {
        self.origins.iter().enumerate().map(|(index, origin)| (self.get(index), *origin))
    }

    /// Appends a supply.
    pub(super) fn push(&mut self, words: impl Iterator<Item = u64>, origin: StateId) {
        words.for_each(|word| self.words.push(word));
        self.origins.push(origin);
    }

    /// Appends the supplies of a list of the same width after a change, if `change` returns `true`.
    #[inline(always)]
    pub(super) fn extend_from(&mut self, other: &Supplies, change: impl Fn(&mut [u64]) -> bool) {
        // The common width fits into a register.
        if self.width == 1 {
            for (&word, &origin) in other.words.iter().zip(&other.origins) {
                let mut supply = [word];
                if change(&mut supply) {
                    self.push(supply.into_iter(), origin);
                }
            }
            return;
        }

        for (supply, origin) in other.iter() {
            let length = self.len();
            self.push(supply.iter().copied(), origin);
            if !change(&mut self.words[length * self.width..]) {
                self.words.truncate(length * self.width);
                self.origins.pop();
            }
        }
    }

    /// Keeps the supplies for which `keeps` returns `true`. It gets each one with its index.
    pub(super) fn retain(&mut self, mut keeps: impl FnMut(usize, &[u64]) -> bool) {
        let width = self.width;
        let mut length = 0;
        for index in 0..self.len() {
            if keeps(index, self.get(index)) {
                for word in 0..width {
                    self.words[length * width + word] = self.words[index * width + word];
                }
                self.origins[length] = self.origins[index];
                length += 1;
            }
        }
        self.words.truncate(length * width);
        self.origins.truncate(length);
    }

    /// Gives each supply at least this many words.
    pub(super) fn widen(&mut self, width: usize) {
        if width > self.width {
            let padding = || std::iter::repeat_n(0, width - self.width);
            let widened = self.iter().flat_map(|(old, _)| old.iter().copied().chain(padding()));
            self.words = widened.collect();
            self.width = width;
        }
    }

    /// Computes the bits that some supply has, and those that all have.
    #[inline(always)]
    pub(super) fn span(&self, some: &mut Vec<u64>, all: &mut Vec<u64>) {
        some.clear();
        all.clear();
        let add = |(some, all): (u64, u64), word: &u64| (some | word, all & word);
        for first in 0..self.width {
            let (in_some, in_all) = match self.width {
                1 => self.words.iter().fold((0, u64::MAX), add),
                width => self.words.iter().skip(first).step_by(width).fold((0, u64::MAX), add),
            };
            some.push(in_some);
            all.push(in_all);
        }
    }
}
