//! The table of cores, each with its greatest supplies.
//!
//! A step reads all of its target. So a core is one block of memory: the ids of its parts, the
//! messages that have a bit in it, and the supplies with their origins.

use super::index::SupplyIndex;
use super::queue::Position;
use super::supplies::Supplies;
use crate::fast::ids::{GhostId, MessageId, RenamingId, ServerPartId, StateId};
use crate::fast::part_tables::PartTables;
use crate::fast::remembered_steps::MAX_MESSAGES;
use crate::fast::state::{FastState, MAX_SERVERS};
use quorate_search::Fingerprint;
use rustc_hash::{FxHashMap, FxHashSet};
use std::sync::{Mutex, MutexGuard, PoisonError};

/// Replaces the origin of a supply that has been explored.
pub(super) const EXPLORED: StateId = StateId(u32::MAX);

/// The bytes of a word, and of the id of a part or an origin.
const WORD: usize = size_of::<u64>();
const NUMBER: usize = size_of::<u32>();

/// The bytes of a listed message.
const MESSAGE: usize = size_of::<Listed>();

/// A message that has a bit in a core.
#[derive(Clone, Copy, Debug)]
pub(super) struct Listed(u16);

impl Listed {
    const NEEDS_CRASH: u16 = 1 << 15;

    pub(super) const fn new(message: MessageId, needs_crash: bool) -> Listed {
        const { assert!(MAX_MESSAGES <= Listed::NEEDS_CRASH as usize) };
        Listed(if needs_crash { message.0 | Listed::NEEDS_CRASH } else { message.0 })
    }

