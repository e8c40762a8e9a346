//! The table of cores, each with its greatest supplies.
//!
//! A step reads all of its target. So a core is one block of memory: the numbers of its parts, the
//! messages that have a bit in it, and the supplies with their origins.

use super::supplies::Supplies;
use crate::fast::part_tables::PartTables;
use crate::fast::remembered_steps::MAX_MESSAGES;
use crate::fast::state::{FastState, MAX_SERVERS};
use quorate_search::Fingerprint;
use rustc_hash::FxHashMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

/// Replaces the origin of a supply that has been explored.
pub(super) const EXPLORED: u32 = u32::MAX;

/// The bytes of a word, and of the number of a part or an origin.
const WORD: usize = size_of::<u64>();
const NUMBER: usize = size_of::<u32>();

/// A message that has a bit in a core.
#[derive(Clone, Copy, Debug)]
pub(super) struct Listed(u16);

impl Listed {
    const NEEDS_CRASH: u16 = 1 << 15;

    pub(super) const fn new(message: u16, needs_crash: bool) -> Listed {
        const { assert!(MAX_MESSAGES <= Listed::NEEDS_CRASH as usize) };
        Listed(if needs_crash { message | Listed::NEEDS_CRASH } else { message })
    }

    /// Returns the number of the message.
    pub(super) const fn message(self) -> u16 {
        self.0 & !Listed::NEEDS_CRASH
    }

    /// Returns whether the message is dead in the supplies that allow no more crash.
    pub(super) const fn needs_crash(self) -> bool {
        self.0 & Listed::NEEDS_CRASH != 0
    }
}

/// A core with its greatest supplies. Its parts and messages have the names of the servers under
/// which the search has first reached it.
#[derive(Debug)]
pub(super) struct Core {
    bytes: Vec<u8>,
    /// The renaming from these names to the canonical ones.
    pub(super) renaming: u16,
    /// The number of messages.
    listed: u16,
    /// The number of words of a supply.
    width: u16,
    /// The number of bytes before the messages.
    start: u8,
    /// Whether the core waits for a visit.
    pub(super) is_queued: bool,
}

impl Core {
    /// Creates the core of a state, with room for some messages and supplies.
    pub(super) fn new(state: &FastState, renaming: u16, messages: usize, supplies: usize) -> Core {
        let start = NUMBER * (1 + state.servers().len());
        let mut bytes = Vec::with_capacity(start + 2 * messages + (WORD + NUMBER) * supplies);
        bytes.extend_from_slice(&state.ghost.to_ne_bytes());
        state.servers().iter().for_each(|server| bytes.extend_from_slice(&server.to_ne_bytes()));
        Core { bytes, renaming, listed: 0, width: 1, start: start as u8, is_queued: false }
    }

    /// Returns the core as a state without messages and without a fingerprint.
    pub(super) fn state(&self, parts: &PartTables) -> FastState {
        let mut numbers = [0; 1 + MAX_SERVERS];
        let (stored, _) = self.bytes[..usize::from(self.start)].as_chunks();
        for (number, bytes) in numbers.iter_mut().zip(stored) {
            *number = u32::from_ne_bytes(*bytes);
        }
        parts.assemble(&numbers[1..stored.len()], numbers[0])
    }

    /// Returns the number of bytes before the supplies.
    const fn end_of_messages(&self) -> usize {
        self.start as usize + 2 * self.listed as usize
    }

    /// Returns the number of bytes of a supply with its origin.
    const fn stride(&self) -> usize {
        WORD * self.width as usize + NUMBER
    }

    fn stored_messages(&self) -> &[[u8; 2]] {
        self.bytes[usize::from(self.start)..self.end_of_messages()].as_chunks().0
    }

    /// Returns the messages in the order of their bits.
    pub(super) fn messages(&self) -> impl ExactSizeIterator<Item = Listed> {
        self.stored_messages().iter().map(|bytes| Listed(u16::from_ne_bytes(*bytes)))
    }

    /// Returns the message at an index of the list.
    pub(super) fn message(&self, index: usize) -> Option<Listed> {
        self.stored_messages().get(index).map(|bytes| Listed(u16::from_ne_bytes(*bytes)))
    }

    /// Makes room for more bytes. Doubling would waste a third of the memory of a search.
    fn reserve(&mut self, more: usize) {
        if self.bytes.capacity() - self.bytes.len() < more {
            self.bytes.reserve_exact(more + self.bytes.len() / 4);
        }
    }

    /// Appends a message to the list, and returns its index.
    pub(super) fn list(&mut self, message: Listed) -> usize {
        let (end, length, bytes) =
            (self.end_of_messages(), self.bytes.len(), message.0.to_ne_bytes());
        self.reserve(2);
        self.bytes.extend_from_slice(&bytes);
        if end < length {
            self.bytes.copy_within(end..length, end + 2);
            self.bytes[end..end + 2].copy_from_slice(&bytes);
        }
        self.listed += 1;
        usize::from(self.listed - 1)
    }