    /// Returns the id of the message.
    pub(super) const fn message(self) -> MessageId {
        MessageId(self.0 & !Listed::NEEDS_CRASH)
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
    pub(super) renaming: RenamingId,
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
    pub(super) fn new(
        state: &FastState,
        renaming: RenamingId,
        messages: usize,
        supplies: usize,
    ) -> Core {
        let start = NUMBER * (1 + state.servers().len());
        let mut bytes = Vec::with_capacity(start + MESSAGE * messages + (WORD + NUMBER) * supplies);
        bytes.extend_from_slice(&state.ghost.0.to_ne_bytes());
        state.servers().iter().for_each(|server| bytes.extend_from_slice(&server.0.to_ne_bytes()));
        Core { bytes, renaming, listed: 0, width: 1, start: start as u8, is_queued: false }
    }

    /// Returns the core as a state without messages and without a fingerprint.
    pub(super) fn state(&self, parts: &PartTables) -> FastState {
        let (stored, _) = self.bytes[..usize::from(self.start)].as_chunks();
        let (ghost, servers) = stored.split_first().expect("a core begins with its ghost state");

        let mut ids = [ServerPartId::PADDING; MAX_SERVERS];
        for (id, bytes) in ids.iter_mut().zip(servers) {
            *id = ServerPartId(u32::from_ne_bytes(*bytes));
        }
        parts.assemble(&ids[..servers.len()], GhostId(u32::from_ne_bytes(*ghost)))
    }

    /// Returns the number of bytes before the supplies.
    const fn end_of_messages(&self) -> usize {
        self.start as usize + MESSAGE * self.listed as usize
    }

    /// Returns the number of bytes of a supply with its origin.
    const fn stride(&self) -> usize {
        WORD * self.width as usize + NUMBER
    }

    fn stored_messages(&self) -> &[[u8; MESSAGE]] {
        self.bytes[usize::from(self.start)..self.end_of_messages()].as_chunks().0
    }

    /// Returns the messages in the order of their bits.
    pub(super) fn messages(&self) -> impl ExactSizeIterator<Item = Listed> {
        self.stored_messages().iter().map(|bytes| Listed(u16::from_ne_bytes(*bytes)))
    }

    /// Makes room for more bytes. Doubling would waste a third of the memory of a search.
    fn reserve(&mut self, more: usize) {
        if self.bytes.capacity() - self.bytes.len() < more {
            self.bytes.reserve_exact(more + self.bytes.len() / 4);
        }
    }

    /// Appends messages to the list.
    pub(super) fn list(&mut self, messages: &[Listed]) {
        let end = self.end_of_messages();
        let length = self.bytes.len();
        let more = MESSAGE * messages.len();

        // The messages lie before the supplies, so the new ones are appended and then rotated
        // there.
        self.reserve(more);
        self.bytes.extend(messages.iter().flat_map(|message| message.0.to_ne_bytes()));
        if end < length {
            self.bytes[end..].rotate_right(more);
        }
        self.listed += messages.len() as u16;
    }

    /// Gives each supply at least this many words.
    pub(super) fn widen(&mut self, width: usize) {
        if width > usize::from(self.width) {
            let old = self.bytes.split_off(self.end_of_messages());
            let stride = self.stride();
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
    pub(super) fn add(&mut self, images: &[u64], origin: StateId) -> Option<usize> {
        match self.width {
            1 => self.add_of_width(1, images, origin),
            2 => self.add_of_width(2, images, origin),
            width => self.add_of_width(usize::from(width), images, origin),
        }
    }

    /// Is inlined, so that the compiler unrolls the loops over the words of common widths.
    #[inline(always)]
    fn add_of_width(&mut self, width: usize, images: &[u64], origin: StateId) -> Option<usize> {
        let first = self.end_of_messages();
        let stride = WORD * width + NUMBER;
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

        let keeps = |_, entry: &[u8]| {
            images.chunks_exact(width).all(|image| differences(image, entry).1 != 0)
        };
        let removed = if covers_some { self.retain(stride, keeps) } else { 0 };
        self.push(&images[..width], origin);
        Some(removed)
    }

    /// Replaces the content of an index by the supplies.
    pub(super) fn begin_indexed(&self, index: &mut SupplyIndex) {
        index.reset(usize::from(self.width));
        let entries = self.bytes[self.end_of_messages()..].chunks_exact(self.stride());
        entries.for_each(|entry| index.push(words(entry)));
    }

    /// Does the same as [`Core::add`], but removes supplies only from the index. Returns whether
    /// the supply was added.
    pub(super) fn add_indexed(
        &mut self,
        images: &[u64],
        origin: StateId,
        index: &mut SupplyIndex,
    ) -> bool {
        let width = usize::from(self.width);
        let is_new = !images.chunks(width).any(|image| index.covers(image));
        if is_new {
            images.chunks(width).for_each(|image| index.remove_covered(image));
            index.push(images[..width].iter().copied());
            self.push(&images[..width], origin);
        }
        is_new
    }

    /// Removes the supplies that the index has removed, and returns their number.
    pub(super) fn end_indexed(&mut self, index: &SupplyIndex) -> usize {
        self.retain(self.stride(), |number, _| index.keeps(number))
    }

    #[inline(always)]
    fn push(&mut self, supply: &[u64], origin: StateId) {
        self.reserve(WORD * supply.len() + NUMBER);
        self.bytes.extend_from_slice(&origin.0.to_ne_bytes());
        supply.iter().for_each(|word| self.bytes.extend_from_slice(&word.to_ne_bytes()));
    }

    /// Keeps some supplies, by their number and their bytes. Returns how many it has removed.
    #[inline(always)]
    fn retain(&mut self, stride: usize, keeps: impl Fn(usize, &[u8]) -> bool) -> usize {
        let mut removed = 0;
        for (number, start) in
            (self.end_of_messages()..self.bytes.len()).step_by(stride).enumerate()
        {
            if !keeps(number, &self.bytes[start..][..stride]) {
                removed += 1;
            } else if removed > 0 {
                self.bytes.copy_within(start..start + stride, start - removed * stride);
            }
        }

        self.bytes.truncate(self.bytes.len() - removed * stride);
        removed
    }

    /// Copies the supplies that have not been explored, and marks them as explored.
    pub(super) fn take_new(&mut self, new: &mut Supplies) {
        let first = self.end_of_messages();
        let stride = self.stride();
        new.reset(usize::from(self.width));
        for entry in self.bytes[first..].chunks_exact_mut(stride) {
            let origin = entry.first_chunk_mut().expect("an entry begins with its origin");
            let bytes = std::mem::replace(origin, EXPLORED.0.to_ne_bytes());
            let origin = StateId(u32::from_ne_bytes(bytes));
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

/// The number of shards.
const SHARDS: usize = 1 << 14;

/// The cores at some positions of the search order.
#[derive(Debug, Default)]
pub(super) struct Shard {
    pub(super) cores: FxHashMap<Fingerprint, Core>,
    /// Their sets of servers.
    pub(super) server_sets: FxHashSet<Fingerprint>,
}

/// All cores of a search.
///
/// The position of a core selects its shard. Successive visits reach the same few positions, so
/// their shards stay in the cache of the CPU. If the fingerprint selected the shard, most lookups
/// would miss the cache twice.
#[derive(Debug)]
pub(super) struct Cores {
    shards: Box<[Mutex<Shard>]>,
}

impl Cores {
    pub(super) fn new() -> Cores {
        Cores { shards: (0..SHARDS).map(|_| Mutex::default()).collect() }
    }

    /// Locks the shard of the cores at a position.
    #[inline(always)]
    pub(super) fn lock(&self, position: Position) -> MutexGuard<'_, Shard> {
        let shard = &self.shards[position.neighbourhood() as usize % SHARDS];
        shard.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Loads the cores at a position into the cache of the CPU, in one loop, so that the misses
    /// overlap.
    pub(super) fn prefetch(&self, position: Position, cores: &[Fingerprint]) {
        let shard = self.lock(position);
        let blocks = cores.iter().filter_map(|core| shard.cores.get(core)).map(|core| &core.bytes);
        std::hint::black_box(blocks.fold(0, |sum, bytes| sum ^ bytes[0] ^ bytes[bytes.len() - 1]));
    }

    /// Calls `read` with every core.
    #[cfg(test)]
    pub(super) fn for_each(&self, mut read: impl FnMut(&Core)) {
        for shard in &self.shards {
            shard.lock().expect("no thread has panicked").cores.values().for_each(&mut read);
        }
    }
}