    /// Gives each supply at least this many words.
    pub(super) fn widen(&mut self, width: usize) {
        if width > usize::from(self.width) {
            let (old, stride) = (self.bytes.split_off(self.end_of_messages()), self.stride());
            let padding = WORD * (width - usize::from(self.width));
            self.reserve(old.len() / stride * (stride + padding));
            for entry in old.chunks_exact(stride) {
                self.bytes.extend_from_slice(entry);
                self.bytes.resize(self.bytes.len() + padding, 0);
            }
            self.width = width as u16;
        }
    }

    /// Adds a supply unless it is covered, and removes those that it covers. Returns their number
    /// if it was added. `images` is the supply under each renaming that leaves the core as it is.
    pub(super) fn add(&mut self, images: &[u64], origin: u32) -> Option<usize> {
        match self.width {
            1 => self.add_of_width(1, images, origin),
            2 => self.add_of_width(2, images, origin),
            width => self.add_of_width(usize::from(width), images, origin),
        }
    }

    /// Is inlined, so that the compiler unrolls the loops over the words of common widths.
    #[inline(always)]
    fn add_of_width(&mut self, width: usize, images: &[u64], origin: u32) -> Option<usize> {
        let (first, stride) = (self.end_of_messages(), WORD * width + NUMBER);
        let mut covers_some = false;
        for image in images.chunks_exact(width) {
            // The newest supplies cover most often.
            for entry in self.bytes[first..].rchunks_exact(stride) {
                let (more, fewer) = differences(image, entry);
                if more == 0 {
                    return None;
                }
                covers_some |= fewer == 0;
            }
        }
        let mut removed = 0;
        if covers_some {
            let mut end = first;
            for start in (first..self.bytes.len()).step_by(stride) {
                let entry = &self.bytes[start..][..stride];
                if images.chunks_exact(width).any(|image| differences(image, entry).1 == 0) {
                    removed += 1;
                } else {
                    self.bytes.copy_within(start..start + stride, end);
                    end += stride;
                }
            }
            self.bytes.truncate(end);
        }
        self.reserve(stride);
        self.bytes.extend_from_slice(&origin.to_ne_bytes());
        images[..width].iter().for_each(|word| self.bytes.extend_from_slice(&word.to_ne_bytes()));
        Some(removed)
    }

    /// Copies the supplies that have not been explored, and marks them as explored.
    pub(super) fn take_new(&mut self, new: &mut Supplies) {
        let (first, stride) = (self.end_of_messages(), self.stride());
        new.reset(usize::from(self.width));
        for entry in self.bytes[first..].chunks_exact_mut(stride) {
            let origin = entry.first_chunk_mut().expect("an entry begins with its origin");
            let origin = u32::from_ne_bytes(std::mem::replace(origin, EXPLORED.to_ne_bytes()));
            if origin != EXPLORED {
                new.push(words(entry), origin);
            }
        }
    }

    /// Returns all supplies.
    #[cfg(test)]
    pub(super) fn supplies(&self) -> impl Iterator<Item = Vec<u64>> {
        let entries = self.bytes[self.end_of_messages()..].chunks_exact(self.stride());
        entries.map(|entry| words(entry).collect())
    }
}

/// Returns the words of a stored supply, which follow its origin.
#[inline(always)]
fn words(entry: &[u8]) -> impl Iterator<Item = u64> {
    entry[NUMBER..].as_chunks().0.iter().map(|bytes| u64::from_ne_bytes(*bytes))
}

/// Returns two numbers: the first is 0 if a stored supply covers this one, and the second if this
/// one covers the stored one.
#[inline(always)]
fn differences(supply: &[u64], entry: &[u8]) -> (u64, u64) {
    let pairs = supply.iter().zip(words(entry));
    pairs.fold((0, 0), |(more, fewer), (word, known)| (more | word & !known, fewer | known & !word))
}

/// The number of shards for each thread.
const SHARDS_PER_THREAD: usize = 256;

/// Some cores by their fingerprints.
pub(super) type Shard = FxHashMap<Fingerprint, Core>;

/// All cores of a search.
#[derive(Debug)]
pub(super) struct Cores {
    shards: Box<[Mutex<Shard>]>,
}

impl Cores {
    pub(super) fn new(threads: usize) -> Cores {
        let count = (SHARDS_PER_THREAD * threads).next_power_of_two().min(1 << u16::BITS);
        Cores { shards: (0..count).map(|_| Mutex::default()).collect() }
    }

    fn shard(&self, core: Fingerprint) -> &Mutex<Shard> {
        let [first, second, ..] = core.bytes();
        &self.shards[usize::from(u16::from_le_bytes([first, second])) & (self.shards.len() - 1)]
    }

    /// Locks the shard of a core.
    pub(super) fn lock(&self, core: Fingerprint) -> MutexGuard<'_, Shard> {
        self.shard(core).lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Calls `read` with every core.
    #[cfg(test)]
    pub(super) fn for_each(&self, mut read: impl FnMut(&Core)) {
        for shard in &self.shards {
            shard.lock().expect("no thread has panicked").values().for_each(&mut read);
        }
    }
}
